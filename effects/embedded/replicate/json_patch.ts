// The patches in which `replicate` logs the changes of its state: their format, and how one is applied. `json_diff.ts`
// computes them.
//
// States are deeply frozen, so applying a patch copies each object that it changes. The copies are drafts until they
// are frozen, and a later patch changes a draft in place. Two caches, which `json_diff.ts` also uses, speed up repeated
// edits of large objects and arrays.

/**
 * JSON that builds a new value from its counterpart, the old value in the same place. Patches are stored in the log, so
 * this format is permanent.
 *
 * ```text
 * null, true, 1, "a"                 that value
 * { key: patch }                     an object with these keys
 * [SAME]                             the counterpart
 * [EDIT, [key…], key, patch, …]      the counterpart without the listed keys, and then with the others set
 * [ARRAY, item…]                     an array, where each item is a patch or one of:
 *   [RANGE, start, count]              elements of the counterpart
 *   [ELEMENT, index, patch]            a patch of one element of the counterpart
 * [MOVED, key…]                      the object or array at this path of the old state
 * [REPEATED, n]                      the nth object or array that this patch has completed
 * [BARE, patch]                      that object without a prototype, from cluster version 5
 * ```
 */
export type Patch = null | boolean | number | string | Patch[] | { [key: string]: Patch };

export const SAME = 0;
export const EDIT = 1;
export const ARRAY = 2;
export const RANGE = 3;
export const ELEMENT = 4;
export const MOVED = 5;
export const REPEATED = 6;
export const BARE = 7;

/** An object or array. */
export type Container = Record<string | number, unknown>;

/** From this length on, an array gets a mirror, and optional passes over it are skipped. */
export const LONG_ARRAY_LENGTH = 1_000;

/** From this size, V8 stores an object as a hash table, where a loop over its keys beats spreading it. */
const MIN_DICTIONARY_KEYS = 128;

/** Applies patches, and freezes the results. */
export class Patcher {
  /** Records each object and array that is frozen here. */
  readonly #frozen: WeakSet<object>;
  /** The objects and arrays that are not frozen yet. Each has at most one parent, which is a draft too. */
  readonly #drafts = new Set<object>();

  constructor(frozen: WeakSet<object>) {
    this.#frozen = frozen;
  }

  /** Returns the draft that `patch` builds from `old`, which is changed in place if it is a draft too. */
  applyToDraft(old: unknown, patch: Patch): unknown {
    const moved = new Map<Patch, unknown>();
    // The paths refer to the old state, so they are followed before anything changes.
    forEachMove(patch, (move) => {
      const source = move.slice(1).reduce<unknown>((parent, key) => childOf(parent, key as string), old);
      moved.set(move, this.#share(source));
    });

    /** The completed objects and arrays, to which `REPEATED` refers. */
    const built: object[] = [];
    const finish = (container: object, isBare = false): object => {
      this.#drafts.add(isBare ? Object.setPrototypeOf(container, null) : container);
      built.push(container);
      return container;
    };
    const build = (patch: Patch, counterpart: unknown, isBare = false): unknown => {
      if (!isContainer(patch)) return patch;
      if (!Array.isArray(patch)) {
        return finish(mapObject(patch, (item, key) => build(item as Patch, childOf(counterpart, key))), isBare);
      }
      switch (patch[0]) {
        case SAME:
          return counterpart;
        case EDIT: {
          const object = counterpart as Container;
          const isInPlace = this.#drafts.has(object) && hasNoPrototype(object) === isBare;
          return finish(isInPlace ? editDraftObject(object, patch, build) : editObject(object, patch, build), isBare);
        }
        case BARE:
          return build(patch[1], counterpart, true);
        case ARRAY:
          return finish(this.#buildArray(Array.isArray(counterpart) ? counterpart : [], patch, build));
        case MOVED:
          return moved.get(patch);
        case REPEATED:
          return this.#share(built[patch[1] as number]);
        default:
          throw new Error(`unknown patch operation ${patch[0]}, possibly written by a newer release`);
      }
    };
    return build(patch, old);
  }

  #buildArray(old: unknown[], patch: readonly Patch[], build: Build): unknown[] {
    if (!this.#drafts.has(old)) return editArray(old, patch, build);
    const layout = layoutOf(patch);
    if (layout === "reordered") {
      for (const item of old) this.#share(item); // The patch may use an element twice.
    }
    return fillArray(old, layout === "kept" ? old : old.slice(), patch, build);
  }

  freezeDrafts(): void {
    if (this.#drafts.size === 0) return;
    for (const draft of this.#drafts) this.#frozen.add(Object.freeze(draft));
    this.#drafts.clear();
  }

  /** Deeply freezes a value that may get a second parent, through which a change in place would show. */
  #share(value: unknown): unknown {
    if (!isContainer(value) || !this.#drafts.delete(value)) return value;
    for (const child of Object.values(value)) this.#share(child);
    this.#frozen.add(Object.freeze(value));
    return value;
  }
}

type Build = (patch: Patch, counterpart: unknown) => unknown;

/** The keys of each large object that has been edited, which V8 would have to sort again for every listing. */
const KEYS = new WeakMap<Container, readonly string[]>();

export function keysOf(frozen: Container): readonly string[] {
  return KEYS.get(frozen) ?? Object.keys(frozen);
}

export function valuesOf(object: Container, keys: readonly string[]): readonly unknown[] {
  return keys.length < MIN_DICTIONARY_KEYS ? Object.values(object) : keys.map((key) => object[key]);
}

function editObject(old: Container, patch: readonly Patch[], build: Build): Container {
  const removed = patch[1] as string[];
  const keys = removed.length === 0 ? KEYS.get(old)?.slice() ?? Object.keys(old) : withoutKeys(keysOf(old), removed);
  // A spread is several times slower once it has seen many shapes. Unlike it, `Object.assign` would set the prototype.
  const isAssignable = keys.length < MIN_DICTIONARY_KEYS && removed.length === 0 && !Object.hasOwn(old, "__proto__");
  const result: Container = isAssignable ? Object.assign({}, old) : {};
  if (!isAssignable) {
    for (const key of keys) define(result, key, old[key]);
  }

  let isOrdered = true;
  for (let i = 2; i < patch.length; i += 2) {
    const key = patch[i] as string;
    if (!Object.hasOwn(result, key)) {
      keys.push(key);
      isOrdered &&= !isArrayIndex(key);
    }
    define(result, key, build(patch[i + 1], childOf(old, key)));
  }
  if (isOrdered && keys.length >= MIN_DICTIONARY_KEYS) KEYS.set(result, keys);
  KEYS.delete(old);
  return result;
}

function withoutKeys(keys: readonly string[], removed: readonly string[]): string[] {
  const set = new Set(removed);
  return keys.filter((key) => !set.has(key));
}

function editDraftObject(draft: Container, patch: readonly Patch[], build: Build): Container {
  KEYS.delete(draft);
  // A key can be both removed and set, which moves it to the end.
  const values: unknown[] = [];
  for (let i = 2; i < patch.length; i += 2) values.push(build(patch[i + 1], childOf(draft, patch[i] as string)));
  for (const key of patch[1] as string[]) delete draft[key];
  values.forEach((value, i) => define(draft, patch[2 + 2 * i] as string, value));
  return draft;
}

/** Sets an own property, even if its name is `__proto__`. */
export function define(object: Container, key: string, value: unknown): void {
  if (key !== "__proto__") object[key] = value;
  else Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true });
}

/**
 * An unfrozen copy of each long array that has been edited. V8 reads a frozen array several times slower, and copying it
 * for every comparison would cost as much as the reducer.
 */
const MIRRORS = new WeakMap<readonly unknown[], unknown[]>();

export function mirrorOf(frozen: readonly unknown[]): unknown[] {
  return MIRRORS.get(frozen) ?? Array.from(frozen);
}

/** Edits the mirror of `old` in place, so that elements which keep their position are copied only once. */
function editArray(old: readonly unknown[], patch: readonly Patch[], build: Build): unknown[] {
  const mirror = mirrorOf(old);
  MIRRORS.delete(old);
  const copy = fillArray(mirror, layoutOf(patch) === "kept" ? mirror : mirror.slice(), patch, build).slice();
  if (copy.length >= LONG_ARRAY_LENGTH && old.length > 0) MIRRORS.set(copy, mirror);
  return copy;
}

/** Applies an `ARRAY` patch to `target`. `source` holds the same elements, and is `target` only if none of them moves. */
function fillArray(target: unknown[], source: readonly unknown[], patch: readonly Patch[], build: Build): unknown[] {
  MIRRORS.delete(target);
  let length = 0;
  for (let i = 1; i < patch.length; i++) {
    const item = patch[i];
    if (Array.isArray(item) && item[0] === RANGE) {
      const [, start, count] = item as number[];
      if (start !== length) {
        for (let k = 0; k < count; k++) target[length + k] = source[start + k];
      }
      length += count;
    } else if (Array.isArray(item) && item[0] === ELEMENT) target[length++] = build(item[2], source[item[1] as number]);
    else target[length++] = build(item, undefined);
  }
  target.length = length;
  return target;
}

/** Whether the old elements that an `ARRAY` patch uses keep their positions, only their order, or neither. */
function layoutOf(patch: readonly Patch[]): "kept" | "shifted" | "reordered" {
  let layout: "kept" | "shifted" = "kept";
  let position = 0;
  let end = 0;
  for (let i = 1; i < patch.length; i++) {
    const [operation, start, operand] = Array.isArray(patch[i]) ? patch[i] as number[] : [];
    const count = operation === RANGE ? operand : 1;
    if (operation === RANGE || operation === ELEMENT) {
      if (start < end) return "reordered";
      if (start !== position) layout = "shifted";
      end = start + count;
    }
    position += count;
  }
  return layout;
}

/** The only arrays in a patch that are not operations are lists of keys, and those hold no numbers. */
function forEachMove(patch: Patch, visit: (move: Patch[]) => void): void {
  if (!isContainer(patch)) return;
  if (Array.isArray(patch) && patch[0] === MOVED) return visit(patch);
  for (const part of Array.isArray(patch) ? patch : Object.values(patch)) forEachMove(part, visit);
}

export function isContainer(value: unknown): value is Container {
  return typeof value === "object" && value !== null;
}

export function hasNoPrototype(item: object): boolean {
  return Object.getPrototypeOf(item) === null && !Array.isArray(item);
}

export function isArrayIndex(key: string): boolean {
  return String(Number(key) >>> 0) === key && key !== "4294967295";
}

export function childOf(parent: unknown, key: string | number): unknown {
  return isContainer(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined;
}

export function mapObject(object: Container, map: (item: unknown, key: string) => unknown): Container {
  const keys = Object.keys(object);
  const result = keys.length < MIN_DICTIONARY_KEYS ? { ...object } : {};
  for (const key of keys) define(result, key, map(object[key], key));
  return result;
}

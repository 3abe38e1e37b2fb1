// Immutable JSON values: patches between them, and snapshots of them.
//
// Patches and snapshots preserve key order and shared objects, so a reducer that iterates or compares with `===` behaves
// the same in every process.
import type { TimeSlice } from "../clock/clock.ts";
import { supports } from "../node/state/cluster_record.ts";
import { Problem } from "../problem.ts";

/** A value that JSON would drop or change. */
export class NotJson extends Problem {
  override name = "NotJson";
}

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

const [SAME, EDIT, ARRAY, RANGE, ELEMENT, MOVED, REPEATED, BARE] = [0, 1, 2, 3, 4, 5, 6, 7];

/** An object or array. */
type Container = Record<string | number, unknown>;

/** Creates deeply frozen values. It recognizes the parts that it created, so the cost follows the change. */
export class FrozenJson {
  readonly #frozen = new WeakSet<object>();
  /** The objects and arrays that are not frozen yet. Each has at most one parent, which is a draft too. */
  readonly #drafts = new Set<object>();

  /**
   * Returns the patch from the frozen value `old` to `next`, for a cluster at `version`. Throws `NotJson` with a path
   * that starts at `name`.
   */
  diff(old: unknown, next: unknown, name: string, version: number = Infinity): Patch {
    for (let known: ObjectSet = this.#frozen;;) {
      const differ = new Differ(next, name, known, version);
      const patch = differ.visit(next, { value: old, key: "", parent: null });
      const reachable = differ.locateMoved(old);
      if (reachable === null) return patch;
      // `next` contains a part of some earlier state, which other processes no longer have.
      known = reachable;
    }
  }

  /** Returns the frozen value that `patch` builds from the frozen value `old`. */
  apply(old: unknown, patch: Patch): unknown {
    const result = this.applyToDraft(old, patch);
    this.freezeDrafts();
    return result;
  }

  /**
   * Like `apply`, but the result stays a draft until `freezeDrafts` is called. If `old` is a draft, it is changed in place
   * and must not be used again. A series of patches thus copies and freezes each collection only once.
   */
  applyToDraft(old: unknown, patch: Patch): unknown {
    const drafts = this.#drafts;
    const moved = new Map<Patch, unknown>();
    // The paths refer to the old state, so they are followed before anything changes.
    forEachMove(patch, (move) => {
      moved.set(move, this.#share(move.slice(1).reduce<unknown>((parent, key) => childOf(parent, key as string), old)));
    });
    const built: object[] = [];
    const finish = (container: object, isBare = false): object => {
      drafts.add(isBare ? Object.setPrototypeOf(container, null) : container);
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
          const isInPlace = drafts.has(object) && hasNoPrototype(object) === isBare;
          return finish((isInPlace ? editDraftObject : editObject)(object, patch, build), isBare);
        }
        case BARE:
          return build(patch[1], counterpart, true);
        case ARRAY: {
          const array = Array.isArray(counterpart) ? counterpart : [];
          if (!drafts.has(array)) return finish(editArray(array, patch, build));
          const layout = layoutOf(patch);
          // The patch may use an element twice.
          if (layout === "reordered") { for (const item of array) this.#share(item); }
          return finish(fillArray(array, layout === "kept" ? array : array.slice(), patch, build));
        }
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

  /** Freezes what `applyToDraft` has returned. Call it before such a value is read or passed on. */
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

  /** Returns a frozen copy of `next`, which shares the unchanged parts of `old`. Throws `NotJson`. */
  freeze<A>(next: A, name: string, old?: unknown, version?: number): A {
    return this.apply(old, this.diff(old, next, name, version)) as A;
  }

  /** Parses the output of {@linkcode serialize} into a frozen value. */
  async deserialize(text: string, slice: TimeSlice): Promise<unknown> {
    const table: Container[] = [];
    // Older releases wrote the whole table on one line.
    for (const line of text.slice(1, -1).split("\n,")) {
      for (const row of JSON.parse(`[${line}]`)) {
        table.push(typeof row === "string" ? Object.setPrototypeOf(JSON.parse(row), null) : row);
      }
      if (slice.isOver) await slice.pause();
    }
    const resolve = (item: unknown): unknown => Array.isArray(item) ? table[item[0]] : item;
    for (const row of table) {
      // The keys are own properties already, so `__proto__` is an ordinary key.
      for (const key of Array.isArray(row) ? row.keys() : Object.keys(row)) row[key] = resolve(row[key]);
      this.#frozen.add(Object.freeze(row));
      if (slice.isOver) await slice.pause();
    }
    return table[0];
  }
}

/** Returns the JSON of `value`, which omits `undefined` properties. Throws `NotJson` if it would change anything else. */
export function toJson(value: unknown, name: string): string {
  new Differ(value, name, NO_OBJECTS, Infinity).visit(value, null);
  return JSON.stringify(value);
}

/** Copies a value that {@linkcode toJson} accepts, including its `undefined` properties. */
export function copyOf(value: unknown): unknown {
  return Array.isArray(value) ? Array.from(value, copyOf) : isContainer(value) ? mapObject(value, copyOf) : value;
}

const SIZES = new WeakMap<Container, number>();

/** About the length of a frozen value's JSON. Sizes are cached, so after the first call the cost follows the change. */
export function sizeOf(frozen: unknown): number {
  if (!isContainer(frozen)) return String(frozen).length;
  let size = SIZES.get(frozen);
  if (size !== undefined) return size;
  size = 2;
  if (Array.isArray(frozen)) { for (const item of frozen) size += sizeOf(item) + 1; }
  else for (const key of keysOf(frozen)) size += key.length + sizeOf(frozen[key]) + 4;
  SIZES.set(frozen, size);
  return size;
}

const LINE_LENGTH = 65_536;

/**
 * Serializes a value, line by line, as a JSON array with one row per object or array, where `[n]` refers to row n. Nested
 * JSON would duplicate shared objects. The row of an object without a prototype is a string that holds its JSON.
 */
export function* serialize(root: object): Generator<string> {
  const rows = new Map<object, number>([[root, 0]]);
  const reference = (item: unknown): unknown => {
    if (!isContainer(item)) return item;
    if (!rows.has(item)) rows.set(item, rows.size);
    return [rows.get(item)];
  };
  let line = "";
  // The iterator also visits the rows that `reference` adds.
  for (const row of rows.keys()) {
    const flat = Array.isArray(row) ? Array.from(row).map(reference) : mapObject(row as Container, reference);
    line += (row === root ? "[" : ",") + JSON.stringify(hasNoPrototype(row) ? JSON.stringify(flat) : flat);
    if (line.length < LINE_LENGTH) continue;
    yield `${line}\n`;
    line = "";
  }
  yield `${line}]`;
}

/** A fixed limit, so that whether a value is accepted does not depend on a node's free stack. */
const MAX_DEPTH = 200;

/** From this length, each pass over an array counts. */
const LONG_ARRAY_LENGTH = 1_000;

/** From this size, V8 stores an object as a hash table, where a loop over its keys beats spreading it. */
const MIN_DICTIONARY_KEYS = 128;

/** After this many linear searches of one array, an index is cheaper. */
const MAX_LINEAR_SEARCHES = 16;

/** A few unchanged copies are cheaper to log than to replace with their originals. */
const MAX_LOGGED_COPIES = 4;

/** Replacing copies takes a pass over the state, which is skipped if the state is this much larger than the new parts. */
const MAX_STATE_TO_COPY_RATIO = 100;

type ObjectSet = Pick<WeakSet<object>, "has">;

const NO_OBJECTS: ObjectSet = new WeakSet();

/** A value of the old state, and its path. */
interface Place {
  readonly value: unknown;
  readonly key: string | number;
  readonly parent: Place | null;
}

/** Validates one new value and computes its patch. */
class Differ {
  readonly #root: unknown;
  /** Before version 4 every replica validated the state, so this one must refuse exactly what the old releases did. */
  readonly #version: number;
  readonly #name: string;
  /** The objects and arrays that may be parts of the old state. */
  readonly #known: ObjectSet;
  readonly #path: (string | number)[] = [];
  /** The number of each completed object or array. Null marks one that is still being visited, which reveals a cycle. */
  readonly #numbers = new Map<object, number | null>();
  #completed = 0;
  /** The `MOVED` operations whose paths are not known yet. */
  readonly #moved = new Map<unknown, Patch[]>();
  /** The old objects and arrays that have changed. A moved value usually comes from one of them. */
  readonly #changed: Place[] = [];
  /** The old value that replaces each unchanged copy. */
  readonly #originals = new Map<object, unknown>();
  #copyCount = 0;
  /** The old values that the result contains. Null while no copy may be replaced. */
  #retained: Set<unknown> | null = null;

  constructor(root: unknown, name: string, known: ObjectSet, version: number) {
    this.#root = root;
    this.#version = version;
    this.#name = name;
    this.#known = known;
  }

  visit(item: unknown, old: Place | null): Patch {
    if (item === null || typeof item === "string" || typeof item === "boolean") return item;
    // Adding zero turns -0 into 0, as JSON does.
    if (typeof item === "number") return Number.isFinite(item) ? item + 0 : this.#fail(String(item));
    if (!isContainer(item)) return this.#fail(typeof item);
    if (item === old?.value) return [SAME];
    if (this.#known.has(item)) return this.#moved.get(item) ?? this.#move(item);
    if (this.#originals.has(item)) return this.visit(this.#originals.get(item), old);
    const number = this.#numbers.get(item);
    if (number !== undefined) return number === null ? this.#fail("a circular reference") : [REPEATED, number];
    this.#checkPlain(item, old?.value);
    this.#numbers.set(item, null);
    if (old !== null && isContainer(old.value)) this.#changed.push(old);
    const patch = Array.isArray(item) ? this.#array(item, old) : this.#object(item, old);
    if (old !== null && isUnchanged(patch, item, old.value) && this.#retain(old.value)) {
      this.#originals.set(item, old.value);
      return [SAME];
    }
    this.#numbers.set(item, this.#completed++);
    return hasNoPrototype(item) && supports(this.#version, "bareObjects") ? [BARE, patch] : patch;
  }

  /**
   * Whether `original` may replace its copy. It must not occur elsewhere in the result: `structuredClone` preserves
   * shared objects, so the next reducer would change both places at once.
   */
  #retain(original: unknown): boolean {
    if (this.#copyCount++ === MAX_LOGGED_COPIES) this.#retained = knownPartsOf(this.#root, this.#known);
    if (this.#retained === null || this.#retained.has(original)) return false;
    this.#retained.add(original);
    return true;
  }

  /** Fills in the paths of moved values. If one is not in `root`, returns the objects and arrays that are. */
  locateMoved(root: unknown): ObjectSet | null {
    if (this.#moved.size === 0) return null;
    const top: Place = { value: root, key: "", parent: null };
    this.#found(top);
    for (const place of this.#changed) this.#searchChildren(place, () => {});
    const seen = new Set<unknown>([root]);
    const queue = isContainer(root) ? [top] : [];
    for (const place of queue) {
      if (this.#moved.size === 0) return null;
      this.#searchChildren(place, (value, key) => {
        if (!seen.has(value)) queue.push({ value, key, parent: place });
        seen.add(value);
      });
    }
    return this.#moved.size === 0 ? null : seen;
  }

  #searchChildren(parent: Place, visit: (value: unknown, key: string | number) => void): void {
    if (this.#moved.size === 0) return;
    const container = parent.value as Container;
    const keys = Array.isArray(container) ? null : Object.keys(container);
    const values = keys?.map((key) => container[key]) ?? Array.from(container as unknown as unknown[]);
    for (let i = 0; i < values.length && this.#moved.size > 0; i++) {
      const value = values[i];
      if (!isContainer(value)) continue;
      if (this.#moved.has(value)) this.#found({ value, key: keys?.[i] ?? i, parent });
      visit(value, keys?.[i] ?? i);
    }
  }

  #found(place: Place): void {
    const path: Patch[] = [];
    for (let at = place; at.parent !== null; at = at.parent) path.push(at.key);
    for (const key of path.reverse()) this.#moved.get(place.value)?.push(key);
    this.#moved.delete(place.value);
  }

  #move(item: object): Patch {
    const patch = [MOVED];
    this.#moved.set(item, patch);
    return patch;
  }

  #child(item: unknown, key: string | number, parent: Place | null, oldKey: string | number = key): Patch {
    this.#path.push(key);
    const value = isContainer(item) ? childOf(parent?.value, oldKey) : undefined;
    const patch = this.visit(item, value === undefined ? null : { value, key: oldKey, parent });
    this.#path.pop();
    return patch;
  }

  #object(next: Container, place: Place | null): Patch {
    const old = place?.value;
    let keys = Object.keys(next);
    let values = valuesOf(next, keys);
    if (supports(this.#version, "storeChanges") && values.includes(undefined)) {
      keys = keys.filter((_, i) => values[i] !== undefined);
      values = values.filter((value) => value !== undefined);
    }
    const edit = isContainer(old) && !Array.isArray(old) ? changedKeys(old, keys, values) : null;
    if (edit === null) {
      const patch: Container = {};
      keys.forEach((key, i) => define(patch, key, this.#child(values[i], key, place)));
      return patch as Patch;
    }
    const patch: Patch[] = [EDIT, [...edit.removed]];
    for (const key of edit.set) {
      const child = this.#child(next[key], key, place);
      if (!isSame(child) || edit.removed.has(key)) patch.push(key, child);
    }
    return patch;
  }

  #array(items: readonly unknown[], place: Place | null): Patch {
    const old: readonly unknown[] = Array.isArray(place?.value) ? mirrorOf(place.value) : [];
    const next = Object.isFrozen(items) ? Array.from(items) : items;
    const isNew = (item: unknown): boolean => isContainer(item) && !this.#known.has(item);
    // The elements of a deep copy can be recognized only by their contents.
    const isCopy = old.length > 1 &&
      [next[0], next[next.length >> 1], next.at(-1)].every((item) =>
        isNew(item) && Object.values(item as Container).filter(isContainer).every(isNew)
      );
    const [oldIds, ids] = isCopy ? [old.map(contentsOf), next.map(contentsOf)] : [old, next];
    const find = searcher(oldIds);
    const patch: Patch[] = [ARRAY];
    // `at` is the position in `old` that corresponds to `i`.
    for (let i = 0, at = 0; i < next.length;) {
      const item = next[i];
      const mayHaveMoved = isContainer(item)
        ? isCopy || !isNew(item)
        : at < old.length && ids[i + 1] !== oldIds[at + 1];
      const start = at < old.length && ids[i] === oldIds[at] ? at : mayHaveMoved ? find(ids[i], at) : -1;
      if (start >= 0 && item === old[start]) {
        const count = commonLength(next, i, old, start);
        addRange(patch, start, count);
        i += count;
        at = start + count;
        continue;
      }
      if (start >= 0) at = start;
      const replaces = start >= 0 || (at < old.length && ids[i + 1] !== oldIds[at]);
      const isEdit = replaces && isNew(item);
      const child = this.#child(item, i, isEdit ? place : null, at);
      if (isSame(child)) addRange(patch, at, 1);
      else patch.push(isEdit ? [ELEMENT, at, child] : child);
      i++;
      if (replaces) at++;
    }
    return patch;
  }

  #checkPlain(item: object, old: unknown): void {
    if (this.#path.length >= MAX_DEPTH) this.#fail(`more than ${MAX_DEPTH} levels of nesting`);
    const prototype = Object.getPrototypeOf(item);
    const isPlain = prototype === null || prototype === (Array.isArray(item) ? Array.prototype : Object.prototype);
    if (!isPlain && (!supports(this.#version, "storeChanges") || !isPlainInAnyRealm(item, prototype))) {
      this.#fail(`an instance of ${prototype.constructor?.name || "a class"}`);
    }
    if (Array.isArray(item)) {
      // Looking for named properties takes a pass. Without the check they are dropped, on every replica alike.
      if (Array.isArray(old) && old.length >= LONG_ARRAY_LENGTH) return;
      if (Object.values(item).length > item.length) this.#fail("an array with named properties");
    }
    if (Object.getOwnPropertySymbols(item).length > 0) this.#fail("an object with symbol keys");
  }

  #fail(found: string): never {
    const path = this.#path.slice(0, 20).map((key) => typeof key === "number" ? `[${key}]` : `.${key}`).join("");
    throw new NotJson(
      `${this.#name}${path} must be JSON (plain object, array, string, finite number, boolean or null), got ${found}.`,
    );
  }
}

/** Each realm, such as a test file under Jest, has its own `Object.prototype` and `Array.prototype`. */
function isPlainInAnyRealm(item: object, prototype: object): boolean {
  if (Array.isArray(item)) return Array.isArray(prototype);
  return hasNoPrototype(prototype) && Object.hasOwn(prototype, "isPrototypeOf");
}

function hasNoPrototype(item: object): boolean {
  return Object.getPrototypeOf(item) === null && !Array.isArray(item);
}

function isSame(patch: Patch): boolean {
  return Array.isArray(patch) && patch[0] === SAME;
}

/** Whether the patch from `old` to `item` only copies `old`. */
function isUnchanged(patch: Patch, item: Container, old: unknown): boolean {
  if (!Array.isArray(patch) || patch.length > 2 || !isContainer(old)) return false;
  const operand = patch[1] as Patch[];
  if (patch[0] === EDIT) return operand.length === 0 && hasNoPrototype(item) === hasNoPrototype(old);
  if (!Array.isArray(old) || item.length !== old.length) return false;
  return old.length === 0 || (operand?.[0] === RANGE && operand[2] === old.length);
}

/** Ranges that adjoin become one. */
function addRange(patch: Patch[], start: number, count: number): void {
  const last = patch.at(-1) as number[];
  if (Array.isArray(last) && last[0] === RANGE && last[1] + last[2] === start) last[2] += count;
  else patch.push([RANGE, start, count]);
}

/** The JSON of an object or array. It only suggests a counterpart, so an invalid value is left for validation. */
function contentsOf(item: unknown): unknown {
  try {
    return isContainer(item) ? JSON.stringify(item) : item;
  } catch {
    return item;
  }
}

/** The objects and arrays of `root` that are in `known`, or null if they far outnumber the others. */
function knownPartsOf(root: unknown, known: ObjectSet): Set<unknown> | null {
  const [fresh, parts] = [new Set([root]), new Set<unknown>()];
  for (const queue of [fresh, parts]) {
    for (const parent of queue) {
      if (queue === parts && parts.size > MAX_STATE_TO_COPY_RATIO * fresh.size) return null;
      for (const item of Object.values(parent as Container)) {
        if (isContainer(item)) (known.has(item) ? parts : fresh).add(item);
      }
    }
  }
  return parts;
}

/** The keys to remove from `old` and then set. Null if listing all keys is shorter, or the key order requires it. */
function changedKeys(
  old: Container,
  keys: readonly string[],
  values: readonly unknown[],
): { removed: Set<string>; set: string[] } | null {
  const oldKeys = keysOf(old);
  const oldValues = valuesOf(old, oldKeys);
  const removed = new Set<string>();
  const set: string[] = [];
  let at = 0;
  let hasAppended = false;
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i];
    if (key !== oldKeys[at]) {
      if (!Object.hasOwn(old, key) || removed.has(key)) {
        hasAppended ||= !isArrayIndex(key); // JavaScript sorts such keys, whenever they are added
        set.push(key);
        continue;
      }
      while (oldKeys[at] !== key) removed.add(oldKeys[at++]);
    }
    if (hasAppended) return null;
    if (values[i] !== oldValues[at++]) set.push(key);
  }
  for (const key of oldKeys.slice(at)) removed.add(key);
  return set.length === keys.length && removed.size > keys.length ? null : { removed, set };
}

function isArrayIndex(key: string): boolean {
  return String(Number(key) >>> 0) === key && key !== "4294967295";
}

/** Returns a function that finds an element of `items`, preferably at or after `from`, or returns -1. */
function searcher(items: readonly unknown[]): (item: unknown, from: number) => number {
  let searches = 0;
  let positions: Map<unknown, number> | undefined;
  return (item, from) => {
    if (from + 1 < items.length && items[from + 1] === item) return from + 1;
    if (++searches > MAX_LINEAR_SEARCHES) {
      positions ??= new Map(items.map((item, i) => [item, i]));
      return positions.get(item) ?? -1;
    }
    const later = items.indexOf(item, from);
    return later >= 0 ? later : items.indexOf(item);
  };
}

function commonLength(a: readonly unknown[], aStart: number, b: readonly unknown[], bStart: number): number {
  const max = Math.min(a.length - aStart, b.length - bStart);
  let count = 0;
  while (count < max && a[aStart + count] === b[bStart + count]) count++;
  return count;
}

type Build = (patch: Patch, counterpart: unknown) => unknown;

/** The keys of each large object that has been edited, which V8 would have to sort again for every listing. */
const KEYS = new WeakMap<Container, readonly string[]>();

function keysOf(frozen: Container): readonly string[] {
  return KEYS.get(frozen) ?? Object.keys(frozen);
}

function valuesOf(object: Container, keys: readonly string[]): readonly unknown[] {
  return keys.length < MIN_DICTIONARY_KEYS ? Object.values(object) : keys.map((key) => object[key]);
}

function editObject(old: Container, patch: readonly Patch[], build: Build): Container {
  const removed = new Set(patch[1] as string[]);
  const keys = keysOf(old).filter((key) => !removed.has(key));
  const isSmall = keys.length < MIN_DICTIONARY_KEYS && removed.size === 0;
  const result = isSmall ? { ...old } : {};
  if (!isSmall) { for (const key of keys) define(result, key, old[key]); }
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

function editDraftObject(draft: Container, patch: readonly Patch[], build: Build): Container {
  KEYS.delete(draft);
  // A key can be both removed and set, which moves it to the end.
  const values: unknown[] = [];
  for (let i = 2; i < patch.length; i += 2) values.push(build(patch[i + 1], childOf(draft, patch[i] as string)));
  for (const key of patch[1] as string[]) delete draft[key];
  values.forEach((value, i) => define(draft, patch[2 + 2 * i] as string, value));
  return draft;
}

function define(object: Container, key: string, value: unknown): void {
  if (key !== "__proto__") object[key] = value;
  else Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true });
}

/**
 * An unfrozen copy of each long array that has been edited. V8 reads a frozen array several times slower, and copying it
 * for every comparison would cost as much as the reducer.
 */
const MIRRORS = new WeakMap<readonly unknown[], unknown[]>();

function mirrorOf(frozen: readonly unknown[]): unknown[] {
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
      if (start !== length) { for (let k = 0; k < count; k++) target[length + k] = source[start + k]; }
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
  for (let i = 1, position = 0, end = 0; i < patch.length; i++) {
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

function isContainer(value: unknown): value is Container {
  return typeof value === "object" && value !== null;
}

function childOf(parent: unknown, key: string | number): unknown {
  return isContainer(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined;
}

function mapObject(object: Container, map: (item: unknown, key: string) => unknown): Container {
  const keys = Object.keys(object);
  const result = keys.length < MIN_DICTIONARY_KEYS ? { ...object } : {};
  for (const key of keys) define(result, key, map(object[key], key));
  return result;
}

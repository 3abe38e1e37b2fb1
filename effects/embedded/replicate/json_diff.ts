// Computes the patch from a store's old state to the one that its reducer returned, and checks in the same pass that
// the new state is JSON. `json_patch.ts` defines the format.
//
// A reducer usually shares the unchanged parts of the old state, so the diff compares by identity, and its cost follows
// the change. An object of the old state that appears in another place becomes a `MOVED` operation, whose path is
// looked up afterwards. For a reducer that deep-copies its state, equal contents are recognized too.
import { Problem } from "../../base/problem.ts";
import {
  ARRAY,
  BARE,
  childOf,
  type Container,
  define,
  EDIT,
  ELEMENT,
  hasNoPrototype,
  isArrayIndex,
  isContainer,
  keysOf,
  LONG_ARRAY_LENGTH,
  mirrorOf,
  MOVED,
  type Patch,
  RANGE,
  REPEATED,
  SAME,
  valuesOf,
} from "./json_patch.ts";

/** A value that JSON would drop or change. */
export class NotJson extends Problem {
  override name = "NotJson";
}

/** A fixed limit, so that whether a value is accepted does not depend on a node's free stack. */
const MAX_DEPTH = 200;

/** After this many linear searches of one array, an index is cheaper. */
const MAX_LINEAR_SEARCHES = 16;

/** A few unchanged copies are cheaper to log than to replace with their originals. */
const MAX_LOGGED_COPIES = 4;

/** Replacing copies takes a pass over the state, which is skipped if the state is this much larger than the new parts. */
const MAX_STATE_TO_COPY_RATIO = 100;

/** The replay of a logged action must refuse and keep exactly what raftfold 0.2.0 did. */
export type JsonRules = "current" | "legacy";

type ObjectSet = Pick<WeakSet<object>, "has">;

const NO_OBJECTS: ObjectSet = new WeakSet();

/** A value of the old state, and its path. */
interface Place {
  readonly value: unknown;
  readonly key: string | number;
  readonly parent: Place | null;
}

/** Returns the patch from `old` to `next`. `frozen` contains every object and array of `old`. Throws `NotJson`. */
export function patchBetween(old: unknown, next: unknown, name: string, frozen: ObjectSet, rules: JsonRules): Patch {
  for (let known = frozen;;) {
    const differ = new Differ(next, name, known, rules);
    const patch = differ.visit(next, { value: old, key: "", parent: null });
    const reachable = differ.locateMoved(old);
    if (reachable === null) return patch;
    // `next` contains a part of some earlier state, which other processes no longer have.
    known = reachable;
  }
}

/** Returns the JSON of `value`, which omits `undefined` properties. Throws `NotJson` if it would change anything else. */
export function toJson(value: unknown, name: string): string {
  new Differ(value, name, NO_OBJECTS, "current").visit(value, null);
  return JSON.stringify(value);
}

/** Validates one new value and computes its patch. */
class Differ {
  readonly #root: unknown;
  readonly #rules: JsonRules;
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

  constructor(root: unknown, name: string, known: ObjectSet, rules: JsonRules) {
    this.#root = root;
    this.#rules = rules;
    this.#name = name;
    this.#known = known;
  }

  /** Returns the patch that builds `item`, whose counterpart in the old state is `old`. */
  visit(item: unknown, old: Place | null): Patch {
    if (item === null || typeof item === "string" || typeof item === "boolean") return item;
    // Adding zero turns -0 into 0, as JSON does.
    if (typeof item === "number") return Number.isFinite(item) ? item + 0 : this.#fail(String(item));
    if (!isContainer(item)) return this.#fail(typeof item);
    if (item === old?.value) return [SAME];
    if (this.#known.has(item)) return this.#moved.get(item) ?? this.#startMove(item);
    if (this.#originals.has(item)) return this.visit(this.#originals.get(item), old);
    const number = this.#numbers.get(item);
    if (number !== undefined) return number === null ? this.#fail("a circular reference") : [REPEATED, number];
    this.#checkPlain(item, old?.value);
    this.#numbers.set(item, null);
    if (old !== null && isContainer(old.value)) this.#changed.push(old);
    const patch = Array.isArray(item) ? this.#diffArray(item, old) : this.#diffObject(item, old);
    if (old !== null && isUnchanged(patch, item, old.value) && this.#retain(old.value)) {
      this.#originals.set(item, old.value);
      return [SAME];
    }
    this.#numbers.set(item, this.#completed++);
    return hasNoPrototype(item) && this.#rules === "current" ? [BARE, patch] : patch;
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
    this.#completeMove(top);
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
      if (this.#moved.has(value)) this.#completeMove({ value, key: keys?.[i] ?? i, parent });
      visit(value, keys?.[i] ?? i);
    }
  }

  #completeMove(place: Place): void {
    const path: Patch[] = [];
    for (let at = place; at.parent !== null; at = at.parent) path.push(at.key);
    for (const key of path.reverse()) this.#moved.get(place.value)?.push(key);
    this.#moved.delete(place.value);
  }

  #startMove(item: object): Patch {
    const patch = [MOVED];
    this.#moved.set(item, patch);
    return patch;
  }

  #diffChild(item: unknown, key: string | number, parent: Place | null, oldKey: string | number = key): Patch {
    this.#path.push(key);
    const value = isContainer(item) ? childOf(parent?.value, oldKey) : undefined;
    const patch = this.visit(item, value === undefined ? null : { value, key: oldKey, parent });
    this.#path.pop();
    return patch;
  }

  #diffObject(next: Container, place: Place | null): Patch {
    const old = place?.value;
    let keys = Object.keys(next);
    let values = valuesOf(next, keys);
    if (this.#rules === "current" && values.includes(undefined)) {
      keys = keys.filter((_, i) => values[i] !== undefined);
      values = values.filter((value) => value !== undefined);
    }
    const edit = isContainer(old) && !Array.isArray(old) ? changedKeys(old, keys, values) : null;
    if (edit === null) {
      const patch: Container = {};
      keys.forEach((key, i) => define(patch, key, this.#diffChild(values[i], key, place)));
      return patch as Patch;
    }
    const patch: Patch[] = [EDIT, [...edit.removed]];
    for (const key of edit.set) {
      const child = this.#diffChild(next[key], key, place);
      if (!isSame(child) || edit.removed.has(key)) patch.push(key, child);
    }
    return patch;
  }

  #diffArray(items: readonly unknown[], place: Place | null): Patch {
    const old: readonly unknown[] = Array.isArray(place?.value) ? mirrorOf(place.value) : [];
    const next = Object.isFrozen(items) ? Array.from(items) : items;
    const isNew = (item: unknown): boolean => isContainer(item) && !this.#known.has(item);
    // The elements of a deep copy can be recognized only by their contents.
    const isDeepCopy = (item: unknown): boolean =>
      isNew(item) && Object.values(item as Container).filter(isContainer).every(isNew);
    const isCopy = old.length > 1 && [next[0], next[next.length >> 1], next.at(-1)].every(isDeepCopy);
    const [oldIds, ids] = isCopy ? [old.map(contentsOf), next.map(contentsOf)] : [old, next];
    const find = searcher(oldIds);
    const patch: Patch[] = [ARRAY];
    // `at` is the position in `old` that corresponds to `i`.
    for (let i = 0, at = 0; i < next.length;) {
      const item = next[i];
      const hasCounterpart = at < old.length;
      // A primitive whose successor is still in place was changed, not moved.
      const mayHaveMoved = isContainer(item) ? isCopy || !isNew(item) : hasCounterpart && ids[i + 1] !== oldIds[at + 1];
      // The position of an equal element in `old`, or -1.
      let start = -1;
      if (hasCounterpart && ids[i] === oldIds[at]) start = at;
      else if (mayHaveMoved) start = find(ids[i], at);

      if (start >= 0 && item === old[start]) {
        const count = commonLength(next, i, old, start);
        addRange(patch, start, count);
        i += count;
        at = start + count;
        continue;
      }

      // The item either replaces the old element at `at`, or is inserted before it.
      if (start >= 0) at = start;
      const replaces = start >= 0 || (at < old.length && ids[i + 1] !== oldIds[at]);
      const isEdit = replaces && isNew(item);
      const child = this.#diffChild(item, i, isEdit ? place : null, at);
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
    if (!isPlain && (this.#rules === "legacy" || !isPlainInAnyRealm(item, prototype))) {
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
  const fresh = new Set([root]);
  const parts = new Set<unknown>();
  for (const queue of [fresh, parts]) {
    for (const parent of queue) {
      if (queue === parts && parts.size > MAX_STATE_TO_COPY_RATIO * fresh.size) return null;
      for (const item of Object.values(parent as Container)) {
        if (!isContainer(item)) continue;
        if (known.has(item)) parts.add(item);
        else fresh.add(item);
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

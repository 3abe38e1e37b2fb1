// Computes the patch from a store's old state to the one that its reducer returned, and checks in the same pass that
// the new state is JSON. `json_patch.ts` defines the format.
//
// A reducer usually shares the unchanged parts of the old state, so the diff compares by identity, and its cost follows
// the change. An object of the old state that appears in another place becomes a `MOVED` operation, whose path is
// looked up afterwards. For a reducer that deep-copies its state, equal contents are recognized too.
import { Problem } from "../../base/problem.ts";
import {
  BARE,
  childOf,
  type Container,
  EDIT,
  hasNoPrototype,
  isContainer,
  type Patch,
  RANGE,
  REPEATED,
  SAME,
} from "./json_patch.ts";
import { define, valuesOf } from "./edit_object.ts";
import { LONG_ARRAY_LENGTH, mirrorOf } from "./edit_array.ts";
import { Moves, type ObjectSet, type Place } from "./json_moves.ts";
import { diffElements, isSame } from "./diff_elements.ts";
import { changedKeys } from "./changed_keys.ts";

/** A value that JSON would drop or change. */
export class NotJson extends Problem {
  override name = "NotJson";
}

/** A fixed limit, so that whether a value is accepted does not depend on a node's free stack. */
const MAX_DEPTH = 200;

/** A few unchanged copies are cheaper to log than to replace with their originals. */
const MAX_LOGGED_COPIES = 4;

/** Replacing copies takes a pass over the state, which is skipped if the state is this much larger than the new parts. */
const MAX_STATE_TO_COPY_RATIO = 100;

/** The replay of a logged action must refuse and keep exactly what raftfold 0.2.0 did. */
export type JsonRules = "current" | "legacy";

const NO_OBJECTS: ObjectSet = new WeakSet();

/** Returns the patch from `old` to `next`. `frozen` contains every object and array of `old`. Throws `NotJson`. */
export function patchBetween(old: unknown, next: unknown, name: string, frozen: ObjectSet, rules: JsonRules): Patch {
  let known = frozen;
  for (;;) {
    const differ = new Differ(next, name, known, rules);
    const patch = differ.visit(next, { value: old, key: "", parent: null });
    const reachable = differ.moves.locate(old);
    if (reachable === null) return patch;
    // `next` contains a part of some earlier state, which other processes no longer have. The next pass copies it.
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
  readonly moves = new Moves();
  readonly #root: unknown;
  readonly #rules: JsonRules;
  readonly #name: string;
  /** The objects and arrays that may be parts of the old state. */
  readonly #known: ObjectSet;
  /** The keys from the root to the value that is being visited, for error messages. */
  readonly #path: (string | number)[] = [];
  /** The number of each completed object or array. Null marks one that is still being visited, which reveals a cycle. */
  readonly #numbers = new Map<object, number | null>();
  #completed = 0;
  /** The old value that replaces each unchanged copy. */
  readonly #originals = new Map<object, unknown>();
  /** The number of unchanged copies that were found so far. */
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
    if (this.#known.has(item)) return this.moves.operationFor(item);
    if (this.#originals.has(item)) return this.visit(this.#originals.get(item), old);
    const number = this.#numbers.get(item);
    if (number !== undefined) return number === null ? this.#fail("a circular reference") : [REPEATED, number];
    return this.#diffContainer(item, old);
  }

  /** Like `visit`, for an object or array that is new and has not been visited yet. */
  #diffContainer(item: Container, old: Place | null): Patch {
    this.#checkPlain(item, old?.value);
    this.#numbers.set(item, null);
    if (old !== null && isContainer(old.value)) this.moves.noteChanged(old);
    const patch = Array.isArray(item) ? this.#diffArray(item, old) : this.#diffObject(item, old);
    if (old !== null && isUnchanged(patch, item, old.value) && this.#retain(old.value)) {
      this.#originals.set(item, old.value);
      return [SAME];
    }
    this.#numbers.set(item, this.#completed);
    this.#completed++;
    return hasNoPrototype(item) && this.#rules === "current" ? [BARE, patch] : patch;
  }

  /**
   * Whether `original` may replace its copy. It must not occur elsewhere in the result: `structuredClone` preserves
   * shared objects, so the next reducer would change both places at once.
   */
  #retain(original: unknown): boolean {
    if (this.#copyCount === MAX_LOGGED_COPIES) this.#retained = knownPartsOf(this.#root, this.#known);
    this.#copyCount++;
    if (this.#retained === null || this.#retained.has(original)) return false;
    this.#retained.add(original);
    return true;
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
    return diffElements(old, next, this.#known, (i, oldIndex) => {
      return this.#diffChild(next[i], i, oldIndex === undefined ? null : place, oldIndex);
    });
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

/** Whether the patch from `old` to `item` only copies `old`. */
function isUnchanged(patch: Patch, item: Container, old: unknown): boolean {
  if (!Array.isArray(patch) || patch.length > 2 || !isContainer(old)) return false;
  const operand = patch[1] as Patch[];
  if (patch[0] === EDIT) return operand.length === 0 && hasNoPrototype(item) === hasNoPrototype(old);
  if (!Array.isArray(old) || item.length !== old.length) return false;
  return old.length === 0 || (operand?.[0] === RANGE && operand[2] === old.length);
}

/** The objects and arrays of `root` that are in `known`, or null if they far outnumber the others. */
function knownPartsOf(root: unknown, known: ObjectSet): Set<unknown> | null {
  const fresh = new Set([root]);
  const parts = new Set<unknown>();
  const addChildren = (parent: unknown): void => {
    for (const item of Object.values(parent as Container)) {
      if (isContainer(item)) (known.has(item) ? parts : fresh).add(item);
    }
  };
  // Iterating over a set also visits the items that are added meanwhile.
  for (const parent of fresh) addChildren(parent);
  for (const parent of parts) {
    if (parts.size > MAX_STATE_TO_COPY_RATIO * fresh.size) return null;
    addChildren(parent);
  }
  return parts;
}

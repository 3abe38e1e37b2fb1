// Computes the `ARRAY` patch between two arrays (see `json_patch.ts`), in one pass. It recognizes inserted, removed,
// moved and edited elements by looking one element ahead. A wrong guess only makes the patch longer.
import { ARRAY, type Container, ELEMENT, isContainer, type Patch, RANGE, SAME } from "./json_patch.ts";
import type { ObjectSet } from "./json_moves.ts";

/** After this many linear searches of one array, an index is cheaper. */
const MAX_LINEAR_SEARCHES = 16;

const NOT_FOUND = -1;

/**
 * Returns the `ARRAY` patch from `old` to `next`. `known` has the objects and arrays of the old state. `diffItem` computes
 * the patch of `next[index]`, against `old[oldIndex]` if that is given.
 */
export function diffElements(
  old: readonly unknown[],
  next: readonly unknown[],
  known: ObjectSet,
  diffItem: (index: number, oldIndex?: number) => Patch,
): Patch {
  const matcher = new ElementMatcher(old, next, known);
  const patch: Patch[] = [ARRAY];
  // `at` is the position in `old` that corresponds to `i` in `next`.
  let i = 0;
  let at = 0;
  while (i < next.length) {
    const equalAt = matcher.findEqual(i, at);
    if (equalAt !== NOT_FOUND) at = equalAt;
    if (equalAt !== NOT_FOUND && next[i] === old[at]) {
      const count = commonLength(next, i, old, at);
      addRange(patch, at, count);
      i += count;
      at += count;
      continue;
    }

    // The item either replaces the old element at `at`, or is inserted before it.
    const replaces = equalAt !== NOT_FOUND || matcher.isReplacement(i, at);
    const isEdit = replaces && isNew(next[i], known);
    const child = diffItem(i, isEdit ? at : undefined);
    if (isSame(child)) addRange(patch, at, 1);
    else patch.push(isEdit ? [ELEMENT, at, child] : child);
    i++;
    if (replaces) at++;
  }
  return patch;
}

/** Finds the elements of a new array in the old one: by identity, or by their JSON if the new array is a deep copy. */
class ElementMatcher {
  readonly #next: readonly unknown[];
  readonly #known: ObjectSet;
  readonly #isCopy: boolean;
  /** For each element, the value by which it is compared. */
  readonly #oldIds: readonly unknown[];
  readonly #ids: readonly unknown[];
  #searches = 0;
  /** The position of each old element, once there have been too many linear searches. */
  #positions: Map<unknown, number> | undefined;

  constructor(old: readonly unknown[], next: readonly unknown[], known: ObjectSet) {
    this.#next = next;
    this.#known = known;
    // Three samples decide whether the array is a deep copy.
    this.#isCopy = old.length > 1 &&
      [next[0], next[next.length >> 1], next.at(-1)].every((item) => isDeepCopy(item, known));
    this.#oldIds = this.#isCopy ? old.map(contentsOf) : old;
    this.#ids = this.#isCopy ? next.map(contentsOf) : next;
  }

  /** The position of an old element that equals the new element `i`, preferably `at`. */
  findEqual(i: number, at: number): number {
    if (at < this.#oldIds.length && this.#ids[i] === this.#oldIds[at]) return at;
    return this.#mayHaveMoved(i, at) ? this.#search(this.#ids[i], at) : NOT_FOUND;
  }

  /** Whether the new element `i` replaces the old one at `at`. It does not if that one follows it. */
  isReplacement(i: number, at: number): boolean {
    return at < this.#oldIds.length && this.#ids[i + 1] !== this.#oldIds[at];
  }

  #mayHaveMoved(i: number, at: number): boolean {
    const item = this.#next[i];
    if (isContainer(item)) return this.#isCopy || this.#known.has(item);
    // A primitive whose successor is still in place was changed, not moved.
    return at < this.#oldIds.length && this.#ids[i + 1] !== this.#oldIds[at + 1];
  }

  /** Finds `id` among the old elements, preferably at or after `from`. */
  #search(id: unknown, from: number): number {
    const ids = this.#oldIds;
    if (from + 1 < ids.length && ids[from + 1] === id) return from + 1;
    this.#searches++;
    if (this.#searches > MAX_LINEAR_SEARCHES) {
      this.#positions ??= new Map(ids.map((id, i) => [id, i]));
      return this.#positions.get(id) ?? NOT_FOUND;
    }
    const later = ids.indexOf(id, from);
    return later !== NOT_FOUND ? later : ids.indexOf(id);
  }
}

/** Whether `item` is an object or array that the old state does not have. */
function isNew(item: unknown, known: ObjectSet): item is Container {
  return isContainer(item) && !known.has(item);
}

function isDeepCopy(item: unknown, known: ObjectSet): boolean {
  return isNew(item, known) && Object.values(item).filter(isContainer).every((child) => !known.has(child));
}

export function isSame(patch: Patch): boolean {
  return Array.isArray(patch) && patch[0] === SAME;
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

function commonLength(a: readonly unknown[], aStart: number, b: readonly unknown[], bStart: number): number {
  const max = Math.min(a.length - aStart, b.length - bStart);
  let count = 0;
  while (count < max && a[aStart + count] === b[bStart + count]) count++;
  return count;
}

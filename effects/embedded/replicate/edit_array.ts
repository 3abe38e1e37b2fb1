// Applies an `ARRAY` patch (see `json_patch.ts`), with as little copying as possible.
import { type Build, ELEMENT, type Patch, RANGE } from "./json_patch.ts";

/** From this length on, an array gets a mirror, and optional passes over it are skipped. */
export const LONG_ARRAY_LENGTH = 1_000;

/**
 * An unfrozen copy of each long array that has been edited. V8 reads a frozen array several times slower, and copying it
 * for every comparison would cost as much as the reducer.
 */
const MIRRORS = new WeakMap<readonly unknown[], unknown[]>();

export function mirrorOf(frozen: readonly unknown[]): unknown[] {
  return MIRRORS.get(frozen) ?? Array.from(frozen);
}

/** Edits the mirror of `old` in place, so that elements which keep their position are copied only once. */
export function editArray(old: readonly unknown[], patch: readonly Patch[], build: Build): unknown[] {
  const mirror = mirrorOf(old);
  MIRRORS.delete(old);
  const copy = fillArray(mirror, layoutOf(patch) === "kept" ? mirror : mirror.slice(), patch, build).slice();
  if (copy.length >= LONG_ARRAY_LENGTH && old.length > 0) MIRRORS.set(copy, mirror);
  return copy;
}

/** Applies an `ARRAY` patch to `target`. `source` holds the same elements, and is `target` only if none of them moves. */
export function fillArray(
  target: unknown[],
  source: readonly unknown[],
  patch: readonly Patch[],
  build: Build,
): unknown[] {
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
    } else {
      const isEdit = Array.isArray(item) && item[0] === ELEMENT;
      target[length] = isEdit ? build(item[2], source[item[1] as number]) : build(item, undefined);
      length++;
    }
  }
  target.length = length;
  return target;
}

/** Whether the old elements that an `ARRAY` patch uses keep their positions, only their order, or neither. */
export function layoutOf(patch: readonly Patch[]): "kept" | "shifted" | "reordered" {
  let layout: "kept" | "shifted" = "kept";
  // The next position in the new array, and the end of the last old elements that were used.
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

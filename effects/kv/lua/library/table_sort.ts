// Lua's `table.sort`: quicksort with the pivot choice of Lua 5.1. It is unstable, so only the same comparisons in the
// same order put ties where Redis puts them. The functions are generators, and call a Lua function by yielding
// `[function, ...arguments]`.
import { isTruthy, LuaError, type Task, typeOf } from "../arguments.ts";
import { meter } from "../meter.ts";
import { Table, type Value } from "../table.ts";

const INVALID_ORDER = new LuaError("invalid order function for sorting");

/** Sorts `table` in place. `comparator` is a Lua function, or nil for the `<` operator. */
export function* sort(table: Table, comparator: Value): Task<void> {
  // The ranges that are still unsorted. Both ends are included.
  const ranges = [[1, table.length]];
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    const [low, high] = range;
    if (low >= high) continue;

    // Orders the first, middle and last element. That sorts a range of up to three, and the median becomes the pivot.
    if (yield* isLess(table.get(high), table.get(low), comparator)) swap(table, low, high);
    if (high - low === 1) continue;
    const middle = (low + high) >>> 1;
    if (yield* isLess(table.get(middle), table.get(low), comparator)) swap(table, middle, low);
    else if (yield* isLess(table.get(high), table.get(middle), comparator)) swap(table, middle, high);
    if (high - low === 2) continue;

    const pivotAt = yield* partition(table, low, middle, high, comparator);
    // The smaller part is sorted first, so it is pushed last.
    const lower = [low, pivotAt - 1];
    const upper = [pivotAt + 1, high];
    if (pivotAt - low < high - pivotAt) ranges.push(upper, lower);
    else ranges.push(lower, upper);
    yield;
  }
}

/**
 * Moves the elements that are less than the pivot at `middle` before it, and the greater ones after it. Returns the
 * pivot's new position. The elements at `low` and `high` stop the two scans, unless the comparator is inconsistent.
 */
function* partition(table: Table, low: number, middle: number, high: number, comparator: Value): Task<number> {
  const pivot = table.get(middle);
  swap(table, middle, high - 1);
  let left = low;
  let right = high - 1;
  for (;;) {
    for (left++; yield* isLess(table.get(left), pivot, comparator); left++) {
      if (left > high) throw INVALID_ORDER;
    }
    for (right--; yield* isLess(pivot, table.get(right), comparator); right--) {
      if (right < low) throw INVALID_ORDER;
    }
    if (right < left) break;
    swap(table, left, right);
  }
  swap(table, high - 1, left);
  return left;
}

function swap(table: Table, i: number, j: number): void {
  const value = table.get(i);
  table.set(i, table.get(j));
  table.set(j, value);
}

/** Compares with `comparator`, or else as Lua's `<` does. Tables need the same `__lt` metamethod. */
function* isLess(a: Value, b: Value, comparator: Value): Task<boolean> {
  meter.execute(typeof a === "string" ? 1 + (a.length >> 8) : 1);
  if (comparator !== undefined) return isTruthy(yield [comparator, a, b]);
  if (typeof a === "number" && typeof b === "number") return a < b;
  if (typeof a === "string" && typeof b === "string") return a < b;
  const [method, other] = [a, b].map((value) => value instanceof Table ? value.metatable?.get("__lt") : undefined);
  if (method !== undefined && method === other) return isTruthy(yield [method, a, b]);
  const types = typeOf(a) === typeOf(b) ? `two ${typeOf(a)} values` : `${typeOf(a)} with ${typeOf(b)}`;
  throw new LuaError(`attempt to compare ${types}`, 0);
}

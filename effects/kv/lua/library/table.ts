// Lua's `table` library, as in Lua 5.1. A function that calls back into Lua is a generator, and yields `[function,
// ...arguments]` to get the result.
import { isTruthy, type Library, LuaError, type Task, TextBuilder, toText, typeOf } from "../arguments.ts";
import { meter } from "../meter.ts";
import { Table, type Value } from "../table.ts";

export const TABLE: Library = {
  getn: (args) => args.table(1).length,
  setn() {
    throw new LuaError("'setn' is obsolete");
  },
  maxn: (args) => args.table(1).entries().reduce((max, [key]) => typeof key === "number" && key > max ? key : max, 0),
  insert(args) {
    const table = args.writableTable(1);
    if (args.count !== 2 && args.count !== 3) throw new LuaError("wrong number of arguments to 'insert'");
    const end = table.length + 1;
    const position = args.count === 2 ? end : args.int(2);
    meter.scan(Math.max(0, end - position) + Math.max(0, -position) * 256);
    for (let i = end; i > position; i--) table.set(i, table.get(i - 1));
    table.set(position, args.optional(args.count));
    return [];
  },
  remove(args) {
    const table = args.writableTable(1);
    const { length } = table;
    const position = args.int(2, length);
    if (position < 1 || position > length) return [];
    const removed = table.get(position);
    meter.scan(length - position);
    for (let i = position; i < length; i++) table.set(i, table.get(i + 1));
    table.set(length, undefined);
    return removed;
  },
  concat(args) {
    const separator = args.string(2, "");
    const table = args.table(1);
    const result = new TextBuilder();
    const last = args.int(4, table.length);
    for (let i = args.int(3, 1); i <= last; i++) {
      const text = toText(table.get(i));
      if (text === undefined) {
        throw new LuaError(`invalid value (${typeOf(table.get(i))}) at index ${i} in table for 'concat'`);
      }
      result.add(i < last ? text + separator : text);
    }
    return result.text;
  },
  *foreach(args): Task {
    const table = args.table(1);
    const visit = args.function(2);
    for (let entry = table.next(undefined); entry; entry = table.next(entry[0])) {
      const result = yield [visit, ...entry];
      if (result !== undefined) return result;
    }
    return [];
  },
  *foreachi(args): Task {
    const table = args.table(1);
    const visit = args.function(2);
    const { length } = table;
    for (let i = 1; i <= length; i++) {
      const result = yield [visit, i, table.get(i)];
      if (result !== undefined) return result;
    }
    return [];
  },
  *sort(args): Task {
    yield* sort(args.writableTable(1), args.optional(2) === undefined ? undefined : args.function(2));
    return [];
  },
};

/** Quicksort with the pivot choice of Lua 5.1. It is unstable, so only the same choice puts ties in the same order. */
function* sort(table: Table, comparator: Value): Task<void> {
  const at = (i: number): Value => table.get(i);
  const swap = (i: number, j: number): void => {
    const value = at(i);
    table.set(i, at(j));
    table.set(j, value);
  };
  const ranges = [[1, table.length]];
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    const [low, high] = range;
    if (low >= high) continue;

    // Orders the first, middle and last element, whose median becomes the pivot.
    if (yield* isLess(at(high), at(low), comparator)) swap(low, high);
    if (high - low === 1) continue;
    const middle = (low + high) >>> 1;
    if (yield* isLess(at(middle), at(low), comparator)) swap(middle, low);
    else if (yield* isLess(at(high), at(middle), comparator)) swap(middle, high);
    if (high - low === 2) continue;

    // Partitions the elements in between. A scan runs out of its range only if the comparator is inconsistent.
    const pivot = at(middle);
    swap(middle, high - 1);
    let i = low;
    let j = high - 1;
    for (;;) {
      while (yield* isLess(at(++i), pivot, comparator)) if (i > high) throw INVALID_ORDER;
      while (yield* isLess(pivot, at(--j), comparator)) if (j < low) throw INVALID_ORDER;
      if (j < i) break;
      swap(i, j);
    }
    swap(high - 1, i);

    // The smaller part is sorted first, so it is pushed last.
    const lower = [low, i - 1];
    const upper = [i + 1, high];
    if (i - low < high - i) ranges.push(upper, lower);
    else ranges.push(lower, upper);
    yield;
  }
}

const INVALID_ORDER = new LuaError("invalid order function for sorting");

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

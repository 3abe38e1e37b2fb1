// Lua's `table` library, as in Lua 5.1. A function that calls back into Lua is a generator, and yields `[function,
// ...arguments]` to get the result.
import { type Library, LuaError, type Task, TextBuilder, toText, typeOf } from "../arguments.ts";
import { meter } from "../meter.ts";
import { sort } from "./table_sort.ts";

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
    // Moving an element at a negative position costs more, because it is in the table's hash part.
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

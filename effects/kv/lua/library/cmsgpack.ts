// Redis' `cmsgpack` library.
import {
  BadArgument,
  keyError,
  type Library,
  LuaError,
  MAX_RESULTS,
  type Task,
  TextBuilder,
  toLong,
} from "../arguments.ts";
import { meter } from "../meter.ts";
import { Table, type Value } from "../table.ts";
import { packFloat, packInteger, unpackFloat, unpackInteger } from "./struct.ts";

/** Deeper tables are packed as nil, because a table may contain itself. */
const MAX_PACK_DEPTH = 16;
const MAX_UNPACK_DEPTH = 1_000;
const VALUE_COST = 6;
const byte = String.fromCharCode;

export const CMSGPACK: Library = {
  *pack({ values }): Task {
    if (values.length === 0) throw new BadArgument(0, "MessagePack pack needs input.");
    const out = new TextBuilder();
    for (const value of values) yield* pack(value, out, 0);
    return out.text;
  },
  unpack: (args) => unpack(args.string(1), 0, 0),
  unpack_one: (args) => unpack(args.string(1), 1, args.int(2, 0)),
  unpack_limit: (args) => unpack(args.string(1), args.int(2), args.int(3, 0)),
};

function* pack(value: Value, out: TextBuilder, depth: number): Task<void> {
  meter.execute(VALUE_COST);
  if (meter.isPauseDue) yield;
  if (typeof value === "boolean") return out.add(value ? "\xc3" : "\xc2");
  if (typeof value === "number") return out.add(packNumber(value));
  if (typeof value === "string") {
    const { length } = value;
    const prefix = length < 32 ? byte(0xa0 | length) : length < 256 ? byte(0xd9, length) : header(0xda, length);
    return out.add(prefix + value);
  }
  if (!(value instanceof Table) || depth === MAX_PACK_DEPTH) return out.add("\xc0");
  const entries = value.entries();
  const { length } = entries;
  const isArray = entries.every(([key]) =>
    typeof key === "number" && Number.isInteger(key) && key > 0 && key <= length
  );
  out.add(length < 16 ? byte((isArray ? 0x90 : 0x80) | length) : header(isArray ? 0xdc : 0xde, length));
  for (const item of isArray ? entries.map((_, i) => value.get(i + 1)) : entries.flat()) {
    yield* pack(item, out, depth + 1);
  }
}

function packNumber(value: number): string {
  if (toLong(value) !== value) {
    return Math.fround(value) === value ? `\xca${packFloat(value, 4)}` : `\xcb${packFloat(value, 8)}`;
  }
  if (value >= -32 && value < 0x80) return byte(value & 0xff);
  const log = [0x100, 0x1_0000, 0x1_0000_0000, Infinity].findIndex((end) => value >= -end / 2 && value < end);
  return byte((value < 0 ? 0xd0 : 0xcc) + log) + packInteger(value, 1 << log);
}

function header(marker: number, length: number): string {
  return length <= 0xffff ? byte(marker) + packInteger(length, 2) : byte(marker + 1) + packInteger(length, 4);
}

/** With a limit or an offset, the first result is the offset of the next value, or -1 at the end. */
function* unpack(data: string, limit: number, offset: number): Task {
  if (offset < 0 || limit < 0) {
    throw new LuaError(`Invalid request to unpack with offset of ${offset} and limit of ${data.length}.`);
  }
  if (offset > data.length) throw new LuaError(`Start offset ${offset} greater than input length ${data.length}.`);
  const reader = new Reader(data, offset);
  const isWhole = limit === 0 && offset === 0;
  const values = [] as Value[];
  while (reader.at < data.length && (isWhole || values.length < limit)) {
    values.push(yield* reader.value(0));
    if (values.length > MAX_RESULTS) {
      throw new LuaError("stack overflow (too many return values at once)");
    }
  }
  return isWhole ? values : [reader.at < data.length ? reader.at : -1, ...values];
}

class Reader {
  constructor(readonly data: string, public at: number) {}

  *value(depth: number): Task<Value> {
    meter.execute(VALUE_COST);
    if (meter.isPauseDue) yield;
    const marker = this.#take(1).charCodeAt(0);
    if (marker < 0x80 || marker >= 0xe0) return marker << 24 >> 24;
    if (marker < 0xa0) return yield* this.#table(marker & 0x0f, marker < 0x90, depth);
    if (marker < 0xc0) return this.#take(marker & 0x1f);
    if (marker === 0xc0) return undefined;
    if (marker === 0xc2 || marker === 0xc3) return marker === 0xc3;
    if (marker === 0xca || marker === 0xcb) return unpackFloat(this.#take(4 << marker - 0xca));
    if (marker >= 0xcc && marker <= 0xd3) return unpackInteger(this.#take(1 << (marker & 3)), marker >= 0xcf);
    if (marker < 0xd9) throw new LuaError("Bad data format in input.");
    const length = unpackInteger(this.#take(marker < 0xdc ? 1 << marker - 0xd9 : 2 << (marker & 1)), false);
    return marker < 0xdc ? this.#take(length) : yield* this.#table(length, marker >= 0xde, depth);
  }

  #take(length: number): string {
    if (this.at + length > this.data.length) throw new LuaError("Missing bytes in input.");
    const start = this.at;
    this.at += length;
    return this.data.slice(start, this.at);
  }

  *#table(length: number, isMap: boolean, depth: number): Task<Table> {
    if (depth >= MAX_UNPACK_DEPTH) {
      throw new LuaError(`MessagePack input is nested deeper than ${MAX_UNPACK_DEPTH} levels`);
    }
    const table = new Table();
    for (let i = 1; i <= length; i++) {
      const key = isMap ? yield* this.value(depth + 1) : i;
      if (keyError(key) !== undefined) throw new LuaError(keyError(key), 0);
      table.set(key, yield* this.value(depth + 1));
    }
    return table;
  }
}

// Redis' `cmsgpack` library, which packs Lua values as MessagePack. A value starts with a marker byte that gives its
// type. A "fix" marker also holds a small value or length in its low bits.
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
import { packFloat, packInteger, unpackFloat, unpackInteger } from "./binary_numbers.ts";

/** Deeper tables are packed as nil, because a table may contain itself. */
const MAX_PACK_DEPTH = 16;
const MAX_UNPACK_DEPTH = 1_000;
/** Packing or unpacking one value is charged like this many instructions. */
const VALUE_COST = 6;
const byte = String.fromCharCode;

/** The markers. Those for wider lengths or integers of the same type follow the first one. */
const enum Marker {
  FixMap = 0x80,
  FixArray = 0x90,
  FixString = 0xa0,
  Nil = 0xc0,
  False = 0xc2,
  True = 0xc3,
  Float32 = 0xca,
  Float64 = 0xcb,
  Uint8 = 0xcc,
  Uint64 = 0xcf,
  Int8 = 0xd0,
  Int64 = 0xd3,
  String8 = 0xd9,
  String16 = 0xda,
  Array16 = 0xdc,
  Map16 = 0xde,
  NegativeFixInt = 0xe0,
}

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
  if (typeof value === "boolean") return out.add(byte(value ? Marker.True : Marker.False));
  if (typeof value === "number") return out.add(packNumber(value));
  if (typeof value === "string") return out.add(stringHeader(value.length) + value);
  if (!(value instanceof Table) || depth === MAX_PACK_DEPTH) return out.add(byte(Marker.Nil));

  const entries = value.entries();
  const isArray = entries.every(([key]) => isIndexUpTo(key, entries.length));
  out.add(isArray ? arrayHeader(entries.length) : mapHeader(entries.length));
  const items = isArray ? entries.map((_, i) => value.get(i + 1)) : entries.flat();
  for (const item of items) yield* pack(item, out, depth + 1);
}

function isIndexUpTo(key: Value, length: number): boolean {
  return typeof key === "number" && Number.isInteger(key) && key > 0 && key <= length;
}

function arrayHeader(length: number): string {
  return length < 16 ? byte(Marker.FixArray | length) : header(Marker.Array16, length);
}

function mapHeader(length: number): string {
  return length < 16 ? byte(Marker.FixMap | length) : header(Marker.Map16, length);
}

function stringHeader(length: number): string {
  if (length < 32) return byte(Marker.FixString | length);
  return length < 256 ? byte(Marker.String8, length) : header(Marker.String16, length);
}

function packNumber(value: number): string {
  if (toLong(value) !== value) {
    const isSingle = Math.fround(value) === value;
    return isSingle ? byte(Marker.Float32) + packFloat(value, 4) : byte(Marker.Float64) + packFloat(value, 8);
  }
  if (value >= -32 && value < 0x80) return byte(value & 0xff);
  // The integer takes 2^log bytes.
  const log = [0x100, 0x1_0000, 0x1_0000_0000, Infinity].findIndex((end) => value >= -end / 2 && value < end);
  return byte((value < 0 ? Marker.Int8 : Marker.Uint8) + log) + packInteger(value, 1 << log);
}

/** A marker and a 16-bit length, or the next marker and a 32-bit length. */
function header(marker: number, length: number): string {
  return length <= 0xffff ? byte(marker) + packInteger(length, 2) : byte(marker + 1) + packInteger(length, 4);
}

/**
 * Unpacks up to `limit` values from `offset` on, preceded by the offset of the next value, or by -1 at the end. As in
 * Redis, a limit and an offset of 0 ask for all values, without an offset.
 */
function* unpack(data: string, limit: number, offset: number): Task {
  if (offset < 0 || limit < 0) {
    throw new LuaError(`Invalid request to unpack with offset of ${offset} and limit of ${data.length}.`);
  }
  if (offset > data.length) throw new LuaError(`Start offset ${offset} greater than input length ${data.length}.`);
  const reader = new Reader(data, offset);
  const isWhole = limit === 0 && offset === 0;
  const values: Value[] = [];
  while (reader.at < data.length && (isWhole || values.length < limit)) {
    values.push(yield* reader.value(0));
    if (values.length > MAX_RESULTS) {
      throw new LuaError("stack overflow (too many return values at once)");
    }
  }
  return isWhole ? values : [reader.at < data.length ? reader.at : -1, ...values];
}

/** Reads MessagePack values from `data`, starting at the position `at`. */
class Reader {
  constructor(readonly data: string, public at: number) {}

  *value(depth: number): Task<Value> {
    meter.execute(VALUE_COST);
    if (meter.isPauseDue) yield;
    const marker = this.#take(1).charCodeAt(0);
    if (marker < Marker.FixMap) return marker;
    if (marker >= Marker.NegativeFixInt) return marker - 0x100;
    if (marker < Marker.FixArray) return yield* this.#table("map", marker - Marker.FixMap, depth);
    if (marker < Marker.FixString) return yield* this.#table("array", marker - Marker.FixArray, depth);
    if (marker < Marker.Nil) return this.#take(marker - Marker.FixString);
    if (marker === Marker.Nil) return undefined;
    if (marker === Marker.False || marker === Marker.True) return marker === Marker.True;
    if (marker === Marker.Float32) return unpackFloat(this.#take(4));
    if (marker === Marker.Float64) return unpackFloat(this.#take(8));
    if (marker >= Marker.Uint8 && marker <= Marker.Int64) {
      const isSigned = marker >= Marker.Uint64; // Redis reads a uint64 as signed
      const size = 1 << (marker & 3); // the two low bits select 1, 2, 4 or 8 bytes
      return unpackInteger(this.#take(size), isSigned);
    }
    if (marker < Marker.String8) throw new LuaError("Bad data format in input.");
    // A length field follows. Its size doubles with each marker of the same type.
    if (marker < Marker.Array16) return this.#take(this.#length(1 << (marker - Marker.String8)));
    if (marker < Marker.Map16) return yield* this.#table("array", this.#length(2 << (marker - Marker.Array16)), depth);
    return yield* this.#table("map", this.#length(2 << (marker - Marker.Map16)), depth);
  }

  #length(bytes: number): number {
    return unpackInteger(this.#take(bytes), false);
  }

  #take(length: number): string {
    if (this.at + length > this.data.length) throw new LuaError("Missing bytes in input.");
    const start = this.at;
    this.at += length;
    return this.data.slice(start, this.at);
  }

  *#table(kind: "array" | "map", length: number, depth: number): Task<Table> {
    if (depth >= MAX_UNPACK_DEPTH) {
      throw new LuaError(`MessagePack input is nested deeper than ${MAX_UNPACK_DEPTH} levels`);
    }
    const table = new Table();
    for (let i = 1; i <= length; i++) {
      const key = kind === "map" ? yield* this.value(depth + 1) : i;
      if (keyError(key) !== undefined) throw new LuaError(keyError(key), 0);
      table.set(key, yield* this.value(depth + 1));
    }
    return table;
  }
}

// Redis' `struct` library, which packs values into binary strings and unpacks them. `struct_format.ts` describes the
// formats.
import {
  type Arguments,
  BadArgument,
  type Library,
  LuaError,
  MAX_RESULTS,
  TextBuilder,
  toNumber,
} from "../arguments.ts";
import { meter } from "../meter.ts";
import type { Value } from "../table.ts";
import { packFloat, packInteger, unpackFloat, unpackInteger } from "./binary_numbers.ts";
import { type Field, fieldsOf } from "./struct_format.ts";

const SIGNED_TYPES = "bhil";

export const STRUCT: Library = { pack, unpack, size: sizeOfFormat };

/** `struct.pack(format, ...values)`. */
function pack(args: Arguments): string {
  const out = new TextBuilder();
  let position = 2;
  for (const field of fieldsOf(args.string(1))) {
    out.add("\0".repeat(paddingAt(out.text.length, field.alignment)));
    if (field.type === "x") {
      out.add("\0");
    } else {
      out.add(packField(field, args, position));
      position++;
    }
  }
  return out.text;
}

/** Packs the argument at `position`. */
function packField({ type, size, inByteOrder }: Field, args: Arguments, position: number): string {
  if (type === "s") return `${args.string(position)}\0`;
  if (type === "c") {
    const text = args.string(position);
    // Redis names the argument after the short one.
    if (text.length < size) throw new BadArgument(position + 1, "string too short");
    return size === 0 ? text : text.slice(0, size);
  }
  const number = args.number(position);
  return inByteOrder(isFloat(type) ? packFloat(number, size) : packInteger(number, size));
}

/** `struct.unpack(format, data, start)`. The last result is the position after the fields. Lua counts positions from 1. */
function unpack(args: Arguments): Value[] {
  const data = args.string(2);
  const values: Value[] = [];
  let at = args.long(3, 1) - 1;
  if (at < 0) throw new BadArgument(3, "offset must be 1 or greater");
  for (const field of fieldsOf(args.string(1))) {
    at += paddingAt(at, field.alignment);
    const length = takeLength(field, data, at, values);
    const fits = length >= 0 && at + length <= data.length;
    if (!fits) throw new BadArgument(2, "data string too short");
    if (values.length >= MAX_RESULTS) throw new LuaError("stack overflow (too many results)");
    meter.scan(length);
    const end = at + Math.trunc(length);
    if (field.type !== "x") values.push(unpackField(field, data.slice(at, end)));
    at = end;
  }
  return [...values, at + 1];
}

/** `struct.size(format)`. */
function sizeOfFormat(args: Arguments): number {
  let total = 0;
  for (const { type, size, alignment } of fieldsOf(args.string(1))) {
    if (size === 0) throw new BadArgument(1, `option '${type === "s" ? "s" : "c0"}' has no fixed size`);
    total += paddingAt(total, alignment) + size;
  }
  return total;
}

/** The number of bytes from `offset` to the next multiple of `alignment`, by the mask that Redis uses. */
function paddingAt(offset: number, alignment: number): number {
  return -offset & (alignment - 1);
}

function isFloat(type: string): boolean {
  return type === "f" || type === "d";
}

/**
 * Returns the length of the field that starts at `at`. The option `c0` takes its length from the previous value, and
 * removes that value from `values`.
 */
function takeLength({ size, type }: Field, data: string, at: number, values: Value[]): number {
  if (type === "s") {
    const terminator = data.indexOf("\0", at);
    if (terminator >= 0) return terminator + 1 - at;
    throw new LuaError("unfinished string in data");
  }
  if (type !== "c" || size !== 0) return size;
  const length = toNumber(values.pop());
  if (length === undefined) throw new LuaError("format 'c0' needs a previous size");
  return length;
}

function unpackField({ inByteOrder, type }: Field, bytes: string): Value {
  if (type === "c") return bytes;
  if (type === "s") return bytes.slice(0, -1);
  return isFloat(type)
    ? unpackFloat(inByteOrder(bytes))
    : unpackInteger(inByteOrder(bytes), SIGNED_TYPES.includes(type));
}

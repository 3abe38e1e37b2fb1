// Redis' `struct` library, which packs values into binary strings with the sizes and byte order of x86-64.
//
// A format has one option for each field: `b`, `h`, `i` and `l` are signed integers, and their capitals and `T`
// unsigned ones. `f` and `d` are floats, `x` is a padding byte, `cN` is N characters, and `s` is a zero-terminated
// string.
import { asLatin1, fromLatin1 } from "../../engine/words.ts";
import {
  BadArgument,
  type Library,
  LuaError,
  MAX_RESULTS,
  TextBuilder,
  toNumber,
  toUnsignedLong,
} from "../arguments.ts";
import { meter } from "../meter.ts";
import type { Value } from "../table.ts";

interface Field {
  readonly type: string;
  readonly size: number;
  readonly alignment: number;
  /** Converts between big-endian and the field's byte order. */
  readonly inByteOrder: (bytes: string) => string;
}

const SIZES: Readonly<Record<string, number>> = {
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  i: 4,
  I: 4,
  l: 8,
  L: 8,
  T: 8,
  f: 4,
  d: 8,
  x: 1,
  c: 1,
  s: 0,
};

const MAX_INTEGER_BYTES = 32;
const DEFAULT_MAX_ALIGNMENT = 8;
const SIGNED_TYPES = "bhil";
/** Compiling one option of a format is charged like this many instructions. */
const INSTRUCTIONS_PER_OPTION = 20;

export const STRUCT: Library = {
  pack(args) {
    const out = new TextBuilder();
    let position = 2;
    for (const { type, size, alignment, inByteOrder } of fieldsOf(args.string(1))) {
      out.add("\0".repeat(paddingAt(out.text.length, alignment)));
      if (type === "x") {
        out.add("\0");
      } else if (type === "c" || type === "s") {
        const text = args.string(position++);
        if (text.length < size) throw new BadArgument(position, "string too short");
        // `c0` takes the whole string.
        out.add(type === "s" ? `${text}\0` : text.slice(0, size || undefined));
      } else {
        const pack = isFloat(type) ? packFloat : packInteger;
        out.add(inByteOrder(pack(args.number(position++), size)));
      }
    }
    return out.text;
  },
  unpack(args) {
    const data = args.string(2);
    const values: Value[] = [];
    let at = args.long(3, 1) - 1;
    if (at < 0) throw new BadArgument(3, "offset must be 1 or greater");
    for (const field of fieldsOf(args.string(1))) {
      at += paddingAt(at, field.alignment);
      const length = takeLength(field, data, at, values);
      if (!(length >= 0 && at + length <= data.length)) throw new BadArgument(2, "data string too short");
      if (values.length >= MAX_RESULTS) throw new LuaError("stack overflow (too many results)");
      meter.scan(length);
      const end = at + Math.trunc(length);
      if (field.type !== "x") values.push(unpackField(field, data.slice(at, end)));
      at = end;
    }
    return [...values, at + 1];
  },
  size(args) {
    let total = 0;
    for (const { type, size, alignment } of fieldsOf(args.string(1))) {
      if (size === 0) throw new BadArgument(1, `option '${type === "s" ? "s" : "c0"}' has no fixed size`);
      total += paddingAt(total, alignment) + size;
    }
    return total;
  },
};

/** The number of bytes from `offset` to the next multiple of `alignment`, by the mask that Redis uses. */
function paddingAt(offset: number, alignment: number): number {
  return -offset & (alignment - 1);
}

function isPowerOfTwo(number: number): boolean {
  return /^10*$/.test(number.toString(2));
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

/** Parses a format. `<` and `>` set the byte order of the later fields, and `!` their maximum alignment. */
function* fieldsOf(format: string): Generator<Field> {
  let isLittleEndian = true;
  let maxAlignment = 1;
  const inByteOrder = (bytes: string): string => isLittleEndian ? [...bytes].reverse().join("") : bytes;
  for (const [option] of format.matchAll(/[ciI!]\d*|./gs)) {
    meter.execute(INSTRUCTIONS_PER_OPTION);
    const type = option[0];
    const explicitSize = option.length > 1 ? Number(option.slice(1)) : undefined;
    const size = explicitSize ?? SIZES[type];
    if (size > 0x7fff_ffff) throw new LuaError("integral size overflow");
    if (type === "<" || type === ">") {
      isLittleEndian = type === "<";
    } else if (type === "!") {
      maxAlignment = explicitSize ?? DEFAULT_MAX_ALIGNMENT;
      if (!isPowerOfTwo(maxAlignment)) throw new LuaError(`alignment ${explicitSize} is not a power of 2`);
    } else if (type !== " ") {
      if (size === undefined) throw new BadArgument(1, `invalid format option '${type}'`);
      if (type !== "c" && size > MAX_INTEGER_BYTES) {
        throw new LuaError(`integral size ${size} is larger than limit of ${MAX_INTEGER_BYTES}`);
      }
      const alignment = type === "c" || size === 0 ? 1 : Math.min(size, maxAlignment);
      yield { type, size, inByteOrder, alignment };
    }
  }
}

/** Big-endian, like the three functions below. */
export function packInteger(number: number, size: number): string {
  let bytes = "";
  for (let rest = toUnsignedLong(number); bytes.length < size; rest >>= 8n) {
    bytes = String.fromCharCode(Number(rest & 0xffn)) + bytes;
  }
  return bytes;
}

export function unpackInteger(bytes: string, isSigned: boolean): number {
  let value = 0n;
  for (let i = 0; i < bytes.length; i++) value = value << 8n | BigInt(bytes.charCodeAt(i));
  return Number((isSigned ? BigInt.asIntN : BigInt.asUintN)(Math.min(64, 8 * bytes.length), value));
}

const FLOAT = new DataView(new ArrayBuffer(8));
const FLOAT_BYTES = new Uint8Array(FLOAT.buffer);

export function packFloat(number: number, size: number): string {
  // The bits of a NaN differ between runtimes.
  if (Number.isNaN(number)) return (size === 4 ? "\xff\xc0" : "\xff\xf8").padEnd(size, "\0");
  if (size === 4) FLOAT.setFloat32(0, number);
  else FLOAT.setFloat64(0, number);
  return asLatin1(FLOAT_BYTES, size);
}

export function unpackFloat(bytes: string): number {
  FLOAT_BYTES.set(fromLatin1(bytes));
  return bytes.length === 4 ? FLOAT.getFloat32(0) : FLOAT.getFloat64(0);
}

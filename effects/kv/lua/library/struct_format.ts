// Parses the formats of Redis' `struct` library, with the sizes and byte order of x86-64.
//
// A format has one option for each field: `b`, `h`, `i` and `l` are signed integers, and their capitals and `T`
// unsigned ones. `f` and `d` are floats, `x` is a padding byte, `cN` is N characters, and `s` is a zero-terminated
// string.
import { BadArgument, LuaError } from "../arguments.ts";
import { meter } from "../meter.ts";

export interface Field {
  /** The letter of the option. */
  readonly type: string;
  /** In bytes. It is 0 for `s` and `c0`, whose size depends on the data. */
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

/** Compiling one option of a format is charged like this many instructions. */
const INSTRUCTIONS_PER_OPTION = 20;

/** Parses a format. `<` and `>` set the byte order of the later fields, and `!` their maximum alignment. */
export function* fieldsOf(format: string): Generator<Field> {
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
      checkSize(type, size);
      const alignment = type === "c" || size === 0 ? 1 : Math.min(size, maxAlignment);
      yield { type, size, inByteOrder, alignment };
    }
  }
}

function checkSize(type: string, size: number | undefined): void {
  if (size === undefined) throw new BadArgument(1, `invalid format option '${type}'`);
  if (type !== "c" && size > MAX_INTEGER_BYTES) {
    throw new LuaError(`integral size ${size} is larger than limit of ${MAX_INTEGER_BYTES}`);
  }
}

function isPowerOfTwo(number: number): boolean {
  return /^10*$/.test(number.toString(2));
}

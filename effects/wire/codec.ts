// Composable binary codecs, for the values that are too rare to need handwritten encoders: `struct`, `union`, `list`,
// `option` and `flags` build the codec of a type from those of its parts.
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../core/entry.ts";
import type { Tagged } from "../../core/message.ts";
import type { Enumeration } from "./enumeration.ts";
import { readList, writeList } from "./list.ts";
import { readOption, readOptionalNumber, writeOption, writeOptionalNumber } from "./option.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

/** Writes and reads one type. Decoded byte fields are views of the input. */
export interface Codec<A> {
  write(writer: Writer, value: A): void;
  /** Reads a value, or throws `WireError`. */
  read(reader: Reader): A;
}

/** A non-negative integer. */
export const VARINT: Codec<number> = {
  write: (writer, value) => writer.varint(value),
  read: (reader) => reader.varint(),
};

/** An optional non-negative integer. */
export const OPTIONAL_VARINT: Codec<Option<number>> = { write: writeOptionalNumber, read: readOptionalNumber };

/** A 64-bit float. */
export const FLOAT64: Codec<number> = { write: (writer, value) => writer.f64(value), read: (reader) => reader.f64() };

export const BOOLEAN: Codec<boolean> = {
  write: (writer, value) => writer.boolean(value),
  read: (reader) => reader.boolean(),
};

const ABSENT_FLAG = 2;

/** An optional boolean, in one byte: 0, 1 or `ABSENT_FLAG`. */
const FLAG: Codec<boolean | undefined> = {
  write: (writer, value) => writer.u8(value === undefined ? ABSENT_FLAG : Number(value)),
  read: (reader) => reader.peek() === ABSENT_FLAG ? void reader.u8() : reader.boolean(),
};

/** Announces the number of flags. No flag is encoded as this byte. */
const MORE_FLAGS = 3;

/** The flags of an object that are present, by name. */
type Flags<Name extends string> = { readonly [K in Name]?: boolean };

/** The codec of an object's optional booleans. */
export interface FlagsCodec<Name extends string> extends Codec<Flags<Name>> {
  readonly names: readonly Name[];
  /** Whether `value` has any of the flags. */
  isUsedBy(value: Flags<Name>): boolean;
}

/**
 * Encodes the `original` flags in one byte each. The `later` ones follow only if one is present, so that other values
 * keep their encoding. Add a new flag to the end of `later`.
 */
export function flags<Name extends string>(original: readonly Name[], later: readonly Name[] = []): FlagsCodec<Name> {
  const names = [...original, ...later];
  const countOf = (value: Flags<Name>): number => {
    let count = names.length;
    while (count > original.length && value[names[count - 1]] === undefined) count--;
    return count;
  };
  return {
    names,
    isUsedBy: (value) => names.some((name) => value[name] !== undefined),
    write: (writer, value) => {
      const count = countOf(value);
      if (count > original.length) {
        writer.u8(MORE_FLAGS);
        writer.u8(count);
      }
      for (let i = 0; i < count; i++) FLAG.write(writer, value[names[i]]);
    },
    read: (reader) => {
      let count = original.length;
      if (reader.peek() === MORE_FLAGS) {
        reader.u8();
        count = reader.u8();
        if (count <= original.length || count > names.length) throw reader.failure(`unknown number of flags ${count}`);
      }
      const value: { [K in Name]?: boolean } = {};
      for (let i = 0; i < count; i++) {
        const flag = FLAG.read(reader);
        if (flag !== undefined) value[names[i]] = flag;
      }
      if (countOf(value) < count) throw reader.failure("an announced flag is missing");
      return value;
    },
  };
}

/** Length-prefixed bytes. */
export const BYTES: Codec<Bytes> = { write: (writer, value) => writer.bytes(value), read: (reader) => reader.bytes() };

/** The codec of an optional value. */
export function option<A>(codec: Codec<A>): Codec<Option<A>> {
  return {
    write: (writer, value) => writeOption(writer, value, (writer, value) => codec.write(writer, value)),
    read: (reader) => readOption(reader, (reader) => codec.read(reader)),
  };
}

/** The codec of a list. */
export function list<A>(codec: Codec<A>): Codec<readonly A[]> {
  return {
    write: (writer, values) => writeList(writer, values, (writer, value) => codec.write(writer, value)),
    read: (reader) => readList(reader, (reader) => codec.read(reader)),
  };
}

/** A codec for each field of `A`, in encoding order. */
export type FieldCodecs<A> = { readonly [K in keyof A]: Codec<A[K]> };

/** The codec of an object, which encodes its fields in order. */
export function struct<A extends object>(fields: FieldCodecs<A>): Codec<A> {
  return {
    write: (writer, value) => writeFields(writer, value, fields),
    read: (reader) => readFields(reader, {}, fields),
  };
}

/** A union codec that exposes each variant's field codecs, so that other encodings can be derived from them. */
export interface UnionCodec<A> extends Codec<A> {
  readonly variants: Readonly<Record<string, Codecs>>;
}

/** The codec of a tagged union: the tag, then that variant's fields. */
export function union<A extends Tagged<string>>(
  types: Enumeration<A["type"]>,
  variants: { readonly [T in A["type"]]: FieldCodecs<Omit<Extract<A, Tagged<T>>, "type">> },
): UnionCodec<A> {
  const codecsByType: Readonly<Record<string, Codecs>> = variants;
  return {
    variants,
    write: (writer, value) => {
      types.write(writer, value.type);
      writeFields(writer, value, codecsByType[value.type]);
    },
    read: (reader) => {
      const type = types.read(reader);
      return readFields(reader, { type }, codecsByType[type]);
    },
  };
}

type Codecs = Readonly<Record<string, Codec<unknown>>>;

function writeFields(writer: Writer, value: object, codecs: Codecs): void {
  for (const name in codecs) codecs[name].write(writer, Reflect.get(value, name));
}

function readFields<A>(reader: Reader, beginning: object, codecs: Codecs): A {
  const value: Record<string, unknown> = { ...beginning };
  for (const name in codecs) value[name] = codecs[name].read(reader);
  return value as A; // the callers' signatures require a codec for every field of A
}

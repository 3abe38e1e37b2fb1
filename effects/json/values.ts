// JSON codecs of primitive values, and combinators.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { type Bytes, isWhole } from "../../core/entry.ts";
import { fromBase64, toBase64 } from "../runtime/bytes.ts";
import { isInstance } from "../runtime/realm.ts";

/** A codec between a value and its JSON. */
export type JsonCodec<A> = t.Type<A, unknown>;

/** Extends `raw` with a conversion. `decode` returns an error message as a `Left`. */
export function mapCodec<R, A>(
  name: string,
  raw: JsonCodec<R>,
  is: (value: unknown) => value is A,
  decode: (value: R) => Either<string, A>,
  encode: (value: A) => R,
): JsonCodec<A> {
  const codec = new t.Type<A, R, R>(
    name,
    is,
    (value, context) => pipe(decode(value), E.match((why) => t.failure(value, context, why), t.success)),
    encode,
  );
  return raw.pipe(codec, name);
}

export const nonNegativeInteger: JsonCodec<number> = mapCodec(
  "non-negative integer",
  t.number,
  (value): value is number => typeof value === "number" && isWhole(value),
  (value) => isWhole(value) ? E.right(value) : E.left(`expected a non-negative integer, got ${value}`),
  (value) => value,
);

/** Any number. Values that JSON lacks, such as `Infinity`, are strings. */
export const anyNumber: JsonCodec<number> = mapCodec(
  "number",
  t.union([t.number, t.string]),
  (value): value is number => typeof value === "number",
  (value) => {
    if (typeof value === "number") return E.right(value);
    return NON_JSON_NUMBERS.has(value) ? E.right(Number(value)) : E.left(`expected a number, got "${value}"`);
  },
  (value) => Object.is(value, -0) ? "-0" : Number.isFinite(value) ? value : String(value),
);

const NON_JSON_NUMBERS: ReadonlySet<string> = new Set(["NaN", "Infinity", "-Infinity", "-0"]);

/** Bytes, in base64. */
export const bytes: JsonCodec<Bytes> = mapCodec(
  "bytes",
  t.string,
  (value): value is Bytes => isInstance(value, Uint8Array),
  (text) => E.tryCatch(() => fromBase64(text), () => "it is not base64"),
  toBase64,
);

/** Like `t.readonlyArray`, whose result can be its input. This one is a copy, so the input may change afterwards. */
export function arrayOf<A>(item: JsonCodec<A>): JsonCodec<readonly A[]> {
  const array = t.readonlyArray(item);
  return mapCodec<readonly A[], readonly A[]>(array.name, array, array.is, (items) => E.right([...items]), t.identity);
}

/** Encodes `None` as null. */
export function option<A>(codec: JsonCodec<A>): JsonCodec<Option<A>> {
  return mapCodec(
    `${codec.name} or null`,
    t.union([t.null, codec]),
    (value): value is Option<A> => typeof value === "object" && value !== null && "_tag" in value,
    (value): Either<string, Option<A>> => E.right(value === null ? O.none : O.some(value)),
    (value) => O.isNone(value) ? null : value.value,
  );
}

/** A union that dispatches on the `type` field, instead of trying each alternative as `t.union` does. */
export function taggedUnion<A extends { readonly type: string }>(
  name: string,
  codecs: Readonly<Record<string, JsonCodec<A>>>,
): JsonCodec<A> {
  const of = (value: unknown): JsonCodec<A> | null => {
    const type = typeof value === "object" && value !== null && "type" in value ? value.type : null;
    return typeof type === "string" && Object.hasOwn(codecs, type) ? codecs[type] : null;
  };
  return new t.Type<A, unknown>(
    name,
    (value): value is A => of(value)?.is(value) ?? false,
    (value, context) => {
      const codec = of(value);
      return codec === null ? t.failure(value, context, `unknown ${name} type`) : codec.validate(value, context);
    },
    (value) => of(value)?.encode(value),
  );
}

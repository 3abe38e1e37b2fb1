// JSON codecs of primitive values, and combinators.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { type Bytes, isWhole } from "../../core/entry.ts";
import { E, O } from "../../core/fp_ts.ts";
import { fromBase64, toBase64 } from "../base/bytes.ts";
import { isInstance } from "../base/realm.ts";

/** A codec between a value and its JSON. */
export type JsonCodec<A> = t.Type<A, unknown>;

/** Stands for a context that has not been built. The errors of a validation with it must not be shown. */
const NO_CONTEXT: t.Context = [];

/**
 * Validates the field or item `key` of the value at `context`. The context of errors would take most of the time, so it is
 * built only after a failure, by validating again.
 */
export function validatePart<A>(
  codec: JsonCodec<A>,
  value: unknown,
  context: t.Context,
  key: string | number,
): t.Validation<A> {
  const result = codec.validate(value, NO_CONTEXT);
  if (E.isRight(result) || context === NO_CONTEXT) return result;
  return codec.validate(value, t.appendContext(context, String(key), codec, value));
}

/** Extends `raw` with a conversion. `decode` returns an error message as a `Left`. */
export function mapCodec<R, A>(
  name: string,
  raw: JsonCodec<R>,
  is: (value: unknown) => value is A,
  decode: (value: R) => Either<string, A>,
  encode: (value: A) => R,
): JsonCodec<A> {
  const validate: t.Validate<unknown, A> = (value, context) => {
    const valid = raw.validate(value, context);
    if (E.isLeft(valid)) return valid;
    const decoded = decode(valid.right);
    return E.isLeft(decoded) ? t.failure(valid.right, context, decoded.left) : decoded;
  };
  return new t.Type<A, unknown>(name, is, validate, (value) => raw.encode(encode(value)));
}

export const nonNegativeInteger: JsonCodec<number> = new t.Type<number, unknown>(
  "non-negative integer",
  (value): value is number => typeof value === "number" && isWhole(value),
  (value, context) => {
    if (typeof value !== "number") return t.failure(value, context);
    return isWhole(value)
      ? t.success(value)
      : t.failure(value, context, `expected a non-negative integer, got ${value}`);
  },
  t.identity,
);

/** Any number. Values that JSON lacks, such as `Infinity`, are strings. */
export const anyNumber: JsonCodec<number> = /* @__PURE__ */ mapCodec(
  "number",
  /* @__PURE__ */ t.union([t.number, t.string]),
  (value): value is number => typeof value === "number",
  (value) => {
    if (typeof value === "number") return E.right(value);
    return NON_JSON_NUMBERS.has(value) ? E.right(Number(value)) : E.left(`expected a number, got "${value}"`);
  },
  (value) => {
    if (Object.is(value, -0)) return "-0";
    return Number.isFinite(value) ? value : String(value);
  },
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
  const validate: t.Validate<unknown, readonly A[]> = (value, context) => {
    if (!Array.isArray(value)) return array.validate(value, context);
    const items: A[] = [];
    for (const one of value) {
      const decoded = item.validate(one, NO_CONTEXT);
      if (E.isLeft(decoded)) return context === NO_CONTEXT ? decoded : array.validate(value, context);
      items.push(decoded.right);
    }
    return t.success(items);
  };
  return new t.Type<readonly A[], unknown>(
    array.name,
    array.is,
    validate,
    (items) => items.map((one) => item.encode(one)),
  );
}

/** Encodes `None` as null. */
export function option<A>(codec: JsonCodec<A>): JsonCodec<Option<A>> {
  const nullable = t.union([t.null, codec]);
  return new t.Type<Option<A>, unknown>(
    `${codec.name} or null`,
    (value): value is Option<A> => typeof value === "object" && value !== null && "_tag" in value,
    (value, context) => {
      if (value === null) return t.success(O.none);
      const decoded = codec.validate(value, NO_CONTEXT);
      if (E.isRight(decoded)) return t.success(O.some(decoded.right));
      const explained = nullable.validate(value, context); // its errors name both alternatives
      return E.isLeft(explained) ? explained : decoded;
    },
    (value) => O.isNone(value) ? null : codec.encode(value.value),
  );
}

/** A union that dispatches on the `type` field, instead of trying each alternative as `t.union` does. */
export function taggedUnion<A extends { readonly type: string }>(
  name: string,
  codecs: Readonly<Record<string, JsonCodec<A>>>,
): JsonCodec<A> {
  const codecOf = (value: unknown): JsonCodec<A> | null => {
    const type = typeof value === "object" && value !== null && "type" in value ? value.type : null;
    return typeof type === "string" && Object.hasOwn(codecs, type) ? codecs[type] : null;
  };
  return new t.Type<A, unknown>(
    name,
    (value): value is A => codecOf(value)?.is(value) ?? false,
    (value, context) => {
      const codec = codecOf(value);
      return codec === null ? t.failure(value, context, `unknown ${name} type`) : codec.validate(value, context);
    },
    (value) => codecOf(value)?.encode(value),
  );
}

// io-ts codecs for untrusted JSON, such as recordings and HTTP requests.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";

/** Whether `value` is a non-negative safe integer. */
export function isCount(value: unknown): value is number {
  return typeof value === "number" && value >= 0 && Number.isSafeInteger(value);
}

/** Whether `value` is a padded base64 string. */
export function isBase64(value: unknown): value is string {
  return typeof value === "string" && value.length % 4 === 0 && BASE64.test(value);
}

const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** A non-negative safe integer. */
export const Count: t.Type<number> = new t.Type(
  "Count",
  isCount,
  (value, context) => isCount(value) ? t.success(value) : t.failure(value, context, "must be a non-negative integer"),
  t.identity,
);

/** An integer from `min` to `max`, inclusive. */
export function integerBetween(min: number, max: number): t.Type<number> {
  const is = (value: unknown): value is number =>
    typeof value === "number" && Number.isSafeInteger(value) && value >= min && value <= max;
  return new t.Type(
    "WholeNumber",
    is,
    (value, context) =>
      is(value) ? t.success(value) : t.failure(value, context, `must be an integer from ${min} to ${max}`),
    t.identity,
  );
}

/** A padded base64 string. */
export const Base64: t.Type<string> = new t.Type(
  "Base64",
  isBase64,
  (value, context) => isBase64(value) ? t.success(value) : t.failure(value, context, "must be base64"),
  t.identity,
);

/** An object with all `required` fields, any `optional` fields, and no others. */
export function exactly<R extends t.Props, O extends t.Props = Record<never, never>>(
  name: string,
  required: R,
  optional?: O,
): t.Type<t.TypeOf<t.ReadonlyC<t.IntersectionC<[t.TypeC<R>, t.PartialC<O>]>>>> {
  type A = t.TypeOf<t.ReadonlyC<t.IntersectionC<[t.TypeC<R>, t.PartialC<O>]>>>;
  const fields: t.Type<A> = t.intersection([t.type(required), t.partial(optional ?? {})]) as unknown as t.Type<A>;
  const known = new Set([...Object.keys(required), ...Object.keys(optional ?? {})]);
  const unknownField = (value: unknown): string | undefined =>
    typeof value === "object" && value !== null ? Object.keys(value).find((key) => !known.has(key)) : undefined;
  return new t.Type<A>(
    name,
    (value): value is A => fields.is(value) && unknownField(value) === undefined,
    (value, context) => {
      const decoded = fields.validate(value, context);
      const key = unknownField(value);
      if (E.isLeft(decoded) || key === undefined) return decoded;
      return t.failure(value, context, `"${key}" is not a known field`);
    },
    t.identity,
  );
}

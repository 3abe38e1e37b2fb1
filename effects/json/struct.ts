// Object codecs with default values and errors that name the offending field.
import * as t from "io-ts";
import { closestName } from "../../core/arguments/closest_name.ts";
import { E } from "../../core/fp_ts.ts";
import { orNull } from "../base/or_null.ts";
import { type JsonCodec, validatePart } from "./values.ts";
import { listInWords } from "../base/words.ts";

/** A field's codec and default. Without a default, the field is required. */
export interface Field<A> {
  readonly codec: JsonCodec<A>;
  /** The default. */
  readonly absent?: A;
  /** Whether the field may be missing from the decoded object too. */
  readonly isOmissible?: boolean;
  /**
   * Whether the value follows from the other fields, so that an object without it is still complete. The value `absent` is
   * then not written.
   */
  readonly isDerived?: boolean;
}

/** The type at the end of an error's context, if the error is about an unknown field. */
export const UNKNOWN_FIELD: t.UnknownType = new t.UnknownType();

export type FieldsOf<A> = { readonly [K in keyof A]-?: Field<A[K]> };

export function required<A>(codec: JsonCodec<A>): Field<A> {
  return { codec };
}

/** A field that defaults to `absent`. */
export function optional<A>(codec: JsonCodec<A>, absent: A): Field<A> {
  return { codec, absent };
}

/** A field without a default, which is left out wherever it has no value. */
export function omissible<A>(codec: JsonCodec<A>): Field<A> {
  return { codec, isOmissible: true };
}

/**
 * The codec of a handwritten object. Decoding applies defaults and rejects unknown fields; encoding writes every field.
 */
export function struct<A extends object>(name: string, definitions: FieldsOf<A>): JsonCodec<A> {
  return objectCodec(name, definitions, "handwritten");
}

/**
 * The codec of an object from a peer or a disk. Decoding fills in only derived fields, and drops unknown ones, which a
 * newer version may have added.
 */
export function completeStruct<A extends object>(name: string, definitions: FieldsOf<A>): JsonCodec<A> {
  return objectCodec(name, definitions, "complete");
}

function objectCodec<A extends object>(
  name: string,
  definitions: FieldsOf<A>,
  input: "handwritten" | "complete",
): JsonCodec<A> {
  const isHandwritten = input === "handwritten";
  const entries: readonly (readonly [string, Field<unknown>])[] = Object.entries(definitions);
  const fields = entries.map(([key, { absent, codec, isDerived = false, isOmissible = false }]): NamedField => {
    const hasDefault = absent !== undefined && (isHandwritten || isDerived);
    return { key, absent, codec, hasDefault, isDerived, isOmissible };
  });

  function validate(value: unknown, context: t.Context): t.Validation<A> {
    if (!isObject(value)) return t.failure(value, context, `${name} must be an object, got ${previewJson(value)}`);
    const decoded = decodeFields<A>(name, fields, value, context);
    if (E.isLeft(decoded) || !isHandwritten) return decoded;
    const unknown = Object.keys(value).find((key) => !Object.hasOwn(definitions, key));
    if (unknown === undefined) return decoded;
    const why = describeUnknownField(name, unknown, Object.keys(definitions).filter((key) => key !== "type"));
    return fieldFailure(value, context, unknown, why, UNKNOWN_FIELD);
  }

  const is = (value: unknown): value is A => isObject(value) && hasFields(fields, value);
  return new t.Type<A, unknown>(name, is, validate, (value) => encodeFields(fields, value));
}

/** A `Field` with every property present. One shape keeps the loops below fast, which run for every log entry. */
interface NamedField {
  readonly key: string;
  readonly codec: JsonCodec<unknown>;
  readonly absent: unknown;
  /** Whether decoding uses `absent` in place of a missing value. */
  readonly hasDefault: boolean;
  readonly isDerived: boolean;
  readonly isOmissible: boolean;
}

function hasFields(fields: readonly NamedField[], value: Readonly<Record<string, unknown>>): boolean {
  return fields.every(({ codec, isOmissible, key }) =>
    (isOmissible && value[key] === undefined) || codec.is(value[key])
  );
}

function decodeFields<A>(
  name: string,
  fields: readonly NamedField[],
  value: Readonly<Record<string, unknown>>,
  context: t.Context,
): t.Validation<A> {
  const decoded: Record<string, unknown> = {};
  for (const { absent, codec, hasDefault, isOmissible, key } of fields) {
    const given = value[key];
    if (given !== undefined) {
      const fieldValue = validatePart(codec, given, context, key);
      if (E.isLeft(fieldValue)) return fieldValue;
      decoded[key] = fieldValue.right;
    } else if (!isOmissible) {
      if (!hasDefault) return fieldFailure(value, context, key, `it is missing, but ${name} requires it`);
      decoded[key] = absent;
    }
  }
  return t.success(decoded as A); // every field of `A` was decoded
}

function encodeFields<A>(fields: readonly NamedField[], value: A): unknown {
  const json: Record<string, unknown> = {};
  for (const { absent, codec, isDerived, isOmissible, key } of fields) {
    const fieldValue = value[key as keyof A];
    const isLeftOut = isDerived ? fieldValue === absent : isOmissible && fieldValue === undefined;
    if (!isLeftOut) json[key] = codec.encode(fieldValue);
  }
  return json;
}

function describeUnknownField(object: string, unknown: string, known: readonly string[]): string {
  const closest = closestName(unknown, known);
  const suggestion = closest === undefined ? "" : ` (did you mean "${closest}"?)`;
  return `${object} has no such field${suggestion}; it accepts ${listInWords(known) || "nothing else"}`;
}

function fieldFailure(
  object: Readonly<Record<string, unknown>>,
  context: t.Context,
  key: string,
  why: string,
  type: t.UnknownType = t.unknown,
): t.Validation<never> {
  return t.failure(object[key], t.appendContext(context, key, type, object[key]), why);
}

/** The codec of an object that a program wrote. It has no defaults, and fields of newer versions are ignored. */
export function recordedStruct<A extends object>(name: string, definitions: FieldsOf<A>): JsonCodec<A> {
  const known: readonly (readonly [string, Field<unknown>])[] = Object.entries(definitions);
  const propsOf = (fields: typeof known): t.Props => Object.fromEntries(fields.map(([key, { codec }]) => [key, codec]));
  const always = t.type(propsOf(known.filter(([, { isOmissible }]) => !isOmissible)), name);
  const others = known.filter(([, { isOmissible }]) => isOmissible);
  const codec: t.Mixed = others.length === 0 ? always : t.intersection([always, t.partial(propsOf(others))], name);
  return codec;
}

/** Whether `value` is an object other than an array. */
export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Formats a value as truncated JSON, for error messages. */
export function previewJson(value: unknown): string {
  const text = orNull(() => textOf(value)) ?? "a deeply nested value";
  return text.length <= MAX_CHARS ? text : `${text.slice(0, MAX_CHARS)}…`;
}

const MAX_CHARS = 40;

/** JSON would throw for a `bigint`, and would show `NaN` as null, and a `Map` as an empty object. */
function textOf(value: unknown): string {
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "number") return String(value);
  const tag = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if (tag === "Map" || tag === "Set") return `a ${tag}`;
  return JSON.stringify(value, (_, fieldValue) => typeof fieldValue === "bigint" ? `${fieldValue}n` : fieldValue) ??
    "nothing";
}

// Validates the values of `valueCodec` and `jsonCodec`, with an io-ts type or a Standard Schema (https://standardschema.dev).
//
// A schema may fill in a default, which could be random. Its output is therefore what gets stored, and every node that reads the
// output must get it back unchanged.
import type * as t from "io-ts";
import { equalBytes } from "../../../core/bytes.ts";
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { isInstance } from "../../base/realm.ts";
import { reasonOf } from "../../base/reason.ts";
import { decodeValue } from "./decode.ts";
import { membersOf } from "../versions/known_fields.ts";

/**
 * The part of Standard Schema, version 1, that a codec uses. zod, valibot and ArkType implement it.
 *
 * @internal
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The properties that the standard defines. */
  readonly "~standard": {
    readonly version: 1;
    readonly validate: (value: unknown) => unknown;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[];
}

type Result = { readonly issues?: undefined; readonly value: unknown } | { readonly issues: readonly Issue[] };

const MAX_REPORTED_ISSUES = 5;

/** zod also returns a promise if a transform throws. */
const ASYNC = "The schema must validate synchronously and must not throw, but it has returned a promise.";

const STABLE_OUTPUT =
  "A schema must return its own output unchanged, because every node validates the stored value again.";
const STABLE_ADVICE = "Move any conversion out of the schema. For a Date, use valueCodec.";

export function isStandardSchema(type: t.Mixed | StandardSchema): type is StandardSchema {
  return "~standard" in type;
}

/** Returns the schema's output, or describes its issues. */
export function validate(schema: StandardSchema, value: unknown): E.Either<string, unknown> {
  try {
    const result = schema["~standard"].validate(value) as Result | Promise<unknown>;
    if (!("then" in result)) return result.issues ? E.left(describeIssues(result.issues)) : E.right(result.value);
    result.then(undefined, () => {});
    return E.left(ASYNC);
  } catch (error) {
    return E.left(reasonOf(error));
  }
}

function describeIssues(issues: readonly Issue[]): string {
  return Array.from(issues).slice(0, MAX_REPORTED_ISSUES).map(({ message, path = [] }) => {
    const keys = Array.from(path, (step) => String(typeof step === "object" ? step.key : step));
    return keys.length === 0 ? message : `${keys.join(".")}: ${message}`;
  }).join("; ");
}

/** The methods of a codec. */
export interface Format {
  readonly encode: (value: unknown) => Bytes;
  readonly decode: (data: Bytes) => E.Either<string, unknown>;
}

/**
 * Returns the encoded output of `schema` for `value`. Throws if the value is invalid, or if a node that reads those bytes would
 * get another value. `format` must not validate.
 */
export function encodeOutput(schema: StandardSchema, format: Format, value: unknown): Bytes {
  const output = validate(schema, value);
  if (E.isLeft(output)) throw new TypeError(output.left);
  const data = format.encode(output.right);
  const stored = format.decode(data);
  const again = E.isLeft(stored) ? stored : validate(schema, stored.right);
  if (E.isLeft(again)) throw new TypeError(`${STABLE_OUTPUT} It refuses that value: ${again.left}. ${STABLE_ADVICE}`);
  const repeated = format.encode(again.right);
  if (equalBytes(data, repeated)) return data;
  // The order of an object's keys may differ, as for a default that the schema returns as it is.
  const first = decodeValue(data);
  const second = decodeValue(repeated);
  const path = findAddition(first, second) ?? findAddition(second, first);
  if (path === null) return data;
  throw new TypeError(`${STABLE_OUTPUT} It changes value${path} again. ${STABLE_ADVICE}`);
}

/** Returns the path of a member of `after` that `before` lacks, or for which it has another value. Null if there is none. */
export function findAddition(before: unknown, after: unknown, ancestors: Set<unknown> = new Set()): string | null {
  if (Object.is(before, after) || ancestors.has(after)) return null;
  if (typeof before !== "object" || typeof after !== "object" || before === null || after === null) return "";
  if (Object.getPrototypeOf(before) !== Object.getPrototypeOf(after)) return "";
  if (isInstance(before, Date)) return Object.is(before.getTime(), (after as Date).getTime()) ? null : "";
  if (isInstance(before, ArrayBuffer) || ArrayBuffer.isView(before)) {
    return equalBytes(bytesOf(before), bytesOf(after as ArrayBuffer)) ? null : "";
  }
  ancestors.add(after);
  const earlier = membersOf(before);
  for (const [key, member] of membersOf(after)) {
    const path = findAddition(earlier.get(key), member, ancestors);
    if (path !== null) return `.${key}${path}`;
  }
  ancestors.delete(after);
  return null;
}

function bytesOf(value: ArrayBuffer | ArrayBufferView): Bytes {
  return ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value);
}

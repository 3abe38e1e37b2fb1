// Turns io-ts validation errors into one sentence that names the invalid field, such as `"prev.index" is invalid:
// expected a non-negative integer, got -1`. io-ts reports one error for each alternative of a union, with a "context":
// the path of codecs and keys that led to it.
import * as t from "io-ts";
import { E } from "../../core/fp_ts.ts";
import { previewJson } from "./struct.ts";

/** For each error whose message starts with a path, the message without it. */
const REASONS = new WeakMap<t.ValidationError, string>();

/** Describes the most deeply nested error, with the path of its field. */
export function describeErrors(errors: t.Errors): string {
  return describeError(deepestError(errors));
}

/** The error of the alternative that decoded furthest. */
export function deepestError(errors: t.Errors): t.ValidationError {
  return errors.reduce((deepest, error) => error.context.length > deepest.context.length ? error : deepest);
}

/** The path of the invalid field, such as `prev.index`, without the first `depth` levels. */
export function pathOf({ context }: t.ValidationError, depth = 0): string {
  const fields = context.filter(({ key }, i) => i >= depth && key !== "" && !isAlternative(context, i));
  return fields.map(({ key }) => key).join(".");
}

/**
 * Makes each error message name its field, by its path within this codec. A public codec needs that, because io-ts's
 * reporters print only the message.
 */
export function withFieldPaths<A>({ encode, is, name, validate }: t.Type<A, unknown>): t.Type<A, unknown> {
  const validateWithPaths: t.Validate<unknown, A> = (value, context) => {
    const result = validate(value, context);
    return E.isRight(result) ? result : E.left(result.left.map((error) => withPath(error, context.length)));
  };
  return new t.Type<A, unknown>(name, is, validateWithPaths, encode);
}

function withPath(error: t.ValidationError, depth: number): t.ValidationError {
  if (error.message === undefined) return error; // the reporters print the path of such an error
  const described = { ...error, message: describeError(error, depth) };
  REASONS.set(described, REASONS.get(error) ?? error.message);
  return described;
}

function describeError(error: t.ValidationError, depth = 0): string {
  const { context, message, value } = error;
  const path = pathOf(error, depth);
  const kind = kindOfCodec(context.at(-1)?.type.name ?? "");
  const why = REASONS.get(error) ?? message ?? `expected ${kind}, got ${previewJson(value)}`;
  return path === "" ? why : `"${path}" is invalid: ${why}`;
}

/** io-ts names array and object codecs after their whole structure, which is too long for a message. */
function kindOfCodec(name: string): string {
  if (name.startsWith("ReadonlyArray<")) return "array";
  return name.startsWith("{") ? "object" : name;
}

/** Whether a path segment is the index of a union alternative, which would mean nothing to the user. */
function isAlternative(context: t.Context, i: number): boolean {
  return /^\d+$/.test(context[i].key) && !Array.isArray(context[i - 1]?.actual);
}

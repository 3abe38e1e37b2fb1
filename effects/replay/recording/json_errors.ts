// Formats io-ts validation errors.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { previewJson } from "./json_struct.ts";

/** The errors whose message already starts with the path of their field. */
const WITH_PATH = new WeakSet<t.ValidationError>();

/** Describes the most deeply nested error, with the path of its field. */
export function describeErrors(errors: t.Errors): string {
  return describeError(deepestError(errors));
}

/** The error of the alternative that decoded furthest. */
export function deepestError(errors: t.Errors): t.ValidationError {
  let [deepest] = errors;
  for (const error of errors) if (error.context.length > deepest.context.length) deepest = error;
  return deepest;
}

/** The path of the invalid field, such as `prev.index`. */
export function pathOf({ context }: t.ValidationError): string {
  return context.map(({ key }) => key).filter((key, i) => key !== "" && !isAlternative(context, i)).join(".");
}

/** Makes each error message name its field. A public codec needs that, because io-ts's reporters print only the message. */
export function withFieldPaths<A>({ encode, is, name, validate }: t.Type<A, unknown>): t.Type<A, unknown> {
  const addPaths = E.mapLeft((errors: t.Errors) => errors.map(withPath));
  return new t.Type<A, unknown>(name, is, (value, context) => addPaths(validate(value, context)), encode);
}

function withPath(error: t.ValidationError): t.ValidationError {
  if (error.message === undefined) return error; // the reporters print the path of such an error
  const described = { ...error, message: describeError(error) };
  WITH_PATH.add(described);
  return described;
}

function describeError(error: t.ValidationError): string {
  const { context, message, value } = error;
  const path = pathOf(error);
  const name = context.at(-1)?.type.name ?? "";
  const kind = name.startsWith("ReadonlyArray<") ? "array" : name.startsWith("{") ? "object" : name;
  const why = message ?? `expected ${kind}, got ${previewJson(value)}`;
  return path === "" || WITH_PATH.has(error) ? why : `"${path}" is invalid: ${why}`;
}

/** Whether a path segment is the index of a union alternative, which would mean nothing to the user. */
function isAlternative(context: t.Context, i: number): boolean {
  return /^\d+$/.test(context[i].key) && !Array.isArray(context[i - 1]?.actual);
}

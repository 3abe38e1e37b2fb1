// Formats io-ts validation errors.
import type * as t from "io-ts";
import { previewJson } from "./json_struct.ts";

/** Describes the most deeply nested error, with the path of its field. */
export function describeErrors(errors: t.Errors): string {
  let [deepest] = errors;
  for (const error of errors) if (error.context.length > deepest.context.length) deepest = error;
  const { context, message, value } = deepest;
  const path = context.map(({ key }) => key).filter((key, i) => key !== "" && !isAlternative(context, i)).join(".");
  const { name } = context[context.length - 1].type;
  const kind = name.startsWith("ReadonlyArray<") ? "array" : name.startsWith("{") ? "object" : name;
  const why = message ?? `expected ${kind}, got ${previewJson(value)}`;
  return path === "" ? why : `"${path}" is invalid: ${why}`;
}

/** Whether a path segment is the index of a union alternative, which would mean nothing to the user. */
function isAlternative(context: t.Context, i: number): boolean {
  return /^\d+$/.test(context[i].key) && !Array.isArray(context[i - 1]?.actual);
}

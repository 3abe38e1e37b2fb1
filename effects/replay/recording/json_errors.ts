/**
 * What codecs object to, in a sentence.
 *
 * @module
 */
import type * as t from "io-ts";
import { shortly } from "./json_struct.ts";

/** Which member of the value is wrong, and why: of several errors the one that is deepest inside. */
export function describeErrors(errors: t.Errors): string {
  let [deepest] = errors;
  for (const error of errors) if (error.context.length > deepest.context.length) deepest = error;
  const { context, message, value } = deepest;
  const path = context.map(({ key }) => key).filter((key, i) => key !== "" && !isAlternative(context, i)).join(".");
  const { name } = context[context.length - 1].type;
const kind = name.startsWith("ReadonlyArray<") ? "array" : name.startsWith("{") ? "object" : name;
const why = message ?? `expected ${kind}, got ${shortly(value)}`;
  return path === "" ? why : `"${path}" is wrong: ${why}`;
}

/** Whether a key is the position of an alternative in a union, which means nothing to a reader of the message. */
function isAlternative(context: t.Context, i: number): boolean {
  return /^\d+$/.test(context[i].key) && !Array.isArray(context[i - 1]?.actual);
}

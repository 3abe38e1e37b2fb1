// Serializes values to canonical strings, which the model checker uses as keys to intern hosts, messages and histories.
import { Log } from "../../../core/log.ts";
import { isInstance } from "../../base/realm.ts";

const cached = new WeakMap<object, string>();

/** Serializes `value` so that two strings are equal exactly if the values are, regardless of field order. */
export function canonical(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : String(value);
  if (value instanceof Log) return memoizedCanonical(value);
  return canonicalObject(value);
}

/** A memoized {@linkcode canonical}, for immutable objects that many values share. */
export function memoizedCanonical(value: object): string {
  let text = cached.get(value);
  if (text === undefined) {
    text = value instanceof Log ? canonicalLog(value) : canonicalObject(value);
    cached.set(value, text);
  }
  return text;
}

function canonicalObject(value: object): string {
  if (isInstance(value, Uint8Array)) return `bytes ${value}`;
  if (Array.isArray(value)) {
    let text = "[";
    for (const item of value) text += canonical(item) + ",";
    return text + "]";
  }
  let text = "{";
  for (const name of Object.keys(value).sort()) text += `${name}:${canonical(Reflect.get(value, name))},`;
  return text + "}";
}

// Uses the log's contents, because equal logs can differ in internal structure.
function canonicalLog(log: Log): string {
  let entries = "";
  for (let index = log.first; index <= log.last.index; index++) entries += memoizedCanonical(log.at(index));
  return `Log(${log.snapshot.index}/${log.snapshot.term} ${entries})`;
}

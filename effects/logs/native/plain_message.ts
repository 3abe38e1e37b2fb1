// A fast path past the io-ts message codec, for the simple messages that make up nine tenths of a recorded log: ticks,
// heartbeats and responses. The codec spends most of its time on the context of errors, and takes longer than parsing
// the line. The fields of each type come from the wire format's message table.
import * as O from "fp-ts/lib/Option.js";
import { isWhole } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import { fieldsOf, HEADER_FIELDS, isPeerType, type Kind, MESSAGE_TYPES } from "../../wire/message_table.ts";
import { isObject } from "../../json/struct.ts";

interface Shape {
  /** The fields after `type`, in the order in which the codec writes them. */
  readonly names: readonly string[];
  readonly kinds: readonly Kind[];
  /** The fields that hold an option. */
  readonly options: readonly string[];
}

const SHAPES: ReadonlyMap<unknown, Shape> = new Map(MESSAGE_TYPES.names.map((type) => {
  const fields: Readonly<Record<string, Kind>> = { ...isPeerType(type) && HEADER_FIELDS, ...fieldsOf(type) };
  const names = Object.keys(fields);
  return [type, { names, kinds: Object.values(fields), options: names.filter((name) => fields[name].endsWith("?")) }];
}));

/**
 * Returns what `Message.decode` would, if `json` has exactly the fields of its type and none holds bytes. It then reuses
 * and changes `json`. Returns null for anything else, valid or not.
 */
export function plainMessage(json: unknown): Message | null {
  const shape = isObject(json) ? SHAPES.get(json.type) : undefined;
  if (shape === undefined) return null;
  const fields = json as Record<string, unknown>;
  let count = 0;
  for (const name in fields) {
    if (name === "type") continue;
    if (name !== shape.names[count] || !isPlain(shape.kinds[count], fields[name])) return null;
    count++;
  }
  if (count < shape.names.length) return null;
  for (const name of shape.options) fields[name] = O.fromNullable(fields[name]);
  return json as Message; // the table lists exactly each type's fields
}

/** Whether `value` is valid for its kind, and needs no conversion apart from becoming an option. */
function isPlain(kind: Kind, value: unknown): boolean {
  switch (kind) {
    case "whole":
    case "node":
      return isIndex(value);
    case "real":
      return typeof value === "number";
    case "boolean":
      return typeof value === "boolean";
    case "position":
      return isObject(value) && isIndex(value.index) && isIndex(value.term) && Object.keys(value).length === 2;
    case "whole?":
      return value === null || isIndex(value);
    case "position?":
      return value === null;
    case "entries":
      return Array.isArray(value) && value.length === 0;
    default:
      return false;
  }
}

function isIndex(value: unknown): boolean {
  return typeof value === "number" && isWhole(value);
}

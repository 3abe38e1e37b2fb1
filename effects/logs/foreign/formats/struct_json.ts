// Finds the JSON objects in a log line and converts them to {@linkcode Fields}.
import { parseJson } from "../../../base/parse_json.ts";
import { valueEnd } from "../../native/json_objects.ts";
import { isObject } from "../../../json/struct.ts";
import { cached } from "../../../base/collections/cached.ts";
import {
  bytesOfCodes,
  type Fields,
  type FieldValue,
  MALFORMED,
  MAX_DEPTH,
  normalizeName,
  type Struct,
} from "./fields.ts";

/** A log prefix may contain objects of its own. */
const MAX_OBJECTS = 4;

/** How the messages of etcd and TinyKV, a logged call, and Maelstrom's envelopes begin. */
const MESSAGE_START = /^\{\s*"(?:(?:msg_?)?type":\s*(?:\d|"Msg)|request":\s*\{"term"|src":\s*"\w+",\s*"dest")/i;

/** Parses the JSON objects in `line`. Throws {@linkcode MALFORMED} for invalid JSON that looks like a message. */
export function parseJsonObjects(line: string): readonly Struct[] {
  const structs: Struct[] = [];
  if (!line.includes("{")) return structs;
  const starts = /\{\s*"/g;
  for (let i = 0; i < MAX_OBJECTS; i++) {
    const start = starts.exec(line)?.index;
    if (start === undefined) break;
    // Fast path: the first object usually ends the line, so its end need not be searched.
    const mayEndLine = i === 0 && line.endsWith("}") && !line.includes("} ", start);
    const wholeRest = mayEndLine ? tryParse(line.slice(start)) : null;
    const end = wholeRest === null ? valueEnd(line, start) ?? line.length : line.length;
    starts.lastIndex = end;

    const text = line.slice(start, end);
    const json = wholeRest ?? tryParse(text);
    if (isObject(json)) structs.push({ start, fields: toFields(json, 0) });
    else if (MESSAGE_START.test(text)) throw MALFORMED;
  }
  return structs;
}

/** If the line is a JSON array of objects, the text of each. */
export function elementsOf(line: string): readonly string[] | null {
  if (!/^\s*\[\s*\{\s*"/.test(line)) return null;
  const elements: string[] = [];
  const next = /[\s,]*(?=\{)/y;
  for (next.lastIndex = line.indexOf("[") + 1; next.test(line);) {
    const start = next.lastIndex;
    next.lastIndex = valueEnd(line, start) ?? line.length;
    elements.push(line.slice(start, next.lastIndex));
  }
  return elements;
}

/** Returns null for invalid JSON. */
function tryParse(text: string): unknown {
  try {
    return parseJson(withQuotedIds(text));
  } catch {
    return null;
  }
}

/** Node ids may be 64-bit integers, which JSON.parse would round. */
function withQuotedIds(text: string): string {
  if (!/:\s*\d{16}/.test(text)) return text;
  return text.replace(/("(?:to|from|src|dest)":\s*)(\d{16,20})\b/gi, '$1"$2"');
}

function toFields(json: Readonly<Record<string, unknown>>, depth: number): Fields {
  const fields: Fields = new Map();
  if (depth > MAX_DEPTH) return fields;
  for (const key in json) {
    const name = normalizeName(key);
    const value = json[key];
    if (value === null) fields.set(name, []);
    else if (name === "data" && typeof value === "string") fields.set(name, [payloadOf(value)]);
    else fields.set(name, Array.isArray(value) ? value.map((one) => toValue(one, depth)) : [toValue(value, depth)]);
  }
  return fields;
}

function toValue(json: unknown, depth: number): FieldValue {
  if (!Array.isArray(json)) return isObject(json) ? toFields(json, depth + 1) : `${json}`;
  // A nested array becomes a struct with unnamed values, like a tuple.
  return new Map([["", depth > MAX_DEPTH ? [] : json.map((one) => toValue(one, depth + 1))]]);
}

const payloadOf = cached(fromBase64);

/** Go encodes bytes as base64. Anything else was written by hand and is taken literally. */
function fromBase64(text: string): Uint8Array {
  try {
    return bytesOfCodes(atob(text));
  } catch {
    return new TextEncoder().encode(text);
  }
}

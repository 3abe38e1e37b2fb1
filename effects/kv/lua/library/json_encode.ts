// `cjson.encode`, with the output and the error messages of Redis. It is a generator, so that a script can pause within
// a large document.
import { formatDouble } from "../../engine/doubles.ts";
import { LuaError, type Task, type TextBuilder, toText, typeOf } from "../arguments.ts";
import { meter } from "../meter.ts";
import { JSON_NULL } from "../slot.ts";
import { Table, type Value } from "../table.ts";
import { type JsonOptions, VALUE_COST } from "./json_options.ts";

/** Appends `value` to `out`. `depth` is 1 at the top level. */
export function* encodeJson(value: Value, out: TextBuilder, options: JsonOptions, depth: number): Task<void> {
  meter.execute(VALUE_COST);
  if (meter.isPauseDue) yield;
  if (!(value instanceof Table)) return out.add(encodeScalar(value, options));
  if (depth > options.encodeDepth) throw new LuaError(`Cannot serialise, excessive nesting (${depth})`);

  const entries = value.entries();
  const length = arrayLength(entries, options);
  if (length > 0) {
    out.add("[");
    for (let index = 1; index <= length; index++) {
      if (index > 1) out.add(",");
      yield* encodeJson(value.get(index), out, options, depth + 1);
    }
    return out.add("]");
  }
  out.add("{");
  for (let i = 0; i < entries.length; i++) {
    const [key, item] = entries[i];
    if (i > 0) out.add(",");
    out.add(`${quote(fieldName(key))}:`);
    yield* encodeJson(item, out, options, depth + 1);
  }
  out.add("}");
}

function encodeScalar(value: Exclude<Value, Table>, options: JsonOptions): string {
  if (value === undefined || value === JSON_NULL) return "null";
  if (typeof value === "boolean") return `${value}`;
  if (typeof value === "string") return quote(value);
  if (typeof value === "number") return encodeNumber(value, options);
  throw new LuaError(`Cannot serialise ${value.kind}: type not supported`);
}

function encodeNumber(value: number, { encodeInvalid, precision }: JsonOptions): string {
  if (Number.isFinite(value)) return formatDouble(value, precision);
  if (!encodeInvalid) throw new LuaError("Cannot serialise number: must not be NaN or Inf");
  if (encodeInvalid === "null") return "null";
  return Number.isNaN(value) ? "nan" : formatDouble(value);
}

/** The highest index of a table that is encoded as an array, or 0 for a table that is encoded as an object. */
function arrayLength(entries: readonly (readonly Value[])[], options: JsonOptions): number {
  const { convertSparse, sparseRatio, sparseSafe } = options;
  let max = 0;
  for (const [key] of entries) {
    if (!isArrayIndex(key)) return 0;
    if (key > max) max = key > 0x7fff_ffff ? -1 : key; // Redis overflows a C int here.
  }
  const isTooSparse = sparseRatio !== 0 && max > entries.length * sparseRatio && max > sparseSafe;
  if (!isTooSparse) return Math.max(0, max);
  if (!convertSparse) throw new LuaError("Cannot serialise table: excessively sparse array");
  return 0;
}

function isArrayIndex(key: Value): key is number {
  return typeof key === "number" && Number.isInteger(key) && key >= 1;
}

function fieldName(key: Value): string {
  const name = toText(key);
  if (name === undefined) throw new LuaError(`Cannot serialise ${typeOf(key)}: table key must be a number or string`);
  return name;
}

function quote(text: string): string {
  if (text.length > 1_024) meter.reserve(6 * text.length); // An escape has up to six characters.
  return JSON.stringify(text).replaceAll("/", "\\/").replaceAll("\x7f", "\\u007f");
}

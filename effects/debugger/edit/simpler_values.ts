// Simplifies a message, or any value inside it, by its structure: numbers get smaller, and bytes and arrays get shorter.
// Candidates come in the order in which `shrink` should try them, the simplest first.
import * as O from "fp-ts/lib/Option.js";
import { NO_BYTES } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import { isInstance } from "../../base/realm.ts";

/** The fields that are never simplified. Most of them are node ids. */
const FIXED_FIELDS: ReadonlySet<string> = new Set(["from", "to", "id", "node", "size", "transferee", "peer"]);

/** Yields copies of `value` with one part simplified. `name` is the name of the field that holds `value`, if any. */
export function simplerValues(value: unknown, name = ""): Iterable<unknown> {
  if (typeof value === "number") return smallerNumbers(value, name);
  if (typeof value !== "object" || value === null) return [];
  if (isInstance(value, Uint8Array)) return shorterBytes(value);
  if (isSome(value)) return simplerOptions(value, name);
  return Array.isArray(value) ? simplerArrays(value) : simplerObjects(value);
}

function smallerNumbers(value: number, name: string): readonly number[] {
  if (FIXED_FIELDS.has(name)) return [];
  const min = name === "term" ? 1 : 0; // term 0 would mean that the message has no term
  const candidates = new Set([min, 1, Math.floor(value / 2), Math.floor(value) - 1]);
  return [...candidates].filter((candidate) => candidate >= min && candidate < value);
}

function* shorterBytes(bytes: Uint8Array): Generator<Uint8Array> {
  if (bytes.length > 0) yield NO_BYTES;
  if (bytes.length > 1) yield bytes.slice(0, Math.floor(bytes.length / 2));
}

function isSome(value: object): value is O.Some<unknown> {
  return "_tag" in value && value._tag === "Some" && "value" in value;
}

function* simplerOptions({ value }: O.Some<unknown>, name: string): Generator<O.Option<unknown>> {
  yield O.none;
  for (const simpler of simplerValues(value, name)) yield O.some(simpler);
}

function* simplerArrays(items: readonly unknown[]): Generator<readonly unknown[]> {
  if (items.length > 1) yield items.slice(0, 1);
  for (let i = items.length - 1; i >= 0; i--) yield items.toSpliced(i, 1);
  for (const [i, item] of items.entries()) {
    for (const simpler of simplerValues(item)) yield items.with(i, simpler);
  }
}

function* simplerObjects(value: object): Generator<object> {
  // Only the data of a log entry is simplified, because entries must stay consecutive.
  const isEntry = "data" in value && "index" in value;
  const fields = Object.entries(value).filter(([name]) => !isEntry || name === "data");
  for (const [name, field] of fields) {
    for (const simpler of simplerValues(field, name)) yield { ...value, [name]: simpler };
  }
}

/** A measure of complexity, by which simpler values rank lower. */
export function complexityOf(value: unknown): number {
  if (typeof value === "number") return Number.isFinite(value) ? 1 + Math.log2(1 + Math.abs(value)) : 1;
  if (typeof value !== "object" || value === null) return 1;
  if (isInstance(value, Uint8Array)) return 1 + value.length;
  if (value instanceof Log) return complexityOf([value.snapshot, ...value.slice(value.first, value.last.index)]);
  let sum = 1;
  for (const field of Array.isArray(value) ? value : Object.values(value)) sum += complexityOf(field);
  return sum;
}

// Copies and prints the values of an implementation, whose types are unknown.
import { parseJson } from "../../base/parse_json.ts";
import { isInstance } from "../../base/realm.ts";

/** TypeScript does not declare these functions yet, and older runtimes lack them. */
const { isRawJSON, rawJSON } = JSON as { isRawJSON?(value: unknown): boolean; rawJSON?(text: string): unknown };

/** Parses JSON. An integer that a number cannot hold keeps its digits when it is copied and encoded again. */
export function parseExactly(json: string): unknown {
  if (rawJSON === undefined || !/\d{16}/.test(json)) return parseJson(json);
  return JSON.parse(
    json,
    (_, value, { source = "" }: { source?: string } = {}) =>
      /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? rawJSON(source) : value,
  );
}

/** A deep copy. Unlike `structuredClone`, it keeps classes, on which handlers often dispatch. */
export function copyOf<A>(value: A): A;
export function copyOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null || isRawJSON?.(value)) return value;
  if (Array.isArray(value)) return value.map(copyOf);
  if (isInstance(value, Uint8Array)) return Uint8Array.prototype.slice.call(value); // Buffer's own slice shares memory
  if (isInstance(value, Map)) return new Map(copyOf([...value]));
  if (isInstance(value, Set)) return new Set(copyOf([...value]));
  if (isInstance(value, Date) || isInstance(value, ArrayBuffer) || ArrayBuffer.isView(value)) {
    return structuredClone(value);
  }
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) copy[key] = copyOf(copy[key]);
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(value));
}

const UTF_8 = new TextDecoder();

/** One line of JSON, with bytes as text. A value that is already an encoded JSON object is not encoded again. */
export function jsonOf(value: unknown): string {
  const plain = printable(value);
  if (typeof plain === "string" && /^\{".*\}$/.test(plain)) return plain;
  return JSON.stringify(plain ?? null, (_, field) => printable(field));
}

function printable(value: unknown): unknown {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (typeof value !== "object") return value;
  if (isInstance(value, Uint8Array)) return UTF_8.decode(value);
  return isInstance(value, Map) || isInstance(value, Set) ? [...value] : value;
}

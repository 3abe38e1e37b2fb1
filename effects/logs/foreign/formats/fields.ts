// `Fields` is the common form of a struct that another Raft has logged, whether as JSON (`struct_json.ts`) or as the
// debug text of Go, Rust or Python (`struct_text.ts`). The readers of all formats take their values from it with the
// accessors in this file.
import { cached } from "../../../base/collections/cached.ts";
import type { LogEvent } from "../../events/log_event.ts";

/** An event before it gets its line and time. */
export type Reading = Pick<LogEvent, "happened" | "node">;

/** A scalar as text, decoded bytes, or a nested struct. */
export type FieldValue = string | Uint8Array | Fields;

/** The values of each field by normalized name. A repeated field has several values. */
export interface Fields extends Map<string, FieldValue[]> {
  /** A cache that `pick` in `rpc_fields.ts` fills on first use. The fields must not change after that. */
  byMeaning?: readonly (readonly FieldValue[] | undefined)[];
}

/** A struct and its position in the line. */
export interface Struct {
  readonly start: number;
  readonly fields: Fields;
}

/** Raft messages nest four levels deep. The limit keeps malformed input from overflowing the stack. */
export const MAX_DEPTH = 12;

/** Thrown for a line that starts like a message but cannot be read. One instance, because stack traces are slow. */
export const MALFORMED: Error = new Error("malformed message");

/** Maps `log_term`, `log-term`, `logTerm` and `LogTerm` to the same name. */
export const normalizeName: (name: string) => string = cached((name) => name.replace(/[_-]/g, "").toLowerCase());

const UTF_8 = new TextEncoder();

/** Encodes a text. The result is cached, so the caller must not change it. */
export const utf8Of: (text: string) => Uint8Array = cached((text) =>
  /^[ -~]*$/.test(text) ? bytesOfCodes(text) : UTF_8.encode(text)
);

/** Short payloads are slices of a shared buffer, because a separate buffer would double the memory of each. */
const POOL_BYTES = 8_192;
let pool = { bytes: new Uint8Array(POOL_BYTES), used: 0 };

/** Converts a string of character codes below 256, such as the result of `atob`, to one byte per character. */
export function bytesOfCodes(text: string): Uint8Array {
  if (pool.used + text.length > POOL_BYTES) {
    pool = { bytes: new Uint8Array(Math.max(POOL_BYTES, text.length)), used: 0 };
  }
  const bytes = pool.bytes.subarray(pool.used, pool.used + text.length);
  pool.used += text.length;
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

export function textField(fields: Fields, name: string): string | undefined {
  const value = fields.get(name)?.[0];
  return typeof value === "string" ? value : undefined;
}

export function structField(fields: Fields, name: string): Fields | undefined {
  const value = fields.get(name)?.[0];
  return value instanceof Map ? value : undefined;
}

/** Protobuf omits zero values, so a missing field is 0. */
export function integerField(fields: Fields, name: string): number {
  const value = fields.get(name)?.[0] ?? "0";
  if (typeof value !== "string" || !/^\d{1,15}$/.test(value)) throw MALFORMED;
  return Number(value);
}

/** Whether the text before a message says that the message is being sent, rather than received. */
export function saysSent(prefix: string): boolean {
  return /\bsen(?:ds?|ding|t)\b/i.test(prefix) && !/\b(?:rec(?:v|eiv)|got\b)/i.test(prefix);
}

// The syntax-independent form of a logged struct, and what the readers of all formats make of a line.
import type { LogEvent } from "../log_event.ts";

/** An event before it gets its line and time. */
export type Reading = Pick<LogEvent, "happened" | "node">;

/** A scalar as text, decoded bytes, or a nested struct. */
export type FieldValue = string | Uint8Array | Fields;

/** The values of each field by normalized name. A repeated field has several values. */
export type Fields = Map<string, FieldValue[]>;

/** A struct and its position in the line. */
export interface Struct {
  readonly start: number;
  readonly fields: Fields;
}

/** Raft messages nest four levels deep. The limit keeps malformed input from overflowing the stack. */
export const MAX_DEPTH = 12;

/** Thrown for a line that starts like a message but cannot be read. One instance, because stack traces are slow. */
export const MALFORMED: Error = new Error("malformed message");

const MAX_CACHED = 1_024;
const MAX_CACHED_CHARS = 256;

/** Remembers the latest results of `compute`. A log repeats its field names on every line, and each payload for every follower. */
export function cached<A>(compute: (text: string) => A): (text: string) => A {
  const results = new Map<string, A>();
  return (text) => {
    const known = results.get(text);
    if (known !== undefined) return known;
    const result = compute(text);
    if (results.size === MAX_CACHED) results.clear();
    if (text.length <= MAX_CACHED_CHARS) results.set(text, result);
    return result;
  };
}

/** Maps `log_term`, `log-term`, `logTerm` and `LogTerm` to the same name. */
export const normalizeName: (name: string) => string = cached((name) => name.replace(/[_-]/g, "").toLowerCase());

const UTF_8 = new TextEncoder();

/** The bytes are shared. The copy moves a short payload into the heap, where it needs no allocation of its own. */
export const utf8Of: (text: string) => Uint8Array = cached((text) => UTF_8.encode(text).slice());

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

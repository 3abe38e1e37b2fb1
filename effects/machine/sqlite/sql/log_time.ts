// Replaces SQLite's date functions with ones for which "now" is the log time. An untouched connection does the arithmetic.
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { isInstance } from "../../../base/realm.ts";
import { refusal } from "./errors.ts";
import { withExactArrays } from "./node_sqlite.ts";
import { whyDateFormatIsRefused, whyModifierIsRefused, whyTimeIsRefused } from "./portability.ts";
import type { SqlValue } from "./values.ts";

export const DATE_FUNCTIONS: readonly string[] = [
  "date",
  "time",
  "datetime",
  "julianday",
  "unixepoch",
  "strftime",
  "timediff",
];

/** The keywords that stand for a date function without arguments. */
export const DATE_KEYWORDS: Readonly<Record<string, string>> = {
  current_date: "date",
  current_time: "time",
  current_timestamp: "datetime",
};

export const ZONE_MODIFIERS: readonly string[] = ["localtime", "utc"];

export function zoneRefusal(): Error {
  return refusal(
    "The modifiers 'localtime' and 'utc' are not allowed, because the time zone differs between nodes. " +
      "Store UTC, or give an offset such as '+02:00'.",
  );
}

/** Shared by all connections of a thread. It holds no data, and is never closed. */
let untouched: DatabaseSync | null = null;
/** For each function, its statements by the number of arguments. */
const STATEMENTS = new Map<string, StatementSync[]>(DATE_FUNCTIONS.map((name) => [name, []]));

/** The parts of a connection that the date functions need. */
interface Caller {
  /** The time for `'now'`, in Unix milliseconds. */
  readonly time: number;
  /** Whether the result of the running statement may be stored. */
  readonly mayStore: boolean;
  /** Defines a function whose error aborts the statement. */
  define(name: string, call: (...values: SqlValue[]) => SqlValue): void;
  /** Throws `error`, or makes the statement throw it at its end. */
  failStatement(error: unknown): void;
  /** Throws or warns about what only edition 1 allows. */
  objectTo(problem: string | null): void;
}

export function useLogTime(caller: Caller): void {
  function call(name: string, given: readonly SqlValue[]): SqlValue {
    try {
      return evaluate(name, withLogTime(name, given, caller));
    } catch (error) {
      caller.failStatement(error);
      return null;
    }
  }
  for (const name of DATE_FUNCTIONS) caller.define(name, (...given) => call(name, given));
  for (const [keyword, name] of Object.entries(DATE_KEYWORDS)) caller.define(keyword, () => call(name, []));
}

function withLogTime(name: string, given: readonly SqlValue[], caller: Caller): readonly SqlValue[] {
  const now = (): string => new Date(caller.time).toISOString();
  // The position of the time argument. `strftime` takes its format before that.
  const first = name === "strftime" ? 1 : 0;
  if (first === 1 && caller.mayStore) caller.objectTo(whyDateFormatIsRefused(textOf(given[0] ?? null)));
  if (given.length === first) return [...given, now()];
  const values: SqlValue[] = [];
  for (const [i, value] of given.entries()) {
    const isTime = i === first || name === "timediff";
    const isNumericTime = isTime && (typeof value === "number" || typeof value === "bigint");
    const word = i < first || value === null || isNumericTime ? "" : checkedWord(value, isTime, caller);
    // In place of a time, this modifier means "now" too.
    if (isTime && (word === "subsec" || word === "subsecond")) values.push(now(), word);
    else values.push(word === "now" ? now() : value);
  }
  return values;
}

/** Returns a time or a modifier as SQLite compares it. Throws if it is not allowed. */
function checkedWord(value: SqlValue, isTime: boolean, caller: Caller): string {
  const text = textOf(value).toLowerCase();
  if (ZONE_MODIFIERS.includes(text)) throw zoneRefusal();
  // SQLite ignores what follows a NUL.
  const word = text.includes("\0") ? text.split("\0", 1)[0] : text;
  if (ZONE_MODIFIERS.includes(word)) caller.objectTo(zoneRefusal().message);
  if (caller.mayStore) caller.objectTo(isTime ? whyTimeIsRefused(word) : whyModifierIsRefused(word));
  return word;
}

/** SQLite reads a blob as text here. */
function textOf(value: SqlValue): string {
  if (typeof value === "string") return value;
  return isInstance(value, Uint8Array) ? new TextDecoder().decode(value) : String(value);
}

function evaluate(name: string, values: readonly SqlValue[]): SqlValue {
  const statements = STATEMENTS.get(name) ?? [];
  untouched ??= new DatabaseSync(":memory:");
  statements[values.length] ??= withExactArrays(untouched.prepare(`SELECT ${name}(${values.map(() => "?").join()})`));
  return (statements[values.length].get(...values) as unknown as SqlValue[])[0];
}

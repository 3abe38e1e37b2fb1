// Replaces SQLite's date functions with ones for which "now" is the log time. An untouched connection does the arithmetic.
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { isInstance } from "../../../base/realm.ts";
import { refusal } from "./errors.ts";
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
const statements = new Map<string, StatementSync>();

/** Errors go to `onError`, and the function returns NULL, because in Deno a statement never ends if its function throws. */
export function useLogTime(database: DatabaseSync, now: () => number, onError: (error: unknown) => void): void {
  const call = (name: string, given: readonly SqlValue[]): SqlValue => {
    try {
      return evaluate(name, withLogTime(name, given, now()));
    } catch (error) {
      onError(error);
      return null;
    }
  };
  for (const name of DATE_FUNCTIONS) {
    database.function(name, { varargs: true, useBigIntArguments: true }, (...given) => call(name, given as SqlValue[]));
  }
  for (const [keyword, name] of Object.entries(DATE_KEYWORDS)) database.function(keyword, () => call(name, []));
}

function withLogTime(name: string, given: readonly SqlValue[], time: number): readonly SqlValue[] {
  const now = new Date(time).toISOString();
  // The position of the time argument. `strftime` takes its format before that.
  const first = name === "strftime" ? 1 : 0;
  if (given.length === first) return [...given, now];
  return given.flatMap((value, i) => {
    const word = i < first ? "" : wordOf(value);
    if (ZONE_MODIFIERS.includes(word)) throw zoneRefusal();
    if (word === "now") return [now];
    // In place of a time, this modifier means "now" too.
    return (i === first || name === "timediff") && /^subsec(ond)?$/.test(word) ? [now, word] : [value];
  });
}

/** SQLite reads a blob as text here. */
function wordOf(value: SqlValue): string {
  return (isInstance(value, Uint8Array) ? new TextDecoder().decode(value) : String(value)).toLowerCase();
}

function evaluate(name: string, values: readonly SqlValue[]): SqlValue {
  const text = `SELECT ${name}(${values.map(() => "?").join()}) AS value`;
  let statement = statements.get(text);
  if (statement === undefined) {
    untouched ??= new DatabaseSync(":memory:");
    statement = untouched.prepare(text);
    statement.setReadBigInts(true);
    statements.set(text, statement);
  }
  return statement.get(...values)?.value as SqlValue;
}

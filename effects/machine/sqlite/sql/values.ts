// Converts values to and from SQLite, alike in every runtime. The runtimes' own conversions disagree about booleans, whole
// numbers, `undefined` and NUL.
import { blob } from "../../../base/platform/sqlite_blob.ts";
import { isInstance } from "../../../base/realm.ts";
import { refusal } from "./errors.ts";
import { unescapeText } from "./exact_text.ts";

/**
 * A value in a row. An integer is a `number`, unless only a `bigint` can hold it exactly.
 *
 * @category SQLite
 */
export type SqlValue = number | bigint | string | Uint8Array | null;

/**
 * A value for a `?` in a statement. A boolean is stored as 1 or 0.
 *
 * @category SQLite
 */
export type SqlParameter = SqlValue | boolean;

/**
 * A row, by the names of its columns.
 *
 * @category SQLite
 */
export type SqlRow = Record<string, SqlValue>;

/** In the result, an integer is a `bigint`, and a real is a `number`. */
export function toBound(value: unknown, position: number): SqlValue {
  switch (typeof value) {
    case "number":
      if (Number.isSafeInteger(value)) return BigInt(value);
      if (!Number.isNaN(value)) return value;
      throw unbindable(position, "must be a number, got NaN");
    case "string":
      if (!value.includes("\0")) return value.toWellFormed();
      throw unbindable(position, "must not contain the character NUL. Store such text as a Uint8Array");
    case "boolean":
      return value ? 1n : 0n;
    case "bigint":
      if (BigInt.asIntN(64, value) === value) return value;
      throw unbindable(position, "must fit into 64 bits");
  }
  if (value === null) return null;
  if (isInstance(value, Uint8Array)) return blob(value);
  const remedy = remedyFor(value);
  throw unbindable(
    position,
    `must be a number, bigint, string, boolean, Uint8Array or null, got ${typeof value}. ${remedy}`,
  );
}

function remedyFor(value: unknown): string {
  if (value === undefined) return "Pass null for a missing value";
  if (isInstance(value, Date)) return "Pass date.getTime()";
  return "Pass each value as an argument of its own, and an object as JSON";
}

function unbindable(position: number, problem: string): Error {
  return refusal(`Value ${position + 1} of the statement ${problem}.`);
}

/** Converts a value that was read with `setReadBigInts`. */
export function fromStored(value: SqlValue): SqlValue {
  if (typeof value === "string") return unescapeText(value);
  if (typeof value !== "bigint") return value;
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

/** Unlike the runtimes' rows, this is an ordinary object. */
export function toRow(columns: readonly string[], stored: readonly SqlValue[]): SqlRow {
  let row: SqlRow = {};
  for (let i = 0; i < columns.length; i++) {
    // In Node and Bun, an assignment to this name would set the prototype.
    if (columns[i] === "__proto__") row = { ...row, [columns[i]]: fromStored(stored[i]) };
    else row[columns[i]] = fromStored(stored[i]);
  }
  return row;
}

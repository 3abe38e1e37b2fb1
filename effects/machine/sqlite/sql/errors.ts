// Separates the errors that every node gets alike, and which are therefore a command's outcome, from local failures.
import { NO_SPACE, spaceLimitOf } from "../../../base/input/no_space.ts";
import { recognizeAcrossCopies } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { reasonOf } from "../../../base/reason.ts";
import { StateCorruption } from "../../state_machine.ts";
import { StoreFailure } from "../../store_failure.ts";
import { type Edition, FIRST_EDITION } from "./edition.ts";

/**
 * A statement has failed, in the same way on every node. `apply` may catch it and continue.
 *
 * @category SQLite
 */
export class SqlError extends Error {
  /** The name of the error. */
  override name = "SqlError";
  /**
   * SQLite's name of the result code, such as `SQLITE_CONSTRAINT_UNIQUE`, or `SQL_REFUSED` if the statement or a value is
   * invalid or not allowed. Decide by the code, because the message may differ between nodes.
   */
  readonly code: string;

  /** Creates the error. */
  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}
recognizeAcrossCopies(SqlError, "SqlError");

/** One runtime's authorizer refuses what another's parser does not know, so both get this code. */
export const REFUSED = "SQL_REFUSED";

export function refusal(message: string): SqlError {
  return new SqlError(REFUSED, message);
}

/** The result codes that follow from the statement and the rows. An extended code is listed only if it is more precise. */
const SHARED_CODES: ReadonlyMap<number, string> = new Map([
  [1, "SQLITE_ERROR"],
  [18, "SQLITE_TOOBIG"],
  [19, "SQLITE_CONSTRAINT"],
  [20, "SQLITE_MISMATCH"],
  [25, "SQLITE_RANGE"],
  // Commands can make a full-text index contradict its content. Damage to a page has the primary code alone.
  [267, "SQLITE_CORRUPT_VTAB"],
  [275, "SQLITE_CONSTRAINT_CHECK"],
  [787, "SQLITE_CONSTRAINT_FOREIGNKEY"],
  [1299, "SQLITE_CONSTRAINT_NOTNULL"],
  [1555, "SQLITE_CONSTRAINT_PRIMARYKEY"],
  [1811, "SQLITE_CONSTRAINT_TRIGGER"],
  [2067, "SQLITE_CONSTRAINT_UNIQUE"],
  [3091, "SQLITE_CONSTRAINT_DATATYPE"],
]);

const ERROR = 1;
const BUSY = 5;
const CORRUPT = 11;
const CONSTRAINT = 19;
const NOT_A_DATABASE = 26;
const CONSTRAINT_PRIMARYKEY = 1555;

function primaryCodeOf(error: unknown): number {
  return Object(error).errcode & 255;
}

/** Returns null for a local failure. */
export function sharedErrorOf(error: unknown, edition: Edition = FIRST_EDITION): SqlError | null {
  if (error instanceof SqlError) return error;
  const { errcode } = Object(error);
  // For a repeated rowid in a full-text table, SQLite 3.53 gives the extended code, and 3.54 only the primary one.
  const exact = errcode === CONSTRAINT && edition !== FIRST_EDITION ? CONSTRAINT_PRIMARYKEY : errcode;
  const code = SHARED_CODES.get(exact) ?? SHARED_CODES.get(primaryCodeOf(error));
  return code === undefined || isCorruption(error) ? null : new SqlError(code, reasonOf(error));
}

export function isBusy(error: unknown): boolean {
  return primaryCodeOf(error) === BUSY;
}

function isCorruption(error: unknown): boolean {
  const code = primaryCodeOf(error);
  // A damaged header has the code of an ordinary error.
  if (code === ERROR) return reasonOf(error) === "unsupported file format";
  return code === NOT_A_DATABASE || (code === CORRUPT && !SHARED_CODES.has(Object(error).errcode));
}

export function corruption(detail: string): StateCorruption {
  return new StateCorruption(`The database is corrupt: ${detail}.`);
}

/** Returns the error that stops the node, or has its state repaired. */
export function localFailure(error: unknown): Error {
  if (error instanceof StateCorruption || error instanceof StoreFailure || isExhaustion(error)) return error;
  if (isCorruption(error)) return corruption(reasonOf(error));
  const limit = spaceLimitOf(error);
  return new StoreFailure(`Cannot use the database: ${limit === null ? reasonOf(error) : NO_SPACE[limit]}.`);
}

const EXHAUSTED = /call stack|out of memory|allocation failed|invalid string length/i;

/** Another node may have a larger stack, or more memory. */
export function isExhaustion(error: unknown): error is RangeError {
  return isInstance(error, RangeError) && EXHAUSTED.test(error.message);
}

// Separates the errors that every node gets alike, and which are therefore a command's outcome, from local failures.
import { NO_SPACE, spaceLimitOf } from "../../../base/input/no_space.ts";
import { recognizeAcrossCopies } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { reasonOf } from "../../../base/reason.ts";
import { StateCorruption } from "../../state_machine.ts";
import { StoreFailure } from "../../store_failure.ts";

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
  [275, "SQLITE_CONSTRAINT_CHECK"],
  [787, "SQLITE_CONSTRAINT_FOREIGNKEY"],
  [1299, "SQLITE_CONSTRAINT_NOTNULL"],
  [1555, "SQLITE_CONSTRAINT_PRIMARYKEY"],
  [1811, "SQLITE_CONSTRAINT_TRIGGER"],
  [2067, "SQLITE_CONSTRAINT_UNIQUE"],
  [3091, "SQLITE_CONSTRAINT_DATATYPE"],
]);

const BUSY = 5;
const CORRUPT = 11;
const NOT_A_DATABASE = 26;

function primaryCodeOf(error: unknown): number {
  return Object(error).errcode & 255;
}

/** Returns null for a local failure. */
export function sharedErrorOf(error: unknown): SqlError | null {
  if (error instanceof SqlError) return error;
  const code = SHARED_CODES.get(Object(error).errcode) ?? SHARED_CODES.get(primaryCodeOf(error));
  return code === undefined || isCorruption(error) ? null : new SqlError(code, reasonOf(error));
}

export function isBusy(error: unknown): boolean {
  return primaryCodeOf(error) === BUSY;
}

/** A damaged header has the code of an ordinary error. */
function isCorruption(error: unknown): boolean {
  return [CORRUPT, NOT_A_DATABASE].includes(primaryCodeOf(error)) || reasonOf(error) === "unsupported file format";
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

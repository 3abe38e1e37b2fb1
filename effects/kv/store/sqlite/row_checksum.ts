// Detects and reports corruption in a SQLite store. SQLite has no checksums and returns a corrupt value without an error,
// so every row stores one.
//
// A checksum has 52 bits, so that it fits a double. The low 32 cover the key and the value. The high 20 cover the
// table, the key and the value's length, and can be verified without reading a large value.
import type { Bytes } from "../../../../core/entry.ts";
import type { ObstacleCause } from "../../../machine/abilities.ts";
import { describeNeed } from "../../../runtime/node/contract/obstacle.ts";
import { StateCorruption } from "../../../machine/state_machine.ts";
import { withAccessAdvice } from "../../../base/input/file_error.ts";
import { NO_SPACE, spaceLimitOf } from "../../../base/input/no_space.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { checksum } from "../../../wire/checksum.ts";
import { STORED_FAMILIES } from "../pair.ts";
import { StoreFailure } from "../store.ts";

/** The table number of the system records. Other tables are numbered by their index in `STORED_FAMILIES`. */
export const RECORDS = 255;

const LOW_BITS = 2 ** 32;

export function tableName(table: number): string {
  return table === RECORDS ? "records" : `pairs_${STORED_FAMILIES[table]}`;
}

export function rowChecksum(table: number, key: Bytes, value: Bytes): number {
  const keyCrc = checksum(key);
  return highBits(table, keyCrc, value.length) * LOW_BITS + ((Math.imul(keyCrc, 3) + checksum(value)) >>> 0);
}

/** Returns the value of a row after verifying it against the `stored` checksum. */
export function verifiedValue(table: number, key: Bytes, value: unknown, stored: unknown): Bytes {
  if (isInstance(value, Uint8Array) && rowChecksum(table, key, value) === stored) return value;
  throw corruptTable(table);
}

/** Returns the key of a row after verifying it and the value's length against the `stored` checksum. */
export function verifiedKey(table: number, key: unknown, length: unknown, stored: unknown): Bytes {
  const expected = Math.floor(Number(stored) / LOW_BITS);
  if (!isInstance(key, Uint8Array) || typeof length !== "number") throw corruptTable(table);
  if (highBits(table, checksum(key), length) !== expected) throw corruptTable(table);
  return key;
}

/** The message omits the key, which may be confidential. */
export function corruptTable(table: number, problem = "a row fails its checksum"): StateCorruption {
  return new StateCorruption(`The database is corrupt: in table ${tableName(table)}, ${problem}.`);
}

const CORRUPTION = /malformed|no such column|not a database|unsupported file format|too large to be represented/;

/**
 * Classifies an error from SQLite, or from a file in `directory`. It matches the message because not every runtime
 * exposes the error code.
 */
export function storeError(error: unknown, directory?: string): StateCorruption | StoreFailure {
  if (error instanceof StateCorruption || error instanceof StoreFailure) return error;
  const limit = spaceLimitOf(error, { directory });
  if (limit !== null) return new StoreFailure(`Cannot write to the database: ${NO_SPACE[limit]}.`);
  const message = reasonOf(error);
  return CORRUPTION.test(message)
    ? new StateCorruption(`The database is corrupt: ${message}.`)
    : new StoreFailure(withAccessAdvice(message, error, directory ?? "."));
}

/** Says why a write has to wait. */
export function describeObstacle(cause: ObstacleCause | null, neededBytes = 0): string {
  if (cause === "connection") return "another program has locked the database";
  const need = neededBytes > 0 ? `, and the database needs ${describeNeed(neededBytes)}` : "";
  return NO_SPACE[cause === "quota" ? cause : "volume"] + need;
}

function highBits(table: number, keyCrc: number, length: number): number {
  return Math.imul(keyCrc ^ length ^ (table << 24), 0x9e3779b1) >>> 12;
}

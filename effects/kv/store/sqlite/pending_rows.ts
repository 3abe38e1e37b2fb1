// Lets a flush complete on a volume that has no room for its transaction.
//
// Each changed row can add a page to the WAL, so deleting a few thousand scattered keys can need more space than a full
// volume has. Such a flush uses small transactions instead, with checkpoints in between:
//
// 1. It stores a compressed copy of its rows, in parts. A restart at this point deletes them.
// 2. The transaction that stores the last part also commits the applied index. The rows are now pending.
// 3. It writes the rows, and deletes each part together with its last row. Writing a row twice is harmless, so opening
//    the database after a crash simply starts again with the first part that is left.
//
// `core/disk/flush.ts` calculates the room that this takes.
import type { DatabaseSync } from "node:sqlite";
import { deflateSync, inflateSync } from "node:zlib";
import * as O from "fp-ts/lib/Option.js";
import { PART_BYTES } from "../../../../core/disk/flush.ts";
import type { Bytes } from "../../../../core/entry.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { StateCorruption } from "../../../machine/state_machine.ts";
import { isInstance } from "../../../base/realm.ts";
import { checksum } from "../../../wire/checksum.ts";
import { blob } from "../../../base/platform/sqlite_blob.ts";
import { PENDING_VERSION, UNCOMPRESSED_VERSION, VERSION } from "./schema.ts";
import { encodeRecord, forEachSorted, forEachStored } from "./sorted_records.ts";

/** A row to write, or to delete if `value` is null. */
export interface PendingRow {
  readonly family: number;
  readonly key: Bytes;
  readonly value: Bytes | null;
  /** The number of its part. Numbers count down to 1, so this is also the number of parts that are left. */
  readonly part: number;
}

/** Compresses a memtable's blocks into at least one part. Deletes come first, because other rows may need their space. */
export function toParts(blocks: Uint8Array<ArrayBuffer>): readonly Bytes[] {
  const parts: Bytes[] = [];
  const records: Bytes[] = [];
  let bytes = 0;
  const endPart = (): void => {
    parts.push(deflateSync(concatBytes(records.splice(0)), { level: 1 }));
    bytes = 0;
  };
  const add = (record: Bytes): void => {
    if (bytes > 0 && bytes + record.length > PART_BYTES) endPart();
    records.push(record);
    bytes += record.length;
  };
  // A deleted key has rows in up to three families. Unsorted, they are adjacent, so the key takes its space only once.
  forEachStored(blocks, (family, key, value) => {
    if (value === null) add(encodeRecord(family, key, value));
  });
  forEachSorted(blocks, (family, key, value) => {
    if (value !== null) add(encodeRecord(family, key, value));
  });
  endPart();
  return parts;
}

/** Stores `parts` from index `from` up to `to`. The last one makes the rows pending. Call in a transaction. */
export function storeParts(database: DatabaseSync, parts: readonly Bytes[], from: number, to: number): void {
  if (from === 0) keepParts(database, 0);
  const statement = database.prepare("INSERT OR REPLACE INTO facts VALUES (?, ?)");
  for (let i = from; i < to; i++) statement.run(partName(parts.length - i), blob(parts[i]));
  if (to < parts.length) return;
  statement.run("pending", parts.length);
  statement.run("version", PENDING_VERSION);
}

/** Deletes all but the last `count` parts. Call in the transaction that writes the last of their rows. */
export function keepParts(database: DatabaseSync, count: number): void {
  const update = database.prepare("UPDATE facts SET value = ? WHERE name = ?");
  if (count === 0) {
    database.exec("DELETE FROM facts WHERE name GLOB 'pending*'");
    update.run(VERSION, "version");
  } else if (factIn(database, "version") === PENDING_VERSION) {
    database.prepare("DELETE FROM facts WHERE name GLOB 'pending part *' AND name > ?").run(partName(count));
    update.run(count, "pending");
  }
}

export function countParts(database: DatabaseSync): number {
  return Number(database.prepare("SELECT count(*) AS parts FROM facts WHERE name GLOB 'pending part *'").get()?.parts);
}

/** The pending rows in the order in which to write them, or null if there are none. */
export function readPending(database: DatabaseSync): PendingRow[] | null {
  const version = factIn(database, "version");
  const pending = factIn(database, "pending");
  if (version === UNCOMPRESSED_VERSION) {
    const isIntact = isInstance(pending, Uint8Array) && checksum(pending) === factIn(database, "pending checksum");
    if (!isIntact) throw corruptRows();
    return rowsOf(pending, 1).sort((a, b) => Number(a.value !== null) - Number(b.value !== null));
  }
  if (version !== PENDING_VERSION) return null;
  const count = countParts(database);
  if (pending !== count) throw corruptRows();
  return Array.from({ length: count }, (_, i) => count - i).flatMap((part) => {
    const stored = factIn(database, partName(part));
    const records = isInstance(stored, Uint8Array) ? O.tryCatch(() => inflateSync(stored)) : O.none;
    if (O.isNone(records)) throw corruptRows(); // The format of zlib has a checksum.
    return rowsOf(records.value, part);
  });
}

function rowsOf(records: Bytes, part: number): PendingRow[] {
  const rows: PendingRow[] = [];
  forEachSorted(new Uint8Array(records), (family, key, value) => rows.push({ family, key, value, part }));
  return rows;
}

/** The names sort like the numbers. */
function partName(part: number): string {
  return `pending part ${String(part).padStart(8, "0")}`;
}

function factIn(database: DatabaseSync, name: string): unknown {
  return database.prepare("SELECT value FROM facts WHERE name = ?").get(name)?.value;
}

function corruptRows(): StateCorruption {
  return new StateCorruption("The database is corrupt: its pending rows fail their checksum.");
}

// Lets a flush complete on a volume that has no room for its transaction.
//
// Each changed row can add a page to the WAL, so deleting a few thousand scattered keys can need more space than a full
// volume has. Such a flush commits its rows as one compact value instead, together with its applied index. The rows are
// then written in small transactions with checkpoints in between, and the last one deletes the value. Writing a row
// twice is harmless, so opening the database after a crash simply starts again from the first.
import type { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import { StateCorruption } from "../../../runtime/node/contract/state_machine.ts";
import { isInstance } from "../../../runtime/realm.ts";
import { checksum } from "../../../runtime/wire/checksum.ts";
import { blob } from "./blob.ts";
import { PENDING_VERSION, VERSION } from "./schema.ts";
import { forEachSorted } from "./sorted_records.ts";

/** A row to write, or to delete if `value` is null. */
export interface PendingRow {
  readonly family: number;
  readonly key: Bytes;
  readonly value: Bytes | null;
}

/** Stores a memtable's blocks as pending. Call in a transaction. */
export function storePending(database: DatabaseSync, blocks: Uint8Array<ArrayBuffer>): void {
  const statement = database.prepare("INSERT OR REPLACE INTO facts VALUES (?, ?)");
  statement.run("pending", blob(blocks));
  statement.run("pending checksum", checksum(blocks));
  statement.run("version", PENDING_VERSION);
}

/** Call in the transaction that writes the last pending row. */
export function removePending(database: DatabaseSync): void {
  database.exec("DELETE FROM facts WHERE name IN ('pending', 'pending checksum')");
  database.prepare("UPDATE facts SET value = ? WHERE name = 'version'").run(VERSION);
}

/** The pending rows, or null if there are none. Deletes come first, because the other rows may need their space. */
export function readPending(database: DatabaseSync): PendingRow[] | null {
  const fact = (name: string): unknown => database.prepare("SELECT value FROM facts WHERE name = ?").get(name)?.value;
  if (fact("version") !== PENDING_VERSION) return null;
  const blocks = fact("pending");
  if (!isInstance(blocks, Uint8Array) || checksum(blocks) !== fact("pending checksum")) {
    throw new StateCorruption("The database is corrupt: its pending rows fail their checksum.");
  }
  const [deletes, writes]: PendingRow[][] = [[], []];
  forEachSorted(
    blocks.slice(),
    (family, key, value) => (value === null ? deletes : writes).push({ family, key, value }),
  );
  return deletes.concat(writes);
}

// Detects damage to SQLite's write-ahead log (WAL), which SQLite itself takes for a torn write.
//
// Recovery silently ends at the first bad frame. If a checkpoint has already copied later frames to the database, the
// remaining ones hide some of the newer pages but not others. And without its WAL, a database whose checkpoint was
// interrupted is a mixture of two states. Every page still looks valid, but the applied index no longer matches
// the rows, and writes would be applied twice.
//
// So the writer announces each checkpoint in the checkpoint record. That record alone cannot show whether a
// checkpoint finished, because SQLite also checkpoints without raftfold: for any other connection that asks, and
// when the last one closes. It then deletes or overwrites the WAL. The record therefore describes the checkpoint's result,
// and recovery looks for that in the database file:
//
// | the WAL          | the database file                                      | recovery                       |
// | ---------------- | ------------------------------------------------------ | ------------------------------ |
// | is whole         |                                                        | uses the WAL                   |
// | is gone or short | has the result of the checkpoint, or a later one       | uses the file alone            |
// | is gone          | has the generation of that result, but other pages     | reports that it cannot verify  |
// | is gone or short | lacks that result otherwise                            | reports corruption             |
// | is gone or short | cannot be compared, because the record is 0.9.0's      | reports that it cannot verify  |
import fs from "node:fs";
import { dirname } from "node:path";
import { isMissing } from "../../base/disk/unlinked.ts";
import { StateCorruption } from "../state_machine.ts";
import { renameFile } from "../../base/platform/fsync.ts";
import { LOCK_PAGE_AT } from "./checkpoint_room.ts";
import { WalContents } from "./wal_file.ts";
import { DATABASE_HEADER_BYTES, type DatabaseHeader, headerOf, isLater } from "./database_header.ts";
import { firstUnused, withFile } from "./files.ts";
import { type CheckpointRecord, type CheckpointResult, checksumOf, readRecord } from "./checkpoint_record.ts";

export const NO_RECORD: CheckpointRecord = { salt: 0n, bytes: 0, isComplete: true, durable: 0 };

/** The state of the files when SQLite may open them. */
export interface Recovered {
  readonly record: CheckpointRecord;
  readonly wal: WalContents;
  /** Describes the damage that recovery has worked around, or null. */
  readonly notice: string | null;
}

/** Checks the files of the database at `path` before SQLite opens them. Throws `StateCorruption`. */
export function recoverFiles(path: string): Recovered {
  const record = readRecord(path) ?? NO_RECORD;
  // The WAL is read first, because another connection may checkpoint and delete it meanwhile.
  const wal = new WalContents(`${path}-wal`);
  const header = readHeader(path);
  const damage = damageOf(wal, record, header);
  const usesWal = wal.bytes > 0 && damage === null;
  if (!usesWal && !record.isComplete) checkResult(path, header, record, damage);
  if (header !== null) checkSize(path, header, usesWal ? wal : null);
  if (damage === null) return { record, wal, notice: null };

  // The database file is complete by itself, and SQLite must not apply the damaged WAL on top of it.
  const numberedPath = (n: number): string => `${dirname(path)}/corrupt-${record.durable}${n > 1 ? `-${n}` : ""}.wal`;
  const kept = firstUnused(numberedPath, fs.existsSync);
  renameFile(wal.path, kept);
  return {
    record,
    wal: new WalContents(wal.path),
    notice: `The database continues from its last checkpoint, because ${damage}. The WAL was renamed to ${kept}.`,
  };
}

/** Says why the WAL is known to have lost frames, or returns null. */
function damageOf(wal: WalContents, record: CheckpointRecord, header: Header | null): string | null {
  if (wal.salt === record.salt && wal.bytes < record.bytes) {
    return `its WAL is intact only up to byte ${wal.bytes} of ${record.bytes}`;
  }
  // The record does not know the checkpoints of other connections.
  const isOvertaken = header !== null && wal.generation !== null && isLater(header.generation, wal.generation);
  return isOvertaken ? `its WAL is intact only up to byte ${wal.bytes}, and the database file is newer` : null;
}

/** Throws unless the database file shows that the record's checkpoint, or a later one, was completed. */
function checkResult(path: string, header: Header | null, { result }: CheckpointRecord, damage: string | null): void {
  const walProblem = damage ?? "its WAL is missing or empty";
  if (result === undefined) {
    throw unverifiable(`release 0.9.0 or earlier did not record the end of a checkpoint, and ${walProblem}`);
  }
  // Each commit changes the first page, so only a checkpoint of the whole WAL writes it.
  if (header !== null && isLater(header.generation, result.generation)) return;
  if (header?.generation === result.generation && hasPages(path, header, result)) return;
  const problem = `a checkpoint was blocked or interrupted, and ${walProblem}`;
  // `REINDEX` and `incremental_vacuum` move pages within a generation. The file then looks like a torn checkpoint.
  if (damage !== null || header?.generation !== result.generation) throw corruption(problem);
  throw unverifiable(`${problem}. Either that checkpoint is incomplete, or another program has changed the file since`);
}

/** Whether the database file has the sampled pages of `result`. SQLite numbers pages from 1. */
function hasPages(path: string, { pageBytes }: Header, { pages }: CheckpointResult): boolean {
  const areAllEqual = withFile(path, (read) =>
    pages.every(([page, expected]) => {
      const content = read((page - 1) * pageBytes, pageBytes);
      return content !== null && checksumOf(content) === expected;
    }));
  return areAllEqual === true;
}

interface Header extends DatabaseHeader {
  readonly fileBytes: number;
}

/** Returns null if the file is missing, empty or not a database, which SQLite reports by itself. */
function readHeader(path: string): Header | null {
  const header = headerOf(path);
  const fileBytes = withFile(path, (_, size) => size) ?? 0;
  if (fileBytes > 0 && fileBytes < DATABASE_HEADER_BYTES) throw corruption(`the file has only ${fileBytes} bytes`);
  // SQLite would take it for a read-only file.
  if (header !== null && header.writeVersion > 2) throw corruption("its header has an unknown write version");
  return header && { ...header, fileBytes };
}

/** SQLite reads the missing end of a truncated file as zeros. The file may be short only by pages that the WAL has. */
function checkSize(path: string, header: Header, wal: WalContents | null): void {
  if (!isMissing(`${path}-journal`)) return; // SQLite rolls back the interrupted creation of the database.
  const { pageBytes, pageCount } = wal ?? header;
  for (let page = pageCount; page * pageBytes > header.fileBytes; page--) {
    if (wal?.pages.has(page) || (page - 1) * pageBytes === LOCK_PAGE_AT) continue;
    throw corruption(`the file has only ${header.fileBytes} of ${page * pageBytes} bytes`);
  }
}

function corruption(problem: string): StateCorruption {
  return new StateCorruption(`The database is corrupt: ${problem}.`);
}

function unverifiable(problem: string): StateCorruption {
  return new StateCorruption(
    `The database cannot be verified: ${problem}. ` +
      'It may be intact: see "A database that cannot be verified" in docs/reference/raftkv-storage.md.',
  );
}

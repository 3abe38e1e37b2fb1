// Detects damage to SQLite's write-ahead log (WAL), which SQLite itself takes for a torn write.
//
// Recovery silently ends at the first bad frame. If a checkpoint has already copied later frames to the database, the
// remaining ones hide some of the newer pages but not others. And without its WAL, a database whose checkpoint was
// interrupted is a mixture of two states. Every row still has a valid checksum, but the applied index no longer matches
// the rows, and writes would be applied twice.
//
// So the store announces each checkpoint in a small file beside the database, the mark. The mark alone cannot show whether
// a checkpoint finished, because SQLite also checkpoints without the store: for any other connection that asks, and
// when the last one closes. It then deletes or overwrites the WAL. The mark therefore describes the checkpoint's result,
// and recovery looks for that in the database file:
//
// | the WAL          | the database file                                      | recovery                       |
// | ---------------- | ------------------------------------------------------ | ------------------------------ |
// | is whole         |                                                        | uses the WAL                   |
// | is gone or short | has the result of the checkpoint, or a later one       | uses the file alone            |
// | is gone          | has the generation of that result, but other pages     | reports that it cannot verify  |
// | is gone or short | lacks that result otherwise                            | reports corruption             |
// | is gone or short | cannot be compared, because 0.9.0 has written the mark | reports that it cannot verify  |
//
// The mark has 512 bytes. The first 32 hold the WAL's salt and size at the last checkpoint, whether that checkpoint has
// ended, and the durable index. Until it has ended, the rest holds its result: the checksums of up to 59 pages, and the
// sum of the database's `schema_version` and its `user_version`, which counts commits.
import fs from "node:fs";
import { dirname } from "node:path";
import { isMissing } from "../../../base/disk/unlinked.ts";
import { StateCorruption } from "../../../machine/state_machine.ts";
import { renameFile } from "../../../base/platform/fsync.ts";
import { checksum } from "../../../wire/checksum.ts";
import { LOCK_PAGE_AT } from "./checkpoint_room.ts";
import { firstUnused, overwrite } from "./database_files.ts";
import { DATABASE_HEADER_BYTES, type DatabaseHeader, headerOf, isLater, WalContents, withFile } from "./wal_file.ts";

/** Describes the last checkpoint that the store began. */
export interface Mark {
  /** The salt and the committed size of the WAL at its start. */
  readonly salt: bigint;
  readonly bytes: number;
  /** Whether the store has seen it end. */
  readonly isComplete: boolean;
  /** The highest applied index that the store has reported as durable. */
  readonly durable: number;
  /** Absent once it is complete, and in the marks of releases up to 0.9.0. */
  readonly result?: CheckpointResult;
}

/** What the database file holds after a checkpoint. */
interface CheckpointResult {
  readonly generation: number;
  /** Some of the pages that the checkpoint writes. */
  readonly pages: readonly (readonly [page: number, checksum: number])[];
}

/** Earlier releases read and overwrite only this part. The result follows it, under a checksum that covers both. */
const HEAD_BYTES = 32;
const SALT_AT = 4;
const WAL_BYTES_AT = 12;
const DURABLE_AT = 20;
const IS_COMPLETE_AT = 28;
const RESULT_GENERATION_AT = HEAD_BYTES;
const RESULT_PAGES_AT = HEAD_BYTES + 4;
/** One sector, so that a power failure cannot tear the mark. */
const MARK_BYTES = 512;
const RESULT_CHECKSUM_AT = MARK_BYTES - 4;
const MAX_RESULT_PAGES = (RESULT_CHECKSUM_AT - RESULT_PAGES_AT) / 8;

const NO_MARK: Mark = { salt: 0n, bytes: 0, isComplete: true, durable: 0 };

/**
 * Describes the result of checkpointing `wal`. SQLite writes pages in ascending order, so the last one shows whether a
 * kill or a full disk has stopped it. The others are spread evenly, because a power failure can lose any of them.
 */
export function resultOf(wal: WalContents, generation: number): CheckpointResult {
  const all = [...wal.pages].filter(([page]) => page <= wal.pageCount).sort(([a], [b]) => b - a);
  const step = Math.ceil(all.length / MAX_RESULT_PAGES);
  const pages = withFile(wal.path, (read) =>
    all.filter((_, i) => i % step === 0).flatMap(([page, at]) => {
      const content = read(at, wal.pageBytes); // It is gone if another connection has just checkpointed.
      return content === null ? [] : [[page, checksumOf(content)] as const];
    }));
  return { generation, pages: pages ?? [] };
}

/** Durably replaces the mark of the database at `database`. */
export function writeMark(database: string, mark: Mark): void {
  const bytes = new Uint8Array(MARK_BYTES);
  const view = new DataView(bytes.buffer);
  view.setBigUint64(SALT_AT, mark.salt);
  view.setFloat64(WAL_BYTES_AT, mark.bytes);
  view.setFloat64(DURABLE_AT, mark.durable);
  view.setUint32(IS_COMPLETE_AT, Number(mark.isComplete));
  view.setUint32(0, checksum(bytes, 4, HEAD_BYTES));
  if (mark.result !== undefined) {
    view.setInt32(RESULT_GENERATION_AT, mark.result.generation);
    mark.result.pages.flat().forEach((number, i) => view.setUint32(RESULT_PAGES_AT + 4 * i, number));
    view.setUint32(RESULT_CHECKSUM_AT, checksum(bytes, 4, RESULT_CHECKSUM_AT));
  }
  overwrite(`${database}-mark`, bytes);
}

/** Returns null if the mark is missing or corrupt. The next checkpoint writes it again. */
export function readMark(database: string): Mark | null {
  const view = withFile(`${database}-mark`, (read) => read(0, MARK_BYTES) ?? read(0, HEAD_BYTES));
  if (view === null) return null;
  const bytes = new Uint8Array(view.buffer);
  if (view.getUint32(0) !== checksum(bytes, 4, HEAD_BYTES)) return null;
  const head = {
    salt: view.getBigUint64(SALT_AT),
    bytes: view.getFloat64(WAL_BYTES_AT),
    durable: view.getFloat64(DURABLE_AT),
    isComplete: view.getUint32(IS_COMPLETE_AT) === 1,
  };
  if (bytes.length < MARK_BYTES || view.getUint32(RESULT_CHECKSUM_AT) !== checksum(bytes, 4, RESULT_CHECKSUM_AT)) {
    return head;
  }
  const pages = Array.from({ length: MAX_RESULT_PAGES }, (_, i) => RESULT_PAGES_AT + 8 * i)
    .map((at) => [view.getUint32(at), view.getUint32(at + 4)] as const)
    .filter(([page]) => page > 0);
  return { ...head, result: { generation: view.getInt32(RESULT_GENERATION_AT), pages } };
}

export interface Recovered {
  readonly mark: Mark;
  readonly wal: WalContents;
  /** Describes the damage that recovery has worked around, or null. */
  readonly notice: string | null;
}

/** Checks the files of the database at `path` before SQLite opens them. Throws `StateCorruption`. */
export function recoverFiles(path: string): Recovered {
  const mark = readMark(path) ?? NO_MARK;
  // The WAL is read first, because another connection may checkpoint and delete it meanwhile.
  const wal = new WalContents(`${path}-wal`);
  const header = readHeader(path);
  const damage = damageOf(wal, mark, header);
  const usesWal = wal.bytes > 0 && damage === null;
  if (!usesWal && !mark.isComplete) checkResult(path, header, mark, damage);
  if (header !== null) checkSize(path, header, usesWal ? wal : null);
  if (damage === null) return { mark, wal, notice: null };
  const numberedPath = (n: number): string => `${dirname(path)}/corrupt-${mark.durable}${n > 1 ? `-${n}` : ""}.wal`;
  const kept = firstUnused(numberedPath, fs.existsSync);
  renameFile(wal.path, kept);
  return {
    mark,
    wal: new WalContents(wal.path),
    notice: `The database continues from its last checkpoint, because ${damage}. The WAL was renamed to ${kept}.`,
  };
}

/** Says why the WAL is known to have lost frames, or returns null. */
function damageOf(wal: WalContents, mark: Mark, header: Header | null): string | null {
  if (wal.salt === mark.salt && wal.bytes < mark.bytes) {
    return `its WAL is intact only up to byte ${wal.bytes} of ${mark.bytes}`;
  }
  // The mark does not know the checkpoints of other connections.
  const isOvertaken = header !== null && wal.generation !== null && isLater(header.generation, wal.generation);
  return isOvertaken ? `its WAL is intact only up to byte ${wal.bytes}, and the database file is newer` : null;
}

/** Throws unless the database file shows that the mark's checkpoint, or a later one, was completed. */
function checkResult(path: string, header: Header | null, { result }: Mark, damage: string | null): void {
  const walProblem = damage ?? "its WAL is missing or empty";
  if (result === undefined) {
    throw unverifiable(`release 0.9.0 or earlier did not record the end of a checkpoint, and ${walProblem}`);
  }
  // Each commit changes the first page, so only a checkpoint of the whole WAL writes it.
  if (header !== null && isLater(header.generation, result.generation)) return;
  const hasResult = header?.generation === result.generation &&
    withFile(path, (read) =>
      result.pages.every(([page, expected]) => {
        const content = read((page - 1) * header.pageBytes, header.pageBytes);
        return content !== null && checksumOf(content) === expected;
      }));
  if (hasResult) return;
  const problem = `a checkpoint was blocked or interrupted, and ${walProblem}`;
  // `REINDEX` and `incremental_vacuum` move pages within a generation. The file then looks like a torn checkpoint.
  if (damage !== null || header?.generation !== result.generation) throw corruption(problem);
  throw unverifiable(`${problem}. Either that checkpoint is incomplete, or another program has changed the file since`);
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

function checksumOf({ buffer }: DataView): number {
  return checksum(new Uint8Array(buffer));
}

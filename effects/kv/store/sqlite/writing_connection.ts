// The only connection that writes to a store's database.
//
// Each flush is one transaction, unless the disk is nearly full (`pending_rows.ts`). In WAL mode with
// `synchronous = NORMAL`, a transaction is atomic at once but durable only after a checkpoint.
import fs from "node:fs";
import { dirname } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { withSpareFiles } from "../../../runtime/platform/spare_files.ts";
import { StateCorruption, type SystemRecord } from "../../../runtime/node/contract/state_machine.ts";
import { fsyncDirectory, fsyncFile, renameFile } from "../../../runtime/platform/fsync.ts";
import { volumeSpace } from "../../../runtime/disk/volume.ts";
import { spaceLimitOf } from "../../../runtime/input/no_space.ts";
import { checksum } from "../../../runtime/wire/checksum.ts";
import { StoreFailure } from "../store.ts";
import { CheckpointRoom } from "./checkpoint_room.ts";
import { type Page, pagesOf } from "./page_reader.ts";
import { PairReader } from "./pair_reader.ts";
import { type PendingRow, readPending, removePending, storePending } from "./pending_rows.ts";
import {
  BUSY_TIMEOUT_MS,
  checkSchema,
  connect,
  createTables,
  PAGE_BYTES,
  readFacts,
  readRecords,
  Tables,
} from "./schema.ts";
import { forEachSorted } from "./sorted_records.ts";
import type { Commit, DatabaseStatus } from "./worker_messages.ts";

/** The size to which the WAL file is truncated when SQLite resets it. */
const MAX_IDLE_WAL_BYTES = 64 << 20;

/** Pages to release per vacuum step. Flushes run between the steps. */
const VACUUM_PAGES = 2048;

/** One flush, one vacuum step or the WAL between checkpoints may take this share of the volume's free space. */
const SCRATCH_SHARE = 1 / 8;
const MIN_SCRATCH_BYTES = 1 << 18;

export class WritingConnection {
  /** False for a version 1 database, which must be converted before it is written to. */
  readonly hasChecksums: boolean;
  readonly #path: string;
  readonly #wal: WalGuard;
  readonly #database: DatabaseSync;
  readonly #room: CheckpointRoom;
  #tables: Tables;
  #applied: number;
  /** The rows of the last commit that remain to be written. */
  #pending: PendingRow[] | null = null;

  /** Opens or creates the database at `path`. Throws if it is corrupt or not a RaftKV database. */
  constructor(path: string, cacheBytes: number) {
    this.#path = path;
    const wal = this.#wal = new WalGuard(path);
    // The process may have been killed during a transaction that filled the disk.
    const isFull = this.#scratchBytes() === MIN_SCRATCH_BYTES;
    if (isFull) wal.trimAsScanned();
    this.#database = connect(path, cacheBytes >> 10, (database) => prepareToWrite(database, wal.durable));
    this.#room = new CheckpointRoom(path, this.#database, cacheBytes);
    try {
      ({ applied: this.#applied, hasChecksums: this.hasChecksums } = readFacts(this.#database));
      this.#tables = new Tables(this.#database);
      if (wal.isCheckpointed) wal.endCheckpoint(this.#applied);
      else this.sync(true); // A killed process may have left commits that are not synced yet.
      if (isFull && wal.isCheckpointed) this.#room.trim();
      this.truncateWal();
      for (this.#pending = readPending(this.#database); this.#pending !== null; this.truncateWal()) {
        if (!this.writePending()) throw new StoreFailure("the disk is full.");
        this.sync(true);
      }
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Describes the damage that was worked around when the database was opened, or null. */
  get notice(): string | null {
    return this.#wal.notice;
  }

  get status(): DatabaseStatus {
    const bytes = (pragma: string): number =>
      Number(this.#database.prepare(`PRAGMA ${pragma}`).get()?.[pragma] ?? 0) * PAGE_BYTES;
    return {
      applied: this.#applied,
      durable: this.#wal.durable,
      counts: this.#tables.families.map(({ count }) => count),
      logBytes: this.#wal.bytes,
      fileBytes: bytes("page_count"),
      freeBytes: bytes("freelist_count"),
      scratchBytes: this.#scratchBytes(),
      hasPending: this.#pending !== null,
    };
  }

  records(): readonly SystemRecord[] {
    return readRecords(this.#database);
  }

  /** All pairs. Nothing may be committed until the last page has been read. */
  pages(): Iterable<Page> {
    return pagesOf(this.#database);
  }

  /** Returns the number of keys that a family would have after committing `blocks`. */
  countWith(blocks: Uint8Array<ArrayBuffer>, family: number, isCleared: boolean): number {
    let count = isCleared ? 0 : this.#tables.families[family].count;
    const stored = new PairReader(this.#database, family);
    const isEmpty = count === 0;
    this.#database.exec("BEGIN");
    forEachSorted(blocks, (other, key, value) => {
      if (other === family) count += Number(value !== null) - Number(!isEmpty && stored.lengthOf(key) !== null);
    });
    this.#database.exec("COMMIT");
    return count;
  }

  /**
   * Atomically commits a memtable's blocks and metadata. Returns false, and changes nothing, if the disk is full. If it
   * has room only for a compact copy, the rows remain pending until `writePending` has written them.
   */
  commit(blocks: Uint8Array<ArrayBuffer>, { cleared, index, records }: Omit<Commit, "type">): boolean {
    const commitWith = (writeRows: () => void): boolean =>
      this.#transact(() => {
        this.#database.exec("BEGIN IMMEDIATE");
        for (const family of cleared) this.#tables.families[family].clear();
        writeRows();
        this.#tables.finish(index, records);
        this.#room.commit();
      });
    const { families } = this.#tables;
    if (!commitWith(() => forEachSorted(blocks, (family, key, value) => families[family].set(key, value)))) {
      // The copy takes space twice, in the WAL and in the database, and the rows need as much again.
      const fits = blocks.length <= 2 * this.#scratchBytes();
      if (!fits || !commitWith(() => storePending(this.#database, blocks))) return false;
      this.#pending = readPending(this.#database);
    }
    this.#applied = index;
    return true;
  }

  /** Writes as many pending rows as fit into the WAL. Returns false if not even one does. */
  writePending(): boolean {
    const pending = this.#pending ?? [];
    const maxRows = Math.min(pending.length + 1, Math.ceil(2 * this.#scratchBytes() / PAGE_BYTES));
    for (let count = maxRows; count > 0; count = Math.floor(count / 2)) {
      const rows = pending.slice(0, count);
      const isWritten = this.#transact(() => {
        this.#database.exec("BEGIN IMMEDIATE");
        for (const { family, key, value } of rows) this.#tables.families[family].set(key, value);
        if (rows.length === pending.length) removePending(this.#database);
        this.#tables.finish(this.#applied, []);
        this.#room.commit();
      });
      if (!isWritten) continue;
      this.#pending = rows.length === pending.length ? null : pending.slice(count);
      return true;
    }
    return false;
  }

  /**
   * Checkpoints, unless a snapshot `isPinned`: it would stop the checkpoint halfway, and the database file would then
   * be inconsistent without its WAL. With `complete`, all commits become durable in any case.
   */
  sync(complete: boolean, isPinned = false): void {
    // Nothing is durable in a deleted directory, and a failure would stop the node before a backup can save the state.
    if (!fs.existsSync(this.#path)) return;
    if (!isPinned) this.#checkpoint();
    if (complete && this.#wal.durable < this.#applied) this.#wal.syncWal(this.#applied);
  }

  /** Releases some free pages, and returns false if the disk is too full. The file shrinks at the next checkpoint. */
  vacuum(): boolean {
    const pages = Math.min(VACUUM_PAGES, Math.floor(this.#scratchBytes() / PAGE_BYTES));
    // Each step of the statement releases one page, and Deno's `exec` would take only the first step.
    return this.#transact(() => this.#database.prepare(`PRAGMA incremental_vacuum(${pages})`).all());
  }

  /** Empties the WAL file if it is checkpointed and no reader is using it. */
  truncateWal(): void {
    if (!this.#wal.isCheckpointed) return;
    this.#database.exec("PRAGMA busy_timeout = 0");
    this.#database.prepare("PRAGMA wal_checkpoint(TRUNCATE)").get();
    this.#database.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
    this.#wal.changed();
  }

  close(): void {
    this.#database.close();
    this.#room.close();
  }

  #transact(write: () => void): boolean {
    try {
      write();
      this.#wal.changed();
      return true;
    } catch (error) {
      if (spaceLimitOf(error, { directory: dirname(this.#path) }) === null) throw error;
      try {
        this.#database.exec("ROLLBACK");
      } catch {
        // SQLite has already rolled the transaction back.
      }
      this.#wal.trim();
      this.#room.reserve();
      this.#tables = new Tables(this.#database); // Discards the buffered rows and their counts.
      return false;
    }
  }

  #checkpoint(): void {
    if (this.#wal.isCheckpointed) return;
    try {
      // The unused end of the WAL may be the only room for the database to grow.
      if (this.#scratchBytes() === MIN_SCRATCH_BYTES) this.#wal.trim();
      this.#wal.beginCheckpoint();
      const row = this.#database.prepare("PRAGMA wal_checkpoint(PASSIVE)").get();
      // SQLite fsyncs the database only after a checkpoint that covers the whole WAL.
      if (row?.busy === 0 && row.log === row.checkpointed) this.#wal.endCheckpoint(this.#applied);
    } catch (error) {
      if (spaceLimitOf(error, { directory: dirname(this.#path) }) === null) throw error; // The WAL keeps the pages for the next attempt.
    }
    this.#database.exec(`PRAGMA journal_size_limit = ${Math.min(MAX_IDLE_WAL_BYTES, this.#scratchBytes())}`);
  }

  #scratchBytes(): number {
    const freeBytes = volumeSpace(dirname(this.#path))?.freeBytes ?? Infinity;
    return Math.max(MIN_SCRATCH_BYTES, Math.floor(freeBytes * SCRATCH_SHARE));
  }
}

/** Rejects an unusable database before changing it. Its state must have reached the index `durable`. */
function prepareToWrite(database: DatabaseSync, durable: number): void {
  const isNew = database.prepare("SELECT count(*) AS tables FROM sqlite_schema").get()?.tables === 0;
  if (isNew && durable === 0) createTables(database);
  const applied = isNew ? 0 : readFacts(database).applied;
  if (applied < durable) {
    throw new StateCorruption(`The database is corrupt: it ends at index ${applied}, but ${durable} was durable.`);
  }
  checkSchema(database);
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0;");
}

// Detects damage to SQLite's write-ahead log (WAL), which SQLite itself takes for a torn write.
//
// Recovery silently ends at the first bad frame. If a checkpoint has already copied later frames to the database, the
// remaining ones hide some of the newer pages but not others. Every row still has a valid checksum, but the applied
// index no longer matches the rows, and writes would be applied twice.
//
// So each checkpoint is announced in a small file beside the database, the mark, which recovery compares with the WAL:
//
// | the mark's checkpoint | the WAL has all its frames | the WAL lacks some                             |
// | --------------------- | -------------------------- | ---------------------------------------------- |
// | completed             | use the WAL                | set the WAL aside: the database is consistent  |
// | was interrupted       | use the WAL                | the database is corrupt                        |
//
// The WAL's format is described at https://sqlite.org/fileformat2.html#walformat.

/** "SQLi" in ASCII. */
const DATABASE_MAGIC = 0x53514c69;
const WAL_HEADER = 32;
const FRAME_HEADER = 24;
const MARK_BYTES = 32;

/** The committed part of a WAL. */
interface WalEnd {
  /** Changes whenever SQLite starts to overwrite the WAL from its beginning. */
  readonly salt: bigint;
  /** The offset just past the last commit, or 0 if there is none. */
  readonly bytes: number;
}

const EMPTY: WalEnd = { salt: 0n, bytes: 0 };

/** The WAL at the start of the last checkpoint. */
interface Mark extends WalEnd {
  readonly isComplete: boolean;
  /** The highest applied index that the store has reported as durable. */
  readonly durable: number;
}

export class WalGuard {
  /** Describes the damage that recovery has worked around, or null. */
  readonly notice: string | null = null;
  readonly #path: string;
  #mark: Mark;
  #end: WalEnd;

  /** Checks the files of the database at `path` before SQLite opens them. Throws `StateCorruption`. */
  constructor(path: string) {
    this.#path = path;
    const found = readMark(`${path}-mark`);
    const mark = this.#mark = found ?? { ...EMPTY, isComplete: true, durable: 0 };
    const end = this.#end = scanWal(`${path}-wal`, null);
    const lacksFrames = end.salt !== mark.salt || end.bytes < mark.bytes;
    const damage = `its WAL is intact only up to byte ${end.bytes} of ${mark.bytes}`;
    if (lacksFrames && !mark.isComplete) {
      throw new StateCorruption(`The database is corrupt: a checkpoint was interrupted, and ${damage}.`);
    }
    // Without a mark, an earlier release may have been killed during a checkpoint, which leaves the file short.
    checkHeader(path, mark.isComplete && (found !== null || end.bytes === 0));
    if (!lacksFrames || end.salt !== mark.salt) return;
    const kept = `${dirname(path)}/corrupt-${mark.durable}.wal`;
    renameFile(`${path}-wal`, kept);
    this.#end = EMPTY;
    this.notice = `The database continues from its last checkpoint, because ${damage}. The WAL was renamed to ${kept}.`;
  }

  get durable(): number {
    return this.#mark.durable;
  }

  /** The size of the committed part of the WAL. */
  get bytes(): number {
    return this.#end.bytes;
  }

  /** Whether the database file has everything that the WAL has. */
  get isCheckpointed(): boolean {
    const [mark, end] = [this.#mark, this.#end];
    return end.bytes === 0 || (mark.isComplete && mark.salt === end.salt && mark.bytes === end.bytes);
  }

  /** Call after each commit, and after truncating the WAL. */
  changed(): void {
    this.#end = scanWal(`${this.#path}-wal`, this.#end);
  }

  /** Frees the space after the last commit. A transaction that has filled the disk would otherwise keep it. */
  trim(): void {
    this.changed();
    this.trimAsScanned();
  }

  /** Like `trim`, right after the start. The scan of the constructor has verified checksums, and later ones do not. */
  trimAsScanned(): void {
    const [path, size] = [`${this.#path}-wal`, Math.max(this.#end.bytes, WAL_HEADER)];
    if (fs.existsSync(path) && fs.statSync(path).size > size) withSpareFiles(() => fs.truncateSync(path, size));
  }

  /** Call before a checkpoint. The WAL is synced first, so that a power failure cannot leave it behind the mark. */
  beginCheckpoint(): void {
    fsyncFile(`${this.#path}-wal`);
    this.#write({ ...this.#end, isComplete: false, durable: this.durable });
  }

  /** Call when the database file durably holds the state at `applied`. */
  endCheckpoint(applied: number): void {
    this.#write({ ...this.#end, isComplete: true, durable: applied });
  }

  /** Makes the state at `applied` durable without a checkpoint. */
  syncWal(applied: number): void {
    fsyncFile(`${this.#path}-wal`);
    this.#write({ ...this.#mark, durable: applied });
  }

  // The mark is overwritten in place, which needs no free space. It lies within one sector.
  #write(mark: Mark): void {
    const bytes = new Uint8Array(MARK_BYTES);
    const view = new DataView(bytes.buffer);
    view.setBigUint64(4, mark.salt);
    view.setFloat64(12, mark.bytes);
    view.setFloat64(20, mark.durable);
    view.setUint32(28, Number(mark.isComplete));
    view.setUint32(0, checksum(bytes.subarray(4)));
    const path = `${this.#path}-mark`;
    const isNew = !fs.existsSync(path);
    const file = withSpareFiles(() => fs.openSync(path, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600));
    try {
      fs.writeSync(file, bytes, 0, MARK_BYTES, 0);
      fs.fsyncSync(file);
    } finally {
      fs.closeSync(file);
    }
    if (isNew) fsyncDirectory(dirname(path));
    this.#mark = mark;
  }
}

/** Returns null if the mark is missing or corrupt. The next checkpoint writes it again. */
function readMark(path: string): Mark | null {
  const view = withFile(path, (read) => read(0, MARK_BYTES));
  if (view === null || view.getUint32(0) !== checksum(new Uint8Array(view.buffer, 4))) return null;
  const [salt, bytes, durable] = [view.getBigUint64(4), view.getFloat64(12), view.getFloat64(20)];
  return { salt, bytes, durable, isComplete: view.getUint32(28) === 1 };
}

/**
 * Checks for damage that SQLite notices late: it reads the missing end of a truncated file as zeros, and takes a wrong
 * write version for a read-only file.
 */
function checkHeader(path: string, hasAllPages: boolean): void {
  const problem = withFile(path, (read, size) => {
    const header = read(0, 32);
    if (header === null) return size === 0 ? null : `the file has only ${size} bytes`;
    if (header.getUint32(0) !== DATABASE_MAGIC) return null; // SQLite reports that.
    if (header.getUint8(18) > 2) return "its header has an unknown write version";
    const expected = header.getUint16(16) * header.getUint32(28);
    return hasAllPages && size < expected ? `the file has only ${size} of ${expected} bytes` : null;
  });
  if (problem !== null) throw new StateCorruption(`The database is corrupt: ${problem}.`);
}

/**
 * Finds the last commit in a WAL. Without `known`, it verifies every frame as SQLite's recovery does. Otherwise this
 * process has written the frames, and only the headers after `known` are read.
 */
function scanWal(path: string, known: WalEnd | null): WalEnd {
  return withFile(path, (read, size) => {
    const header = read(0, WAL_HEADER);
    if (header === null) return EMPTY;
    const sum = new WalChecksum(header);
    sum.add(header, 0, 24);
    if (!sum.matches(header, 24)) return EMPTY;
    const [frameBytes, salt] = [FRAME_HEADER + header.getUint32(8), header.getBigUint64(16)];
    let bytes = known?.salt === salt ? known.bytes : 0;
    for (let at = Math.max(bytes, WAL_HEADER); at + frameBytes <= size; at += frameBytes) {
      const frame = read(at, known === null ? frameBytes : FRAME_HEADER);
      if (frame === null || frame.getBigUint64(8) !== salt) break;
      if (known === null) {
        sum.add(frame, 0, 8);
        sum.add(frame, FRAME_HEADER, frameBytes);
        if (!sum.matches(frame, 16)) break;
      }
      if (frame.getUint32(4) !== 0) bytes = at + frameBytes; // Only a commit frame holds the database's size.
    }
    return { salt, bytes };
  }) ?? EMPTY;
}

/** The running checksum over a WAL's header and frames. */
class WalChecksum {
  readonly #isLittleEndian: boolean;
  #first = 0;
  #second = 0;

  constructor(header: DataView) {
    this.#isLittleEndian = header.getUint32(0) % 2 === 0;
  }

  add(view: DataView, from: number, to: number): void {
    let [first, second] = [this.#first, this.#second];
    for (let at = from; at < to; at += 8) {
      first = (first + view.getInt32(at, this.#isLittleEndian) + second) | 0;
      second = (second + view.getInt32(at + 4, this.#isLittleEndian) + first) | 0;
    }
    [this.#first, this.#second] = [first, second];
  }

  matches(view: DataView, at: number): boolean {
    return view.getInt32(at) === this.#first && view.getInt32(at + 4) === this.#second;
  }
}

/** Reads `length` bytes at offset `at`, or returns null if the file ends before. */
type Read = (at: number, length: number) => DataView | null;

/** Returns null if the file does not exist. */
function withFile<A>(path: string, work: (read: Read, size: number) => A): A | null {
  if (!fs.existsSync(path)) return null;
  const file = withSpareFiles(() => fs.openSync(path, "r"));
  try {
    const read: Read = (at, length) => {
      const bytes = new Uint8Array(length);
      return fs.readSync(file, bytes, 0, length, at) === length ? new DataView(bytes.buffer) : null;
    };
    return work(read, fs.fstatSync(file).size);
  } finally {
    fs.closeSync(file);
  }
}

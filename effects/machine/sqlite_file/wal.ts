// Checkpoints the write-ahead log (WAL) of an open database. It knows which commits are durable, announces each checkpoint in
// the checkpoint record, and frees the space of transactions that were never committed. See docs/maintainers/sqlite-file.md.
import fs from "node:fs";
import { dirname } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { withSpareFiles } from "../../base/platform/spare_files.ts";
import { fsyncFile } from "../../base/platform/fsync.ts";
import { type SpaceLimit, spaceLimitOf } from "../../base/input/no_space.ts";
import { reasonOf } from "../../base/reason.ts";
import { type CheckpointRecord, readRecord, resultOf, writeRecord } from "./checkpoint_record.ts";
import { NO_RECORD, type Recovered, recoverFiles } from "./recover_files.ts";
import { WAL_HEADER_BYTES, WalContents } from "./wal_file.ts";

/** What waiting can cure: a lack of space, or another connection to the database. */
export type Hindrance = SpaceLimit | "connection";

export class Wal {
  /** Describes the damage that recovery has worked around, or null. */
  readonly notice: string | null;
  readonly #path: string;
  #wal: WalContents;
  #record: CheckpointRecord;

  /** Checks the files of the database at `path` before SQLite opens them. Throws `StateCorruption`. */
  static recover(path: string): Wal {
    return new Wal(path, recoverFiles(path));
  }

  /** Takes over from `recover` in another thread. It does not open the database file, which would release SQLite's locks. */
  static follow(path: string): Wal {
    return new Wal(path, { record: readRecord(path) ?? NO_RECORD, wal: new WalContents(`${path}-wal`), notice: null });
  }

  private constructor(path: string, { notice, record, wal }: Recovered) {
    this.#path = path;
    this.notice = notice;
    this.#record = record;
    this.#wal = wal;
  }

  get durable(): number {
    return this.#record.durable;
  }

  /** The size of the committed part of the WAL. */
  get bytes(): number {
    return this.#wal.bytes;
  }

  /** Whether the database file is known to have everything that the WAL has. */
  get isCheckpointed(): boolean {
    return this.#record.isComplete && (this.#wal.bytes === 0 || this.#isRecorded);
  }

  get #isRecorded(): boolean {
    return this.#record.salt === this.#wal.salt && this.#record.bytes === this.#wal.bytes;
  }

  /**
   * Call when SQLite has opened the database. It removes the frames that SQLite ignores, which later scans could take for
   * commits. If another connection has outlasted a killed process, those can include a whole commit.
   */
  opened(generation: number): void {
    if (this.#wal.bytes === 0) this.#wal = new WalContents(this.#wal.path); // The tables may just have been created.
    this.trimAsScanned();
    this.trim(generation);
  }

  /** Call after each commit, and whenever the WAL may have been truncated. */
  changed(): void {
    this.#wal.update();
  }

  /** Frees the space after the commit of `generation`. A transaction that has filled the disk would otherwise keep it. */
  trim(generation: number): void {
    this.#wal.update(generation);
    this.trimAsScanned();
  }

  /** Like `trim`, right after the start. The scan of the constructor has verified checksums, and later ones do not. */
  trimAsScanned(): void {
    const { path } = this.#wal;
    const size = Math.max(this.#wal.bytes, WAL_HEADER_BYTES);
    const fileBytes = fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    if (fileBytes > size) withSpareFiles(() => fs.truncateSync(path, size));
  }

  /**
   * Copies the WAL into the database file. Its last commit has the given generation and applied index. Returns what has kept the
   * checkpoint from completing, or null. The WAL keeps the pages for the next attempt.
   */
  checkpoint(
    database: DatabaseSync,
    { applied, generation }: { applied: number; generation: number },
  ): Hindrance | null {
    try {
      this.#beginCheckpoint(generation);
      const row = database.prepare("PRAGMA wal_checkpoint(PASSIVE)").get();
      // SQLite fsyncs the database only after a checkpoint that covers the whole WAL.
      if (row?.busy !== 0 || row.log !== row.checkpointed) return "connection";
      this.endCheckpoint(applied);
      return null;
    } catch (error) {
      return hindranceIn(error, this.#path);
    }
  }

  /** Empties a WAL that is checkpointed. Returns false if a reader is using it. */
  truncate(database: DatabaseSync): boolean {
    const row = database.prepare("PRAGMA wal_checkpoint(TRUNCATE)").get();
    this.changed();
    return row?.busy === 0 || this.bytes === 0;
  }

  /** The WAL is synced first, so that a power failure cannot leave it behind the record. */
  #beginCheckpoint(generation: number): void {
    this.#wal.update(generation);
    const { bytes, path, salt } = this.#wal;
    if (bytes === 0 || (this.#isRecorded && this.#record.result !== undefined)) return;
    fsyncFile(path);
    this.#write({ salt, bytes, isComplete: false, durable: this.durable, result: resultOf(this.#wal, generation) });
  }

  /** Call when the database file durably holds the state at `applied`. */
  endCheckpoint(applied: number): void {
    const { bytes, salt } = this.#wal;
    this.#write({ salt, bytes, isComplete: true, durable: applied });
  }

  /** Makes the state at `applied` durable without a checkpoint. */
  syncWal(applied: number): void {
    fsyncFile(this.#wal.path);
    try {
      this.#write({ ...this.#record, durable: applied });
    } catch (error) {
      // A copy-on-write file system needs space even for this. The durable index then advances later.
      if (spaceLimitOf(error) === null) throw error;
    }
  }

  #write(record: CheckpointRecord): void {
    writeRecord(this.#path, record);
    this.#record = record;
  }
}

/** Rethrows an error that waiting cannot cure. */
export function hindranceIn(error: unknown, path: string): Hindrance {
  if (reasonOf(error).startsWith("database is locked")) return "connection";
  const limit = spaceLimitOf(error, { directory: dirname(path) });
  if (limit === null) throw error;
  return limit;
}

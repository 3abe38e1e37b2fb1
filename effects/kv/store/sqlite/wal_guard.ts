// Tracks the write-ahead log (WAL) of an open database for `writing_connection.ts`. It knows which commits are durable,
// records each checkpoint in the mark, and frees the space of transactions that were never committed.
import fs from "node:fs";
import { withSpareFiles } from "../../../base/platform/spare_files.ts";
import { fsyncFile } from "../../../base/platform/fsync.ts";
import { spaceLimitOf } from "../../../base/input/no_space.ts";
import { type Mark, resultOf, writeMark } from "./checkpoint_mark.ts";
import { recoverFiles } from "./recover_files.ts";
import { WAL_HEADER_BYTES, WalContents } from "./wal_file.ts";

/** Follows the WAL of an open database, and keeps its mark (`checkpoint_mark.ts`) up to date. */
export class WalGuard {
  /** Describes the damage that recovery has worked around, or null. */
  readonly notice: string | null;
  readonly #path: string;
  #wal: WalContents;
  #mark: Mark;

  /** Checks the files of the database at `path` before SQLite opens them. Throws `StateCorruption`. */
  constructor(path: string) {
    this.#path = path;
    ({ mark: this.#mark, notice: this.notice, wal: this.#wal } = recoverFiles(path));
  }

  get durable(): number {
    return this.#mark.durable;
  }

  /** The size of the committed part of the WAL. */
  get bytes(): number {
    return this.#wal.bytes;
  }

  /** Whether the database file is known to have everything that the WAL has. */
  get isCheckpointed(): boolean {
    return this.#mark.isComplete && (this.#wal.bytes === 0 || this.#isMarked);
  }

  get #isMarked(): boolean {
    return this.#mark.salt === this.#wal.salt && this.#mark.bytes === this.#wal.bytes;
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

  /** Call before a checkpoint. The WAL is synced first, so that a power failure cannot leave it behind the mark. */
  beginCheckpoint(generation: number): void {
    this.changed();
    const { bytes, path, salt } = this.#wal;
    if (bytes === 0 || (this.#isMarked && this.#mark.result !== undefined)) return;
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
      this.#write({ ...this.#mark, durable: applied });
    } catch (error) {
      // A copy-on-write file system needs space even for this. The durable index then advances later.
      if (spaceLimitOf(error) === null) throw error;
    }
  }

  #write(mark: Mark): void {
    writeMark(this.#path, mark);
    this.#mark = mark;
  }
}

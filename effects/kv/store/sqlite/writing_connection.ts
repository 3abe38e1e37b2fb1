// The only connection that writes to a store's database.
//
// Each flush is one transaction. In WAL mode with `synchronous = NORMAL`, a transaction is atomic at once but durable
// only after a checkpoint.
import { dirname } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { StateCorruption, type SystemRecord } from "../../../runtime/node/state_machine.ts";
import { volumeSpace } from "../../../runtime/platform/volume.ts";
import { PairReader } from "./pair_reader.ts";
import { isDiskFull } from "./row_checksum.ts";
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
import { WalGuard } from "./wal_guard.ts";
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
  #tables: Tables;
  #applied: number;

  /** Opens or creates the database at `path`. Throws if it is corrupt or not a RaftKV database. */
  constructor(path: string, cacheBytes: number) {
    this.#path = path;
    const wal = this.#wal = new WalGuard(path);
    this.#database = connect(path, cacheBytes >> 10, (database) => prepareToWrite(database, wal.durable));
    try {
      ({ applied: this.#applied, hasChecksums: this.hasChecksums } = readFacts(this.#database));
      this.#tables = new Tables(this.#database);
      if (wal.isCheckpointed) wal.endCheckpoint(this.#applied);
      else this.sync(true); // A killed process may have left commits that are not synced yet.
      this.truncateWal();
    } catch (error) {
      this.#database.close();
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
    };
  }

  records(): readonly SystemRecord[] {
    return readRecords(this.#database);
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

  /** Atomically writes a memtable's blocks and metadata. Returns false, and changes nothing, if the disk is full. */
  commit(blocks: Uint8Array<ArrayBuffer>, { cleared, index, records }: Omit<Commit, "type">): boolean {
    const { families } = this.#tables;
    const isWritten = this.#transact(() => {
      this.#database.exec("BEGIN IMMEDIATE");
      for (const family of cleared) families[family].clear();
      forEachSorted(blocks, (family, key, value) => families[family].set(key, value));
      this.#tables.commit(index, records);
    });
    if (isWritten) this.#applied = index;
    return isWritten;
  }

  /**
   * Checkpoints, unless a snapshot `isPinned`: it would stop the checkpoint halfway, and the database file would then
   * be inconsistent without its WAL. With `complete`, all commits become durable in any case.
   */
  sync(complete: boolean, isPinned = false): void {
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
  }

  #transact(write: () => void): boolean {
    try {
      write();
      this.#wal.changed();
      return true;
    } catch (error) {
      if (!isDiskFull(error, dirname(this.#path))) throw error;
      try {
        this.#database.exec("ROLLBACK");
      } catch {
        // SQLite has already rolled the transaction back.
      }
      this.#wal.trim();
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
      if (!isDiskFull(error, dirname(this.#path))) throw error; // The WAL keeps the pages for the next attempt.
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

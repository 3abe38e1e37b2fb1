// The only connection that writes to a store's database.
//
// Each flush is one transaction, unless the disk is nearly full (`stepwise_commit.ts`). In WAL mode with
// `synchronous = NORMAL`, a transaction is atomic at once but durable only after a checkpoint.
//
// `machine/sqlite_file/` keeps the file, as docs/maintainers/sqlite-file.md explains.
//
// - A stepwise commit first stores a copy of its rows, in *parts*. The rows are *pending* until they are in their tables.
// - An *obstacle* is what a commit or a checkpoint must wait for. The obstacle "connection" is another program's lock.
import { dirname } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import type { ObstacleCause } from "../../../machine/abilities.ts";
import { StateCorruption, type SystemRecord } from "../../../machine/state_machine.ts";
import { volumeSpace } from "../../../base/disk/volume.ts";
import { isMissing } from "../../../base/disk/unlinked.ts";
import { StoreFailure } from "../store.ts";
import { CheckpointRoom } from "../../../machine/sqlite_file/checkpoint_room.ts";
import { advanceGeneration, generationOf, pragmaOf } from "../../../machine/sqlite_file/database_header.ts";
import { hindranceIn, Wal } from "../../../machine/sqlite_file/wal.ts";
import { type Page, pagesOf } from "./page_reader.ts";
import { PairReader } from "./pair_reader.ts";
import { countParts, keepParts } from "./pending_rows.ts";
import { describeObstacle } from "./row_checksum.ts";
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
import { StepwiseCommit } from "./stepwise_commit.ts";

/** The size to which the WAL file is truncated when SQLite resets it. */
const MAX_IDLE_WAL_BYTES = 64 << 20;

/** How long a commit waits for a write lock that another program holds. The store then retries without blocking. */
const WRITE_LOCK_TIMEOUT_MS = 100;

/** Pages to release per vacuum step. Flushes run between the steps. */
const VACUUM_PAGES = 2048;

/** One flush, one vacuum step or the WAL between checkpoints may take this share of the volume's free space. */
const SCRATCH_SHARE = 1 / 8;
const MIN_SCRATCH_BYTES = 1 << 18;

export class WritingConnection {
  /** False for a version 1 database, which must be converted before it is written to. */
  readonly hasChecksums: boolean;
  readonly #path: string;
  readonly #wal: Wal;
  readonly #database: DatabaseSync;
  readonly #room: CheckpointRoom;
  readonly #stepwise: StepwiseCommit;
  #tables: Tables;
  /** The log index of the last commit. */
  #applied: number;
  /** The free space in bytes that a commit waits for, or 0. */
  #neededBytes = 0;
  /** What has made the last transaction fail, if it did. */
  #commitObstacle: ObstacleCause | null = null;
  /** What has kept the last checkpoint from completing, if anything. */
  #checkpointObstacle: ObstacleCause | null = null;

  /** Opens or creates the database at `path`. Throws if it is corrupt or not a RaftKV database. */
  constructor(path: string, cacheBytes: number) {
    this.#path = path;
    const wal = Wal.recover(path);
    this.#wal = wal;
    // The process may have been killed during a transaction that filled the disk.
    const wasNearlyFull = isNearlyFull(this.#scratchBytes());
    if (wasNearlyFull) wal.trimAsScanned();
    this.#database = connect(path, cacheBytes >> 10, (database) => prepareToWrite(database, wal.durable));
    this.#room = new CheckpointRoom(path, this.#database, cacheBytes);
    this.#stepwise = new StepwiseCommit(this.#database, {
      commit: (commit, writeRows) => this.#commitWith(commit, writeRows),
      write: (write) => this.#writeWith(write),
      setRow: ({ family, key, value }) => this.#tables.families[family].set(key, value),
      isLockedOut: () => this.#isLockedOut,
      waitForSpace: (bytes) => this.#waitForSpace(bytes),
      freeBytes: () => this.#volumeFreeBytes(),
      unusedBytes: () => this.#unusedBytes(),
      scratchBytes: () => this.#scratchBytes(),
    });
    try {
      ({ applied: this.#applied, hasChecksums: this.hasChecksums } = readFacts(this.#database));
      this.#tables = new Tables(this.#database);
      this.#recover({ wasNearlyFull });
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Completes what a killed process has left. Space is freed first, because the last step needs some. */
  #recover({ wasNearlyFull }: { readonly wasNearlyFull: boolean }): void {
    // 1. Make all commits durable, and move them from the WAL into the database file.
    this.#wal.opened(generationOf(this.#database));
    if (this.#wal.isCheckpointed) this.#wal.endCheckpoint(this.#applied);
    else this.sync();

    // 2. Only after a complete checkpoint can the reserved room and the WAL be returned to the volume.
    if (wasNearlyFull && this.#wal.isCheckpointed) this.#room.trim();
    this.truncateWal();

    // 3. Finish a stepwise commit whose index was committed. Any parts that remain then belong to one that was not.
    this.#finishPendingRows();
    if (countParts(this.#database) > 0) this.#deleteUnfinishedCopy();
  }

  /** Describes the damage that was worked around when the database was opened, or null. */
  get notice(): string | null {
    return this.#wal.notice;
  }

  get status(): DatabaseStatus {
    return {
      applied: this.#applied,
      durable: this.#wal.durable,
      counts: this.#tables.families.map(({ count }) => count),
      logBytes: this.#wal.bytes,
      fileBytes: pragmaOf(this.#database, "page_count") * PAGE_BYTES,
      freeBytes: this.#unusedBytes(),
      scratchBytes: this.#scratchBytes(),
      hasPending: this.#stepwise.isUnfinished,
      neededBytes: this.#neededBytes,
      commitObstacle: this.#commitObstacle,
      checkpointObstacle: this.#checkpointObstacle,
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
      if (other !== family) return;
      if (value !== null) count++;
      if (!isEmpty && stored.lengthOf(key) !== null) count--;
    });
    this.#database.exec("COMMIT");
    return count;
  }

  /**
   * Atomically commits a memtable's blocks and metadata. Returns false, and changes nothing, if the disk is full or
   * another program holds the write lock. If there is room only for small transactions, it takes the first step, and
   * `writePending` must take the others.
   */
  commit(blocks: Uint8Array<ArrayBuffer>, commit: Omit<Commit, "type">): boolean {
    const { families } = this.#tables;
    const writeRows = (): void => forEachSorted(blocks, (family, key, value) => families[family].set(key, value));
    if (this.#commitWith(commit, writeRows)) return true;
    if (this.#isLockedOut) return false;
    return this.#stepwise.begin(blocks, commit);
  }

  /** Takes the next step of the last commit. Returns false if not even the smallest one fits. */
  writePending(): boolean {
    return this.#stepwise.continue();
  }

  /**
   * Checkpoints, unless a snapshot `isPinned`: it would stop the checkpoint halfway, and the database file would then
   * be inconsistent without its WAL. With `complete`, all commits become durable in any case.
   */
  sync({ complete = true, isPinned = false } = {}): void {
    this.#checkpointObstacle = null;
    // Nothing is durable in a deleted directory, and a failure would stop the node before a backup can save the state.
    if (isMissing(this.#path)) return;
    if (!this.#wal.isCheckpointed) this.#checkpointObstacle = isPinned ? "snapshot" : this.#checkpoint();
    if (complete && this.#wal.durable < this.#applied) this.#wal.syncWal(this.#applied);
  }

  /** Releases some free pages, or returns false if that must wait. The file shrinks at the next checkpoint. */
  vacuum(): boolean {
    if (this.#checkpointObstacle === "connection") return false; // It would only grow the WAL.
    const pages = Math.min(VACUUM_PAGES, Math.floor(this.#scratchBytes() / PAGE_BYTES));
    return this.#transact(() => {
      // Each step of the statement releases one page, and Deno's `exec` would take only the first step.
      this.#database.prepare(`PRAGMA incremental_vacuum(${pages})`).all();
      this.#database.exec("COMMIT");
    });
  }

  /** Empties the WAL file if it is checkpointed and no reader is using it. */
  truncateWal({ isPinned = false } = {}): void {
    if (!this.#wal.isCheckpointed) return;
    const isEmptied = this.#withBusyTimeout(0, () => this.#wal.truncate(this.#database));
    const reader = isPinned ? "snapshot" : "connection";
    this.#checkpointObstacle = isEmptied ? null : reader;
  }

  close(): void {
    this.#database.close();
    this.#room.close();
  }

  /** Whether the last transaction has failed because another program holds the write lock. */
  get #isLockedOut(): boolean {
    return this.#commitObstacle === "connection";
  }

  /** Writes the rows that a crash has left pending. Throws if the disk has no room for them. */
  #finishPendingRows(): void {
    this.#stepwise.resume();
    while (this.#stepwise.isUnfinished) {
      if (!this.writePending()) throw new StoreFailure(`${describeObstacle(this.#commitObstacle, this.#neededBytes)}.`);
      this.sync();
      this.truncateWal();
    }
  }

  /** Commits the rows that `writeRows` writes, together with the commit's index and records. */
  #commitWith({ cleared, index, records }: Omit<Commit, "type">, writeRows: () => void): boolean {
    const isCommitted = this.#transact(() => {
      for (const family of cleared) this.#tables.families[family].clear();
      writeRows();
      this.#tables.finish(index, records);
      this.#room.commit();
    });
    if (isCommitted) this.#applied = index;
    return isCommitted;
  }

  /** If there is no room even for this, the next copy replaces the unfinished one. */
  #deleteUnfinishedCopy(): void {
    if (!this.#writeWith(() => keepParts(this.#database, 0))) return;
    this.sync();
    this.truncateWal();
  }

  /** Commits a transaction that leaves the applied index as it is. */
  #writeWith(write: () => void): boolean {
    return this.#commitWith({ cleared: [], index: this.#applied, records: [] }, write);
  }

  /** Records how much free space a commit is waiting for, and returns false. It must be more than there is now. */
  #waitForSpace(bytes: number): false {
    const isVolumeFull = this.#commitObstacle === "volume" && this.#volumeFreeBytes() < Infinity;
    this.#neededBytes = isVolumeFull ? Math.max(bytes, this.#volumeFreeBytes()) + PAGE_BYTES : 0;
    return false;
  }

  /** Runs `write`, which must commit, in a transaction. Returns false if a lack of space or a lock prevents that. */
  #transact(write: () => void): boolean {
    try {
      this.#withBusyTimeout(WRITE_LOCK_TIMEOUT_MS, () => this.#database.exec("BEGIN IMMEDIATE"));
      this.#room.begin();
      advanceGeneration(this.#database);
      write();
      this.#wal.changed();
      this.#commitObstacle = null;
      this.#neededBytes = 0;
      return true;
    } catch (error) {
      this.#commitObstacle = hindranceIn(error, this.#path);
      try {
        this.#database.exec("ROLLBACK");
      } catch {
        // SQLite has already rolled the transaction back.
      }
      if (this.#isLockedOut) return false;
      // The disk is full. Free what the failed transaction has written, and secure the room for checkpointing the earlier ones.
      this.#wal.trim(generationOf(this.#database));
      this.#room.reserve();
      this.#tables = new Tables(this.#database); // Discards the buffered rows and their counts.
      return false;
    }
  }

  /** Returns what has kept the checkpoint from completing, or null. The WAL keeps the pages for the next attempt. */
  #checkpoint(): ObstacleCause | null {
    try {
      const generation = generationOf(this.#database);
      const scratchBytes = this.#scratchBytes();
      this.#database.exec(`PRAGMA journal_size_limit = ${Math.min(MAX_IDLE_WAL_BYTES, scratchBytes)}`);
      // The unused end of the WAL may be the only room for the database to grow.
      if (isNearlyFull(scratchBytes)) this.#wal.trim(generation);
      return this.#wal.checkpoint(this.#database, { applied: this.#applied, generation });
    } catch (error) {
      return hindranceIn(error, this.#path);
    }
  }

  #withBusyTimeout<A>(ms: number, work: () => A): A {
    this.#database.exec(`PRAGMA busy_timeout = ${ms}`);
    try {
      return work();
    } finally {
      this.#database.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
    }
  }

  /** The size of the free pages in the database. */
  #unusedBytes(): number {
    return pragmaOf(this.#database, "freelist_count") * PAGE_BYTES;
  }

  #volumeFreeBytes(): number {
    return volumeSpace(dirname(this.#path))?.freeBytes ?? Infinity;
  }

  /** The temporary space that one operation may take. */
  #scratchBytes(): number {
    return Math.max(MIN_SCRATCH_BYTES, Math.floor(this.#volumeFreeBytes() * SCRATCH_SHARE));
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

/** Whether the share of the free space that one operation may take has fallen to its minimum. */
function isNearlyFull(scratchBytes: number): boolean {
  return scratchBytes === MIN_SCRATCH_BYTES;
}

// A RaftKV store on SQLite.
//
// Writes go to a memtable, and a worker flushes them to the database in key order. A crash therefore loses recent
// batches, and the node reapplies them from the Raft log, which is compacted only up to `durable()`.
//
// `durable()` advances with checkpoints and not with commits, so a database that loses its WAL is stale but consistent.
// Only while a reader or a full disk blocks checkpoints does `sync()` rely on an fsynced WAL. A blocked checkpoint is
// retried on a timer, because a node whose WAL has filled the volume gets no more writes that would cause one.
//
// Flushes and the WAL shrink as the volume fills. If it is full all the same, flushing waits for space.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { ABILITIES } from "../../base/abilities.ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import type { Obstacle, StateAbilities } from "../../machine/abilities.ts";
import { type Durability, type Restored, StateCorruption, type SystemRecord } from "../../machine/state_machine.ts";
import { NO_SPACE } from "../../base/input/no_space.ts";
import { SnapshotEncoder } from "./snapshot_format.ts";
import { type Random, systemRandom } from "../../base/random/random.ts";
import { type Pairs, STORED_FAMILIES, type StoredFamily } from "./pair.ts";
import { detachEarly } from "./sqlite/blob.ts";
import type { Memtable } from "./sqlite/memtable.ts";
import { Memtables } from "./sqlite/memtables.ts";
import { describeObstacle, storeError } from "./sqlite/row_checksum.ts";
import { PAGE_BYTES } from "./sqlite/schema.ts";
import { Vacuum } from "./sqlite/vacuum.ts";
import { WorkerClient } from "./sqlite/worker_client.ts";
import type { DatabaseStatus, Opened } from "./sqlite/worker_messages.ts";
import { SqliteWriteQueue } from "./sqlite/write_queue.ts";
import { firstPairs, type KvStore, StoreFailure, type ValueLengths } from "./store.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, CLOCK, NON_NEGATIVE, PATH, RANDOM, required } from "../../base/options/types.ts";
import { ReadingConnection } from "./sqlite/reading_connection.ts";
import { SnapshotChunks } from "./sqlite/snapshot_chunks.ts";

/** The pause before a flush or a checkpoint that was blocked is tried again. */
const RETRY_MS = 500;

/** Options for {@linkcode sqliteStore}. */
export interface SqliteStoreOptions {
  /** The store's own directory. It is created if it does not exist. */
  readonly folder: string;
  /** The approximate memory for memtables and page caches, in bytes. Default: 96 MiB. */
  readonly memoryBytes?: number;
  /** The memtable size in bytes that triggers a flush. Default: a twelfth of `memoryBytes`. */
  readonly layerBytes?: number;
  /** The WAL size in bytes that triggers a checkpoint. Default: 24 MiB. */
  readonly logBytes?: number;
  /**
   * Whether to rename a database that is too corrupt to open to `corrupt.db` and start empty, so that the node rebuilds
   * it from the log or from its peers. Default: false, which returns an error.
   */
  readonly quarantine?: boolean;
  /** Seeds the memtable's hash function. Default: system randomness. */
  readonly random?: Random;
  /** Schedules vacuuming and retries. Default: the system clock. */
  readonly clock?: Clock;
}

const OPTION_TABLE: OptionTable<SqliteStoreOptions> = {
  folder: required(PATH),
  memoryBytes: NON_NEGATIVE,
  layerBytes: NON_NEGATIVE,
  logBytes: NON_NEGATIVE,
  quarantine: BOOLEAN,
  random: RANDOM,
  clock: CLOCK,
};

/** A persistent store backed by SQLite. */
export interface SqliteStore extends KvStore {
  /** The recovered state and the durable index. */
  readonly durability: Durability;
  /** Closes the store without flushing, as if the process had been killed. */
  crash(): void;
}

/** Opens or creates a store, or returns the reason why it cannot be opened. */
export async function sqliteStore(given: SqliteStoreOptions): Promise<Either<StoreFailure, SqliteStore>> {
  const options = decodeOrThrow(given, OPTION_TABLE);
  const { folder, memoryBytes = 96 << 20, quarantine = false } = options;
  // Up to nine shares hold memtables (active, frozen, last flushed and the worker's copies), and three hold caches.
  const share = Math.floor(Math.min(memoryBytes / 12, 64 << 20));
  detachEarly();
  const worker = new WorkerClient();
  try {
    const opened = await worker.call({ type: "Open", folder, cacheBytes: share, quarantine });
    return E.right(new OpenSqliteStore(options, share, worker, opened));
  } catch (error) {
    worker.terminate();
    const { message } = storeError(error, folder);
    return E.left(
      new StoreFailure(message.startsWith("Cannot open") ? message : `Cannot open the store in ${folder}: ${message}`),
    );
  }
}

class OpenSqliteStore implements SqliteStore {
  readonly durability: Durability;
  readonly keepsAttributes = true;
  readonly keepsCollections = true;
  readonly #worker: WorkerClient;
  readonly #memtables: Memtables;
  readonly #queue: SqliteWriteQueue;
  readonly #vacuum: Vacuum;
  readonly #clock: Clock;
  /** Aborts when the store starts to close. */
  readonly #closing = new AbortController();
  /** The size of a memtable that triggers a flush. */
  readonly #layerBytes: number;
  /** The size of the WAL that triggers a checkpoint. */
  readonly #logBytes: number;
  readonly #cacheBytes: number;
  #reader: ReadingConnection;
  /** The worker's latest report. */
  #status: DatabaseStatus;
  /** Whether the worker and the connection have been given up. */
  #isReleased = false;
  #isRetryingCheckpoint = false;
  /** Whether a flush is waiting for space or for a lock. */
  #isFlushBlocked = false;
  #lastSnapshotId = 0;

  constructor(options: SqliteStoreOptions, share: number, worker: WorkerClient, opened: Opened) {
    const { path, records, status, wasCorrupt, notices } = opened;
    this.#worker = worker;
    this.#memtables = new Memtables((options.random ?? systemRandom).next() * 0x1_0000_0000);
    this.#clock = options.clock ?? systemClock;
    this.#layerBytes = options.layerBytes ?? share;
    this.#queue = new SqliteWriteQueue(this.#memtables, this.#layerBytes, (memtable) => this.#flush(memtable));
    this.#logBytes = options.logBytes ?? 24 << 20;
    this.#cacheBytes = 2 * share;
    this.#reader = new ReadingConnection(path, this.#cacheBytes);
    this.#status = status;
    this.#limitFlushes();
    this.durability = {
      index: status.applied,
      records,
      wasCorrupt,
      notices,
      durable: () => this.#status.durable,
      sync: () => this.#sync(),
      size: () => this.#status.fileBytes,
      ...{ [ABILITIES]: this.#abilities() }, // The public type has no such field.
    };
    this.#vacuum = new Vacuum({
      clock: this.#clock,
      status: () => this.#status,
      requestFlush: () => this.#queue.requestFlush(),
      step: () => this.#queue.afterFrozen(() => this.#vacuumStep()),
    });
    this.#vacuum.startIfNeeded();
    this.#retryBlockedCheckpoint();
  }

  #abilities(): StateAbilities {
    return {
      of: "state",
      isReplaceable: false,
      isUnlinked: () => this.#reader.isUnlinked,
      obstacle: () => this.#obstacle(),
      borrowedBytes: () => this.#borrowedBytes(),
      // The store's next operation reports a failure.
      onStart: (phase) => void this.#worker.call({ type: "Start", phase }).catch(() => {}),
      discard: () => this.#discard(),
    };
  }

  get(cf: StoredFamily, key: Bytes): Option<Bytes> {
    const family = this.#familyToRead(cf);
    const value = this.#memtables.get(family, key);
    if (value !== undefined || this.#status.counts[family] === 0) return O.fromNullable(value);
    return O.fromNullable(this.#read(() => this.#reader.table(family).get(key)));
  }

  lengthOf(cf: StoredFamily, key: Bytes): Option<number> {
    const family = this.#familyToRead(cf);
    const length = this.#memtables.lengthOf(family, key);
    if (length !== undefined || this.#status.counts[family] === 0) return O.fromNullable(length);
    return O.fromNullable(this.#read(() => this.#reader.table(family).lengthOf(key)));
  }

  lengthsOf(cf: StoredFamily, keys: readonly Bytes[]): ValueLengths {
    return keys.map((key) => this.lengthOf(cf, key));
  }

  scan(cf: StoredFamily, start: Bytes, limit: number): Pairs {
    const family = this.#familyToRead(cf);
    const stored = (from: Bytes) =>
      this.#status.counts[family] === 0 ? [].values() : this.#reader.table(family).from(from, limit + 1);
    return this.#read(() => firstPairs(this.#memtables.scan(family, start, stored), limit));
  }

  count(cf: StoredFamily): number | Promise<number> {
    const family = this.#familyToRead(cf);
    const { current, isInBatch } = this.#memtables;
    const stored = (): number => this.#status.counts[family];
    if (!isInBatch) return this.#queue.isEmpty ? stored() : this.#queue.soon(stored);
    this.#queue.requestFlush(); // The cost grows with the memtable, so keep it small for the next call.
    return this.#queue.afterFrozen(async () => {
      await this.#stage(current);
      return await this.#worker.call({ type: "Count", family, isCleared: current.cleared.includes(family) });
    });
  }

  put(cf: StoredFamily, key: Bytes, value: Bytes): void {
    this.#memtables.set(STORED_FAMILIES.indexOf(cf), key, value);
  }

  remove(cf: StoredFamily, key: Bytes): void {
    this.#vacuum.deleted();
    this.#memtables.set(STORED_FAMILIES.indexOf(cf), key, null);
  }

  clear(cf: StoredFamily): () => void {
    this.#vacuum.deleted();
    return this.#memtables.clearFamily(STORED_FAMILIES.indexOf(cf));
  }

  commit(index: number, records: readonly SystemRecord[]): void | Promise<void> {
    if (this.#queue.failure !== null) throw this.#queue.failure;
    this.#memtables.endBatch(index, records);
    return this.#queue.afterBatch();
  }

  snapshot(): AsyncIterable<Bytes> {
    this.#failIfInBatch();
    this.#lastSnapshotId++;
    const snapshot = this.#lastSnapshotId;
    const pinned = this.#queue.now(() => this.#worker.call({ type: "Pin", snapshot }));
    return new SnapshotChunks(this.#worker, snapshot, pinned);
  }

  async restore(chunks: AsyncIterable<Bytes> | Iterable<Bytes>, at: Restored): Promise<void> {
    if (at.isRepair || this.#queue.failure instanceof StateCorruption) {
      await this.#queue.reset();
      this.#reader.close();
    }
    this.#failIfInBatch();
    const isLoaded = await this.#queue.now(() => this.#load(chunks, at));
    if (isLoaded) return;
    // Inside the queue, this error would fail the store, which could then load no other snapshot.
    throw Object.assign(new StoreFailure(`Cannot write to the database: ${NO_SPACE.volume}.`), { code: "ENOSPC" });
  }

  /** Builds a new database from a snapshot, and switches to it. Returns false if the volume has no room for it. */
  async #load(chunks: AsyncIterable<Bytes> | Iterable<Bytes>, at: Restored): Promise<boolean> {
    try {
      for await (const chunk of chunks) if (!await this.#worker.call({ type: "Load", chunk })) return false;
    } catch (error) {
      await this.#worker.call({ type: "AbandonLoad" });
      throw error;
    }
    const opened = await this.#worker.call({ type: "EndLoad", at });
    if (opened === null) return false;
    const { path, status } = opened;
    this.#reader.close();
    this.#reader = new ReadingConnection(path, this.#cacheBytes);
    this.#memtables.clear();
    this.#status = status;
    this.#limitFlushes();
    // Not awaited: the caller must learn of the new state before a read sees it. The next call reports a failure.
    this.#worker.call({ type: "RemoveReplaced" }).catch(() => {});
    return true;
  }

  /** Replaces the database with an empty one, which the next start does not mistake for a new store. */
  async #discard(): Promise<void> {
    const empty = new SnapshotEncoder();
    empty.end();
    await this.#worker.call({ type: "MarkDiscarded" });
    await this.restore(empty.ready, { index: 0, records: [] });
    await this.#worker.call({ type: "RemoveReplaced" }); // The caller measures the free space next.
  }

  async close(): Promise<void> {
    if (this.#isReleased) return;
    this.#vacuum.stop();
    this.#closing.abort();
    try {
      if (this.#queue.failure === null && !this.#memtables.isInBatch) await this.#sync();
      const { failure } = this.#queue;
      this.#queue.fail(new StoreFailure("The store is closed."));
      this.#reader.close();
      if (!(failure instanceof StoreFailure)) await this.#worker.call({ type: "Close", checkpoint: failure === null });
    } finally {
      this.crash();
    }
  }

  crash(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#queue.fail(new StoreFailure("The store has crashed."));
    this.#vacuum.stop();
    this.#closing.abort();
    this.#reader.close();
    this.#worker.terminate();
  }

  /** Returns the family's number, or throws if the store has failed. */
  #familyToRead(cf: StoredFamily): number {
    if (this.#queue.failure !== null) throw this.#queue.failure;
    return STORED_FAMILIES.indexOf(cf);
  }

  /** A read error fails the store, so that a caller that swallows it cannot commit its batch. */
  #read<A>(read: () => A): A {
    try {
      return read();
    } catch (error) {
      this.#queue.fail(storeError(error));
      throw this.#queue.failure;
    }
  }

  #sync(): Promise<number> {
    this.#failIfInBatch();
    return this.#queue.soon(async () => {
      if (this.#status.durable < this.#status.applied) await this.#checkpoint({ complete: true });
      return this.#status.durable;
    });
  }

  /** Half a batch must never be stored, because the node would reapply the whole batch after a restart. */
  #failIfInBatch(): void {
    if (!this.#memtables.isInBatch) return;
    this.#queue.fail(new StoreFailure("Cannot sync, snapshot or restore the store in the middle of a batch."));
  }

  /** Sends a memtable's blocks to the worker, for the next `Commit` or `Count`. */
  async #stage(memtable: Memtable): Promise<void> {
    for (const block of memtable.copies()) await this.#worker.call({ type: "Stage", block }, [block.buffer]);
  }

  async #flush(memtable: Memtable): Promise<void> {
    // On a full disk, a commit either fails (null) or leaves pending rows. Each retry first frees the WAL's space.
    let status = await this.#write(memtable);
    let isPending = false;
    while (status === null || status.hasPending) {
      isPending ||= status !== null;
      this.#reader.refresh();
      await this.#checkpoint();
      await this.#truncateWal();
      if (status === null) await this.#waitForRetry();
      status = await (isPending ? this.#worker.call({ type: "WritePending" }) : this.#write(memtable));
    }

    this.#status = status;
    this.#isFlushBlocked = false;
    this.#memtables.markFlushed(memtable);
    this.#reader.refresh();
    if (status.logBytes >= Math.min(this.#logBytes, status.scratchBytes)) await this.#checkpoint();
    // SQLite shrinks the WAL only at the next write, which a full volume would reject for good.
    if (status.logBytes > status.scratchBytes) await this.#truncateWal();
    this.#limitFlushes();
    this.#vacuum.startIfNeeded();
  }

  async #waitForRetry(): Promise<void> {
    if (this.#closing.signal.aborted) {
      throw new StoreFailure(`Cannot write to the database: ${describeObstacle(this.#status.commitObstacle)}.`);
    }
    this.#isFlushBlocked = true;
    await wait(RETRY_MS, this.#clock, this.#closing.signal);
  }

  /** Commits a memtable. Returns null if the disk is full, or another program holds the write lock. */
  async #write(memtable: Memtable): Promise<DatabaseStatus | null> {
    await this.#stage(memtable);
    const { cleared, index } = memtable;
    return await this.#worker.call({ type: "Commit", cleared, index, records: memtable.changedRecords() });
  }

  /** Keeps each flush small enough for the free space. */
  #limitFlushes(): void {
    const { fileBytes, scratchBytes } = this.#status;
    // However small its value, each key can add a page to the WAL, up to the size of the whole database.
    const keys = fileBytes > 2 * scratchBytes ? scratchBytes / PAGE_BYTES : Infinity;
    this.#queue.limits = { bytes: Math.min(this.#layerBytes, scratchBytes / 2), keys };
  }

  /** With `complete`, all commits become durable, even if a reader blocks the checkpoint. */
  async #checkpoint({ complete = false } = {}): Promise<void> {
    this.#status = await this.#worker.call({ type: "Checkpoint", complete });
    this.#reader.refresh();
    this.#retryBlockedCheckpoint();
  }

  async #truncateWal(): Promise<void> {
    this.#status = await this.#worker.call({ type: "TruncateWal" });
    this.#retryBlockedCheckpoint();
  }

  #retryBlockedCheckpoint(): void {
    if (this.#status.checkpointObstacle === null || this.#isRetryingCheckpoint) return;
    this.#isRetryingCheckpoint = true;
    const retry = async (): Promise<void> => {
      this.#isRetryingCheckpoint = false;
      this.#reader.refresh();
      await this.#checkpoint();
      if (this.#status.logBytes > Math.min(this.#logBytes, this.#status.scratchBytes)) await this.#truncateWal();
      this.#limitFlushes();
    };
    wait(RETRY_MS, this.#clock, this.#closing.signal)
      .then(() => this.#closing.signal.aborted ? undefined : this.#queue.afterFrozen(retry))
      .catch(() => this.#isRetryingCheckpoint = false); // The store's next operation reports a failure.
  }

  /** What keeps the store from flushing or checkpointing, for the node's status. */
  #obstacle(): Obstacle | null {
    const { checkpointObstacle, commitObstacle, logBytes: walBytes, neededBytes } = this.#status;
    // A reader that has let the WAL fill the volume is the cause of the lack of space.
    const isReading = checkpointObstacle === "connection" || checkpointObstacle === "snapshot";
    const cause = this.#isFlushBlocked && !isReading ? commitObstacle : checkpointObstacle;
    if (cause === null) return null;
    const obstacle = { cause, blocksWrites: this.#isFlushBlocked, walPath: `${this.#reader.path}-wal`, walBytes };
    const isWaitingForSpace = this.#isFlushBlocked && cause === "volume" && neededBytes > 0;
    return isWaitingForSpace ? { ...obstacle, neededBytes } : obstacle;
  }

  /**
   * A transaction can take the whole volume before it is rolled back or checkpointed, and a snapshot keeps the WAL until
   * it ends. A flush that waits for another program leaves the worker idle between its attempts.
   */
  #borrowedBytes(): number {
    if (this.#queue.isWriting && this.#worker.isBusy) return Infinity;
    return this.#status.checkpointObstacle === "snapshot" ? this.#status.logBytes : 0;
  }

  /** Returns false if vacuuming must wait. */
  async #vacuumStep(): Promise<boolean> {
    if (!await this.#worker.call({ type: "Vacuum" })) return false;
    this.#reader.refresh();
    await this.#checkpoint();
    if (this.#status.freeBytes === 0) await this.#truncateWal();
    return true;
  }
}

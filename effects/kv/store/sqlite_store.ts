/**
 * RaftKV's pairs in a SQLite database.
 *
 * Changes collect in memory, where they can be read at once, and a worker writes them into the database, many at a time and
 * in the order of their keys. So a crash, even of the process alone, loses the newest changes: the store is then as it was at
 * an earlier applied index, and the log, which is compacted only up to what is durable here, brings them back.
 *
 * What is durable is in the database file itself: `durable()` moves with a checkpoint, which syncs it, and not when a
 * transaction is committed to SQLite's log beside it (`-wal`). A database that has lost what was written to its `-wal` since
 * then, or all of its `-wal`, is an older state, and not damaged. Only while a snapshot is being read, which holds checkpoints
 * up, does `sync()` rely on a synced `-wal`.
 *
 * Nothing that takes long happens on the main thread: it reads single values and pages of pairs, and copies blocks of changes.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { systemClock } from "../../runtime/clock/clock.ts";
import type { Durability, Restored, SystemRecord } from "../../runtime/node/state_machine.ts";
import { type Random, systemRandom } from "../../runtime/random/random.ts";
import { type Pairs, STORED_FAMILIES, type StoredFamily } from "./pair.ts";
import type { Memtable } from "./sqlite/memtable.ts";
import { Memtables } from "./sqlite/memtables.ts";
import { ReadingConnection } from "./sqlite/reading_connection.ts";
import { SnapshotChunks } from "./sqlite/snapshot_chunks.ts";
import { WorkerClient } from "./sqlite/worker_client.ts";
import type { DatabaseStatus, Opened } from "./sqlite/worker_messages.ts";
import { WriteQueue } from "./sqlite/write_queue.ts";
import { firstPairs, type KvStore, StoreFailure, type ValueLengths } from "./store.ts";

/** How a SQLite store behaves. */
export interface SqliteStoreOptions {
  /** The folder of its files. It is made if it does not exist, and must not contain anything else. */
  readonly folder: string;
  /** Bytes of changes that are collected in memory before they are written; 8 MiB if it is not given. */
  readonly layerBytes?: number;
  /** Bytes of SQLite's log at which a checkpoint moves it into the database; 64 MiB if it is not given. */
  readonly logBytes?: number;
  /** Where randomness comes from; the machine's if it is not given. */
  readonly random?: Random;
}

/** A store on a disk. */
export interface SqliteStore extends KvStore {
  /** What it tells. */
  readonly durability: Durability;
  /** Ends it at once, as a crash of the process does: changes that are not in the database are lost. */
  crash(): void;
}

/** Opens the store in a folder; on the left why it cannot be opened. */
export async function sqliteStore(options: SqliteStoreOptions): Promise<Either<StoreFailure, SqliteStore>> {
  const worker = new WorkerClient();
  try {
    return E.right(new Sqlite(options, worker, await worker.open(options.folder)));
  } catch (error) {
    worker.terminate();
    if (error instanceof StoreFailure) return E.left(error);
    throw error;
  }
}

/** Milliseconds for which the main thread looks for the keys of one command. */
const MOST_MS_OF_LOOKING = 4;

class Sqlite implements SqliteStore {
  readonly durability: Durability;
  readonly keepsAttributes = true;
  readonly #worker: WorkerClient;
  readonly #memtables: Memtables;
  readonly #queue: WriteQueue;
  readonly #logBytes: number;
  #reader: ReadingConnection;
  #status: DatabaseStatus;
  #isReleased = false;
  #snapshots = 0;

  constructor(options: SqliteStoreOptions, worker: WorkerClient, { path, records, status }: Opened) {
    this.#worker = worker;
    this.#memtables = new Memtables((options.random ?? systemRandom).next() * 0x1_0000_0000);
    this.#queue = new WriteQueue(this.#memtables, options.layerBytes ?? 8 << 20, (memtable) => this.#write(memtable));
    this.#logBytes = options.logBytes ?? 64 << 20;
    this.#reader = new ReadingConnection(path);
    this.#status = status;
    this.durability = {
      index: status.applied,
      records,
      durable: () => this.#status.durable,
      sync: () => this.#sync(),
    };
  }

  get(cf: StoredFamily, key: Bytes): Option<Bytes> {
    if (this.#queue.failure !== null) throw this.#queue.failure;
    const value = this.#memtables.get(STORED_FAMILIES.indexOf(cf), key);
    return O.fromNullable(value === undefined ? this.#reader.get(cf, key) : value);
  }

  lengthOf(cf: StoredFamily, key: Bytes): Option<number> {
    if (this.#queue.failure !== null) throw this.#queue.failure;
    const length = this.#memtables.lengthOf(STORED_FAMILIES.indexOf(cf), key);
    return O.fromNullable(length === undefined ? this.#reader.lengthOf(cf, key) : length);
  }

  /**
   * SQLite reads all of a large pair to compare its key with another one. So where the pairs are large, the worker does most of
   * it. While it looks, changes of these keys may come, but none that is written is missed: those are in the memtables.
   */
  lengthsOf(cf: StoredFamily, keys: readonly Bytes[]): ValueLengths | Promise<ValueLengths> {
    const lengths: Option<number>[] = [];
    const end = systemClock.now() + MOST_MS_OF_LOOKING;
    for (let i = 0; i < keys.length; i++) {
      if (i % 16 === 1 && systemClock.now() > end) return this.#lookInWorker(cf, keys, lengths);
      lengths.push(this.lengthOf(cf, keys[i]));
    }
    return lengths;
  }

  scan(cf: StoredFamily, start: Bytes, limit: number): Pairs | Promise<Pairs> {
    return this.#whenWritten(() => firstPairs(this.#reader.from(cf, start, limit + 1), limit));
  }

  count(cf: StoredFamily): number | Promise<number> {
    return this.#whenWritten(() => this.#status.counts[STORED_FAMILIES.indexOf(cf)]);
  }

  put(cf: StoredFamily, key: Bytes, value: Bytes): void {
    this.#memtables.set(STORED_FAMILIES.indexOf(cf), key, value);
  }

  remove(cf: StoredFamily, key: Bytes): void {
    this.#memtables.set(STORED_FAMILIES.indexOf(cf), key, null);
  }

  clear(cf: StoredFamily): () => void {
    return this.#memtables.clearFamily(STORED_FAMILIES.indexOf(cf));
  }

  commit(index: number, records: readonly SystemRecord[]): void | Promise<void> {
    if (this.#queue.failure !== null) throw this.#queue.failure;
    this.#memtables.endBatch(index, records);
    return this.#queue.afterBatch();
  }

  snapshot(): AsyncIterable<Bytes> {
    this.#refuseHalfBatch();
    const snapshot = ++this.#snapshots;
    const pinned = this.#queue.now(() => this.#worker.do({ type: "Pin", snapshot }));
    return new SnapshotChunks(this.#worker, snapshot, pinned);
  }

  restore(chunks: AsyncIterable<Bytes>, at: Restored): Promise<void> {
    this.#refuseHalfBatch();
    return this.#queue.now(async () => {
      await this.#load(chunks);
      const { path, status } = await this.#worker.endLoad(at);
      this.#reader.close(); // Until now the old state could be read.
      this.#reader = new ReadingConnection(path);
      this.#memtables.clear();
      this.#status = status;
    });
  }

  async close(): Promise<void> {
    if (this.#isReleased) return;
    if (this.#queue.failure === null && !this.#memtables.isInBatch) await this.#sync();
    const isSound = this.#queue.failure === null;
    this.#queue.fail(new StoreFailure("The store is closed."));
    this.#reader.close();
    if (isSound) await this.#worker.close();
    this.#release();
  }

  crash(): void {
    this.#queue.fail(new StoreFailure("The store has crashed."));
    this.#release();
  }

  async #lookInWorker(cf: StoredFamily, keys: readonly Bytes[], first: ValueLengths): Promise<ValueLengths> {
    const family = STORED_FAMILIES.indexOf(cf);
    const rest = keys.slice(first.length);
    const changed = rest.map((key) => this.#memtables.lengthOf(family, key));
    const stored = await this.#worker.lengths(family, rest.filter((_, i) => changed[i] === undefined));
    let next = 0;
    return [...first, ...changed.map((length) => O.fromNullable(length === undefined ? stored[next++] : length))];
  }

  #sync(): Promise<number> {
    this.#refuseHalfBatch();
    return this.#queue.soon(async () => {
      if (this.#status.durable < this.#status.applied) await this.#checkpoint(true);
      return this.#status.durable;
    });
  }

  /** Reads from the database alone, when all changes are written. */
  #whenWritten<A>(read: () => A): A | Promise<A> {
    this.#refuseHalfBatch();
    return this.#queue.isEmpty && this.#queue.failure === null ? read() : this.#queue.soon(read);
  }

  /** Half a batch must not be stored: after a restart, the log would apply all of it again. */
  #refuseHalfBatch(): void {
    if (this.#memtables.isInBatch) this.#queue.fail(new StoreFailure("The store has failed: a batch was not ended."));
  }

  async #load(chunks: AsyncIterable<Bytes>): Promise<void> {
    try {
      for await (const chunk of chunks) await this.#worker.do({ type: "Load", chunk });
    } catch (error) {
      await this.#worker.do({ type: "AbandonLoad" });
      throw error;
    }
  }

  async #write(memtable: Memtable): Promise<void> {
    for (const block of memtable.copies()) await this.#worker.do({ type: "Changes", block }, [block.buffer]);
    const { cleared, index } = memtable;
    this.#status = await this.#worker.do({ type: "Commit", cleared, index, records: memtable.changedRecords() });
    this.#memtables.markFlushed(memtable);
    this.#reader.refresh();
    if (this.#status.logBytes >= this.#logBytes) await this.#checkpoint(false);
  }

  async #checkpoint(complete: boolean): Promise<void> {
    this.#status = await this.#worker.do({ type: "Checkpoint", complete });
    this.#reader.refresh();
  }

  #release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#reader.close();
    this.#worker.terminate();
  }
}

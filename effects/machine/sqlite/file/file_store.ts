// A database in a file. The event loop applies commands and commits without an fsync. One worker checkpoints and migrates, and
// others read past states.
//
// Work that needs the database between two batches is a *task*. Tasks run in order, and no batch begins while one is queued.
import { setTimeout as delay } from "node:timers/promises";
import type { Bytes } from "../../../../core/entry.ts";
import { IS_UNLINKED, watchPath } from "../../../base/disk/unlinked.ts";
import { reasonOf } from "../../../base/reason.ts";
import type { ManagingNode } from "../../managed.ts";
import { type Durability, type Restored, StateCorruption } from "../../state_machine.ts";
import { StoreFailure } from "../../store_failure.ts";
import type { SystemRecord } from "../../system_record.ts";
import type { Migration } from "../database/migrate.ts";
import { openWriter } from "../database/open.ts";
import { type Position, readRecords, readStored } from "../database/own_tables.ts";
import type { Connection } from "../sql/connection.ts";
import { localFailure } from "../sql/errors.ts";
import { type SqlRow, toBound } from "../sql/values.ts";
import type { Report, Store } from "../store.ts";
import { DatabaseFiles, removeDatabase, sizeOf } from "./files.ts";
import { Readers } from "./readers.ts";
import { readChunks, writeChunks } from "./snapshot_files.ts";
import { Thread } from "./thread.ts";
import { SharedTransaction } from "./transaction.ts";

/** One transaction spans the commands of this long. */
const COMMIT_MS = 200;

/** The WAL is checkpointed when it has grown by this much, or by this share of the free space. */
const MAX_WAL_BYTES = 32 << 20;
const WAL_SHARE = 1 / 8;

/** Changes are checkpointed after this long at most, which removes deleted rows from the files. */
const SYNC_MS = 10_000;

/** One commit moves a page to shrink the file for each of this many bytes that the WAL may grow. */
const WAL_BYTES_PER_VACUUM_PAGE = 32 << 10;

/** The node stops if another program holds the write lock for this many attempts. */
const LOCK_RETRY = { ms: 200, attempts: 150 };

/** Further reports wait, because each takes a thread. */
const MAX_REPORTS = 4;

export class FileStore implements Store {
  readonly durability: Durability & { [IS_UNLINKED](): boolean };
  version = 0;
  readonly #files: DatabaseFiles;
  readonly #maintainer = new Thread();
  readonly #readers = new Readers();
  #node: ManagingNode | null = null;
  #transaction: SharedTransaction;
  #isUnlinked: () => boolean = () => false;
  /** It starts at 0, because the commits of a process that has crashed may still be only in the page cache. */
  #durable = 0;
  #tasks: { readonly count: number; readonly last: Promise<unknown> } = { count: 0, last: Promise.resolve() };
  /** Settles when a reader has opened its transaction. Batches continue meanwhile, but no commit may overtake the reader. */
  #pinning: Promise<unknown> | null = null;
  #sync: { readonly running: Promise<unknown>; readonly next: Promise<number> | null } | null = null;
  /** Whether the writer's connection must be left alone, because a worker migrates or closes the database. */
  #isUnavailable = false;
  #closing: Promise<void> | null = null;
  #sinceCommitMs = 0;
  /** How long the WAL has had changes, or null if it has none. */
  #unsyncedMs: number | null = 0;
  /** The size of the WAL that a reader has kept the last sync from emptying. */
  #keptWalBytes = 0;
  #bytes = 0;
  readonly #reports = new Set<Promise<unknown>>();

  constructor(directory: string) {
    const files = this.#files = new DatabaseFiles(directory);
    const notices: string[] = [];
    let records: readonly SystemRecord[];
    try {
      try {
        [this.#transaction, records] = this.#open();
      } catch (error) {
        if (!(error instanceof StateCorruption)) throw error;
        notices.push(`${error.message} It was renamed to ${files.quarantine()}.`);
        [this.#transaction, records] = this.#open();
      }
    } catch (error) {
      files.unlock();
      throw error;
    }
    this.#transaction.needsComparison = files.wasTouched;
    const { index } = this.#transaction.position;
    this.durability = {
      index,
      records,
      notices,
      wasCorrupt: index === 0 && files.hasReplaced,
      durable: () => this.#durable,
      sync: () => this.#requestSync(),
      size: () => this.#bytes,
      [IS_UNLINKED]: () => this.#isUnlinked(),
    };
  }

  get connection(): Connection {
    return this.#transaction.connection;
  }

  attach(node: ManagingNode): void {
    this.#node = node;
  }

  // ---- Batches ----

  write<A>(steps: Iterator<void, A>, attempt = 1): A | Promise<A> {
    if (this.#tasks.count > 0) return this.#tasks.last.then(() => this.write(steps, attempt));
    if (!this.#transaction.isOpen) {
      if (!this.#transaction.begin()) return this.#awaitLock(attempt).then(() => this.write(steps, attempt + 1));
      this.#transaction.noticeEdits();
    }
    const slice = this.#node?.newSlice();
    const advance = (): IteratorResult<void, A> => {
      for (;;) {
        const step = steps.next();
        if (step.done || slice?.isOver) return step;
      }
    };
    const first = advance();
    if (first.done) return first.value;
    // As a task, the rest of the batch precedes any commit.
    return this.#enqueue(async () => {
      for (;;) {
        await slice?.pause();
        const step = advance();
        if (step.done) return step.value;
      }
    });
  }

  applied(position: Position, records: () => readonly SystemRecord[]): void {
    this.#transaction.applied(position, records());
  }

  rehearse<A>(work: (position: Position) => A): A | null {
    if (this.#isUnavailable || this.#closing !== null) return null;
    return this.#transaction.rehearse(() => work(this.#transaction.position));
  }

  async #awaitLock(attempt: number): Promise<void> {
    const problem = `Another program holds the write lock of ${this.#files.path}`;
    if (attempt === LOCK_RETRY.attempts) throw this.connection.fail(new StoreFailure(`${problem}.`));
    if (attempt === 2) this.#node?.report(`${problem}, so commands wait. Close it, and use sqlite3 -readonly`);
    await delay(LOCK_RETRY.ms);
  }

  wantsComparison(): boolean {
    const { needsComparison } = this.#transaction;
    this.#transaction.needsComparison = false;
    return needsComparison;
  }

  // ---- Commits and checkpoints ----

  /** Throws after a local failure, which stops the node. A corrupt state is reported by the next command or query. */
  tick(ms: number): void {
    this.#readers.tick(ms);
    this.#sinceCommitMs += ms;
    if (this.#unsyncedMs !== null) this.#unsyncedMs += ms;
    try {
      if (this.connection.failure !== null) throw this.connection.failure;
      if (this.#sinceCommitMs >= COMMIT_MS && this.#pinning === null) this.#maintain();
    } catch (error) {
      if (!(error instanceof StateCorruption)) throw error;
    }
  }

  #maintain(): void {
    const transaction = this.#transaction;
    if (this.#isUnavailable || this.#closing !== null) return;
    this.#sinceCommitMs = 0;
    if (this.#tasks.count === 0) transaction.noticeEdits();
    if (!transaction.isOpen && !transaction.isShrinking && this.#unsyncedMs === null) return;
    const { freeBytes } = this.#files;
    const maxGrowth = Math.min(MAX_WAL_BYTES, freeBytes * WAL_SHARE);
    // While a reader prevents checkpoints, moving pages would only take more space.
    const vacuumPages = this.#readers.count > 0 ? 0 : Math.ceil(maxGrowth / WAL_BYTES_PER_VACUUM_PAGE);
    if (this.#tasks.count === 0) {
      if (transaction.isShrinking && vacuumPages > 0) transaction.begin();
      this.#commit(vacuumPages);
    } else if (transaction.isOpen) {
      // Under a heavy load, every tick may fall into a batch.
      this.#enqueue(async () => void (await this.#pinning, this.#commit(vacuumPages))).catch(() => {});
    }
    const { walBytes } = this.#files;
    this.#bytes = sizeOf(this.#files.path) + walBytes;
    if (walBytes > freeBytes) this.#readers.abortAll("the WAL that it keeps is filling the disk");
    const maxUnsyncedMs = maxGrowth < MAX_WAL_BYTES ? COMMIT_MS : SYNC_MS;
    const isDue = walBytes - this.#keptWalBytes > maxGrowth || (this.#unsyncedMs ?? 0) >= maxUnsyncedMs;
    if (isDue && this.#sync === null) this.#requestSync().catch(() => {}); // The connection keeps the failure.
  }

  #commit(maxVacuumPages = 0): void {
    if (this.#transaction.isOpen) this.#unsyncedMs ??= 0;
    this.#transaction.commit(maxVacuumPages);
  }

  /** The sync in progress may not cover the latest batch, so callers share the next one. */
  #requestSync(): Promise<number> {
    if (this.#sync === null) {
      const running = this.#syncNow().finally(() => this.#sync = null);
      this.#sync = { running, next: null };
      return running;
    }
    const { running } = this.#sync;
    const next = this.#sync.next ?? running.then(() => this.#requestSync());
    this.#sync = { running, next };
    return next;
  }

  /** Most of the WAL is copied while batches continue. SQLite reuses it only after a complete checkpoint, so they wait for the rest. */
  async #syncNow(): Promise<number> {
    const { connection } = this;
    if (this.#closing !== null) return this.#durable;
    // A failed fsync must never be repeated, because the second one may succeed without the data.
    const failed = (error: unknown): never => {
      throw connection.fail(error);
    };
    if (this.#tasks.count === 0) {
      if (this.#pinning === null) this.#commit();
      await this.#maintainer.run("checkpoint", this.#files.path).catch(failed);
    }
    return await this.#committed(async () => {
      const { index } = this.#transaction.position;
      const syncing = this.#whileWorkerWrites(() => this.#maintainer.run("sync", this.#files.path));
      const { isDurable, isWalEmptied } = await syncing.catch((error) => {
        throw this.connection.fail(error);
      });
      if (isDurable) this.#durable = index;
      this.#unsyncedMs = isWalEmptied ? null : 0;
      this.#keptWalBytes = this.#files.walBytes;
      this.#bytes = sizeOf(this.#files.path) + this.#keptWalBytes;
      return this.#durable;
    });
  }

  // ---- Tasks ----

  #enqueue<A>(task: () => Promise<A>): Promise<A> {
    const result = this.#tasks.last.then(task).finally(() =>
      this.#tasks = { ...this.#tasks, count: this.#tasks.count - 1 }
    );
    this.#tasks = { count: this.#tasks.count + 1, last: result.catch(() => {}) };
    return result;
  }

  /** Runs a task once the present state is committed. */
  #committed<A>(task: () => A | Promise<A>): Promise<A> {
    if (this.#closing !== null) return Promise.reject(new StoreFailure("The database is closed."));
    return this.#enqueue(async () => {
      await this.#pinning;
      this.#commit();
      return await task();
    });
  }

  /** Keeps the worker's commit from counting as an edit. A real one meanwhile is found by the next regular digest. */
  async #whileWorkerWrites<A>(job: () => Promise<A>): Promise<A> {
    this.#transaction.noticeEdits();
    const result = await job();
    this.#transaction.acceptCommits();
    return result;
  }

  async migrate(migration: Migration): Promise<void> {
    // A batch that waits for the task would hold up queries too.
    const release = migration.isTrial ? this.#node?.holdBatches() : undefined;
    await this.#committed(async () => {
      const { connection } = this;
      this.#isUnavailable = true;
      try {
        await this.#whileWorkerWrites(() => this.#maintainer.run("migrate", this.#files.path, migration));
      } catch (error) {
        throw error instanceof StateCorruption ? connection.fail(error) : error;
      } finally {
        this.#isUnavailable = false;
        this.#unsyncedMs ??= 0;
      }
      if (migration.isTrial) return;
      const { index, time, version } = readStored(connection.database);
      connection.forgetStatements();
      this.version = version;
      this.#transaction.position = { index, time };
      this.#transaction.isShrinking = true;
      this.#durable = index;
    }).finally(release);
  }

  // ---- Reading a past state ----

  async *snapshot(): AsyncGenerator<Bytes, void> {
    // The copy must not take the space that commits need, which would stop the node.
    if (this.#files.freeBytes < 1.25 * this.#bytes) {
      throw new StoreFailure(`The volume of ${this.#files.directory} has no room for a copy of the database.`);
    }
    const copy = this.#files.newTemporary();
    try {
      await this.#read((thread) => thread.run("copy", copy));
      yield* readChunks(copy);
    } finally {
      await removeDatabase(copy);
    }
  }

  digest(): Promise<string> {
    return this.#read((thread) => thread.run("digest"));
  }

  async report(report: Report, signal?: AbortSignal): Promise<SqlRow[]> {
    report.values.forEach(toBound); // A worker could not even receive some of the invalid values.
    while (this.#reports.size >= MAX_REPORTS) await raceWithAbort(Promise.race(this.#reports), signal);
    const result = this.#read(async (thread) => {
      await thread.run("beginReport", report);
      const pages: SqlRow[][] = [];
      do pages.push(await thread.run("nextRows")); while (pages[pages.length - 1].length > 0);
      return pages.flat();
    }, signal);
    const ended: Promise<unknown> = result.catch(() => {}).then(() => this.#reports.delete(ended));
    this.#reports.add(ended);
    return await raceWithAbort(result, signal);
  }

  /** Runs `work` in a worker, on the state as it is now. */
  async #read<A>(work: (thread: Thread) => Promise<A>, signal?: AbortSignal): Promise<A> {
    const { connection, result } = await this.#committed(() => {
      if (this.#closing !== null) throw new StoreFailure("The database is closed.");
      const { pinned, result } = this.#readers.start(this.#files.path, work, signal);
      this.#pinning = pinned.catch(() => {}).then(() => this.#pinning = null);
      result.catch(() => {}); // It may reject before it is awaited below.
      return { connection: this.connection, result };
    });
    try {
      return await result;
    } catch (error) {
      if (!(error instanceof StateCorruption)) throw error;
      // The damage of a file that has been replaced meanwhile must not cause another repair.
      throw connection === this.connection ? connection.fail(error) : new StoreFailure(error.message);
    } finally {
      this.#keptWalBytes = 0;
    }
  }

  // ---- Opening, replacing and closing ----

  #open(): [SharedTransaction, readonly SystemRecord[]] {
    const { path } = this.#files;
    let connection: Connection | null = null;
    try {
      connection = openWriter(path);
      const { index, time, version } = readStored(connection.database);
      const records = readRecords(connection.database);
      this.version = version;
      this.#isUnlinked = watchPath(path);
      this.#bytes = sizeOf(path) + this.#files.walBytes;
      return [new SharedTransaction(connection, { index, time }), records];
    } catch (error) {
      connection?.database.close();
      const failure = localFailure(error);
      throw failure instanceof StateCorruption ? failure : new StoreFailure(`Cannot open ${path}: ${reasonOf(error)}.`);
    }
  }

  async restore(chunks: AsyncIterable<Bytes>, { index, isRepair = false, records }: Restored): Promise<void> {
    const incoming = this.#files.newTemporary();
    const adopter = new Thread();
    try {
      await writeChunks(incoming, chunks);
      await adopter.run("adopt", incoming, { index, records });
    } catch (error) {
      await adopter.end();
      await removeDatabase(incoming);
      // Asking for the same snapshot again would never end.
      throw error instanceof StateCorruption ? new StoreFailure(`Cannot use the snapshot. ${error.message}`) : error;
    }
    await adopter.end();
    const old = await this.#enqueue(async () => {
      await this.#closeConnections();
      const old = this.#files.replaceWith(incoming, isRepair);
      [this.#transaction] = this.#open();
      this.#durable = index;
      this.#keptWalBytes = 0;
      await this.#whileWorkerWrites(() => this.#maintainer.run("sync", this.#files.path));
      return old;
    });
    if (isRepair) {
      this.#node?.report(
        `The database that the repair has replaced is kept as ${old}. Delete it when you no longer need it`,
      );
    } else await removeDatabase(old);
    // Until a copy has matched every voter, it cannot help to outvote an edited replica.
    this.#transaction.needsComparison = true;
  }

  close(): Promise<void> {
    return this.#closing ??= this.#close();
  }

  async #close(): Promise<void> {
    await Promise.all([this.#readers.close(), this.#tasks.last]);
    await this.#closeConnections().catch(() => {}); // The log still has whatever the database lacks.
    await this.#maintainer.end();
    if (this.#node !== null) this.#files.noteClosed();
    this.#files.unlock();
  }

  /** The last connection to close runs a checkpoint, so that is the worker's. */
  async #closeConnections(): Promise<void> {
    await this.#pinning;
    const { connection } = this;
    if (!connection.database.isOpen) return;
    try {
      this.#commit();
      if (this.#node !== null) await this.#maintainer.run("checkpoint", this.#files.path);
    } catch (error) {
      connection.fail(error); // The state is being replaced or closed, so nothing depends on it.
    }
    this.#isUnavailable = true;
    try {
      connection.database.close();
      if (this.#node !== null) await this.#maintainer.run("close");
    } finally {
      this.#isUnavailable = false;
    }
  }
}

function raceWithAbort<A>(work: Promise<A>, signal?: AbortSignal): Promise<A> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

// Everything that changes one database file. The event loop applies commands, and commits without an fsync. A worker checkpoints
// and migrates.
//
// Work that needs the database between two batches is a *task*. Tasks run in order, and no batch begins while one is queued.
import { backup } from "node:sqlite";
import { setTimeout as delay } from "node:timers/promises";
import { isMissing } from "../../../base/disk/unlinked.ts";
import type { Obstacle, ObstacleCause } from "../../abilities.ts";
import type { ManagingNode } from "../../managed.ts";
import { StateCorruption } from "../../state_machine.ts";
import { StoreFailure } from "../../store_failure.ts";
import type { Migration } from "../database/migrate.ts";
import type { Connection } from "../sql/connection.ts";
import { type DatabaseFiles, sizeOf } from "./files.ts";
import { type Pace, paceFor } from "./pace.ts";
import type { Readers } from "./readers.ts";
import { Thread } from "./thread.ts";
import type { SharedTransaction } from "./transaction.ts";

/** One transaction spans the commands of this long. */
const COMMIT_MS = 200;

/** The node stops if another program holds the write lock for this many attempts. */
const LOCK_RETRY = { ms: 200, attempts: 150 };

export class Writer {
  readonly transaction: SharedTransaction;
  readonly path: string;
  node: ManagingNode | null = null;
  /** The last synced index. It starts at 0, because the commits of a process that has crashed may still be only in the page cache. */
  durable = 0;
  /** The size of the database and its WAL. */
  bytes = 0;
  pace: Pace;
  readonly #files: DatabaseFiles;
  readonly #readers: Readers;
  readonly #maintainer = new Thread();
  #taskCount = 0;
  #lastTask: Promise<unknown> = Promise.resolve();
  /** Settles when a reader has opened its transaction. Batches continue meanwhile, but no commit may overtake the reader. */
  #pinning: Promise<unknown> | null = null;
  /** The sync in progress, and the one that later callers share. */
  #sync: { readonly running: Promise<unknown>; next: Promise<number> | null } | null = null;
  #isMigrating = false;
  #isWatched = false;
  #closing: Promise<void> | null = null;
  #sinceCommitMs = 0;
  /** How long the WAL has had changes, or null if it has none. */
  #unsyncedMs: number | null = 0;
  /** The size of the WAL that a reader has kept the last sync from emptying. */
  #keptWalBytes = 0;
  /** What has kept the last sync from emptying the WAL, and the one before. */
  #obstacles: readonly [ObstacleCause | null, ObstacleCause | null] = [null, null];
  /** Whether a batch waits for another program's write lock. */
  #isLockedOut = false;

  constructor(transaction: SharedTransaction, files: DatabaseFiles, readers: Readers) {
    this.transaction = transaction;
    this.path = files.path;
    this.#files = files;
    this.#readers = readers;
    this.pace = paceFor(files.freeBytes);
    this.#measure();
  }

  get connection(): Connection {
    return this.transaction.connection;
  }

  get isWalLong(): boolean {
    return sizeOf(`${this.path}-wal`) > this.pace.longWalBytes;
  }

  get obstacle(): Obstacle | null {
    const [last, before] = this.#obstacles;
    // A query on the event loop can spoil one sync, and would be taken for another program.
    const lasting = last === "connection" && before !== last ? null : last;
    const cause = this.#isLockedOut ? "connection" : lasting;
    if (cause === null) return null;
    const walPath = `${this.path}-wal`;
    return { cause, blocksWrites: this.#isLockedOut, walPath, walBytes: sizeOf(walPath) };
  }

  // ---- Batches ----

  /** Runs a batch in the shared transaction. It is synchronous unless it must wait, or outlasts its time slice. */
  write<A>(steps: Iterator<void, A>, attempt = 1): A | Promise<A> {
    const { transaction } = this;
    if (!this.#isWatched) this.#startWatchdog();
    if (this.#taskCount > 0) return this.#lastTask.then(() => this.write(steps, attempt));
    if (this.pace.isTight) {
      if (this.#pinning !== null) return this.#pinning.then(() => this.write(steps, attempt));
      this.#commit();
      if (this.#measure()) return this.sync().then(() => this.write(steps, attempt));
    }
    if (!transaction.isOpen) {
      if (!transaction.begin()) return this.#awaitLock(attempt).then(() => this.write(steps, attempt + 1));
      this.#isLockedOut = false;
      transaction.noticeEdits();
    }
    return this.#runInSlices(steps);
  }

  /** As a task, it precedes the first batch, which could otherwise keep the worker from starting. */
  #startWatchdog(): void {
    this.#isWatched = true;
    // The next checkpoint reports a worker that has failed.
    this.#enqueue(() => this.#maintainer.run("watch", this.#files.running.watched)).catch(() => {});
  }

  #runInSlices<A>(steps: Iterator<void, A>): A | Promise<A> {
    const slice = this.node?.newSlice();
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

  /** Runs `work` and undoes its writes. Returns null if it cannot run now, or if its writes leave too little space. */
  dryRun<A>(work: () => A): A | null {
    if (this.#isMigrating || this.#closing !== null || this.connection.failure !== null) return null;
    const { transaction } = this;
    if (this.#taskCount === 0) {
      if (this.#pinning === null) this.#commit();
      transaction.noticeEdits();
    }
    const before = this.#files.freeBytes;
    const result = transaction.dryRun(work);
    const fits = this.#files.freeBytes >= before / 4;
    // The Raft log may need that space before a worker could return it.
    if (!fits) transaction.truncateWal();
    this.#unsyncedMs ??= 0;
    return fits ? result : null;
  }

  async #awaitLock(attempt: number): Promise<void> {
    if (attempt === LOCK_RETRY.attempts) {
      throw this.connection.fail(new StoreFailure(`Another program holds the write lock of ${this.path}.`));
    }
    this.#isLockedOut = attempt > 1;
    await delay(LOCK_RETRY.ms);
  }

  // ---- Commits and checkpoints ----

  /** Throws the connection's failure. */
  tick(ms: number): void {
    const { connection, transaction } = this;
    if (this.#closing !== null) return;
    if (connection.failure !== null) throw connection.failure;
    this.#sinceCommitMs += ms;
    if (this.#unsyncedMs !== null) this.#unsyncedMs += ms;
    if (this.#sinceCommitMs < COMMIT_MS || this.#pinning !== null || this.#isMigrating) return;
    // The earlier code must still find the old rows if this replay turns out to differ.
    if (this.node?.isCheckingReplay()) return;

    this.#sinceCommitMs = 0;
    // While a reader prevents checkpoints, moving pages would only take more space.
    const vacuumPages = this.#readers.count > 0 ? 0 : this.pace.vacuumPages;
    if (this.#taskCount === 0) {
      transaction.noticeEdits();
      if (transaction.isShrinking && vacuumPages > 0) transaction.begin();
      this.#commit(vacuumPages);
    } else if (transaction.isOpen) {
      // Under a heavy load, every tick may fall into a batch. The connection keeps a failure.
      this.#committed(() => {}, vacuumPages).catch(() => {});
    }

    if (this.#unsyncedMs === null) return;
    if (this.#measure() || this.#unsyncedMs >= this.pace.maxUnsyncedMs) this.#syncInBackground();
  }

  /** Updates `bytes` and `pace`. Returns whether the WAL has grown enough for a checkpoint. */
  #measure(): boolean {
    const { freeBytes } = this.#files;
    const walBytes = sizeOf(`${this.path}-wal`);
    this.bytes = sizeOf(this.path) + walBytes;
    this.pace = paceFor(freeBytes);
    if (walBytes > freeBytes) this.#readers.abortAll("the WAL that it keeps is filling the disk");
    return walBytes - this.#keptWalBytes > this.pace.maxWalGrowth;
  }

  #commit(maxVacuumPages = 0): void {
    if (this.transaction.isOpen) this.#unsyncedMs ??= 0;
    this.transaction.commit(maxVacuumPages);
  }

  #syncInBackground(): void {
    if (this.#sync === null) this.sync().catch(() => {}); // The connection keeps the failure.
  }

  /** Resolves with the durable index. The sync in progress may not cover the latest batch, so callers share the next one. */
  sync(): Promise<number> {
    if (this.#sync !== null) {
      this.#sync.next ??= this.#sync.running.then(() => this.sync());
      return this.#sync.next;
    }
    const running = this.#syncNow().catch((error) => {
      if (this.#closing !== null) return this.durable;
      throw this.connection.fail(error); // A failed fsync must never be repeated: the next may succeed without the data.
    }).finally(() => {
      this.#sync = null;
    });
    this.#sync = { running, next: null };
    return running;
  }

  /** Most of the WAL is copied while batches continue. SQLite reuses it only after a complete checkpoint, so they wait for the rest. */
  async #syncNow(): Promise<number> {
    await this.#committed(() => {});
    this.#requireOpen();
    // Nothing is durable in a deleted directory, for which the node has an alarm.
    if (isMissing(this.path)) return this.durable;
    if (this.#readers.count === 0) await this.#maintainer.run("checkpoint", this.path);
    await this.#committed(() => this.#emptyWal());
    return this.durable;
  }

  /** Call in a task. Makes all commits durable, and resolves with whether the database file alone has them. */
  async #emptyWal(): Promise<boolean> {
    const hasOwnReaders = this.#readers.count > 0; // No read begins during a task.
    const { durable, obstacle } = await this.#whileWorkerWrites(() =>
      this.#maintainer.run("sync", this.path, hasOwnReaders)
    );
    this.durable = durable;
    this.#unsyncedMs = obstacle === null ? null : 0;
    this.#keptWalBytes = sizeOf(`${this.path}-wal`);
    this.#measure();
    this.#obstacles = [obstacle, this.#obstacles[0]];
    return obstacle === null;
  }

  // ---- Tasks ----

  #enqueue<A>(task: () => Promise<A>): Promise<A> {
    const result = this.#lastTask.then(task).finally(() => this.#taskCount--);
    this.#taskCount++;
    this.#lastTask = result.catch(() => {});
    return result;
  }

  /** Runs a task once the present state is committed. */
  async #committed<A>(task: () => A | Promise<A>, maxVacuumPages = 0): Promise<A> {
    this.#requireOpen();
    return await this.#enqueue(async () => {
      await this.#pinning;
      this.#commit(maxVacuumPages);
      return await task();
    });
  }

  #requireOpen(): void {
    if (this.#closing !== null) throw new StoreFailure("The database is closed.");
  }

  /** Keeps the worker's commit from counting as an edit. A real one meanwhile is found by the next regular digest. */
  async #whileWorkerWrites<A>(job: () => Promise<A>): Promise<A> {
    this.transaction.noticeEdits();
    // Even a write that is rolled back can restart the WAL, which looks like a commit.
    return await job().finally(() => this.transaction.acceptCommits());
  }

  async migrate(migration: Migration): Promise<void> {
    // A batch that waits for the task would hold up queries too.
    const release = migration.isTrial ? this.node?.holdBatches() : undefined;
    await this.#committed(async () => {
      this.#isMigrating = true;
      try {
        await this.#whileWorkerWrites(() => this.#maintainer.run("migrate", this.path, migration));
      } catch (error) {
        throw error instanceof StateCorruption ? this.connection.fail(error) : error;
      } finally {
        this.#isMigrating = false;
        this.#unsyncedMs ??= 0;
      }
      if (migration.isTrial) return;
      this.transaction.migrated();
      this.durable = this.transaction.position.index;
    }).finally(release);
  }

  /** Lets `work` run jobs in `thread`, on the state as it is now. */
  read<A>(thread: Thread, work: () => Promise<A>, signal?: AbortSignal): Promise<A> {
    return this.#resultOf(this.#committed(() => this.#startRead(thread, work, signal)));
  }

  /**
   * Like `read`, after trying to empty the WAL. If that succeeds, `work` gets true: the database file then has the state, and
   * stays unchanged until `work` ends, because no checkpoint passes a reader.
   */
  readFile<A>(thread: Thread, work: (isInFile: boolean) => Promise<A>): Promise<A> {
    return this.#resultOf(this.#committed(async () => {
      const isInFile = this.#readers.count === 0 && await this.#emptyWal().catch((error) => {
        throw this.connection.fail(error); // as in `sync`
      });
      return this.#startRead(thread, () => work(isInFile));
    }));
  }

  /** Copies bytes of the database file, for the `work` of `readFile`. */
  readBytes(into: Uint8Array, at: number): void {
    this.#requireOpen();
    this.transaction.room.read(into, at);
  }

  /** Call in a task. */
  #startRead<A>(thread: Thread, work: () => Promise<A>, signal?: AbortSignal): { readonly result: Promise<A> } {
    this.#requireOpen(); // Nothing would abort the read.
    const { pinned, result } = this.#readers.start(this.path, thread, work, signal);
    this.#pinning = pinned.catch(() => {}).then(() => this.#pinning = null);
    result.catch(() => {}); // It may reject before it is awaited.
    return { result };
  }

  async #resultOf<A>(started: Promise<{ readonly result: Promise<A> }>): Promise<A> {
    const { result } = await started;
    try {
      return await result;
    } catch (error) {
      if (!(error instanceof StateCorruption)) throw error;
      // The damage of a file that has been replaced meanwhile must not cause another repair.
      throw this.#closing === null ? this.connection.fail(error) : new StoreFailure(error.message);
    } finally {
      this.#keptWalBytes = 0;
    }
  }

  /** Copies the present state while batches wait. No worker can open a database that was deleted, but it may be the last copy. */
  async copyTo(path: string): Promise<void> {
    await this.#committed(() => backup(this.connection.database, path));
  }

  /** Resolves when the tasks that are queued now have run. */
  async drained(): Promise<void> {
    await this.#lastTask;
  }

  /** Never rejects: the log or a snapshot still has whatever the database lacks. */
  close(): Promise<void> {
    return this.#closing ??= this.#enqueue(async () => {
      await this.#pinning;
      try {
        this.#commit();
        // The last connection to close runs a checkpoint, so that must be the worker's.
        if (this.node !== null) await this.#maintainer.run("checkpoint", this.path);
      } catch (error) {
        this.connection.fail(error);
      }
      this.connection.database.close();
      await this.#maintainer.end();
      this.transaction.room.close();
    });
  }
}

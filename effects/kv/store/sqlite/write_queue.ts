// Orders the work of a SQLite store. To flush the active memtable, the queue freezes it, so that new writes go to a new
// one. It writes frozen memtables one at a time, and runs jobs such as syncs and snapshots between the flushes. If
// flushing falls behind, `afterBatch` applies backpressure.
import { StoreFailure } from "../store.ts";
import type { Memtable } from "./memtable.ts";
import type { Memtables } from "./memtables.ts";
import { StateCorruption } from "../../../machine/state_machine.ts";
import { storeError } from "./row_checksum.ts";

/** During a flush, commits are blocked once the active memtable has reached this multiple of its limit. */
const MAX_FULLNESS = 2;

/** Work that runs after a particular memtable has been flushed. */
interface Job {
  readonly run: () => Promise<void>;
  readonly reject: (failure: Error) => void;
}

/** A frozen memtable and the jobs to run once it is flushed. */
interface Step {
  readonly memtable: Memtable | null;
  readonly jobs: readonly Job[];
}

/** Flushes a memtable when it is full or when a job needs its contents in the database. */
export class SqliteWriteQueue {
  /** Set once the queue has failed. Nothing is flushed after that. */
  failure: Error | null = null;
  /** The size and the number of keys at which a memtable is flushed. */
  limits: { readonly bytes: number; readonly keys: number };
  readonly #memtables: Memtables;
  readonly #write: (memtable: Memtable) => Promise<void>;
  #steps: Step[] = [];
  /** Jobs that tolerate later writes and can therefore share the next flush. */
  #deferred: Job[] = [];
  /** Commits that are blocked by backpressure. */
  #waiting: Job[] = [];
  #isWriting = false;
  #drained = Promise.resolve();

  /** `layerBytes` is the memtable size that triggers a call to `write`. */
  constructor(memtables: Memtables, layerBytes: number, write: (memtable: Memtable) => Promise<void>) {
    this.#memtables = memtables;
    this.limits = { bytes: layerBytes, keys: Infinity };
    this.#write = write;
  }

  /** Whether all committed batches are flushed and no job is running. */
  get isEmpty(): boolean {
    return this.#memtables.current.isEmpty && this.#steps.length === 0;
  }

  /** Whether a flush or a job is running. */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** Runs `work` when the database holds exactly the batches committed so far. */
  now<A>(work: () => A | Promise<A>): Promise<A> {
    const jobs: Job[] = [];
    const result = enqueue(jobs, work);
    this.#freeze(jobs);
    return result;
  }

  /** Runs `work` when the database holds at least the batches committed so far. */
  soon<A>(work: () => A | Promise<A>): Promise<A> {
    const result = enqueue(this.#deferred, work);
    if (this.#steps.length === 0) this.#freeze(this.#deferred.splice(0));
    return result;
  }

  /** Runs `work` once the frozen memtables are flushed. It leaves the active memtable alone, so a batch may be open. */
  afterFrozen<A>(work: () => A | Promise<A>): Promise<A> {
    if (this.failure !== null) return Promise.reject(this.failure);
    const jobs: Job[] = [];
    const result = enqueue(jobs, work);
    this.#steps.push({ memtable: null, jobs });
    if (!this.#isWriting) this.#drained = this.#drain();
    return result;
  }

  /** Flushes the active memtable at the next batch boundary, even if it is not full. */
  requestFlush(): void {
    this.#deferred.push({ run: () => Promise.resolve(), reject: () => {} });
    if (this.#steps.length === 0 && !this.#memtables.isInBatch) this.#freezeIfNeeded();
  }

  /** Discards all unflushed writes and clears a corruption error, so that the database can be replaced. */
  async reset(): Promise<void> {
    this.fail(new StateCorruption("The database is being repaired."));
    await this.#drained;
    if (!(this.failure instanceof StateCorruption)) return;
    this.failure = null;
    this.#memtables.clear();
  }

  /** Call after each batch. Starts a flush if one is due, and returns a promise if the caller must wait for it. */
  afterBatch(): void | Promise<void> {
    if (this.#steps.length === 0) this.#freezeIfNeeded();
    else if (this.#fullness() >= MAX_FULLNESS) return enqueue(this.#waiting, () => {});
  }

  /** Rejects all pending jobs and stops flushing. */
  fail(failure: Error): void {
    this.failure ??= failure;
    const jobs = [...this.#steps.splice(0).flatMap(({ jobs }) => jobs), ...this.#deferred.splice(0)];
    for (const { reject } of [...jobs, ...this.#waiting.splice(0)]) reject(this.failure);
  }

  #fullness(): number {
    const { keyCount, size } = this.#memtables.current;
    return Math.max(size / this.limits.bytes, keyCount / this.limits.keys);
  }

  #freezeIfNeeded(): void {
    // Only a freeze releases the blocked commits, and the limits may have risen since they were blocked.
    const isAwaited = this.#deferred.length > 0 || this.#waiting.length > 0;
    if (this.#fullness() >= 1 || isAwaited) this.#freeze(this.#deferred.splice(0));
  }

  #freeze(jobs: readonly Job[]): void {
    if (this.failure !== null) {
      for (const { reject } of jobs) reject(this.failure);
      return;
    }
    this.#steps.push({ memtable: this.#memtables.freeze(), jobs });
    for (const { run } of this.#waiting.splice(0)) void run();
    if (!this.#isWriting) this.#drained = this.#drain();
  }

  async #drain(): Promise<void> {
    this.#isWriting = true;
    try {
      for (let step = this.#steps[0]; step !== undefined; step = this.#steps[0]) {
        if (step.memtable?.isEmpty === false) await this.#write(step.memtable);
        for (const { run } of step.jobs) await run();
        this.#steps.shift();
        if (this.#steps.length === 0 && !this.#memtables.isInBatch) this.#freezeIfNeeded();
      }
    } catch (error) {
      this.fail(storeError(error));
    }
    this.#isWriting = false;
  }
}

/** Adds `work` to `jobs` and returns its result. A store failure or corruption also fails the whole queue. */
function enqueue<A>(jobs: Job[], work: () => A | Promise<A>): Promise<A> {
  return new Promise((resolve, reject) => {
    jobs.push({
      reject,
      run: async () => {
        try {
          resolve(await work());
        } catch (error) {
          reject(error);
          if (error instanceof StoreFailure || error instanceof StateCorruption) throw error;
        }
      },
    });
  });
}

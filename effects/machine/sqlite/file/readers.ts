// The workers that read a past state of the database, while commands continue: for a snapshot, a digest or a report.
import { follow } from "../../../base/abortable.ts";
import { systemClock, wait } from "../../../base/clock/clock.ts";
import { Thread } from "./thread.ts";

/** Starting a worker takes longer than many reports, so one is kept for this long. */
const IDLE_MS = 5_000;

/** SQLite's check of the pages cannot be interrupted. It only reads, so a shutdown need not wait for its end. */
const MAX_CLOSE_MS = 2_000;

export class Readers {
  /** The reads in progress, each with a promise that resolves once its worker is free or has ended. */
  readonly #reads = new Map<AbortController, Promise<void>>();
  #idle: { readonly thread: Thread; ms: number } | null = null;
  #isClosed = false;

  get count(): number {
    return this.#reads.size;
  }

  /**
   * Runs `work` on the database at `path`, as it is now. The worker pins that state by beginning a read transaction, so
   * no commit may happen until `pinned` has settled. An abort rejects `result` at once, and the worker ends a little later.
   */
  start<A>(
    path: string,
    work: (thread: Thread) => Promise<A>,
    signal?: AbortSignal,
  ): { readonly pinned: Promise<void>; readonly result: Promise<A> } {
    signal?.throwIfAborted();
    if (this.#isClosed) throw new Error("The database is closed.");
    const thread = this.#idle?.thread ?? new Thread();
    this.#idle = null;
    const read = new AbortController();
    const unfollow = follow(read, [signal]);
    const pinned = thread.run("pin", path, sharedFlagOf(read.signal));
    const finished = pinned.then(() => work(thread)).finally(() => thread.run("close"));
    // After a failure or an abort, the worker may be in any state, so it is not reused.
    const released = finished.then(() => this.#release(thread), () => thread.end()).then(() => {
      unfollow();
      this.#reads.delete(read);
    });
    this.#reads.set(read, released);
    const result = new Promise<A>((resolve, reject) => {
      read.signal.addEventListener("abort", () => reject(read.signal.reason));
      finished.then(resolve, reject);
    });
    return { pinned, result };
  }

  abortAll(why: string): void {
    for (const read of this.#reads.keys()) read.abort(new Error(`The read was aborted, because ${why}.`));
  }

  /** Ends the idle worker once it has been idle for `IDLE_MS`. */
  tick(ms: number): void {
    if (this.#idle === null) return;
    this.#idle.ms += ms;
    if (this.#idle.ms < IDLE_MS) return;
    void this.#idle.thread.end();
    this.#idle = null;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.abortAll("the node has stopped");
    const waiting = new AbortController();
    const ended = Promise.all([...this.#reads.values(), this.#idle?.thread.end()]).then(() => waiting.abort());
    await Promise.race([ended, wait(MAX_CLOSE_MS, systemClock, waiting.signal)]);
  }

  async #release(thread: Thread): Promise<void> {
    if (this.#isClosed || this.#idle !== null) await thread.end();
    else this.#idle = { thread, ms: 0 };
  }
}

/** Returns a flag that becomes 1 on abort. A worker that is inside SQLite gets no messages, but it can poll memory. */
function sharedFlagOf(signal: AbortSignal): Int32Array<SharedArrayBuffer> {
  const flag = new Int32Array(new SharedArrayBuffer(4));
  signal.addEventListener("abort", () => Atomics.store(flag, 0, 1));
  return flag;
}

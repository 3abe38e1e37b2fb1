// The reads of a past state of the database, while commands continue: for a snapshot, a digest or a report. Each keeps SQLite
// from reusing the WAL.
import { follow } from "../../../base/abortable.ts";
import type { Thread } from "./thread.ts";

export class Readers {
  /** The reads in progress, each with a promise that resolves once it has released the WAL. */
  readonly #reads = new Map<AbortController, Promise<void>>();

  get count(): number {
    return this.#reads.size;
  }

  /** Resolves when the reads that are now in progress have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#reads.values());
  }

  /** Resolves when the reads that have been aborted have ended. */
  async aborted(): Promise<void> {
    await Promise.all([...this.#reads].flatMap(([{ signal }, ended]) => signal.aborted ? [ended] : []));
  }

  /**
   * Runs `work` on the database at `path`, as it is now. The worker pins that state by beginning a read transaction, so
   * no commit may happen until `pinned` has settled. An abort rejects `result` at once, and ends the worker.
   */
  start<A>(
    path: string,
    thread: Thread,
    work: () => Promise<A>,
    signal?: AbortSignal,
  ): { readonly pinned: Promise<void>; readonly result: Promise<A> } {
    signal?.throwIfAborted();
    const read = new AbortController();
    const unfollow = follow(read, [signal]);
    const pinned = thread.run("pin", path, thread.isProcess ? null : sharedFlagOf(read.signal));
    const finished = pinned.then(work).finally(() => thread.run("close"));
    const ended = finished.catch(() => {}).then(() => {
      unfollow();
      this.#reads.delete(read);
    });
    this.#reads.set(read, ended);
    const result = new Promise<A>((resolve, reject) => {
      read.signal.addEventListener("abort", () => {
        reject(read.signal.reason);
        void thread.end();
      });
      finished.then(resolve, reject);
    });
    return { pinned, result };
  }

  abortAll(why: string): void {
    for (const read of this.#reads.keys()) read.abort(new Error(`The read was aborted, because ${why}.`));
  }
}

/** Returns a flag that becomes 1 on abort. A worker that is inside SQLite gets no messages, but it can poll memory. */
function sharedFlagOf(signal: AbortSignal): Int32Array<SharedArrayBuffer> {
  const flag = new Int32Array(new SharedArrayBuffer(4));
  signal.addEventListener("abort", () => Atomics.store(flag, 0, 1));
  return flag;
}

// Streams a snapshot of a SQLite store from the worker thread. The worker *pins* the snapshot with a read transaction,
// which blocks checkpoints until the iteration ends.
import type { Bytes } from "../../../../core/entry.ts";
import type { WorkerClient } from "./worker_client.ts";

/** Iterates over a snapshot's chunks, prefetching one chunk ahead. */
export class SnapshotChunks implements AsyncIterableIterator<Bytes> {
  readonly #worker: WorkerClient;
  readonly #snapshot: number;
  #prefetched: Promise<Bytes | null>;
  #ended = false;

  /** Starts reading the snapshot with the given id once `pinned` resolves. */
  constructor(worker: WorkerClient, snapshot: number, pinned: Promise<unknown>) {
    this.#worker = worker;
    this.#snapshot = snapshot;
    this.#prefetched = pinned.then(() => worker.call({ type: "NextChunk", snapshot }));
    this.#prefetched.catch(() => {}); // `next` reports the failure.
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Bytes, undefined>> {
    if (this.#ended) return { done: true, value: undefined };
    const chunk = await this.#prefetched;
    if (chunk === null) return await this.return();
    this.#prefetched = this.#worker.call({ type: "NextChunk", snapshot: this.#snapshot });
    this.#prefetched.catch(() => {});
    return { done: false, value: chunk };
  }

  /** Releases the snapshot's read transaction. */
  async return(): Promise<IteratorReturnResult<undefined>> {
    const wasEnded = this.#ended;
    this.#ended = true;
    if (!wasEnded) {
      await this.#prefetched;
      await this.#worker.call({ type: "Unpin", snapshot: this.#snapshot });
    }
    return { done: true, value: undefined };
  }
}

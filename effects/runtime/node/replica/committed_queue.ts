// The committed entries that wait for the applier (`apply.ts`), in log order.
import type { Entry } from "../../../../core/entry.ts";

export class CommittedQueue {
  /** The size of the waiting entries. */
  bytes = 0;
  /** The entries before `#head` have been taken. Removing each from the array would take quadratic time. */
  #entries: Entry[] = [];
  #head = 0;

  /** Null if the queue is empty. */
  get first(): Entry | null {
    return this.#head < this.#entries.length ? this.#entries[this.#head] : null;
  }

  add(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#entries.push(entry);
      this.bytes += entry.data.length;
    }
  }

  /** The queue must not be empty. */
  removeFirst(): void {
    this.bytes -= this.#entries[this.#head].data.length;
    this.#head++;
  }

  /** Call after each batch. Under sustained load the queue never empties, and it must not keep applied entries alive. */
  releaseRemoved(): void {
    if (2 * this.#head < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#head);
    this.#head = 0;
  }

  clear(): void {
    this.#entries = [];
    this.#head = 0;
    this.bytes = 0;
  }
}

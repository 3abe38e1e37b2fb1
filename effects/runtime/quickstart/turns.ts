// Takes turns among processes that write at the same time. Otherwise the one nearest to the leader would win every
// compare-and-swap.
//
// Every process derives the queue from the log. It affects only fairness: a writer may skip it, and a process that has
// caught up from a snapshot starts with an empty one.
import type { NodeId } from "../../../core/entry.ts";
import type { Part } from "./store_machine.ts";

export class Turns {
  /** The waiting writers in order, with how long each may take. */
  readonly #queue = new Map<NodeId, number>();
  /** When the first writer's turn began, or it last sent something. */
  #progressAt = 0;

  /** Records a part from the log. One that did not commit asks for a turn, unless its `turnMs` is 0. */
  observe({ turnMs, writer }: Pick<Part, "turnMs" | "writer">, isCommitted: boolean, now: number): void {
    if (!isCommitted) {
      if (turnMs === 0) return;
      this.#queue.set(writer, turnMs);
      if (this.#queue.keys().next().value === writer) this.#progressAt = now;
    } else if (this.#queue.has(writer)) {
      // The writers ahead have missed their turns.
      for (const waiting of this.#queue.keys()) if (this.#queue.delete(waiting) && waiting === writer) break;
      this.#progressAt = now;
    }
  }

  /** How long `writer` should wait before it commits, or null if it must first ask for a turn. */
  delayMs(writer: NodeId, now: number): number | null {
    if (this.#queue.size === 0) return 0;
    let aheadMs = 0;
    for (const [waiting, turnMs] of this.#queue) {
      if (waiting === writer) return Math.max(0, this.#progressAt + aheadMs - now);
      aheadMs += turnMs;
    }
    return null;
  }
}

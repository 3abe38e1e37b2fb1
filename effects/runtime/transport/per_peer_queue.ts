// Serializes asynchronous work per peer.
import type { NodeId } from "../../../core/entry.ts";

/** One task queue per peer. */
export class PerPeerQueue {
  readonly #last = new Map<NodeId, Promise<unknown>>();

  /** Runs `work` after all earlier tasks for the same peer have settled. */
  async run<A>(peer: NodeId, work: () => Promise<A>): Promise<A> {
    const before = this.#last.get(peer) ?? Promise.resolve();
    const result = before.then(work, work);
    this.#last.set(peer, result);
    try {
      return await result;
    } finally {
      if (this.#last.get(peer) === result) this.#last.delete(peer);
    }
  }

  /** Resolves when all queued tasks have settled. */
  async done(): Promise<void> {
    await Promise.allSettled(this.#last.values());
  }
}

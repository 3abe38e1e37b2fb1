// Rate-limits the notifications that a peer is unreachable.
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../clock/clock.ts";

/** Tracks when each peer was last reported unreachable. */
export class Reachability {
  readonly #clock: Clock;
  readonly #everyMs: number;
  readonly #unreachable: (peer: NodeId) => void;
  readonly #reportedAt = new Map<NodeId, number>();
  #isStopped = false;

  /** `unreachable` is called asynchronously, at most once per peer every `everyMs`. */
  constructor(
    clock: Clock,
    everyMs: number,
    unreachable: (peer: NodeId) => void,
  ) {
    this.#clock = clock;
    this.#everyMs = everyMs;
    this.#unreachable = unreachable;
  }

  /** Call when a message to the peer is dropped or its connection breaks. */
  lost(peer: NodeId): void {
    const now = this.#clock.now();
    const reportedAt = this.#reportedAt.get(peer);
    if (reportedAt !== undefined && now - reportedAt < this.#everyMs) return;
    this.#reportedAt.set(peer, now);
    this.#clock.soon(() => this.#isStopped || this.#unreachable(peer));
  }

  /** Call when the peer is reachable again, so that the next loss is reported immediately. */
  restored(peer: NodeId): void {
    this.#reportedAt.delete(peer);
  }

  stop(): void {
    this.#isStopped = true;
  }
}

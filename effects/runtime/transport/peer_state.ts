// What every transport keeps for each peer: counters, reachability, and the order of its snapshot transfers.
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { PeerCounters } from "./transport.ts";

/** Message counts for one peer. */
export interface Count {
  sent: number;
  dropped: number;
  received: number;
}

/** The state of the outbound connection to a peer. */
export interface LinkState {
  readonly connected: boolean;
  readonly queuedBytes: number;
  readonly refusal?: string;
}

const NO_LINK: LinkState = { connected: false, queuedBytes: 0 };

/** Every deploy of ephemeral members adds former peers, so only the latest keep their counts. */
const MAX_FORMER_PEERS = 16;

export class Counters {
  /** Connections refused or closed for a protocol violation. */
  violations = 0;
  readonly #counts = new Map<NodeId, Count>();

  /** Returns a peer's counts, creating them on first use. */
  of(peer: NodeId): Count {
    let count = this.#counts.get(peer);
    if (count === undefined) {
      count = { sent: 0, dropped: 0, received: 0 };
      this.#counts.set(peer, count);
    }
    return count;
  }

  /** Deletes the counts of the oldest peers without a link, and returns their ids. */
  prune(links: ReadonlyMap<NodeId, LinkState>): readonly NodeId[] {
    const pruned = [...this.#counts.keys()].filter((peer) => !links.has(peer)).slice(0, -MAX_FORMER_PEERS);
    for (const peer of pruned) this.#counts.delete(peer);
    return pruned;
  }

  /** Combines each peer's counts with the state of its link. */
  report(links: ReadonlyMap<NodeId, LinkState>): ReadonlyMap<NodeId, PeerCounters> {
    return new Map([...this.#counts].map(([peer, count]) => {
      const { connected, queuedBytes, refusal } = links.get(peer) ?? NO_LINK;
      return [peer, { ...count, connected, queuedBytes, ...refusal === undefined ? {} : { refusal } }];
    }));
  }
}

/** Tracks when each peer was last reported unreachable. */
export class Reachability {
  readonly #clock: Clock;
  readonly #everyMs: number;
  readonly #unreachable: (peer: NodeId) => void;
  readonly #reportedAt = new Map<NodeId, number>();
  #isStopped = false;

  /** `unreachable` is called asynchronously, at most once per peer every `everyMs`. */
  constructor(clock: Clock, everyMs: number, unreachable: (peer: NodeId) => void) {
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
    this.#clock.soon(() => {
      if (!this.#isStopped) this.#unreachable(peer);
    });
  }

  /** Call when the peer is reachable again, so that the next loss is reported immediately. */
  restored(peer: NodeId): void {
    this.#reportedAt.delete(peer);
  }

  stop(): void {
    this.#isStopped = true;
  }
}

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

// Per-peer transport statistics.
import type { NodeId } from "../../../core/entry.ts";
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

/** The counters of one transport. */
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

  /** Combines each peer's counts with the state of its link. */
  report(links: ReadonlyMap<NodeId, LinkState>): ReadonlyMap<NodeId, PeerCounters> {
    return new Map([...this.#counts].map(([peer, count]) => {
      const { connected, queuedBytes, refusal } = links.get(peer) ?? NO_LINK;
      return [peer, { ...count, connected, queuedBytes, ...refusal === undefined ? {} : { refusal } }];
    }));
  }
}

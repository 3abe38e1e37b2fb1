// Keeps the log for followers that catch up through a snapshot.
//
// Such a follower needs every entry after its snapshot. If those are compacted while the snapshot is made, sent or
// loaded, it needs another one, and under steady writes it never catches up. A hold therefore lasts from the moment that
// the snapshot is wanted until the follower has loaded it and has the entries that would be compacted anyway.
import { positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";

export class LogHolds {
  /** For each follower, the index after which it needs the entries. */
  readonly #holds = new Map<NodeId, number>();

  /** Call when a snapshot at `index` is about to be made for `peer`, or sent to it. */
  begin(peer: NodeId, index: number): void {
    this.#holds.set(peer, index);
  }

  /** Call when a transfer has failed. The peer may be gone, and otherwise it asks again. */
  end(peer: NodeId): void {
    this.#holds.delete(peer);
  }

  /**
   * The indexes that followers need the log to continue from, if it would otherwise be compacted up to `to`. A follower
   * that loads its snapshot accepts entries until its backlog is full, so its log alone does not show that it is done.
   */
  before(to: number, node: Node, appliedBy: (peer: NodeId) => number | undefined): readonly number[] {
    for (const [peer, held] of this.#holds) {
      const position = positionOf(node.configuration, peer);
      const match = node.role === "leader" && position >= 0 ? node.own.progress[position].match : Infinity;
      const hasLoaded = match === Infinity || (appliedBy(peer) ?? Infinity) >= held;
      // Once the log starts after the hold, the follower needs a newer snapshot anyway.
      if ((hasLoaded && match >= Math.max(held, to)) || Math.max(held, match) < node.log.snapshot.index) {
        this.#holds.delete(peer);
      } // Each move of a hold may cost a snapshot, so it moves only in long steps.
      else if (match > held && (2 * match >= held + to || held < node.log.snapshot.index)) this.#holds.set(peer, match);
    }
    return [...this.#holds.values()].filter((held) => held < to);
  }
}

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
    const compacted = node.log.snapshot.index;
    for (const [peer, held] of this.#holds) {
      const match = matchOf(node, peer);
      const hasLoaded = (appliedBy(peer) ?? Infinity) >= held;
      const isCaughtUp = match !== null && hasLoaded && match >= Math.max(held, to);
      // Once the log starts after the hold, the follower needs a newer snapshot anyway.
      if (match === null || isCaughtUp || Math.max(held, match) < compacted) {
        this.#holds.delete(peer);
        continue;
      }
      // Each move of a hold may cost a snapshot, so it moves only once the follower is halfway to `to`.
      const isHalfway = 2 * match >= held + to;
      if (match > held && (isHalfway || held < compacted)) this.#holds.set(peer, match);
    }
    return [...this.#holds.values()].filter((held) => held < to);
  }
}

/** The end of the peer's log, or null unless this node leads and the peer is a member. */
function matchOf(node: Node, peer: NodeId): number | null {
  const position = positionOf(node.configuration, peer);
  return node.role === "leader" && position >= 0 ? node.own.progress[position].match : null;
}

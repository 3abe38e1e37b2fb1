// What a leader remembers for the decisions in core/host/catch_up.ts. The reducer sends a peer nothing more until it
// learns the outcome of its snapshot, and only the host can report that (rule 3).
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import {
  afterProbe,
  afterSnapshot,
  afterTick,
  isLargeProbe,
  neededBy,
  type Probing,
  type SnapshotTransfer,
  statusOf,
} from "../../../core/host/catch_up.ts";
import type { InstallSnapshot, PeerMessage, SnapshotStatus } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";

/** With the doubling wait, this many copies take 15 election timeouts. */
const LOST_COPIES_BEFORE_WARNING = 4;

export class CatchUp {
  readonly #transfers = new Map<NodeId, SnapshotTransfer>();
  readonly #probes = new Map<NodeId, Probing>();
  /** The peers with a transfer that have sent a message since the last tick. */
  readonly #answering = new Set<NodeId>();
  /** The tick at which the reducer has sent each peer a snapshot whose outcome it has not been given. */
  readonly #unreported = new Map<NodeId, number>();
  #ticks = 0;

  /** Notes an outgoing message. Returns false if it must be dropped, which to Raft is a loss. */
  admit(node: Node, message: PeerMessage): boolean {
    const { to } = message;
    if (message.type === "InstallSnapshot") return this.#admitSnapshot(node, message);
    if (message.type !== "Append" || !isLargeProbe(node, message)) return true;
    const probing = afterProbe(node, O.fromNullable(this.#probes.get(to)), message, this.#ticks);
    if (O.isSome(probing)) this.#probes.set(to, probing.value);
    return O.isSome(probing);
  }

  /** The indexes after which followers still need the log. */
  neededIndexes(node: Node): readonly number[] {
    return [...this.#transfers].flatMap(([peer, transfer]) => neededBy(node, peer, transfer));
  }

  heardFrom(peer: NodeId): void {
    if (this.#transfers.has(peer)) this.#answering.add(peer);
  }

  tick(node: Node): void {
    this.#ticks++;
    for (const [peer, transfer] of this.#transfers) {
      this.#transfers.set(peer, afterTick(node, transfer, this.#answering.delete(peer)));
    }
  }

  /** Passes each new outcome to `report`. One that is still unknown after an election timeout is a failure. */
  review(node: Node, report: (status: SnapshotStatus) => void): void {
    for (const [peer, transfer] of this.#transfers) {
      const status = statusOf(node, peer, transfer);
      if (status === "Over") this.#transfers.delete(peer);
      if (status === "Acknowledged" && transfer.copies > 0) this.#transfers.set(peer, { ...transfer, copies: 0 });
      const sentAt = this.#unreported.get(peer);
      if (sentAt === undefined || (status === "InFlight" && this.#ticks < sentAt + node.options.electionTick)) continue;
      this.#unreported.delete(peer);
      report({ type: "SnapshotStatus", peer, arrived: status === "Acknowledged" || status === "Over" });
    }
  }

  #admitSnapshot(node: Node, { snapshot, to }: InstallSnapshot): boolean {
    this.#unreported.set(to, this.#ticks);
    const before = this.#transfers.get(to);
    const transfer = afterSnapshot(node, O.fromNullable(before), snapshot);
    if (O.isNone(transfer)) return false;
    if (before?.copies === LOST_COPIES_BEFORE_WARNING) warn(node.id, to, before);
    this.#transfers.set(to, transfer.value);
    return true;
  }
}

function warn(id: NodeId, peer: NodeId, { bytes, copies }: SnapshotTransfer): void {
  console.warn(
    `raftfold: node ${id} has sent node ${peer} a snapshot ${copies} times without an acknowledgement. It has ${bytes} ` +
      "bytes, and more as JSON. Check that your network carries a message of that size, and that the node can store it.",
  );
}

// Keeps a leader from flooding a lagging follower with copies of a large snapshot or append. This class holds the state for the
// decisions in core/host/catch_up.ts, which has an example. A *probe* is an append that searches for the end of a follower's log.
//
// The reducer sends a peer nothing more until it learns the outcome of its snapshot, and only the host can report that (rule 3
// of the contract for shells).
import { type NodeId, payloadSize } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import {
  afterProbe,
  afterRejection,
  afterSnapshot,
  afterTick,
  isProbe,
  MAX_SMALL_BYTES,
  neededBy,
  type Probing,
  repeatsRejected,
  shouldAsk,
  type SnapshotTransfer,
  statusOf,
} from "../../../core/host/catch_up.ts";
import type { InstallSnapshot, PeerMessage, SnapshotStatus } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Parts } from "./parts.ts";

export class CatchUp {
  readonly #transfers = new Map<NodeId, SnapshotTransfer>();
  readonly #probes = new Map<NodeId, Probing>();
  /** The peers with a transfer that have answered a heartbeat since the last tick. */
  readonly #answering = new Set<NodeId>();
  /** The tick at which the reducer has sent each peer a snapshot whose outcome it has not been given. */
  readonly #unreported = new Map<NodeId, number>();
  readonly #parts: Parts;
  /** The message to which the reducer is responding in this turn. */
  #lastReceived: PeerMessage | null = null;
  #ticks = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Notes an outgoing message. Returns false if it must be dropped, which to Raft is a loss. */
  shouldSend(node: Node, message: PeerMessage): boolean {
    const { to } = message;
    if (message.type === "InstallSnapshot") return this.#shouldSendSnapshot(node, message);
    if (message.type !== "Append" || !isProbe(node, message)) return true;
    if (this.#parts.hasTransfer(to) || repeatsRejected(message, this.#lastReceived)) return false;
    if (payloadSize(message.entries) <= MAX_SMALL_BYTES) return true;
    const probing = afterProbe(node, O.fromNullable(this.#probes.get(to)), message, this.#ticks);
    if (O.isSome(probing)) this.#probes.set(to, probing.value);
    return O.isSome(probing);
  }

  /** The indexes after which followers still need the log. */
  neededIndexes(node: Node): readonly number[] {
    return [...this.#transfers].flatMap(([peer, transfer]) => neededBy(node, peer, transfer));
  }

  received(message: PeerMessage): void {
    this.#lastReceived = message;
    if (message.type === "HeartbeatResponse" && this.#transfers.has(message.from)) this.#answering.add(message.from);
  }

  tick(node: Node): void {
    this.#ticks++;
    for (const [peer, transfer] of this.#transfers) {
      // The wait for an acknowledgement begins only when the last part has arrived (PART-7).
      if (this.#parts.hasTransfer(peer)) continue;
      this.#transfers.set(peer, afterTick(node, transfer, this.#answering.has(peer)));
    }
    this.#answering.clear();
    for (const [peer, probing] of this.#probes) {
      // Parts are acknowledged, so a probe in parts will arrive. The follower then needs time to store it.
      if (this.#parts.hasTransfer(peer)) {
        this.#probes.set(peer, { ...probing, repeatAt: this.#ticks + node.options.electionTick });
      }
    }
  }

  /** Call after each turn. Ends the transfers that are over, and passes each new outcome of a snapshot to `report`. */
  review(node: Node, report: (status: SnapshotStatus) => void): void {
    const received = this.#lastReceived;
    this.#lastReceived = null;
    for (const [peer, transfer] of this.#transfers) {
      const status = statusOf(node, peer, transfer);
      if (status === "Over") this.#transfers.delete(peer);
      if (status === "Acknowledged" && transfer.copies > 0) this.#transfers.set(peer, { ...transfer, copies: 0 });

      const sentAt = this.#unreported.get(peer);
      if (sentAt === undefined) continue;
      const isInFlight = status === "InFlight";
      const arrived = isInFlight ? shouldAsk(peer, transfer, received) : status !== "Lost";
      // An outcome that is still unknown after an election timeout counts as a failure.
      const mayStillArrive = isInFlight && this.#ticks < sentAt + node.options.electionTick;
      if (!arrived && mayStillArrive) continue;
      this.#unreported.delete(peer);
      report({ type: "SnapshotStatus", peer, arrived });
    }
  }

  #shouldSendSnapshot(node: Node, { snapshot, to }: InstallSnapshot): boolean {
    this.#unreported.set(to, this.#ticks);
    const known = O.fromNullable(this.#transfers.get(to));
    const isRejected = this.#lastReceived?.type === "AppendResponse" && this.#lastReceived.from === to;
    const before = isRejected ? O.map(afterRejection)(known) : known;
    const sent = afterSnapshot(node, before, snapshot);
    const after = O.isSome(sent) ? sent : before;
    if (O.isSome(after)) this.#transfers.set(to, after.value);
    return O.isSome(sent);
  }
}

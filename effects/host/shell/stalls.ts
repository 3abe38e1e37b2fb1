// Warns of a *stall*: a peer answers, but never acknowledges what this node sends it, as behind a proxy that limits the size of
// requests. core/host/stalls.ts decides when. This class collects the observations, and words the warning.
import type { NodeId } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { progressOf } from "../../../core/host/catch_up.ts";
import type { BatchRequest } from "../../../core/host/forwarding/protocol.ts";
import { NO_STALL, observe, type Stall } from "../../../core/host/stalls.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Progress } from "../../../core/progress.ts";
import { reasonOf } from "../../base/reason.ts";
import type { Network } from "./network.ts";
import type { Settings, Warn } from "./settings.ts";

const CAUSES =
  "The likely causes are a network that drops such messages or limits their size (set or lower maxMessageBytes), " +
  "or, on that node, a slow disk or a lost storage.";
/** A leader confirms a read only after it has committed an entry of its term. */
const READ_CAUSES =
  "That leader may still be waiting for a majority, for example while this node catches up from a snapshot. " +
  "Otherwise the likely causes are a network that drops such messages, or a slow disk on a majority of the voters.";

export class Stalls {
  readonly #settings: Settings;
  readonly #network: Network;
  readonly #warn: Warn;
  /** A leader has one for each peer, and a follower one for each type of batch. */
  readonly #stalls = new Map<NodeId | BatchRequest["type"], Stall>();
  /** The tick of each member's last message. */
  readonly #heardAt = new Map<NodeId, number>();
  /** The last message with entries or a snapshot, for each peer that is behind. */
  readonly #lastSent = new Map<NodeId, PeerMessage>();
  #ticks = 0;

  constructor(settings: Settings, network: Network, warn: Warn) {
    this.#settings = settings;
    this.#network = network;
    this.#warn = warn;
  }

  heardFrom({ configuration }: Node, peer: NodeId): void {
    if (configuration.members.includes(peer)) this.#heardAt.set(peer, this.#ticks);
  }

  get ticks(): number {
    return this.#ticks;
  }

  /** Whether `peer` has answered one of a leader's last two heartbeats. */
  isAnswering(peer: NodeId): boolean {
    return this.#ticks - (this.#heardAt.get(peer) ?? -Infinity) <= 2 * this.#settings.raft.heartbeatTick;
  }

  sent(node: Node, message: PeerMessage): void {
    if (message.type === "InstallSnapshot") this.#lastSent.set(message.to, message);
    if (message.type !== "Append") return;
    const last = this.#lastSent.get(message.to);
    // An empty append counts only if it is all that the peer rejects.
    if (last !== undefined && message.entries.length === 0) return;
    // An append may only ask whether the snapshot has arrived.
    const awaitsSnapshot = last?.type === "InstallSnapshot" &&
      O.exists(({ match }: Progress) => match < last.snapshot.index)(progressOf(node, message.to));
    if (!awaitsSnapshot) this.#lastSent.set(message.to, message);
  }

  tick(node: Node): void {
    this.#ticks++;
    for (const [peer, message] of this.#lastSent) {
      const progress = O.toUndefined(progressOf(node, peer));
      if (progress !== undefined && (progress.match < node.log.lastIndex || progress.state === "probe")) {
        this.observe(peer, progress.match, message);
      } else {
        this.#lastSent.delete(peer);
        this.#stalls.delete(peer);
      }
    }
  }

  /** Call at each tick while `message` is unacknowledged. `progress` must change with each acknowledgement. */
  observe(key: NodeId | BatchRequest["type"], progress: number, message: PeerMessage | BatchRequest): void {
    const { to, type } = message;
    const network = this.#network;
    const [stall, shouldWarn] = observe(this.#stalls.get(key) ?? NO_STALL, {
      progress,
      silentTicks: this.#ticks - (this.#heardAt.get(to) ?? -Infinity),
      arePartsMoving: network.parts.isMoving(to),
      isWholeSnapshot: type === "InstallSnapshot" && !network.parts.hasTransfer(to),
    }, this.#settings.raft);
    this.#stalls.set(key, stall);
    // An error from before the stall would mislead.
    if (stall.ticks === 0) network.errors.delete(to);
    if (!shouldWarn) return;
    const error = network.errors.has(to) ? ` The last error of send was: ${reasonOf(network.errors.get(to))}` : "";
    const causes = type === "ReadBatch" ? READ_CAUSES : CAUSES;
    this.#warn(
      `hears from node ${to}, but its ${type} of ${network.sizeOf(message)} bytes as JSON stays unacknowledged. ` +
        `${causes}${error}`,
    );
  }
}

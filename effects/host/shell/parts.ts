// Sends a message that exceeds `maxMessageBytes` in parts, and reassembles those that arrive. The protocol is a pair of reducers in
// core/host/parts. This class holds their states, one sender for each peer and one receiver, and carries out their effects.
import type { NodeId } from "../../../core/entry.ts";
import type { PartMessage } from "../../../core/host/parts/protocol.ts";
import { type PartReceiver, stepPartReceiver } from "../../../core/host/parts/receiver.ts";
import {
  isMoving,
  newPartSender,
  type PartSender,
  type PartSenderInput,
  receiversOf,
  stepPartSender,
} from "../../../core/host/parts/sender.ts";
import type { Node } from "../../../core/node.ts";
import { randomName, systemRandom } from "../../base/random/random.ts";
import type { Settings } from "./settings.ts";

export class Parts {
  readonly #settings: Settings;
  readonly #transmit: (to: NodeId, json: unknown) => unknown;
  readonly #senders = new Map<NodeId, PartSender>();
  readonly #node: () => Node;
  #receiver: PartReceiver = [];

  constructor(settings: Settings, node: () => Node, transmit: (to: NodeId, json: unknown) => unknown) {
    this.#settings = settings;
    this.#node = node;
    this.#transmit = transmit;
  }

  /** Whether a message to this peer is being sent in parts. */
  hasTransfer(to: NodeId): boolean {
    return Boolean(this.#senders.get(to)?.transfer);
  }

  /** Whether that transfer is making progress. */
  isMoving(to: NodeId): boolean {
    const sender = this.#senders.get(to);
    return sender !== undefined && isMoving(sender);
  }

  send(to: NodeId, json: string): void {
    if (!this.#senders.has(to)) {
      const { id: from, maxMessageBytes, raft: { electionTick } } = this.#settings;
      // Not from the host's `random`, whose seed would give a restarted node the same id.
      const header = { from, to, sender: randomName(systemRandom, 12), number: 0 };
      this.#senders.set(to, newPartSender({ header, maxMessageBytes, electionTick }, receiversOf(this.#node())));
    }
    this.#stepSender(to, { type: "Message", json });
  }

  /** Passes the text of a transfer that is now complete to `deliver`. */
  receive(message: PartMessage, deliver: (json: string) => void): void {
    if (message.type === "PartResponse") return this.#stepSender(message.from, message);
    const [receiver, outbox] = stepPartReceiver(this.#receiver, message);
    this.#receiver = receiver;
    for (const effect of outbox) {
      if (effect.type === "Deliver") deliver(effect.json);
      else this.#transmit(effect.to, effect);
    }
  }

  tick(): void {
    [this.#receiver] = stepPartReceiver(this.#receiver, {
      type: "Tick",
      electionTick: this.#settings.raft.electionTick,
    });
    const receivers = receiversOf(this.#node());
    for (const to of this.#senders.keys()) this.#stepSender(to, { type: "Tick", receivers });
  }

  cancel(): void {
    for (const to of this.#senders.keys()) this.#stepSender(to, { type: "Cancel" });
  }

  #stepSender(to: NodeId, input: PartSenderInput): void {
    const before = this.#senders.get(to);
    if (before === undefined) return;
    const [sender, outbox] = stepPartSender(before, input);
    this.#senders.set(to, sender);
    for (const effect of outbox) this.#transmit(to, effect.type === "Whole" ? JSON.parse(effect.json) : effect);
  }
}

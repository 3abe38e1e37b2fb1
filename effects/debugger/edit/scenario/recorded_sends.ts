// Matches each message that arrived in a recorded run to the action that sent it, for `build_scenario.ts`. Messages have no
// ids, so they are matched by content. `waitsFor` is the write that must be durable before a message may leave.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, Persisted } from "../../../../core/message.ts";
import { differencesOf } from "../../../describe/difference.ts";
import { isSelfAddressed } from "../../../../core/message_origin.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { dataDigestOf } from "../../../logs/mod.ts";
import { MessageKeys } from "../../../wire/message_keys.ts";
import type { SentMessage } from "../forked_node.ts";
import { linkOf } from "./scenario.ts";

interface RecordedSend extends SentMessage {
  /** The name by which a delivery in the scenario refers to this message. */
  readonly key: string;
  /** The id of the action that sent it. */
  readonly action: number;
}

interface SendMatch {
  readonly send: RecordedSend;
  /** Whether the message that arrived differs from the one that was sent. */
  readonly isAltered: boolean;
  /** Whether it is a node's message to itself, and a later one has already arrived. */
  readonly isOvertaken: boolean;
}

export class RecordedSends {
  readonly #keys = new MessageKeys();
  /** By the hash of their content, the sends that a later delivery may belong to, oldest first. */
  readonly #byHash = new Map<number, RecordedSend[]>();
  readonly #latestByLink = new Map<string, RecordedSend>();
  /** By link, the latest action whose message to its own node has arrived. */
  readonly #reported = new Map<string, number>();

  add(from: NodeId, send: RecordedSend): void {
    this.#latestByLink.set(linkOf(from, send.message), send);
    const hash = this.#keys.hashOf(send.message, from);
    // Of equal messages that leave at once, such as heartbeats, the latest is the one that arrives.
    if (send.waitsFor === null) this.#byHash.set(hash, [send]);
    else pushTo(this.#byHash, hash, send);
  }

  /** Matches an arrival to an equal send, or else to the latest send on its link. Returns null if the link has had none. */
  receive(from: NodeId, message: PeerMessage | Persisted): SendMatch | null {
    const link = linkOf(from, message);
    const equalSend = this.#takeEqual(this.#keys.hashOf(message, from));
    const send = equalSend ?? this.#latestByLink.get(link);
    if (send === undefined) return null;
    const isOvertaken = isSelfAddressed(message) && send.action < (this.#reported.get(link) ?? 0);
    if (isSelfAddressed(message) && !isOvertaken) this.#reported.set(link, send.action);
    return { send, isAltered: equalSend === undefined || !hasSameData(send.message, message), isOvertaken };
  }

  /** The oldest send that has not arrived and that no crash has cancelled. A duplicate belongs to the last one. */
  #takeEqual(hash: number): RecordedSend | undefined {
    const sends = this.#byHash.get(hash) ?? [];
    while (sends.length > 1 && isCancelled(sends[0])) sends.shift();
    return sends.length > 1 ? sends.shift() : sends.at(0);
  }
}

function isCancelled({ message, waitsFor }: RecordedSend): boolean {
  if (waitsFor === null) return false;
  return waitsFor.isLost || (isSelfAddressed(message) && waitsFor.process.hasCrashed);
}

/** The hash of a message leaves out the data of entries and snapshots. */
function hasSameData(sent: PeerMessage | Persisted, received: PeerMessage | Persisted): boolean {
  if (sent.type === "Append" && received.type === "Append") return dataDigestOf(sent) === dataDigestOf(received);
  return sent.type !== "InstallSnapshot" || differencesOf(sent, received).length === 0;
}

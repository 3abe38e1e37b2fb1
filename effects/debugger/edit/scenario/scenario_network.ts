// The messages in flight while a scenario is played (`play_scenario.ts`). A link is the sender, the receiver and the type of
// a message. After an edit, a delivery's message may no longer be sent, and another one on its link may stand in for it.
import type { NodeId } from "../../../../core/entry.ts";
import { isSelfAddressed } from "../../../../core/message_origin.ts";
import type { SentMessage } from "../forked_node.ts";
import { type Action, type Delivery, linkOf } from "./scenario.ts";

/** A message that the played run has sent. */
export interface Envelope extends SentMessage {
  /** Identifies the message in every edit of the scenario (see `Outputs`). */
  readonly key: string;
  readonly from: NodeId;
  /** The id of the action that sent it. */
  readonly action: number;
}

export class ScenarioNetwork {
  /** By key, the messages that a delivery of the scenario refers to. Null until they are sent. */
  readonly #awaited = new Map<string, Envelope | null>();
  /** By link, the latest message that no delivery refers to. A delivery whose own message is no longer sent takes it. */
  readonly #unclaimed = new Map<string, Envelope>();
  /** By link, the latest action whose message to its own node has arrived. */
  readonly #reported = new Map<string, number>();

  constructor(actions: readonly Action[]) {
    for (const action of actions) if (action.type === "delivery") this.#awaited.set(action.cause, null);
  }

  send(envelope: Envelope): void {
    if (this.#awaited.has(envelope.key)) this.#awaited.set(envelope.key, envelope);
    else this.#unclaimed.set(linkOf(envelope.from, envelope.message), envelope);
  }

  /** Returns the message of `delivery` or a substitute. Returns null if neither is in flight. */
  receive(receiver: NodeId, delivery: Delivery): Envelope | null {
    const { cause, isOvertaken, message } = delivery;
    const link = linkOf("from" in message ? message.from : receiver, message);
    const substitute = this.#unclaimed.get(link);
    const envelope = [this.#awaited.get(cause), substitute].find((sent) =>
      sent && this.#isInFlight(sent, delivery, link)
    );
    if (!envelope) return null;

    if (substitute !== undefined && substitute.action <= envelope.action) this.#unclaimed.delete(link);
    if (isSelfAddressed(message) && !isOvertaken) this.#reported.set(link, envelope.action);
    return envelope;
  }

  #isInFlight({ action, waitsFor }: Envelope, { isOvertaken, message }: Delivery, link: string): boolean {
    if (waitsFor?.isLost) return false;
    if (!isSelfAddressed(message)) return true;
    // A node's messages to itself die with its process, and arrive in order unless they were reordered in the recording.
    if (waitsFor?.process.hasCrashed) return false;
    return isOvertaken || action >= (this.#reported.get(link) ?? 0);
  }
}

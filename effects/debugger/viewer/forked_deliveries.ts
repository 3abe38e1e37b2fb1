// Pairs the sends of a fork with their receipts, because a fork lists only steps. The fork shares the steps up to its fork
// point with the `base` timeline, and the added steps are numbered from there on.
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { ForkedStep, ForkedTimeline } from "../edit/fork_timeline.ts";
import { messageKey } from "../edit/forked_network.ts";
import type { Delivery, Timeline } from "../timeline/timeline.ts";
import { forEachSent } from "../../../core/message_origin.ts";
import { pushTo } from "../../base/collections/push_to.ts";

/** A forked step that has a message. A restart is merged into the node's next step. */
export type AddedStep = ForkedStep & { readonly message: Message };

/** A message that a step after the fork point has sent. */
interface Send {
  readonly message: PeerMessage;
  readonly step: number;
  /** The step that has received it, once that is known. */
  received: number | null;
}

export class ForkedDeliveries {
  readonly #base: Timeline;
  readonly #forkPoint: number;
  readonly #steps: readonly AddedStep[];
  /** Maps a recorded step's number to its number in the fork. */
  readonly #numbersInFork = new Map<number, number>();
  /** By the key of a message, the last step after which the network loses it. Null unless the log states its losses. */
  readonly #lastLosses: ReadonlyMap<string, number> | null;
  /** For each added step, the step that sent its message, and the messages that it sends itself. */
  readonly #causes: (number | null)[] = [];
  readonly #sends: (readonly Send[])[] = [];

  /** `steps` are the steps that follow the fork point. */
  constructor(base: Timeline, { at, disruptions }: ForkedTimeline, steps: readonly AddedStep[]) {
    this.#base = base;
    this.#forkPoint = at;
    this.#steps = steps;
    const losses = disruptions?.filter((disruption) => disruption.type === "loss");
    this.#lastLosses = losses === undefined
      ? null
      : new Map(losses.map(({ after, message }) => [messageKey(message), after]));
    for (const [i, { recorded }] of steps.entries()) {
      if (recorded !== null) this.#numbersInFork.set(recorded, at + i + 1);
    }
    this.#pairMessages();
  }

  /** The step that sent the message of an added step, or null if no node sent it. */
  causeOf(number: number): number | null {
    return this.#causes[this.#positionOf(number)];
  }

  /** What happens to each message of an added step. */
  sentIn(number: number): Delivery[] {
    return this.#sends[this.#positionOf(number)].map(({ message, received }) => {
      const fate = received === null ? this.#outcomeOfUnreceived(number, message) : "received";
      return { message, to: message.to, fate, received, duplicates: [] };
    });
  }

  /** What happens in the fork to a message that was sent up to the fork point. */
  inFork(delivery: Delivery): Delivery {
    if (delivery.received === null || delivery.received <= this.#forkPoint) return delivery;
    const received = this.#numbersInFork.get(delivery.received) ?? null;
    return { ...delivery, received, fate: received === null ? "lost" : delivery.fate, duplicates: [] };
  }

  #positionOf(number: number): number {
    return number - this.#forkPoint - 1;
  }

  #pairMessages(): void {
    const sendsByKey = new Map<string, Send[]>();
    for (const [i, step] of this.#steps.entries()) {
      const number = this.#forkPoint + i + 1;
      this.#causes.push(this.#matchReceipt(step, number, sendsByKey));
      const sends = sendsOf(step.outbox, number);
      this.#sends.push(sends);
      for (const send of sends) pushTo(sendsByKey, messageKey(send.message), send);
    }
  }

  /** Returns the recorded sender step if it still sends the message, otherwise the first step that sent an equal one. */
  #matchReceipt(step: AddedStep, number: number, sendsByKey: ReadonlyMap<string, readonly Send[]>): number | null {
    const { message } = step;
    const recordedCause = this.#recordedCause(step);
    if (message.type === "Persisted") return recordedCause;
    if (!isPeerMessage(message)) return null;
    if (recordedCause !== null && recordedCause <= this.#forkPoint) return recordedCause;
    const unreceived = sendsByKey.get(messageKey(message))?.filter(({ received }) => received === null) ?? [];
    const send = unreceived.find(({ step }) => step === recordedCause) ?? unreceived.at(0);
    if (send === undefined) return null;
    send.received = number;
    return send.step;
  }

  /** The number, in the fork, of a recorded step's cause. */
  #recordedCause({ recorded }: AddedStep): number | null {
    const cause = recorded === null ? 0 : this.#base.columns.cause[recorded - 1];
    if (cause === 0) return null;
    return cause <= this.#forkPoint ? cause : this.#numbersInFork.get(cause) ?? null;
  }

  #outcomeOfUnreceived(number: number, message: PeerMessage): "lost" | "unknown" {
    if (!this.#base.nodes.includes(message.to)) return "unknown";
    const isLost = this.#lastLosses === null
      ? !this.#isSuperseded(number, message)
      : (this.#lastLosses.get(messageKey(message)) ?? 0) >= number;
    return isLost ? "lost" : "unknown";
  }

  /** A fork omits the empty appends that the recorded host has omitted. */
  #isSuperseded(number: number, message: PeerMessage): boolean {
    const { recorded } = this.#steps[this.#positionOf(number)];
    if (recorded === null || message.type !== "Append" || message.entries.length > 0) return false;
    return this.#base.step(recorded).deliveries.some(({ isSuperseded, to }) => isSuperseded && to === message.to);
  }
}

function sendsOf(outbox: Outbox, step: number): readonly Send[] {
  const sends: Send[] = [];
  forEachSent(outbox, (message) => {
    if (message.type !== "Persisted") sends.push({ message, step, received: null });
  });
  return sends;
}

/** Whether it is a peer message, including a node's acknowledgement to itself. */
function isPeerMessage(message: Message): message is PeerMessage {
  return "from" in message;
}

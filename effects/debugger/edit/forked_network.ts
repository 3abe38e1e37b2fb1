// Decides which of a fork's messages arrive, and when, by imitating the recorded network.
//
// Time is counted in the numbers of recorded steps. A message that the recording also sent arrives in the same recorded
// step, or is lost as it was then. A new message gets the delay or the loss of the nearest recorded one on its link.
import type { Message, PeerMessage } from "../../../core/message.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { toBase64 } from "../../base/bytes.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { encode, writeMessage } from "../../wire/mod.ts";
import type { Delivery, Timeline, TimelineStep } from "../timeline/timeline.ts";

/** The number of steps before the fork from which message delays are sampled. */
const DELAY_SAMPLE_STEPS = 2_000;

/** A message that was sent in the recording. */
interface RecordedSend {
  readonly sentIn: number;
  /** The steps that received the message. Empty if it was lost. */
  readonly receivedIn: readonly number[];
  /** The step in which the receiver's host ignored the message, if it did. */
  readonly ignoredIn: number | undefined;
}

export class ForkedNetwork {
  readonly #forkPoint: number;
  /** The recorded sends that the fork has not repeated yet, by content, oldest first. */
  readonly #expected = new Map<string, RecordedSend[]>();
  /** The recorded sends that new messages imitate, by link, oldest first. */
  readonly #models = new Map<string, RecordedSend[]>();
  /** The recorded steps whose message the fork has sent as well. */
  readonly #repeated = new Set<number>();
  /** By link and type, the latest message of the fork for which no arrival is scheduled. */
  readonly #undelivered = new Map<string, PeerMessage>();

  /** `forkPoint` is the last step before the fork. */
  constructor(timeline: Timeline, forkPoint: number) {
    this.#forkPoint = forkPoint;
    const statesLosses = timeline.disruptions !== undefined;
    /** By link and type, the latest send that has no receipt. */
    const unreceived = new Map<string, RecordedSend>();
    for (let number = Math.max(1, forkPoint - DELAY_SAMPLE_STEPS); number <= timeline.length; number++) {
      const { cause, deliveries, message } = timeline.step(number);
      if (cause === null && isFromPeer(message)) this.#forgetLoss(linkOf(message), unreceived.get(kindOf(message)));
      for (const delivery of deliveries) {
        const send = this.#addRecorded(delivery, number, { statesLosses });
        if (send?.receivedIn.length === 0 && isFromPeer(delivery.message)) {
          unreceived.set(kindOf(delivery.message), send);
        }
      }
    }
  }

  /**
   * Takes a message that the fork sends at the time `now`, and returns the times at which the caller must deliver it.
   * There are none if the message is lost, or if a recorded step will deliver it.
   */
  send(message: PeerMessage, now: number): readonly number[] {
    const recorded = this.#expected.get(messageKey(message))?.shift();
    if (recorded === undefined) return this.#sendNew(message, now);
    const { ignoredIn, receivedIn, sentIn } = recorded;
    if (ignoredIn !== undefined) this.#repeated.add(ignoredIn);
    else if (receivedIn.length === 0) this.#undelivered.set(kindOf(message), message);
    for (const step of receivedIn) if (step > now) this.#repeated.add(step);
    // The fork may send the message after the step that received it in the recording. It then keeps its delay.
    return receivedIn.filter((step) => step <= now).map((step) => now + step - sentIn);
  }

  /** Whether the message of a recorded step was sent before the fork, or by the fork. */
  hasSent({ cause, number }: TimelineStep): boolean {
    return (cause !== null && cause <= this.#forkPoint) || this.#repeated.has(number);
  }

  /** Removes and returns the fork's undelivered message with the sender, receiver and type of `recorded`, or null. */
  takeCounterpart(recorded: PeerMessage): PeerMessage | null {
    const message = this.#undelivered.get(kindOf(recorded)) ?? null;
    this.#undelivered.delete(kindOf(recorded));
    return message;
  }

  /** Another implementation's message has arrived in place of `send`, so the link has lost nothing. */
  #forgetLoss(link: string, send: RecordedSend | undefined): void {
    const models = this.#models.get(link) ?? [];
    const position = send === undefined ? -1 : models.lastIndexOf(send);
    if (position >= 0) models.splice(position, 1);
  }

  #addRecorded(
    delivery: Delivery,
    sentIn: number,
    { statesLosses }: { readonly statesLosses: boolean },
  ): RecordedSend | null {
    const { duplicates, fate, ignored, isSuperseded, message, received } = delivery;
    const hasKnownOutcome = fate !== "unknown" || isSuperseded;
    if (!isFromPeer(message) || !hasKnownOutcome) return null;
    const send = { sentIn, receivedIn: received === null ? [] : [received, ...duplicates], ignoredIn: ignored?.step };
    // If the log states its disruptions, they alone decide which new messages are lost.
    const isModel = !isSuperseded && (received !== null || !statesLosses);
    if (isModel) pushTo(this.#models, linkOf(message), send);
    if (sentIn > this.#forkPoint) pushTo(this.#expected, messageKey(message), send);
    return send;
  }

  /** Imitates the recorded send on the same link that is nearest in time. */
  #sendNew(message: PeerMessage, now: number): readonly number[] {
    let nearest: RecordedSend | null = null;
    for (const send of this.#models.get(linkOf(message)) ?? []) {
      if (nearest === null || Math.abs(send.sentIn - now) < Math.abs(nearest.sentIn - now)) nearest = send;
    }
    if (nearest === null) return [now + 1];
    if (nearest.receivedIn.length > 0) return [now + Math.max(1, nearest.receivedIn[0] - nearest.sentIn)];
    this.#undelivered.set(kindOf(message), message);
    return [];
  }
}

/** A map key that is equal for equal messages. */
export function messageKey(message: Message): string {
  return toBase64(encode(message, writeMessage));
}

function linkOf({ from, to }: PeerMessage): string {
  return `${from} ${to}`;
}

function kindOf(message: PeerMessage): string {
  return `${linkOf(message)} ${message.type}`;
}

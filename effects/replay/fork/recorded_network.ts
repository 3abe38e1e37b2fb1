/**
 * The recorded network's behavior, which a fork imitates when delivering its own messages.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import { isFromPeer, isSelfAddressed } from "../run/message_origin.ts";
import { messageKey } from "./forked_node.ts";
import { pushTo } from "../timeline/push_to.ts";
import type { Timeline, TimelineStep } from "../timeline/timeline.ts";

/** A message that was sent in the recording. */
interface RecordedSend {
  /** The sending step. */
  readonly at: number;
  /** The receiving steps; empty if the message was lost. */
  readonly received: readonly number[];
}

/** The number of steps before the fork from which message delays are sampled. */
const DELAY_SAMPLE_STEPS = 2_000;

/** The recorded message deliveries after the fork point. */
export class RecordedNetwork {
  readonly #timeline: Timeline;
  readonly #at: number;
  /** Recorded receipts whose message the fork has also sent. */
  readonly #arriving = new Set<number>();
  /** Recorded sends that the fork has not repeated yet, by sender and content, oldest first. */
  readonly #expected = new Map<string, RecordedSend[]>();
  /** The recorded sends on each link, oldest first. */
  readonly #sendsByLink = new Map<string, RecordedSend[]>();

  /** `at` is the last step before the fork. */
  constructor(timeline: Timeline, at: number) {
    this.#timeline = timeline;
    this.#at = at;
    for (let number = Math.max(1, at - DELAY_SAMPLE_STEPS); number <= timeline.length; number++) {
      this.#take(timeline.step(number));
    }
  }

  /** Whether the fork has sent the message of a recorded step as well. */
  arrives({ cause, number }: TimelineStep): boolean {
    return cause === null || cause <= this.#at || this.#arriving.has(number);
  }

  /**
   * Schedules a message that the fork sends at recorded step `now`. Returns the steps before which to deliver it. The
   * result is empty if the message is lost, or if a recorded step delivers it.
   */
  send(from: NodeId, message: PeerMessage, now: number): readonly number[] {
    const [sent] = this.#expected.get(`${from} ${messageKey(message)}`)?.splice(0, 1) ?? [];
    if (sent === undefined) return this.#imitateNearestSend(from, message.to, now);
    const delays: number[] = [];
    for (const received of sent.received) {
      if (received > now) this.#arriving.add(received);
      else delays.push(now + received - sent.at); // the fork sent it later than the recording did
    }
    return delays;
  }

  /** The disk completions recorded after step `besides` for writes that the node issued up to step `last`. */
  unreported(node: NodeId, last: number, besides: number): readonly Message[] {
    const messages: Message[] = [];
    const position = this.#timeline.nodes.indexOf(node);
    const { cause, node: nodes } = this.#timeline.columns;
    const run = this.#timeline.runs.findLast((one) => one.node === node && one.first > 0 && one.first <= besides);
    for (let number = besides + 1; number <= (run?.last ?? 0); number++) {
      if (nodes[number - 1] !== position || cause[number - 1] === 0 || cause[number - 1] > last) continue;
      const { message } = this.#timeline.step(number);
      if (isSelfAddressed(message)) messages.push(message);
    }
    return messages;
  }

  #take({ deliveries, node, number }: TimelineStep): void {
    for (const { duplicates, fate, message, received, to } of deliveries) {
      if (!isFromPeer(message) || fate === "unknown") continue;
      const sent: RecordedSend = { at: number, received: received === null ? [] : [received, ...duplicates] };
      pushTo(this.#sendsByLink, `${node} ${to}`, sent);
      if (number > this.#at) pushTo(this.#expected, `${node} ${messageKey(message)}`, sent);
    }
  }

  /**
   * Copies the delay or loss of the nearest recorded message on the same link. Without one, delivers at the next step.
   */
  #imitateNearestSend(from: NodeId, to: NodeId, now: number): readonly number[] {
    let nearest: RecordedSend | null = null;
    for (const sent of this.#sendsByLink.get(`${from} ${to}`) ?? []) {
      if (nearest === null || Math.abs(sent.at - now) < Math.abs(nearest.at - now)) nearest = sent;
    }
    if (nearest === null) return [now + 1];
    const [first] = nearest.received;
    return first === undefined ? [] : [now + Math.max(1, first - nearest.at)];
  }
}

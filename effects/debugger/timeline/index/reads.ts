// Traces a ReadIndex request: its forwarding, the heartbeat round that confirms leadership, and the resulting read
// index.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { ForwardedReadIndex, Message, ReadIndex, ReadIndexResponse } from "../../../../core/message.ts";
import type { Node, ReadRequest } from "../../../../core/node.ts";
import type { Effect, RejectReason } from "../../../../core/outbox.ts";
import { equalBytes } from "../../../base/bytes.ts";
import type { Timeline } from "../timeline.ts";
import { firstStepOf, type RouteEnd, type Submission, submissionOf, traceRoutes } from "./requests.ts";
import { findLaterStep } from "./runs.ts";
import { findStep } from "./steps.ts";
import { type SentDelivery, sentIn } from "./step_contents.ts";

export interface ReadHistory extends Submission {
  /** One outcome, or several if the network duplicated a forwarding message. */
  readonly ends: readonly ReadOutcome[];
}

/** The outcome of a read, and its route. */
export interface ReadOutcome extends RouteEnd {
  /** Whether the leader deferred the read until it had committed an entry of its term (§8). */
  readonly held: boolean;
  /** The step that started the heartbeat round; null if there was none. */
  readonly round: number | null;
  /** The heartbeats sent for this read, in order. */
  readonly heartbeats: readonly SentDelivery[];
  /** The heartbeat responses that the leader received. */
  readonly confirmed: readonly { readonly from: NodeId; readonly step: number }[];
  /** The step that answered the read, and the read index. */
  readonly answered: { readonly step: number; readonly index: number } | null;
  /** The step that rejected the read, and why. */
  readonly rejected: { readonly step: number; readonly reason: RejectReason } | null;
  /** The step in which the leader stepped down while the read was pending. */
  readonly dropped: number | null;
  /** The response to a forwarded read; null for local or unanswered reads. */
  readonly back: SentDelivery | null;
}

export function isRead(message: Message): message is ReadIndex | ForwardedReadIndex {
  return message.type === "ReadIndex" || message.type === "ForwardedReadIndex";
}

/** The history of the read whose request or response arrived in step `number`; null for other steps. */
export function readAt(timeline: Timeline, number: number): ReadHistory | null {
  const request = readRequestStep(timeline, number);
  if (request === null) return null;
  const first = timeline.step(firstStepOf(timeline, request, "ForwardedReadIndex"));
  const { message } = first;
  if (!isRead(message)) return null;
  const ends = traceRoutes(timeline, first.number, "ForwardedReadIndex").map((end) =>
    end.lost === null ? new ReadTracker(timeline, end, message).follow() : { ...end, ...NO_OUTCOME }
  );
  return { ...submissionOf(first), ends };
}

/** The step of the read request that step `number` received or got the response to. */
function readRequestStep(timeline: Timeline, number: number): number | null {
  const { message, node, run } = timeline.step(number);
  if (isRead(message)) return number;
  if (message.type !== "ReadIndexResponse") return null;
  return findStep(timeline, { node, types: ["ReadIndex"], last: number, backwards: true }, (earlier) => {
    const { message: asked, run: earlierRun } = timeline.step(earlier);
    return asked.type === "ReadIndex" && earlierRun === run && equalBytes(asked.context, message.context);
  });
}

const NO_OUTCOME: Omit<ReadOutcome, keyof RouteEnd> = {
  held: false,
  round: null,
  heartbeats: [],
  confirmed: [],
  answered: null,
  rejected: null,
  dropped: null,
  back: null,
};

/** Follows a read through the leader's steps. */
class ReadTracker {
  readonly #timeline: Timeline;
  readonly #request: ReadRequest;
  /** The read's sequence number in the leader's term; null until it is assigned. */
  #position: number | null = null;
  #outcome: { -readonly [K in keyof ReadOutcome]: ReadOutcome[K] };
  readonly #heartbeats: SentDelivery[] = [];
  readonly #confirmed: { from: NodeId; step: number }[] = [];

  constructor(timeline: Timeline, end: RouteEnd, asked: ReadRequest) {
    this.#timeline = timeline;
    const { message } = timeline.step(end.step);
    this.#request = isRead(message) ? message : asked;
    this.#outcome = { ...end, ...NO_OUTCOME, heartbeats: this.#heartbeats, confirmed: this.#confirmed };
  }

  follow(): ReadOutcome {
    findLaterStep(this.#timeline, this.#outcome.step, (step) => this.#processStep(step));
    return this.#outcome;
  }

  /** Processes step `number` and returns whether the read's outcome is final. */
  #processStep(number: number): boolean {
    const timeline = this.#timeline;
    const { message, outbox } = timeline.step(number);
    const before = timeline.before(number);
    const after = timeline.after(number);
    if (this.#position === null) this.#noteRoundStart(number, after);
    if (this.#position !== null) this.#noteRound(number, message, before, this.#position);
    for (const effect of outbox) this.#noteEffect(number, effect);

    if (this.#outcome.answered !== null || this.#outcome.rejected !== null) return true;
    if (this.#position === null) return !this.#isHeld(after);
    const stepsDown = before.role === "leader" && after.role !== "leader";
    if (stepsDown) this.#outcome.dropped = number;
    return stepsDown;
  }

  /** Notes whether the leader still holds the read back, or has queued it for a heartbeat round. */
  #noteRoundStart(number: number, after: Node): void {
    this.#outcome.held ||= this.#isHeld(after);
    if (after.role !== "leader") return;
    const { confirmed, pending } = after.own.reads;
    const place = pending.findIndex(({ request }) => this.#isThisRead(request));
    if (place < 0) return;
    this.#position = confirmed + place + 1;
    this.#outcome.round = number;
  }

  /** Notes the heartbeats and the response in this step. One that is for a later read also covers this read. */
  #noteRound(number: number, input: Message, before: Node, position: number): void {
    const covers = (read: O.Option<number>): boolean => O.isSome(read) && read.value >= position;
    for (const delivery of sentIn(this.#timeline.step(number))) {
      if (delivery.message.type === "Heartbeat" && covers(delivery.message.read)) this.#heartbeats.push(delivery);
    }
    if (input.type === "HeartbeatResponse" && input.term === before.term && covers(input.read)) {
      this.#confirmed.push({ from: input.from, step: number });
    }
  }

  #noteEffect(step: number, effect: Effect): void {
    const request = this.#request;
    if (request.type === "ReadIndex") this.#noteLocalAnswer(step, effect, request);
    else this.#noteResponse(step, effect, request);
  }

  #noteLocalAnswer(step: number, effect: Effect, { ticket }: ReadIndex): void {
    if (effect.type === "ReadReady" && effect.ticket === ticket) this.#outcome.answered = { step, index: effect.index };
    if (effect.type === "Rejected" && O.toUndefined(effect.ticket) === ticket) {
      this.#outcome.rejected = { step, reason: effect.reason };
    }
  }

  #noteResponse(step: number, effect: Effect, request: ForwardedReadIndex): void {
    if (effect.type !== "Send" || !isResponseTo(request, effect.message)) return;
    this.#outcome.answered = { step, index: effect.message.index };
    this.#outcome.back = sentIn(this.#timeline.step(step)).find(({ message }) => isResponseTo(request, message)) ??
      null;
  }

  #isHeld({ heldReads }: Node): boolean {
    return heldReads.some((request) => this.#isThisRead(request));
  }

  #isThisRead(other: ReadRequest): boolean {
    const tracked = this.#request;
    if (tracked.type === "ReadIndex") return other.type === "ReadIndex" && other.ticket === tracked.ticket;
    return other.type === "ForwardedReadIndex" && other.from === tracked.from &&
      equalBytes(other.context, tracked.context);
  }
}

function isResponseTo({ context, from }: ForwardedReadIndex, message: Message): message is ReadIndexResponse {
  return message.type === "ReadIndexResponse" && message.to === from && equalBytes(message.context, context);
}

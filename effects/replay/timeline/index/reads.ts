// Traces a ReadIndex request: its forwarding, the heartbeat round that confirms leadership, and the resulting read
// index.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { ForwardedReadIndex, Message, ReadIndex, Ticket } from "../../../../core/message.ts";
import type { Node, ReadRequest } from "../../../../core/node.ts";
import type { Effect, RejectReason } from "../../../../core/outbox.ts";
import { equalBytes } from "../../../runtime/bytes.ts";
import type { Delivery, Timeline } from "../timeline.ts";
import { firstStepOf, type Hop, submitterOf, traceRoutes } from "../../explain/route.ts";

/** The history of one read. */
export interface ReadHistory {
  /** The node on which the read was submitted. */
  readonly node: NodeId;
  /** The step of the submission; null if not recorded. */
  readonly asked: number | null;
  /** The ticket of the submission; null if not recorded. */
  readonly ticket: Ticket | null;
  /** One outcome, or several if the network duplicated a forwarding message. */
  readonly ends: readonly ReadOutcome[];
}

/** The outcome of a read, and its route. */
export interface ReadOutcome {
  /** The forwarding messages, in order. */
  readonly hops: readonly Hop[];
  /** The last step that received the request. */
  readonly step: number;
  /** The node that last received the request. */
  readonly node: NodeId;
  /** The forwarding message that has no recorded receipt, if any. */
  readonly lost: Hop | null;
  /** Whether the leader deferred the read until it had committed an entry of its term (§8). */
  readonly held: boolean;
  /** The step that started the heartbeat round; null if there was none. */
  readonly round: number | null;
  /** The heartbeats sent for this read, in order. */
  readonly heartbeats: readonly SentHeartbeat[];
  /** The heartbeat responses that the leader received. */
  readonly confirmed: readonly { readonly from: NodeId; readonly step: number }[];
  /** The step that answered the read, and the read index. */
  readonly answered: { readonly step: number; readonly index: number } | null;
  /** The step that rejected the read, and why. */
  readonly rejected: { readonly step: number; readonly reason: RejectReason } | null;
  /** The step in which the leader stepped down while the read was pending. */
  readonly dropped: number | null;
  /** The response to a forwarded read; null for local or unanswered reads. */
  readonly back: Delivery | null;
}

/** A heartbeat sent to confirm leadership. */
export interface SentHeartbeat {
  readonly fate: Delivery["fate"];
  readonly ignored?: Delivery["ignored"];
  readonly to: NodeId;
  /** The sending step. */
  readonly sent: number;
  /** The receiving step, or null. */
  readonly received: number | null;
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
  return {
    node: submitterOf(first),
    asked: message.type === "ReadIndex" ? first.number : null,
    ticket: message.type === "ReadIndex" ? message.ticket : null,
    ends: traceRoutes(timeline, first.number, "ForwardedReadIndex").map(({ hops, step }) => {
      const last = hops[hops.length - 1];
      if (last !== undefined && last.received === null) return { ...emptyOutcome(timeline, hops, step), lost: last };
      return new ReadTracker(timeline, hops, step, message).follow();
    }),
  };
}

/** The step of the read request that step `number` received or got the response to. */
function readRequestStep(timeline: Timeline, number: number): number | null {
  const { message, node, run } = timeline.step(number);
  if (isRead(message)) return number;
  if (message.type !== "ReadIndexResponse") return null;
  for (let earlier = number - 1; earlier > 0; earlier--) {
    if (timeline.nodes[timeline.columns.node[earlier - 1]] !== node) continue;
    const { message: asked, run: then } = timeline.step(earlier);
    if (asked.type === "ReadIndex" && then === run && equalBytes(asked.context, message.context)) return earlier;
  }
  return null;
}

function emptyOutcome(timeline: Timeline, hops: readonly Hop[], step: number): ReadOutcome {
  const { node } = timeline.step(step);
  return {
    hops,
    step,
    node,
    lost: null,
    held: false,
    round: null,
    heartbeats: [],
    confirmed: [],
    answered: null,
    rejected: null,
    dropped: null,
    back: null,
  };
}

/** Follows a read through the leader's steps. */
class ReadTracker {
  readonly #timeline: Timeline;
  readonly #request: ReadRequest;
  readonly #first: number;
  /** The read's sequence number in the leader's term; null until it is assigned. */
  #position: number | null = null;
  #end: { -readonly [K in keyof ReadOutcome]: ReadOutcome[K] };
  readonly #heartbeats: SentHeartbeat[] = [];
  readonly #confirmed: { from: NodeId; step: number }[] = [];

  constructor(timeline: Timeline, hops: readonly Hop[], step: number, asked: ReadRequest) {
    this.#timeline = timeline;
    this.#first = step;
    const { message } = timeline.step(step);
    this.#request = isRead(message) ? message : asked;
    this.#end = { ...emptyOutcome(timeline, hops, step), heartbeats: this.#heartbeats, confirmed: this.#confirmed };
  }

  follow(): ReadOutcome {
    const timeline = this.#timeline;
    const { node, run } = timeline.step(this.#first);
    const position = timeline.nodes.indexOf(node);
    for (let number = this.#first; number <= timeline.length; number++) {
      if (timeline.columns.node[number - 1] !== position) continue;
      if (timeline.step(number).run !== run || this.#isOver(number)) break;
    }
    return this.#end;
  }

  /** Processes step `number` and returns whether the read's outcome is final. */
  #isOver(number: number): boolean {
    const timeline = this.#timeline;
    const { message, outbox } = timeline.step(number);
    const [before, after] = [timeline.before(number), timeline.after(number)];
    this.#noteHeartbeats(number, after);
    const answers = message.type === "HeartbeatResponse" && message.term === before.term && O.isSome(message.read);
    if (this.#position !== null && answers && message.read.value >= this.#position) {
      this.#confirmed.push({ from: message.from, step: number });
    }
    for (const effect of outbox) this.#noteEffect(number, effect);
    if (this.#end.answered !== null || this.#end.rejected !== null) return true;
    if (this.#position !== null && before.role === "leader" && after.role !== "leader") this.#end.dropped = number;
    return this.#end.dropped !== null || (this.#position === null && !this.#isHeld(after));
  }

  /** Records the heartbeats that this step sends for the read. */
  #noteHeartbeats(number: number, after: Node): void {
    if (this.#position === null) {
      this.#end.held ||= this.#isHeld(after);
      const place = after.role === "leader"
        ? after.own.reads.pending.findIndex(({ request }) => this.#isThisRead(request))
        : -1;
      if (after.role !== "leader" || place < 0) return;
      this.#position = after.own.reads.confirmed + place + 1;
      this.#end.round = number;
    }
    for (const { fate, ignored, message, received, to } of this.#timeline.step(number).deliveries) {
      if (message.type !== "Heartbeat" || O.isNone(message.read) || message.read.value < this.#position) continue;
      this.#heartbeats.push({ to, sent: number, received, fate, ignored });
    }
  }

  #noteEffect(number: number, effect: Effect): void {
    const request = this.#request;
    if (effect.type === "ReadReady" && request.type === "ReadIndex" && effect.ticket === request.ticket) {
      this.#end.answered = { step: number, index: effect.index };
    } else if (effect.type === "Rejected" && request.type === "ReadIndex" && O.isSome(effect.ticket)) {
      if (effect.ticket.value === request.ticket) this.#end.rejected = { step: number, reason: effect.reason };
    } else if (
      effect.type === "Send" && effect.message.type === "ReadIndexResponse" && request.type === "ForwardedReadIndex"
    ) {
      const { message } = effect;
      if (message.to !== request.from || !equalBytes(message.context, request.context)) return;
      this.#end.answered = { step: number, index: message.index };
      this.#end.back = this.#timeline.step(number).deliveries.find((one) => {
        return one.message.type === "ReadIndexResponse" && one.to === message.to &&
          equalBytes(one.message.context, message.context);
      }) ?? null;
    }
  }

  #isHeld({ heldReads }: Node): boolean {
    return heldReads.some((request) => this.#isThisRead(request));
  }

  #isThisRead(other: ReadRequest): boolean {
    const own = this.#request;
    if (own.type === "ReadIndex") return other.type === "ReadIndex" && other.ticket === own.ticket;
    return other.type === "ForwardedReadIndex" && other.from === own.from && equalBytes(other.context, own.context);
  }
}

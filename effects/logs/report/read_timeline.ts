// Reads a range of a group's events as messages and node events with a logical time, for `group_history.ts`.
//
// The time `at` is the event's position in the group, or its line if `raftfold fuzz` drove the run. A message's trigger
// is the delivery whose handler sent it. `observed` has what `fuzz` saw of each message, and is empty for other logs.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { isResponse, type LoggedMessage, type NodeEvent, type Transit } from "../../checks/mod.ts";
import type { CheckedGroup } from "../check/checked_log.ts";
import { isStart } from "../runs/groups.ts";
import { handlerReplyOf, type LogEvent, messageOf } from "../events/log_event.ts";

/** The events that a history covers, from `start` up to but not including `end`. */
export interface EventRange {
  readonly start: number;
  readonly end: number;
}

/** The observed messages by the line that shows their delivery. */
export type ObservedByLine = ReadonlyMap<number, readonly Transit[]>;

/** What the lines of a range of events show. */
interface Timeline {
  readonly messages: readonly LoggedMessage[];
  readonly nodeEvents: readonly NodeEvent[];
  /** False if some response shares the line of its request, so that the time of its arrival is unknown. */
  readonly hasExactArrivals: boolean;
}

export function readTimeline(
  { driven, events }: CheckedGroup,
  { end, start }: EventRange,
  observed: ObservedByLine,
  indexOffset: number,
): Timeline {
  const reader = new TimelineReader(driven, observed, indexOffset);
  for (let position = start; position < end; position++) reader.take(events.get(position), position);
  return reader;
}

class TimelineReader implements Timeline {
  readonly messages: LoggedMessage[] = [];
  readonly nodeEvents: NodeEvent[] = [];
  hasExactArrivals = true;
  /** The lines of the messages that were sent before their sender's crash, but delivered after it. */
  readonly #linesSentBeforeCrash: ReadonlySet<number>;
  /** The time of the first delivery on each line. */
  readonly #timesByLine = new Map<number | undefined, number>();
  /** The nodes that have sent or received a message. */
  readonly #activeNodes = new Set<NodeId>();

  constructor(
    readonly driven: CheckedGroup["driven"],
    readonly observed: ObservedByLine,
    readonly indexOffset: number,
  ) {
    // The driver writes this fact on the line before the delivery that it describes.
    const facts = driven?.facts.filter(({ kind }) => kind === "sentBeforeCrash") ?? [];
    this.#linesSentBeforeCrash = new Set(facts.map(({ line }) => line + 1));
  }

  take(event: LogEvent, position: number): void {
    const at = this.driven === undefined ? position : event.line;
    const message = messageOf(event);
    if (message === null) this.#takeNodeEvent(event, at);
    else this.#takeMessage(message, event, at);
  }

  #takeNodeEvent(event: LogEvent, at: number): void {
    const { happened, line, node } = event;
    if (happened.kind === "applied") {
      const index = happened.applied.index + this.indexOffset;
      this.nodeEvents.push({ kind: "apply", node: happened.applied.node, line, at, index, isRestart: false });
    } else if (this.#activeNodes.has(node) && showsStart(event)) {
      this.nodeEvents.push({ kind: "crash", node, line, at, index: 0, isRestart: true });
    }
  }

  #takeMessage(message: PeerMessage, event: LogEvent, at: number): void {
    const { causeLine, happened, line, node } = event;
    this.#activeNodes.add(node).add(message.from);
    // A response on the line of an earlier delivery answers that request.
    const requestAt = this.driven === undefined && isResponse(message) ? this.#timesByLine.get(line) : undefined;
    if (requestAt !== undefined) this.hasExactArrivals = false;
    if (happened.kind === "sent") {
      this.messages.push({ message, line, at: Infinity, sentAt: at }); // it is not known to arrive
      return;
    }

    const seen = this.observed.get(line)?.at(0);
    const triggerLine = this.driven?.requests.get(line) ?? causeLine;
    this.messages.push({
      message,
      line,
      at,
      sentAt: seen && Math.floor(seen.sentBy),
      triggerAt: seen?.triggerAt ?? requestAt ?? this.#timesByLine.get(triggerLine),
      reply: handlerReplyOf(event),
      isFromEarlierLife: this.#linesSentBeforeCrash.has(line),
    });
    if (!this.#timesByLine.has(line)) this.#timesByLine.set(line, at);
  }
}

/** Whether the event's node starts. If that node has run before, it must have crashed. */
function showsStart(event: LogEvent): boolean {
  const { happened } = event;
  return isStart(event) || (happened.kind === "state" && !happened.isInferred && !happened.isRepeated);
}

// The record of a run, in which the causes of its failures are searched: what was sent, received and answered, and what
// else happened to the nodes. `transit.ts` has the types of its messages and events.
//
// A time is a position in the log. A message that is sent at time N is sent after event N, and before event N + 1.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { isNewer } from "../safety/leader_logs.ts";
import { endOf, isFromLeader, type LoggedMessage, type NodeEvent, ofType, type Transit } from "./transit.ts";
import { TransitLinker } from "./link_transits.ts";

/** The times later than `after`, up to `by`. */
export interface Span {
  readonly after: number;
  readonly by: number;
}

/** What a history is known to have, so that a condition may argue from an absence. */
export interface Knowledge {
  /** Every delivery since the nodes were empty. */
  readonly hasAllDeliveries: boolean;
  /** Also the messages that were lost. */
  readonly hasAllSends: boolean;
  readonly hasAllCrashes: boolean;
  /** False if a handler logs each response, which may reach its caller much later. */
  readonly hasExactArrivals: boolean;
  /** Whether the log has further responses with a match index, which were taken for debug output. */
  readonly hasSkippedMatches?: boolean;
}

export class History {
  readonly all: readonly Transit[];
  /** The time of the last delivery. */
  readonly end: number;
  readonly #sent: ReadonlyMap<NodeId, readonly Transit[]>;
  readonly #received: ReadonlyMap<NodeId, readonly Transit[]>;
  readonly #events: ReadonlyMap<NodeId, readonly NodeEvent[]>;

  /** Both lists are in the order of their times, and lost messages come last. */
  constructor(messages: readonly LoggedMessage[], events: readonly NodeEvent[], readonly knows: Knowledge) {
    this.#events = groupBy(events, ({ node }) => node);
    const linker = new TransitLinker((node, by) =>
      knows.hasAllCrashes ? this.latest("crash", node, until(by)) : undefined
    );
    this.all = messages.map((logged) => linker.add(logged));
    this.end = this.all.findLast(({ at }) => at < Infinity)?.at ?? -Infinity;
    this.#sent = groupBy(this.all.toSorted((a, b) => a.sentBy - b.sentBy), ({ message }) => message.from);
    this.#received = groupBy(this.all.filter(({ at }) => at < Infinity), ({ message }) => message.to);
  }

  /** What the node has sent, in the order of sending as far as that is known. */
  sentBy(node: NodeId): readonly Transit[] {
    return this.#sent.get(node) ?? [];
  }

  receivedBy(node: NodeId, span: Span = until(Infinity)): readonly Transit[] {
    return (this.#received.get(node) ?? []).filter(({ at }) => isWithin(span, at));
  }

  /** The message on a line. If the line has a request and its response, `from` chooses. */
  messageAt(line: number | undefined, from?: NodeId): Transit | undefined {
    return (from === undefined ? this.all : this.sentBy(from)).find((one) => one.line === line);
  }

  eventsOf(
    kind: NodeEvent["kind"] | readonly NodeEvent["kind"][],
    node: NodeId,
    span: Span = until(Infinity),
  ): readonly NodeEvent[] {
    const kinds = [kind].flat();
    return (this.#events.get(node) ?? []).filter((one) => kinds.includes(one.kind) && isWithin(span, one.at));
  }

  latest(kind: NodeEvent["kind"], node: NodeId, span: Span): NodeEvent | undefined {
    return this.#events.get(node)?.findLast((one) => one.kind === kind && isWithin(span, one.at));
  }

  /** The time of the node's own event on a line. */
  timeOf(node: NodeId, line: number | undefined): number | undefined {
    return this.#events.get(node)?.find((one) => one.line === line)?.at;
  }

  /** The times from the node's latest start up to `by`. It has lost whatever it kept in memory before. */
  lifeUntil(node: NodeId, by: number): Span {
    return { after: this.latest("crash", node, until(by))?.at ?? -Infinity, by };
  }

  /** The handler's answer to a request, if the history has it. */
  replyTo(request: Transit | undefined): LoggedMessage["reply"] {
    return request?.reply ?? request?.response ?? undefined;
  }

  /** The first message that the node sent as the leader of `term`. */
  firstAsLeader(node: NodeId, term: number): Transit | undefined {
    return this.sentBy(node).find(({ message }) => message.term === term && isFromLeader(message));
  }

  /** The times of sending within which the node began to campaign in `term`. `request` is the first that shows it. */
  campaignOf(node: NodeId, term: number): Span & { readonly request: Transit | undefined } {
    const sent = this.sentBy(node);
    const requests = ofType(sent, "RequestVote").filter(({ message }) => message.term === term);
    const by = Math.min(requests.at(0)?.sentBy ?? Infinity, this.firstAsLeader(node, term)?.sentBy ?? Infinity);
    // It had not begun while the node still sent messages of an earlier term.
    const earlier = sent.filter(({ message, sentAfter }) => message.term > 0 && message.term < term && sentAfter <= by);
    const after = Math.max(requests.at(0)?.sentAfter ?? -Infinity, highest(earlier.map((one) => one.sentAfter)));
    return { after, by, request: requests.at(0) };
  }

  /** A position that the node's log cannot exceed at time `by`. */
  newestPossibleEntry(node: NodeId, by: number): EntryId {
    const led = this.sentBy(node).filter(({ message, sentAfter }) => sentAfter <= by && isFromLeader(message));
    const ends = [
      ...ofType(this.receivedBy(node, until(by)), "Append", "InstallSnapshot").map(({ message }) => endOf(message)),
      ...led.map(({ message }) => ({ index: Infinity, term: message.term })),
    ];
    return ends.reduce((a, b) => isNewer(b, a) ? b : a, { index: 0, term: 0 });
  }
}

export function until(by: number): Span {
  return { after: -Infinity, by };
}

export function isWithin({ after, by }: Span, time: number): boolean {
  return time > after && time <= by;
}

export function highest(values: readonly number[]): number {
  return values.reduce((a, b) => Math.max(a, b), -Infinity);
}

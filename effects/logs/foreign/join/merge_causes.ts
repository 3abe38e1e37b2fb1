// Tells `foreign_merge.ts` whether a message may be placed next, or must wait for its causes.
//
// The causes of a message are what its sender must have received before sending it in a correct run: the votes of a
// majority before an append, or the entries before their acknowledgement. Each node has two inboxes (see `inbox.ts`):
// one with the messages that are merged so far, and one with all that it ever gets.
import type { NodeId } from "../../../../core/entry.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Events, handlerReplyOf, type LogEvent, peerMessageOf } from "../../events/log_event.ts";
import { Inbox } from "./inbox.ts";
import { type Overview, overviewOf } from "./overview.ts";

/** Decides whether the events that a message depends on are merged yet. */
export class Causes {
  readonly overview: Overview;
  /** What each node has received so far, and what it receives in the whole log. */
  readonly #merged = new Map<NodeId, Inbox>();
  readonly #whole = new Map<NodeId, Inbox>();
  /** By line: 1 once it is merged. */
  readonly #lines: Uint8Array;
  /** Whether the lines are whole calls, so that a node's responses are in the logs of its peers. */
  readonly #hasCalls: boolean;
  /** Whether the lines are RPCs. Their causes are certain, so a circle of messages that wait for each other is a fault. */
  readonly #hasRpcs: boolean;
  /** Whether an entry may change the voters, and the log does not state them. */
  readonly #hidesChanges: boolean;

  constructor(streams: readonly Events[]) {
    const events = LazyList.concat(streams);
    this.overview = overviewOf(events);
    let lastLine = 0;
    for (const { line } of events) lastLine = Math.max(lastLine, line);
    this.#lines = new Uint8Array(lastLine + 1);
    // Votes go first, because a node's wins show which entries it holds, and may be in any stream.
    const isVote = (event: LogEvent): boolean =>
      event.happened.kind === "possibleVote" || peerMessageOf(event)?.type === "RequestVoteResponse";
    for (const event of LazyList.concat([events.filter(isVote), events])) this.#deliver(this.#whole, event);
    this.#hasCalls = events.some(({ writer }) => writer !== undefined);
    this.#hidesChanges = this.overview.stated.length === 0 &&
      events.some(({ happened }) => happened.kind === "possibleChange");
    this.#hasRpcs = events.some((event) => handlerReplyOf(event) !== undefined);
  }

  /** Records that the event is merged. */
  add(event: LogEvent): void {
    this.#lines[event.line] = 1;
    this.#deliver(this.#merged, event);
  }

  #deliver(inboxes: Map<NodeId, Inbox>, event: LogEvent): void {
    const message = peerMessageOf(event);
    if (message !== null) this.#inbox(inboxes, event.node).add(message);
    if (event.happened.kind === "possibleVote") {
      this.#inbox(inboxes, event.node).add({
        type: "RequestVoteResponse",
        ...event.happened.possibleVote,
        granted: true,
      });
    }
  }

  #inbox(inboxes: Map<NodeId, Inbox>, node: NodeId): Inbox {
    return entryOf(inboxes, node, () => {
      // All inboxes of one map share their commits.
      const [other] = inboxes.values();
      return new Inbox(node, this.overview, other?.commits ?? new Map());
    });
  }

  /** Whether all causes of the event are merged. */
  isReady(event: LogEvent): boolean {
    if (event.causeLine !== undefined) return this.#lines[event.causeLine] === 1;
    const message = peerMessageOf(event);
    const whole = this.#whole.get(message?.from ?? 0);
    if (message === null || (whole === undefined && !this.#hasCalls)) return true;
    return this.#inbox(this.#merged, message.from).explains(message, whole);
  }

  /** Of the `waiting` messages, none of which is ready, the ones that were sent without their cause. */
  uncaused<A>(waiting: readonly A[], eventOf: (item: A) => LogEvent): readonly A[] {
    const withoutCauseLine = waiting.filter((item) => eventOf(item).causeLine === undefined);
    const neverCaused = withoutCauseLine.filter((item) => {
      const message = peerMessageOf(eventOf(item));
      const whole = this.#whole.get(message?.from ?? 0);
      return message !== null && !whole?.explains(message, whole);
    });
    if (neverCaused.length > 0 || !this.#hasRpcs) return neverCaused;
    // The messages wait for each other in a circle, so those of the lowest term are the faulty ones.
    const termOf = (item: A): number => peerMessageOf(eventOf(item))?.term ?? 0;
    return withoutCauseLine.filter((item) => withoutCauseLine.every((other) => termOf(item) <= termOf(other)));
  }

  /** Whether a leader's message may be waiting for a larger majority than its sender needed. */
  mayNeedFewer(event: LogEvent): boolean {
    const message = peerMessageOf(event);
    return this.#hidesChanges && message !== null && "commit" in message &&
      this.#whole.get(message.from)?.hasSupport(message.term) === true;
  }

  /** The nodes whose logs could show the cause of an event. 0 stands for a node that no line names. */
  witnessesOf(event: LogEvent): readonly NodeId[] {
    const from = peerMessageOf(event)?.from ?? 0;
    if (!this.#hasCalls) return [from];
    const voters = [...this.overview.voters.get(from) ?? []];
    const peers = voters.filter((id) => id !== from);
    // A cluster rarely has an even number of nodes, so one is probably missing.
    return voters.length % 2 === 0 ? [...peers, 0] : peers;
  }
}

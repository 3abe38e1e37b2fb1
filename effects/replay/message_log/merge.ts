// Merges the logs of single nodes into one order.
//
// Timestamps may be missing, coarse or skewed, and the checker would blame a leader whose votes seem to arrive after
// its first append. So a message first waits for the events at its sender that it depends on in a correct run. Time
// decides only among the messages that need not wait. Where the order cannot be established, a `doubt` event says so.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { countUpTo } from "../common/binary_search.ts";
import { pushTo } from "../common/push_to.ts";
import { type LogEvent, peerMessageOf } from "./log_event.ts";

/** In a shorter log, it may be chance that each node's lines are adjacent. */
const MIN_CONCATENATED_EVENTS = 10;

/** The position of a cause that a message does not need, and of one that its sender's log lacks. */
const [NO_CAUSE, MISSING] = [-1, Infinity];

/** Merges `events` if they are the concatenated logs of several nodes, and returns null otherwise. */
export function mergeConcatenated(events: readonly LogEvent[]): readonly LogEvent[] | null {
  const streams = new Map<NodeId, LogEvent[]>();
  let node = events.find(({ node }) => node !== 0)?.node ?? 0;
  for (const event of events) {
    if (event.node !== 0 && event.node !== node) {
      if (streams.has(event.node)) return null;
      node = event.node;
    }
    pushTo(streams, node, event);
  }
  return streams.size > 1 && events.length >= MIN_CONCATENATED_EVENTS ? mergeStreams([...streams.values()]) : null;
}

interface Cursor {
  readonly events: readonly LogEvent[];
  next: number;
  /** The time of the next event, or of the latest one that has a time. */
  at: number;
  /** The stream and position of the event that the next one waits for. */
  cause: readonly [stream: number, position: number];
}

/** Returns all events in one order that keeps the order of each stream. A node's events must be in one stream. */
export function mergeStreams(streams: readonly (readonly LogEvent[])[]): readonly LogEvent[] {
  const overview = overviewOf(streams);
  const inboxes = new Map<NodeId, Inbox>();
  streams.forEach((events, stream) =>
    events.forEach((event, position) => {
      const message = peerMessageOf(event);
      if (message === null) return;
      const inbox = inboxes.get(event.node) ?? new Inbox(stream, event.node, overview);
      inboxes.set(event.node, inbox);
      inbox.add(message, position);
    })
  );
  const look = (cursor: Cursor): void => {
    const event = cursor.events.at(cursor.next);
    const message = event === undefined ? null : peerMessageOf(event);
    const sender = inboxes.get(message?.from ?? 0);
    cursor.at = event?.at ?? cursor.at;
    cursor.cause = message === null || sender === undefined ? [0, NO_CAUSE] : [sender.stream, sender.causeOf(message)];
  };
  const cursors = streams.map((events): Cursor => ({ events, next: 0, at: -Infinity, cause: [0, NO_CAUSE] }));
  cursors.forEach(look);
  const merged: LogEvent[] = [];
  let hasDoubt = false;
  const earliest = (some: readonly Cursor[]): Cursor => some.reduce((a, b) => b.at < a.at ? b : a);
  const isExhausted = (stream: number): boolean => cursors[stream].next === streams[stream].length;
  for (let open = cursors; (open = open.filter(({ events, next }) => next < events.length)).length > 0;) {
    const ready = open.filter(({ cause: [stream, position] }) => cursors[stream].next > position);
    // A message without a cause goes last. If its sender's log continues even so, the sender did act without one.
    const uncaused = ready.length > 0 ? [] : open.filter(({ cause }) => cause[1] === MISSING);
    const first = earliest(ready.length > 0 ? ready : uncaused.length > 0 ? uncaused : open);
    const event = first.events[first.next];
    const doubt = overview.hasOldTerms
      ? "responses carry old terms, so the order of the nodes' lines is unknown"
      : ready.length > 0
      ? null
      : uncaused.length === 0
      ? "the nodes' lines fit no order"
      : isExhausted(first.cause[0])
      ? `the lines of node ${peerMessageOf(event)?.from} have ended`
      : null;
    if (doubt !== null && !hasDoubt) merged.push({ ...event, node: 0, happened: { doubt } });
    hasDoubt ||= doubt !== null;
    merged.push(event);
    first.next++;
    look(first);
  }
  return merged;
}

/** What all streams together show. */
interface Overview {
  /** The lowest index among the appended entries of each term. */
  readonly firstIndexes: ReadonlyMap<number, number>;
  readonly firstAppended: number;
  /** Whether some vote carries an earlier term than its request, so that it could answer several. */
  readonly hasOldTerms: boolean;
  /** The nodes that take part in the elections of each node's group. */
  readonly voters: ReadonlyMap<NodeId, ReadonlySet<NodeId>>;
}

function overviewOf(streams: readonly (readonly LogEvent[])[]): Overview {
  const [firstIndexes, voters] = [new Map<number, number>(), new Map<NodeId, Set<NodeId>>()];
  const messages = streams.flat().flatMap((event) => peerMessageOf(event) ?? []);
  const requests = new Map<string, number[]>();
  for (const message of messages) {
    for (const { index, term } of message.type === "Append" ? message.entries : []) {
      firstIndexes.set(term, Math.min(index, firstIndexes.get(term) ?? index));
    }
    if (message.type !== "RequestVote") continue;
    pushTo(requests, `${message.from} ${message.to}`, message.term);
    if (voters.get(message.from)?.has(message.to)) continue;
    const joined = new Set([message.from, message.to].flatMap((id) => [...voters.get(id) ?? [id]]));
    for (const id of joined) voters.set(id, joined);
  }
  const hasOldTerms = messages.some((message) => {
    if (message.type !== "RequestVoteResponse" || !message.granted) return false;
    const terms = requests.get(`${message.to} ${message.from}`) ?? [];
    return !terms.includes(message.term) && terms.some((term) => term > message.term);
  });
  const firstAppended = [...firstIndexes.values()].reduce((a, b) => Math.min(a, b), Infinity);
  return { firstIndexes, firstAppended, hasOldTerms, voters };
}

/** The first position at which a growing number reached each of its values. */
class Milestones {
  readonly #values: number[] = [];
  readonly #positions: number[] = [];

  add(value: number, position: number): void {
    if (value <= (this.#values.at(-1) ?? -1)) return;
    this.#values.push(value);
    this.#positions.push(position);
  }

  /** {@linkcode MISSING} if the number never reached `value`. */
  reached(value: number): number {
    return this.#positions[countUpTo(this.#values.length, (i) => this.#values[i], value - 1)] ?? MISSING;
  }
}

/** What one node received, by position in its stream. */
class Inbox {
  readonly #overview: Overview;
  readonly #quorum: number;
  readonly #milestones = new Map<string, Milestones>();
  /** The first position of each peer's messages, of each vote request, and of each entry that the node could accept. */
  readonly #firsts = new Map<string, number>();
  /** By term, the nodes that voted for this one. */
  readonly #votes = new Map<number, Set<NodeId>>();
  /** By term, the highest index that each follower acknowledged. */
  readonly #acks = new Map<number, Map<NodeId, number>>();
  #snapshotIndex = 0;

  constructor(readonly stream: number, node: NodeId, overview: Overview) {
    this.#overview = overview;
    this.#quorum = Math.floor((overview.voters.get(node)?.size ?? 1) / 2) + 1;
  }

  add(message: PeerMessage, position: number): void {
    const { from, term } = message;
    this.#note(`contact ${from}`, position);
    if ("commit" in message) this.#milestone("commit").add(message.commit, position);
    switch (message.type) {
      case "RequestVote":
        return this.#note(`request ${from} ${term}`, position);
      case "RequestVoteResponse": {
        if (!message.granted) return;
        const votes = this.#votes.get(term) ?? new Set();
        this.#votes.set(term, votes.add(from));
        if (votes.size + 1 >= this.#quorum) this.#note(`elected ${term}`, position);
        return;
      }
      case "InstallSnapshot":
        this.#snapshotIndex = Math.max(this.#snapshotIndex, message.snapshot.index);
        this.#milestone("commit").add(message.snapshot.index, position);
        return this.#milestone(`held ${from} ${term}`).add(message.snapshot.index, position);
      case "Append":
        if (!this.#mayHold(message.prev)) return;
        for (const entry of message.entries) this.#note(keyOf(entry), position);
        return this.#milestone(`held ${from} ${term}`).add(message.prev.index + message.entries.length, position);
      case "AppendResponse": {
        if (O.isSome(message.hint)) return;
        const acks = this.#acks.get(term) ?? new Map<NodeId, number>();
        this.#acks.set(term, acks.set(from, Math.max(message.index, acks.get(from) ?? 0)));
        const replicated = [...acks.values()].sort((a, b) => b - a)[this.#quorum - 2] ?? 0;
        if (replicated >= (this.#overview.firstIndexes.get(term) ?? 0)) {
          this.#milestone("commit").add(replicated, position);
        }
      }
    }
  }

  /** The position of an event that precedes `message`, which this node sent, in every correct run. */
  causeOf(message: PeerMessage): number {
    const { term, to } = message;
    const first = (name: string): number => this.#firsts.get(name) ?? MISSING;
    switch (message.type) {
      case "RequestVote":
        return this.#firsts.get(keyOf(message.last)) ?? NO_CAUSE;
      case "RequestVoteResponse":
        return first(message.granted ? `request ${to} ${term}` : `contact ${to}`);
      case "AppendResponse":
        return O.isSome(message.hint) || message.index === 0
          ? first(`contact ${to}`)
          : this.#milestone(`held ${to} ${term}`).reached(message.index);
      case "HeartbeatResponse":
      case "RequestPreVoteResponse":
        return first(`contact ${to}`);
      case "Append":
      case "Heartbeat":
      case "InstallSnapshot": {
        // A log starts with entries that count as committed, although no message says so.
        const isNew = "commit" in message && message.commit >= this.#overview.firstAppended;
        return Math.max(first(`elected ${term}`), isNew ? this.#milestone("commit").reached(message.commit) : NO_CAUSE);
      }
      default:
        return NO_CAUSE;
    }
  }

  /** The node also holds entries that it wrote as leader, and entries that no append carries. */
  #mayHold(entry: EntryId): boolean {
    return entry.index <= this.#snapshotIndex || this.#firsts.has(keyOf(entry)) ||
      this.#firsts.has(`elected ${entry.term}`) ||
      entry.index < (this.#overview.firstIndexes.get(entry.term) ?? Infinity);
  }

  #note(name: string, position: number): void {
    if (!this.#firsts.has(name)) this.#firsts.set(name, position);
  }

  #milestone(name: string): Milestones {
    const known = this.#milestones.get(name) ?? new Milestones();
    this.#milestones.set(name, known);
    return known;
  }
}

function keyOf({ index, term }: EntryId): string {
  return `${index}/${term}`;
}

/**
 * Merges the logs of single nodes into one order.
 *
 * Timestamps may be missing, coarse or skewed, and the checker would blame a leader whose votes seem to arrive after
 * its first append. So a message first waits for the events at its sender that it depends on in a correct run. Time
 * decides only among the messages that need not wait.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { AppendResponse, PeerMessage } from "../../../core/message.ts";
import { countUpTo } from "../timeline/binary_search.ts";
import { pushTo } from "../timeline/push_to.ts";
import { type LogEvent, peerMessageOf } from "./log_event.ts";

/** In a shorter log, it may be chance that each node's lines are adjacent. */
const MIN_CONCATENATED_EVENTS = 10;

/** A response may carry the term that its sender had before the request, which is rarely much lower. */
const MAX_TERM_LAG = 8;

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
    cursor.cause = message === null || sender === undefined ? [0, -1] : [sender.stream, sender.causeOf(message)];
  };
  const cursors = streams.map((events): Cursor => ({ events, next: 0, at: -Infinity, cause: [0, -1] }));
  cursors.forEach(look);
  const merged: LogEvent[] = [];
  for (let open = cursors; (open = open.filter(({ events, next }) => next < events.length)).length > 0;) {
    const ready = open.filter(({ cause: [stream, position] }) => cursors[stream].next > position);
    // If every stream waits, a node acted without a cause, and time is all that is left.
    const first = (ready.length > 0 ? ready : open).reduce((a, b) => b.at < a.at ? b : a);
    merged.push(first.events[first.next++]);
    look(first);
  }
  return merged;
}

/** What all streams together show. */
interface Overview {
  /** The lowest index among the appended entries of each term. */
  readonly firstIndexes: ReadonlyMap<number, number>;
  readonly firstAppended: number;
  /** The nodes that take part in the elections of each node's group. */
  readonly voters: ReadonlyMap<NodeId, ReadonlySet<NodeId>>;
}

function overviewOf(streams: readonly (readonly LogEvent[])[]): Overview {
  const [firstIndexes, voters] = [new Map<number, number>(), new Map<NodeId, Set<NodeId>>()];
  for (const message of streams.flat().map(peerMessageOf)) {
    for (const { index, term } of message?.type === "Append" ? message.entries : []) {
      firstIndexes.set(term, Math.min(index, firstIndexes.get(term) ?? index));
    }
    if (message?.type !== "RequestVote" || voters.get(message.from)?.has(message.to)) continue;
    const joined = new Set([message.from, message.to].flatMap((id) => [...voters.get(id) ?? [id]]));
    for (const id of joined) voters.set(id, joined);
  }
  return { firstIndexes, firstAppended: [...firstIndexes.values()].reduce((a, b) => Math.min(a, b), Infinity), voters };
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

  /** -1 if the number never reached `value`. */
  reached(value: number): number {
    return this.#positions[countUpTo(this.#values.length, (i) => this.#values[i], value - 1)] ?? -1;
  }
}

/** What one node received, by position in its stream. */
class Inbox {
  readonly #overview: Overview;
  readonly #quorum: number;
  readonly #milestones = new Map<string, Milestones>();
  /** The first message from each peer. */
  readonly #contacts = new Map<NodeId, number>();
  /** The first append with each entry that the node could accept, keyed by `index/term`. */
  readonly #entries = new Map<string, number>();
  /** For each term that the node may have led, the last vote before any answer to it as leader. */
  readonly #elections = new Map<number, number>();
  /** The distinct terms of the votes that the node has cast for each candidate. */
  readonly #castVotes = new Map<NodeId, Set<number>>();
  readonly #acks = new Map<NodeId, number>();
  #term = 0;
  #lastVote = -1;
  /** The last vote for the node in each term. */
  readonly #lastVoteOf = new Map<number, number>();
  /** The distinct terms in which each candidate asked for the node's vote. */
  readonly #requests = new Map<NodeId, Set<number>>();
  #snapshotIndex = 0;

  constructor(readonly stream: number, node: NodeId, overview: Overview) {
    this.#overview = overview;
    this.#quorum = Math.floor((overview.voters.get(node)?.size ?? 1) / 2) + 1;
  }

  add(message: PeerMessage, position: number): void {
    const { from, term } = message;
    if (!this.#contacts.has(from)) this.#contacts.set(from, position);
    if ("commit" in message) this.#milestone("commit").add(message.commit, position);
    switch (message.type) {
      case "RequestVote": {
        const terms = this.#requests.get(from) ?? new Set();
        this.#requests.set(from, terms.add(term));
        this.#milestone(`request count ${from}`).add(terms.size, position);
        return this.#milestone(`request term ${from}`).add(term, position);
      }
      case "RequestVoteResponse":
        if (message.granted) this.#lastVoteOf.set(term, this.#lastVote = position);
        return;
      case "InstallSnapshot":
        this.#snapshotIndex = Math.max(this.#snapshotIndex, message.snapshot.index);
        this.#milestone("commit").add(message.snapshot.index, position);
        return this.#milestone(`held ${from} ${term}`).add(message.snapshot.index, position);
      case "Append":
        if (!this.#mayHold(message.prev)) return;
        for (const entry of message.entries) {
          if (!this.#entries.has(keyOf(entry))) this.#entries.set(keyOf(entry), position);
        }
        return this.#milestone(`held ${from} ${term}`).add(message.prev.index + message.entries.length, position);
      case "AppendResponse":
      case "HeartbeatResponse":
        if (!this.#elections.has(term)) this.#elections.set(term, this.#lastVote);
        if (message.type === "AppendResponse" && O.isNone(message.hint)) this.#addAck(message, position);
    }
  }

  /** The position of the last event that must precede `message`, which this node sent. -1 if there is none. */
  causeOf(message: PeerMessage): number {
    const { term, to } = message;
    const contact = this.#contacts.get(to) ?? -1;
    switch (message.type) {
      case "RequestVote":
        return this.#entries.get(keyOf(message.last)) ?? -1;
      case "RequestVoteResponse": {
        if (!message.granted) return contact;
        const terms = this.#castVotes.get(to) ?? new Set();
        this.#castVotes.set(to, terms.add(term));
        return Math.max(this.#reached(`request term ${to}`, term), this.#reached(`request count ${to}`, terms.size));
      }
      case "AppendResponse":
        for (let lag = 0; lag <= MAX_TERM_LAG && O.isNone(message.hint); lag++) {
          const position = this.#reached(`held ${to} ${term + lag}`, message.index);
          if (position >= 0) return position;
        }
        return contact;
      case "HeartbeatResponse":
      case "RequestPreVoteResponse":
        return contact;
      case "Append":
      case "Heartbeat":
        return Math.max(this.#election(term), this.#commit(message.commit));
      case "InstallSnapshot":
        return this.#election(term);
      default:
        return -1;
    }
  }

  #election(term: number): number {
    return this.#elections.get(term) ?? this.#lastVoteOf.get(term) ?? -1;
  }

  /** A log starts with entries that count as committed, although no message says so. */
  #commit(index: number): number {
    return index < this.#overview.firstAppended ? -1 : this.#reached("commit", index);
  }

  #addAck({ from, index, term }: AppendResponse, position: number): void {
    if (term > this.#term) this.#acks.clear();
    this.#term = Math.max(term, this.#term);
    this.#acks.set(from, Math.max(index, this.#acks.get(from) ?? 0));
    const replicated = [...this.#acks.values()].sort((a, b) => b - a)[this.#quorum - 2] ?? 0;
    if (replicated >= (this.#overview.firstIndexes.get(this.#term) ?? 0)) {
      this.#milestone("commit").add(replicated, position);
    }
  }

  /** The node also holds entries that it wrote as leader, and entries that no append carries. */
  #mayHold(entry: EntryId): boolean {
    return entry.index <= this.#snapshotIndex || this.#entries.has(keyOf(entry)) || this.#lastVoteOf.has(entry.term) ||
      entry.index < (this.#overview.firstIndexes.get(entry.term) ?? Infinity);
  }

  #milestone(name: string): Milestones {
    const known = this.#milestones.get(name) ?? new Milestones();
    this.#milestones.set(name, known);
    return known;
  }

  #reached(name: string, value: number): number {
    return this.#milestones.get(name)?.reached(value) ?? -1;
  }
}

function keyOf({ index, term }: EntryId): string {
  return `${index}/${term}`;
}

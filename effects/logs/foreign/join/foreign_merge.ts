// Merges the logs of single nodes of another Raft implementation into one order.
//
// Timestamps may be missing, coarse or skewed, and the checker would blame a leader whose votes seem to arrive after
// its first append. So a message first waits for the events at its sender that it depends on in a correct run. Time
// decides only among the messages that need not wait. Where the order cannot be established, a `doubt` event says so.
//
// The reducer cannot tell which step of such a node sent a message, so the dependencies follow from Raft's rules. The
// logs of `recordLog` can be folded instead, which `join/causal_merge.ts` does.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { type Gap, isMajority, majorityIndex, type VoterSet } from "../../../checks/mod.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import {
  type Events,
  handlerReplyOf,
  type LogEvent,
  MIN_CONCATENATED_EVENTS,
  peerMessageOf,
  writerOf,
} from "../../events/log_event.ts";

/**
 * Merges `events` if they are the concatenated logs of several nodes, and returns null otherwise. Returns `events`
 * itself if that changes nothing.
 */
export function mergeConcatenated(events: Events): Events | null {
  /** The position at which each node's lines begin. */
  const starts = new Map<NodeId, number>();
  let node = 0;
  for (let i = 0; i < events.length; i++) {
    const writer = writerOf(events.get(i));
    if (writer === 0 || writer === node) continue;
    if (starts.has(writer)) return null;
    node = writer;
    starts.set(node, starts.size === 0 ? 0 : i);
  }
  const streams = [...starts.values()].map((start, i, all) => events.slice(start, all[i + 1]));
  if (streams.length < 2 || events.length < MIN_CONCATENATED_EVENTS || movesForward(streams)) return null;
  const order = mergeOrder(streams);
  return order.doubt === null && order.positions.every((position, i) => position === i)
    ? events
    : inOrder(streams, order);
}

/**
 * Merges `events` again if a collector has mixed the lines of several processes so that a message precedes its cause.
 * Returns null otherwise.
 */
export function mergeInterleaved(events: Events): Events | null {
  const positions = new Map<NodeId, number[]>();
  let writer = events.map(writerOf).find((id) => id !== 0) ?? 0;
  events.forEach((event, i) => {
    writer = writerOf(event) || writer;
    pushTo(positions, writer, i);
  });
  if (positions.size < 2) return null;
  const causes = new Causes([events]);
  const isCausal = events.every((event) => {
    const isReady = event.writer !== undefined || causes.isReady(event);
    causes.add(event);
    return isReady;
  });
  return isCausal ? null : mergeStreams([...positions.values()].map((own) => events.select(own)));
}

/** Whether each node's calls continue where the previous node's end. Logs that were joined each go back to the start. */
function movesForward(streams: readonly Events[]): boolean {
  const stageOf = (event: LogEvent | undefined): number => {
    const message = event === undefined ? null : peerMessageOf(event);
    return message === null ? NaN : 2 * message.term + Number(!message.type.includes("Vote"));
  };
  const isCall = (event: LogEvent): boolean => handlerReplyOf(event)?.isOnSameLine === true;
  return streams.slice(1).every((events, i) => {
    const before = stageOf(streams[i].findLast(isCall));
    const after = stageOf(events.find(isCall));
    // Only the votes of one election may come in any order.
    return before < after || (before === after && after % 2 === 0);
  });
}

interface Cursor {
  readonly events: Events;
  /** The number of events in earlier streams. */
  readonly offset: number;
  next: number;
  /** The next event. Undefined at the end. */
  head: LogEvent | undefined;
  /** The time of the next event, or of the latest one that has a time. */
  at: number;
}

/** Positions in the concatenated streams. The position after their end stands for `doubt`. */
interface Order {
  readonly positions: Uint32Array;
  readonly doubt: LogEvent | null;
}

/** Returns all events in one order that keeps the order of each stream. A node's lines must be in one stream. */
export function mergeStreams(streams: readonly Events[]): Events {
  return inOrder(streams, mergeOrder(streams));
}

function inOrder(streams: readonly Events[], { doubt, positions }: Order): Events {
  return LazyList.concat([...streams, LazyList.of(doubt === null ? [] : [doubt])]).select(positions);
}

function mergeOrder(streams: readonly Events[]): Order {
  const causes = new Causes(streams);
  let total = 0;
  const cursors = streams.map((events): Cursor => {
    const head = events.at(0);
    total += events.length;
    const offset = total - events.length;
    return { events, offset, next: 0, head, at: head?.at ?? -Infinity };
  });
  const owners = new Map<NodeId, Cursor>();
  for (const cursor of cursors) for (const event of cursor.events) owners.set(writerOf(event), cursor);
  const hasEnded = (node: NodeId): boolean => owners.get(node)?.head === undefined;
  const headOf = ({ events, head, next }: Cursor): LogEvent => head ?? events.get(next);
  // Where times do not decide, lower terms go first, and then acknowledgements: one that arrives late proves less,
  // because its sender may have got the entries since.
  const rankOf = (cursor: Cursor): number => {
    const message = peerMessageOf(headOf(cursor));
    return message === null ? 0 : 2 * message.term + Number(message.type !== "AppendResponse");
  };
  const earliest = (some: readonly Cursor[]): Cursor =>
    some.reduce((a, b) => b.at < a.at || (b.at === a.at && rankOf(b) < rankOf(a)) ? b : a);
  const positions = new Uint32Array(total + 1);
  let count = 0;
  let firstDoubt: LogEvent | null = null;
  // Such a response counts as acknowledging the last append of its term, so it waits for too much.
  const hasUnpaired = streams.some((events) =>
    events.some(({ happened }) => happened.kind === "gap" && happened.gap === "unpaired")
  );
  for (let open = cursors; (open = open.filter(({ events, next }) => next < events.length)).length > 0;) {
    const ready = open.filter((cursor) => causes.isReady(headOf(cursor)));
    // A message without a cause goes last. If the logs that could show one continue even so, there was none.
    const uncaused = ready.length > 0 ? [] : causes.uncaused(open, headOf);
    const candidates = ready.length > 0 ? ready : uncaused.length > 0 ? uncaused : open;
    const first = earliest(candidates);
    const event = headOf(first);
    const ended = uncaused.length === 0 ? undefined : causes.witnessesOf(event).find((id) => id === 0 || hasEnded(id));
    let doubt: Gap | null = null;
    if (causes.overview.hasOldTerms) doubt = { kind: "oldTerms" };
    else if (ready.length + uncaused.length === 0) doubt = { kind: hasUnpaired ? "unpaired" : "noOrder" };
    else if (uncaused.length > 0 && causes.mayNeedFewer(event)) doubt = { kind: "unmergedMembership" };
    else if (ended === 0) doubt = { kind: "missingNode" };
    else if (ended !== undefined) doubt = { kind: "linesEnded", nodes: [ended] };
    if (doubt !== null && firstDoubt === null) {
      firstDoubt = { at: event.at, line: event.line, node: 0, happened: { kind: "doubt", doubt } };
      positions[count++] = total;
    }
    // A handler's line holds the request and the response.
    do {
      causes.add(headOf(first));
      positions[count++] = first.offset + first.next++;
      first.head = first.events.at(first.next);
    } while (first.head?.writer !== undefined);
    first.at = first.head?.at ?? first.at;
  }
  return { positions: positions.subarray(0, count), doubt: firstDoubt };
}

/** Decides whether the events that a message depends on are merged yet. */
class Causes {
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
    const inbox = inboxes.get(node) ??
      new Inbox(node, this.overview, inboxes.values().next().value?.commits ?? new Map());
    inboxes.set(node, inbox);
    return inbox;
  }

  isReady(event: LogEvent): boolean {
    if (event.causeLine !== undefined) return this.#lines[event.causeLine] === 1;
    const message = peerMessageOf(event);
    const whole = this.#whole.get(message?.from ?? 0);
    if (message === null || (whole === undefined && !this.#hasCalls)) return true;
    return this.#inbox(this.#merged, message.from).explains(message, whole);
  }

  /** Of the `waiting` messages, none of which is ready, the ones that were sent without their cause. */
  uncaused<A>(waiting: readonly A[], eventOf: (one: A) => LogEvent): readonly A[] {
    const free = waiting.filter((one) => eventOf(one).causeLine === undefined);
    const never = free.filter((one) => {
      const message = peerMessageOf(eventOf(one));
      const whole = this.#whole.get(message?.from ?? 0);
      return message !== null && !whole?.explains(message, whole);
    });
    if (never.length > 0 || !this.#hasRpcs) return never;
    const termOf = (one: A): number => peerMessageOf(eventOf(one))?.term ?? 0;
    return free.filter((one) => free.every((other) => termOf(one) <= termOf(other)));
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
    // A cluster rarely has an even number of nodes.
    return [...voters.filter((id) => id !== from), ...voters.length % 2 === 0 ? [0] : []];
  }
}

/** What all streams together show. */
interface Overview {
  /** The lowest index among the appended entries of each term. */
  readonly firstIndexes: ReadonlyMap<number, number>;
  readonly firstAppended: number;
  /** The last index that a node may start with, as the first candidate does. */
  readonly initialIndexOf: (node: NodeId) => number;
  /** Whether some vote carries an earlier term than its request, so that it could answer several. */
  readonly hasOldTerms: boolean;
  /** The nodes that take part in the elections of each node's group. */
  readonly voters: ReadonlyMap<NodeId, ReadonlySet<NodeId>>;
  /** The sets of voters that the log states. */
  readonly stated: readonly VoterSet[];
  /** `node term` for each leader before the first election, which has no votes to wait for. */
  readonly appointed: ReadonlySet<string>;
}

function overviewOf(events: Events): Overview {
  const firstIndexes = new Map<number, number>();
  const voters = new Map<NodeId, Set<NodeId>>();
  const messages = events.map(peerMessageOf).filter((message) => message !== null);
  const requests = new Map<string, number[]>();
  const campaigns = messages.filter((one) => one.type === "RequestVote");
  let firstElection = Infinity;
  for (const { term } of campaigns) firstElection = Math.min(firstElection, term);
  const appointed = new Set<string>();
  for (const message of messages) {
    for (const { index, term } of message.type === "Append" ? message.entries : []) {
      firstIndexes.set(term, Math.min(index, firstIndexes.get(term) ?? index));
    }
    const isAppointed = "commit" in message && message.term < firstElection;
    if (isAppointed) appointed.add(`${message.from} ${message.term}`);
    if (message.type === "RequestVote") pushTo(requests, `${message.from} ${message.to}`, message.term);
    else if (!isAppointed || message.commit > 0) continue;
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
  const stated = new Map<string, VoterSet>();
  for (const { happened, line } of events) {
    if (happened.kind === "voters") stated.set(happened.voters.join(), { voters: happened.voters, line });
  }

  const initialIndex = campaigns.find(({ term }) => term === firstElection)?.last.index ?? 0;
  // An appointed leader does not show its initial log. A node may start with one entry, unless it is sent that entry.
  const startEmpty = new Set<NodeId>();
  for (const one of messages) if (one.type === "Append" && one.entries.at(0)?.index === 1) startEmpty.add(one.to);
  return {
    firstIndexes,
    firstAppended,
    initialIndexOf: (node) => appointed.size === 0 ? initialIndex : Number(!startEmpty.has(node)),
    hasOldTerms,
    voters,
    stated: [...stated.values()],
    appointed,
  };
}

/** What one node has received. */
class Inbox {
  readonly #overview: Overview;
  readonly #node: NodeId;
  readonly #voterSets: readonly VoterSet[];
  /** The peers that have reached the node, their vote requests, and the terms that it has won. */
  readonly #facts = new Set<string>();
  /** By term and index of each entry that the node could accept, the lowest term in which it arrived. */
  readonly #entries = new Map<number, Map<number, number>>();
  /** By leader and term, the highest index that the node could accept. */
  readonly #held = new Map<string, number>();
  /** By term, the nodes that voted for this one. */
  readonly #votes = new Map<number, Set<NodeId>>();
  /** By term, the highest index that each follower acknowledged. */
  readonly #acks = new Map<number, Map<NodeId, number>>();
  /** The highest commit index that the node has received, or has announced after a majority acknowledged it. */
  #commit = 0;
  #snapshotIndex = 0;

  /** All inboxes share `commits`: by term, the highest index that a majority has acknowledged. */
  constructor(node: NodeId, overview: Overview, readonly commits: Map<number, number>) {
    this.#overview = overview;
    this.#node = node;
    const isStated = overview.stated.some(({ voters }) => voters.includes(node));
    this.#voterSets = isStated ? overview.stated : [{ voters: [...overview.voters.get(node) ?? [node, 0]] }];
  }

  add(message: PeerMessage): void {
    const { from, term } = message;
    this.#facts.add(`contact ${from}`);
    if ("commit" in message) this.#commit = Math.max(this.#commit, message.commit);
    switch (message.type) {
      case "RequestVote":
        this.#facts.add(`request ${from} ${term}`);
        return;
      case "RequestVoteResponse": {
        if (!message.granted) return;
        const votes = this.#votes.get(term) ?? new Set();
        this.#votes.set(term, votes.add(from));
        if (this.#isMajority([...votes])) this.#facts.add(`elected ${term}`);
        return;
      }
      case "InstallSnapshot":
        this.#snapshotIndex = Math.max(this.#snapshotIndex, message.snapshot.index);
        this.#commit = Math.max(this.#commit, message.snapshot.index);
        return raise(this.#held, `${from} ${term}`, message.snapshot.index);
      case "Append":
        if (!this.#mayHold(message.prev)) return;
        for (const entry of message.entries) {
          entryOf(this.#entries, entry.term, () => new Map()).set(entry.index, Math.min(term, this.#arrival(entry)));
        }
        return raise(this.#held, `${from} ${term}`, message.prev.index + message.entries.length);
      case "AppendResponse": {
        if (O.isSome(message.hint)) return;
        const acks = this.#acks.get(term) ?? new Map<NodeId, number>();
        this.#acks.set(term, acks);
        raise(acks, from, message.index);
        const replicated = Math.max(
          0,
          ...this.#voterSets.filter(({ voters }) => voters.length > 1).map((set) =>
            majorityIndex(set, [[this.#node, Infinity], ...acks])
          ),
        );
        if (replicated >= (this.#overview.firstIndexes.get(term) ?? 0)) raise(this.commits, term, replicated);
      }
    }
  }

  /** Whether it has what precedes `message`, which this node sent, in every correct run. `whole` has all it ever gets. */
  explains(message: PeerMessage, whole: Inbox | undefined): boolean {
    const { term, to } = message;
    switch (message.type) {
      case "RequestVote": {
        const { last } = message;
        const hasLast = (inbox: Inbox): boolean =>
          inbox.#arrival(last) < term ||
          (last.term < term && inbox.#facts.has(`elected ${last.term}`));
        return whole === undefined || !hasLast(whole) || hasLast(this);
      }
      case "RequestVoteResponse":
        return this.#facts.has(message.granted ? `request ${to} ${term}` : `contact ${to}`);
      case "AppendResponse":
        return O.isSome(message.hint) || message.index === 0
          ? this.#facts.has(`contact ${to}`)
          : (this.#held.get(`${to} ${term}`) ?? 0) >= message.index;
      case "HeartbeatResponse":
      case "RequestPreVoteResponse":
        return this.#facts.has(`contact ${to}`);
      case "Append":
      case "Heartbeat":
      case "InstallSnapshot":
        return this.#isMajority([]) ||
          (this.#isElected(term) && (!("commit" in message) || this.#knowsCommit(message.commit, term)));
      default:
        return true;
    }
  }

  hasSupport(term: number): boolean {
    return this.#votes.has(term) || this.#isElected(term);
  }

  #isMajority(peers: readonly NodeId[]): boolean {
    return this.#voterSets.some((set) => isMajority(set, [this.#node, ...peers]));
  }

  #arrival({ index, term }: EntryId): number {
    return this.#entries.get(term)?.get(index) ?? Infinity;
  }

  #isElected(term: number): boolean {
    return this.#facts.has(`elected ${term}`) || this.#overview.appointed.has(`${this.#node} ${term}`);
  }

  #knowsCommit(commit: number, term: number): boolean {
    // A log starts with entries that count as committed, although no message says so.
    if (commit < this.#overview.firstAppended || commit <= this.#commit) return true;
    for (const [earlier, known] of this.commits) {
      if (earlier > term || known < commit) continue;
      this.#commit = known;
      return true;
    }
    return false;
  }

  /** The node also holds entries that it wrote as leader, and entries that no append carries. */
  #mayHold(entry: EntryId): boolean {
    return entry.index <= Math.max(this.#snapshotIndex, this.#overview.initialIndexOf(this.#node)) ||
      this.#arrival(entry) < Infinity ||
      this.#isElected(entry.term) ||
      entry.index < (this.#overview.firstIndexes.get(entry.term) ?? Infinity);
  }
}

function raise<K>(values: Map<K, number>, key: K, value: number): void {
  values.set(key, Math.max(value, values.get(key) ?? 0));
}

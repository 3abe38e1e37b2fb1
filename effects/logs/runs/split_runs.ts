// Finds where a new cluster begins in a log that marks neither its tests nor the starts of its nodes.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { digestOf } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { MAX_LOOKAHEAD, splitAt } from "./groups.ts";
import { isFromLeader } from "../../../core/message_origin.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { isStatement } from "../events/statements.ts";

/** A run that seems new is accepted once this many events have needed nothing from the old one. */
const MIN_INDEPENDENT_EVENTS = 200;
/** Each repeated vote starts a search of its own, so a search may end after this many. That keeps the time linear. */
const MAX_REPEATED_VOTES = 16;
/** The number of entries and of applied commands that are remembered once a run has committed some. */
const MAX_REMEMBERED = 200;

/**
 * Splits runs that were concatenated with no line between them. A new run shows as an election from the initial log in
 * which two nodes have forgotten what they did. A single node that forgets is a fault, unless the log is known
 * to hold several runs: then a voter that forgets is enough.
 */
export function splitRuns(events: Events, hasSeveral = false): readonly Events[] {
  const starts = [0];
  /** For each node, the lowest term in which it could still campaign with the initial log, and still vote. */
  const campaigns = new Map<NodeId, number>();
  const votes = new Map<NodeId, number>();
  /** The messages since the latest one that was not part of an election, with their positions. */
  let election: (PeerMessage & { readonly at: number })[] = [];
  let initial = -1;
  let highest = 0;
  let past = new RunFacts();
  const hasStatements = events.some(isStatement);
  const raise = (terms: Map<NodeId, number>, node: NodeId, term: number): unknown =>
    terms.set(node, Math.max(term, terms.get(node) ?? 0));
  for (let i = 0; i < events.length; i++) {
    const event = events.get(i);
    const message = peerMessageOf(event);
    past.addApplied(event);
    if (message === null) continue;
    if (message.type === "RequestVote" && initial < 0) initial = message.last.index;
    // A run may also begin with a leader.
    if (message.type === "Append" && initial < 0 && (hasStatements || message.prev.index <= 1)) {
      initial = Math.min(1, message.prev.index);
    }
    if (message.type.includes("Vote")) {
      election.push({ ...message, at: i });
      const { from, term, to } = message;
      if (message.type !== "RequestVoteResponse" || !message.granted) continue;
      const voter = votes.get(from) ?? 0;
      const candidate = campaigns.get(to) ?? 0;
      // A larger cluster has nodes that the earlier one lacked. Then the other node must have gone back in time.
      const isLarger = campaigns.size >= 3 &&
        (campaigns.has(to) ? !campaigns.has(from) && term + 1 < candidate : term < voter && term <= highest);
      if (!isLarger && term >= (hasSeveral ? voter : Math.min(voter, candidate))) continue;
      // The earlier run may end with an election too, which has higher terms or longer logs.
      const recent = election.slice(-MAX_LOOKAHEAD);
      const isOld = (one: PeerMessage): boolean =>
        one.term > term ||
        ((one.type === "RequestVote" || one.type === "RequestPreVote") && one.last.index !== initial);
      const own = recent.slice(recent.findLastIndex(isOld) + 1);
      const first = own.findIndex((one) => "last" in one);
      if (!own.some((one) => "last" in one && one.from === to && one.to === from && one.term === term)) continue;
      const { at } = own[first];
      const isAnnounced = hasSeveral || (at > 0 && events.get(at - 1).happened.kind === "voters");
      const mayBeDuplicate = past.allowsVote(message, event);
      for (const one of recent) if (one.at < at) past.add(one);
      if (mayBeDuplicate && !startsOver(events.slice(at), past, initial, isAnnounced)) continue;
      election = own.slice(first);
      starts.push(at);
      past = new RunFacts();
      for (const terms of [campaigns, votes]) terms.clear();
      highest = 0;
      continue;
    }
    for (const one of election) if (!one.type.includes("PreVote")) raise(votes, one.from, one.term + 1);
    for (const one of election) past.add(one);
    past.add(message);
    election = [];
    highest = Math.max(highest, message.term);
    const hasEntries = message.type === "AppendResponse" && O.isNone(message.hint) && message.index > initial;
    raise(campaigns, message.from, hasEntries ? Infinity : message.term + 1);
    if (hasEntries) raise(votes, message.from, Infinity);
  }
  return splitAt(events, starts);
}

/**
 * A late or duplicated vote looks like a new run that elects the same leader, so the events from that election on
 * decide. A new run needs nothing from `past`, and differs from it unless the log `isAnnounced` to have another run.
 */
function startsOver(following: Events, past: RunFacts, initial: number, isAnnounced: boolean): boolean {
  const own = new RunFacts();
  const hadProgress = past.commit > initial || past.ledTerms.size > 1;
  const hasWholeElection = (): boolean => 2 * own.firstVotes > own.nodeCount;
  const seemsNew = (): boolean =>
    isAnnounced || (hasWholeElection() && (hadProgress || own.nodeCount !== past.nodeCount));
  for (let i = 0; i < following.length; i++) {
    if (i >= MIN_INDEPENDENT_EVENTS && (seemsNew() || !hasWholeElection() || own.repeatedVotes > MAX_REPEATED_VOTES)) {
      break;
    }
    const event = following.get(i);
    // One duplicated vote must not excuse a node that forgets, so two voters besides the candidate must repeat theirs.
    if (own.firstVotes > 2 && hasWholeElection() && past.isForgottenIn(event) && !own.isForgottenIn(event)) return true;
    own.addApplied(event);
    const message = peerMessageOf(event);
    if (message === null) continue;
    if (own.lacksCauseOf(message, initial)) return false;
    if (message.type === "Append" && message.entries.some((entry) => past.hasOtherData(entry))) return true;
    own.add(message);
  }
  return seemsNew();
}

/** The node that the sender votes for, if any. */
function candidateOf(message: PeerMessage): NodeId | null {
  if (message.type === "RequestVote") return message.from;
  return message.type === "RequestVoteResponse" && message.granted ? message.to : null;
}

/** What the messages of one run have shown so far. */
class RunFacts {
  commit = 0;
  /** The number of votes in the first leader's term before its first message. */
  firstVotes = 0;
  /** The number of votes that were granted in a term that already had a leader. */
  repeatedVotes = 0;
  readonly ledTerms = new Set<number>();
  /** The highest term in which each node has sent a message, or 0 if it has only received some. */
  readonly #terms = new Map<NodeId, number>();
  /** By term and voter, the first vote. */
  readonly #votes = new Map<number, Map<NodeId, NodeId>>();
  /** The digests of the first entries, by `index/term`. */
  readonly #digests = new Map<string, number | null>();
  /** The first applied commands, by `node/index`. */
  readonly #applied = new Map<string, string>();
  /** The highest index that each node has acknowledged. */
  readonly #acked = new Map<NodeId, number>();
  #lastSent = 0;

  get nodeCount(): number {
    return this.#terms.size;
  }

  add(message: PeerMessage): void {
    const { from, term, to, type } = message;
    if (type.includes("PreVote")) return;
    this.#terms.set(from, Math.max(term, this.#terms.get(from) ?? 0));
    this.#terms.set(to, this.#terms.get(to) ?? 0);
    const candidate = candidateOf(message);
    if (candidate !== null) entryOf(entryOf(this.#votes, term, () => new Map()), from, () => candidate);
    if (candidate === to && this.ledTerms.has(term)) this.repeatedVotes++;
    if (type === "AppendResponse" && O.isNone(message.hint)) {
      this.#acked.set(from, Math.max(message.index, this.#acked.get(from) ?? 0));
    }
    if (isFromLeader(message)) {
      this.firstVotes ||= this.#votes.get(term)?.size ?? 0;
      this.ledTerms.add(term);
    }
    if ("commit" in message) this.commit = Math.max(this.commit, message.commit);
    if (type === "Append") {
      for (const entry of message.entries) {
        this.#lastSent = Math.max(this.#lastSent, entry.index);
        if (this.commit <= 1 || this.#digests.size < MAX_REMEMBERED) {
          this.#digests.set(`${entry.index}/${entry.term}`, digestOf(entry.data));
        }
      }
    }
  }

  addApplied({ happened }: LogEvent): void {
    if (happened.kind !== "applied" || this.#applied.size >= MAX_REMEMBERED) return;
    const { index, node, text } = happened.applied;
    this.#applied.set(`${node}/${index}`, text);
  }

  /** Whether a node acts as if it had not applied a command, acknowledged an entry or cast a vote of this run. */
  isForgottenIn(event: LogEvent): boolean {
    if (event.happened.kind === "applied") {
      const { index, node, text } = event.happened.applied;
      return (this.#applied.get(`${node}/${index}`) ?? text) !== text;
    }
    const message = peerMessageOf(event);
    const candidate = message && candidateOf(message);
    if (message === null || candidate === null) return false;
    const vote = this.#votes.get(message.term)?.get(message.from);
    if (vote !== undefined) return vote !== candidate;
    return message.type === "RequestVote" && message.last.index < (this.#acked.get(candidate) ?? 0);
  }

  /** Whether a correct node of this run could have granted the vote. */
  allowsVote({ from, term, to }: PeerMessage, { writer }: LogEvent): boolean {
    // The network cannot delay a vote that the voter's own handler logs.
    if (writer === from && term < (this.#terms.get(from) ?? 0)) return false;
    const votes = this.#votes.get(term);
    return votes !== undefined && [from, to].every((voter) => (votes.get(voter) ?? to) === to);
  }

  /** Whether the message follows from an election or an entry that this run has not shown. */
  lacksCauseOf(message: PeerMessage, initial: number): boolean {
    const isAck = message.type === "AppendResponse" && O.isNone(message.hint);
    const replicated = "commit" in message ? message.commit : isAck ? message.index : 0;
    return replicated > Math.max(initial, this.#lastSent) ||
      (isFromLeader(message) && !this.#votes.get(message.term)?.has(message.from));
  }

  hasOtherData({ data, index, term }: Entry): boolean {
    const key = `${index}/${term}`;
    return this.#digests.has(key) && this.#digests.get(key) !== digestOf(data);
  }
}

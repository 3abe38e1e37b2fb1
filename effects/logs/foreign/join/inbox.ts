// Models what one node of another Raft implementation has received, and which of its own messages that can explain.
// `merge_causes.ts` uses it to order the logs of several nodes.
//
// For example, a node's acknowledgement of index 7 is explained once its inbox has an append that it could accept up to
// that index.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../../core/message.ts";
import { isMajority, majorityIndex, type VoterSet } from "../../../checks/mod.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { Overview } from "./overview.ts";

/** What one node has received. */
export class Inbox {
  readonly #overview: Overview;
  readonly #node: NodeId;
  readonly #voterSets: readonly VoterSet[];
  /** The peers that have reached the node. */
  readonly #contacts = new Set<NodeId>();
  /** The vote requests that it has received, as `candidate term`. */
  readonly #voteRequests = new Set<string>();
  readonly #wonTerms = new Set<number>();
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
    // A node without an election gets the placeholder 0 as a peer, so that it does not pass for a sole voter.
    this.#voterSets = isStated ? overview.stated : [{ voters: [...overview.voters.get(node) ?? [node, 0]] }];
  }

  add(message: PeerMessage): void {
    const { from, term } = message;
    this.#contacts.add(from);
    if ("commit" in message) this.#commit = Math.max(this.#commit, message.commit);
    switch (message.type) {
      case "RequestVote":
        this.#voteRequests.add(`${from} ${term}`);
        return;
      case "RequestVoteResponse": {
        if (!message.granted) return;
        const votes = this.#votes.get(term) ?? new Set();
        this.#votes.set(term, votes.add(from));
        if (this.#isMajority([...votes])) this.#wonTerms.add(term);
        return;
      }
      case "InstallSnapshot":
        this.#snapshotIndex = Math.max(this.#snapshotIndex, message.snapshot.index);
        this.#commit = Math.max(this.#commit, message.snapshot.index);
        return raise(this.#held, `${from} ${term}`, message.snapshot.index);
      case "Append":
        if (!this.#mayHold(message.prev)) return;
        for (const entry of message.entries) {
          entryOf(this.#entries, entry.term, () => new Map()).set(
            entry.index,
            Math.min(term, this.#arrivalTerm(entry)),
          );
        }
        return raise(this.#held, `${from} ${term}`, message.prev.index + message.entries.length);
      case "AppendResponse":
        if (O.isNone(message.hint)) this.#addAck(from, term, message.index);
    }
  }

  #addAck(follower: NodeId, term: number, index: number): void {
    const acks = entryOf(this.#acks, term, () => new Map());
    raise(acks, follower, index);
    const sets = this.#voterSets.filter(({ voters }) => voters.length > 1);
    const replicated = Math.max(0, ...sets.map((set) => majorityIndex(set, [[this.#node, Infinity], ...acks])));
    // Only an entry of the leader's own term commits by counting.
    if (replicated >= (this.#overview.firstIndexes.get(term) ?? 0)) raise(this.commits, term, replicated);
  }

  /**
   * Whether the node has received everything that precedes its own `message` in a correct run. `whole` is the inbox at the
   * end of the node's log.
   */
  explains(message: PeerMessage, whole: Inbox | undefined): boolean {
    const { term, to } = message;
    switch (message.type) {
      case "RequestVote":
        // A last entry that never arrives cannot be waited for.
        return whole === undefined || !whole.#hasLastEntryOf(message) || this.#hasLastEntryOf(message);
      case "RequestVoteResponse":
        return message.granted ? this.#voteRequests.has(`${to} ${term}`) : this.#contacts.has(to);
      case "AppendResponse": {
        const acknowledgesEntries = O.isNone(message.hint) && message.index !== 0;
        return acknowledgesEntries ? (this.#held.get(`${to} ${term}`) ?? 0) >= message.index : this.#contacts.has(to);
      }
      case "HeartbeatResponse":
      case "RequestPreVoteResponse":
        return this.#contacts.has(to);
      case "Append":
      case "Heartbeat":
        return this.#isSoleVoter() || (this.#isElected(term) && this.#learnCommit(message.commit, term));
      case "InstallSnapshot":
        return this.#isSoleVoter() || this.#isElected(term);
      default:
        return true;
    }
  }

  /** Whether the candidate has received its last entry before the term of its campaign, or has written it as leader. */
  #hasLastEntryOf({ last, term }: RequestVote): boolean {
    return this.#arrivalTerm(last) < term || (last.term < term && this.#wonTerms.has(last.term));
  }

  /** A sole voter needs no message to lead or to commit. */
  #isSoleVoter(): boolean {
    return this.#isMajority([]);
  }

  /** Whether any peer has voted for the node in this term, or it leads without votes. */
  hasSupport(term: number): boolean {
    return this.#votes.has(term) || this.#isElected(term);
  }

  #isMajority(peers: readonly NodeId[]): boolean {
    return this.#voterSets.some((set) => isMajority(set, [this.#node, ...peers]));
  }

  /** The lowest term in which the entry has arrived, or `Infinity`. */
  #arrivalTerm({ index, term }: EntryId): number {
    return this.#entries.get(term)?.get(index) ?? Infinity;
  }

  #isElected(term: number): boolean {
    return this.#wonTerms.has(term) || this.#overview.appointed.has(`${this.#node} ${term}`);
  }

  /**
   * Whether the leader of `term` can know that `commit` is committed. If `commits` shows it, `#commit` is raised as a
   * cache.
   */
  #learnCommit(commit: number, term: number): boolean {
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
      this.#arrivalTerm(entry) < Infinity ||
      this.#isElected(entry.term) ||
      entry.index < (this.#overview.firstIndexes.get(entry.term) ?? Infinity);
  }
}

function raise<K>(values: Map<K, number>, key: K, value: number): void {
  values.set(key, Math.max(value, values.get(key) ?? 0));
}

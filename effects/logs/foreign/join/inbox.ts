// Models what one node of another Raft implementation has received, and which of its own messages that can explain.
// `merge_causes.ts` uses it to order the logs of several nodes.
//
// For example, a node's acknowledgement of index 7 is explained once its inbox has an append that it could accept up to
// that index. The `Overview` has the facts that only all logs together show, such as who the voters are.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { isMajority, majorityIndex, type VoterSet } from "../../../checks/mod.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Events, peerMessageOf } from "../../events/log_event.ts";

/** What all streams together show. */
export interface Overview {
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

export function overviewOf(events: Events): Overview {
  const firstIndexes = new Map<number, number>();
  const voters = new Map<NodeId, Set<NodeId>>();
  const messages = events.map(peerMessageOf).filter((message) => message !== null);
  const requests = new Map<string, number[]>();
  const campaigns = messages.filter((message) => message.type === "RequestVote");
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
    // An appointed leader's first appends stand in for its vote requests.
    if (message.type === "RequestVote" || (isAppointed && message.commit <= 0)) joinVoters(voters, message);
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
  for (const message of messages) {
    if (message.type === "Append" && message.entries.at(0)?.index === 1) startEmpty.add(message.to);
  }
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

/** Unites the groups of voters to which the message's sender and receiver belong. */
function joinVoters(groups: Map<NodeId, Set<NodeId>>, { from, to }: PeerMessage): void {
  if (groups.get(from)?.has(to)) return;
  const joined = new Set([from, to].flatMap((id) => [...groups.get(id) ?? [id]]));
  for (const id of joined) groups.set(id, joined);
}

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
          entryOf(this.#entries, entry.term, () => new Map()).set(entry.index, Math.min(term, this.#arrival(entry)));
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

  /** Whether it has what precedes `message`, which this node sent, in every correct run. `whole` has all it ever gets. */
  explains(message: PeerMessage, whole: Inbox | undefined): boolean {
    const { term, to } = message;
    switch (message.type) {
      case "RequestVote": {
        const { last } = message;
        const hasLast = (inbox: Inbox): boolean =>
          inbox.#arrival(last) < term ||
          (last.term < term && inbox.#wonTerms.has(last.term));
        return whole === undefined || !hasLast(whole) || hasLast(this);
      }
      case "RequestVoteResponse":
        return message.granted ? this.#voteRequests.has(`${to} ${term}`) : this.#contacts.has(to);
      case "AppendResponse":
        return O.isSome(message.hint) || message.index === 0
          ? this.#contacts.has(to)
          : (this.#held.get(`${to} ${term}`) ?? 0) >= message.index;
      case "HeartbeatResponse":
      case "RequestPreVoteResponse":
        return this.#contacts.has(to);
      case "Append":
      case "Heartbeat":
      case "InstallSnapshot":
        // A sole voter needs no message to lead or to commit.
        return this.#isMajority([]) ||
          (this.#isElected(term) && (!("commit" in message) || this.#knowsCommit(message.commit, term)));
      default:
        return true;
    }
  }

  /** Whether any peer has voted for the node in this term, or it leads without votes. */
  hasSupport(term: number): boolean {
    return this.#votes.has(term) || this.#isElected(term);
  }

  #isMajority(peers: readonly NodeId[]): boolean {
    return this.#voterSets.some((set) => isMajority(set, [this.#node, ...peers]));
  }

  /** The lowest term in which the entry has arrived, or `Infinity`. */
  #arrival({ index, term }: EntryId): number {
    return this.#entries.get(term)?.get(index) ?? Infinity;
  }

  #isElected(term: number): boolean {
    return this.#wonTerms.has(term) || this.#overview.appointed.has(`${this.#node} ${term}`);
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

// A summary of what the nodes of one run have done: their votes, acknowledgements, entries and applied commands.
// `split_runs.ts` compares later events with it, to decide whether they continue that run or begin another.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { isFromLeader } from "../../../core/message_origin.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { digestOf } from "../../checks/mod.ts";
import { type LogEvent, peerMessageOf } from "../events/log_event.ts";

/** The number of entries and of applied commands that are remembered once a run has committed some. */
const MAX_REMEMBERED = 200;

/** The node that the sender votes for, if any. */
function candidateOf(message: PeerMessage): NodeId | null {
  if (message.type === "RequestVote") return message.from;
  return message.type === "RequestVoteResponse" && message.granted ? message.to : null;
}

/** The index that the message reports as committed or acknowledged, or 0. */
function replicatedIndexOf(message: PeerMessage): number {
  if ("commit" in message) return message.commit;
  return message.type === "AppendResponse" && O.isNone(message.hint) ? message.index : 0;
}

/** What the messages of one run have shown so far. */
export class RunFacts {
  /** The highest commit index in any message. */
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
  /** The highest index of any entry in an append. */
  #lastSent = 0;

  get nodeCount(): number {
    return this.#terms.size;
  }

  /** Whether the run shows the votes of a majority for its first leader. */
  get hasWholeElection(): boolean {
    return 2 * this.firstVotes > this.nodeCount;
  }

  add(message: PeerMessage): void {
    const { from, term, to, type } = message;
    if (type.includes("PreVote")) return;
    this.#terms.set(from, Math.max(term, this.#terms.get(from) ?? 0));
    this.#terms.set(to, this.#terms.get(to) ?? 0);

    const candidate = candidateOf(message);
    if (candidate !== null) entryOf(entryOf(this.#votes, term, () => new Map()), from, () => candidate);
    if (candidate === to && this.ledTerms.has(term)) this.repeatedVotes++;
    if (isFromLeader(message)) {
      this.firstVotes ||= this.#votes.get(term)?.size ?? 0;
      this.ledTerms.add(term);
    }

    if (type === "AppendResponse" && O.isNone(message.hint)) {
      this.#acked.set(from, Math.max(message.index, this.#acked.get(from) ?? 0));
    }
    if ("commit" in message) this.commit = Math.max(this.commit, message.commit);
    if (type === "Append") this.#addEntries(message.entries);
  }

  #addEntries(entries: readonly Entry[]): void {
    for (const { data, index, term } of entries) {
      this.#lastSent = Math.max(this.#lastSent, index);
      if (this.commit <= 1 || this.#digests.size < MAX_REMEMBERED) {
        this.#digests.set(`${index}/${term}`, digestOf(data));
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
  lacksCauseOf(message: PeerMessage, initialIndex: number): boolean {
    if (replicatedIndexOf(message) > Math.max(initialIndex, this.#lastSent)) return true;
    return isFromLeader(message) && !this.#votes.get(message.term)?.has(message.from);
  }

  /** Whether this run had different data in the entry with the same index and term. */
  hasOtherData({ data, index, term }: Entry): boolean {
    const key = `${index}/${term}`;
    return this.#digests.has(key) && this.#digests.get(key) !== digestOf(data);
  }
}

// Finds where a new cluster begins in a log that marks neither its tests nor the starts of its nodes.
//
// Such a log is often the output of several tests in a row. Checked as one run, it would seem to show nodes that lose
// their terms and logs. A new run shows as an election from the initial log, in which two nodes have forgotten what
// they did. A single node that forgets is a fault, and must not be explained away as a new run.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { MAX_LOOKAHEAD, splitAt } from "./groups.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";
import { isStatement } from "../events/statements.ts";
import { RunFacts } from "./run_facts.ts";

/** A run that seems new is accepted once this many events have needed nothing from the old one. */
const MIN_INDEPENDENT_EVENTS = 200;
/** Each repeated vote starts a search of its own, so a search may end after this many. That keeps the time linear. */
const MAX_REPEATED_VOTES = 16;
/** The number of nodes that a run must have shown before an unknown node suggests a new, larger cluster. */
const MIN_KNOWN_NODES = 3;

/** A vote or pre-vote message, with the position of its event. */
type ElectionMessage = PeerMessage & { readonly at: number };

/**
 * Splits runs that were concatenated with no line between them. If the log is known to hold several runs, a voter that
 * forgets is enough to begin a new one.
 */
export function splitRuns(events: Events, { hasSeveralRuns = false } = {}): readonly Events[] {
  return splitAt(events, new RunSplitter(events, hasSeveralRuns).findStarts());
}

/** The terms that the nodes of the current run have left behind. A node that acts in one of them has forgotten. */
class TermFloors {
  /** For each node, the lowest term in which it could still campaign with the initial log. */
  readonly #campaigns = new Map<NodeId, number>();
  /** For each node, the lowest term in which it could still vote for a candidate with the initial log. */
  readonly #votes = new Map<NodeId, number>();
  #highestTerm = 0;

  /** Adds a message of an election that has ended. */
  addElectionMessage({ from, term, type }: PeerMessage): void {
    if (!type.includes("PreVote")) raise(this.#votes, from, term + 1);
  }

  /** Adds a message that is not part of an election. */
  addReplicationMessage(message: PeerMessage, initialIndex: number): void {
    this.#highestTerm = Math.max(this.#highestTerm, message.term);
    const hasEntries = message.type === "AppendResponse" && O.isNone(message.hint) && message.index > initialIndex;
    raise(this.#campaigns, message.from, hasEntries ? Infinity : message.term + 1);
    if (hasEntries) raise(this.#votes, message.from, Infinity);
  }

  hasVoterForgotten({ from, term }: PeerMessage): boolean {
    return term < (this.#votes.get(from) ?? 0);
  }

  hasCandidateForgotten({ term, to }: PeerMessage): boolean {
    return term < (this.#campaigns.get(to) ?? 0);
  }

  /** A larger cluster has nodes that the earlier one lacked. In a vote with such a node, only the other can forget. */
  suggestsLargerCluster(vote: PeerMessage): boolean {
    if (this.#campaigns.size < MIN_KNOWN_NODES) return false;
    const candidateFloor = this.#campaigns.get(vote.to);
    if (candidateFloor === undefined) return this.hasVoterForgotten(vote) && vote.term <= this.#highestTerm;
    return !this.#campaigns.has(vote.from) && vote.term + 1 < candidateFloor;
  }
}

function raise(floors: Map<NodeId, number>, node: NodeId, term: number): void {
  floors.set(node, Math.max(term, floors.get(node) ?? 0));
}

/** One pass over the events, which tests each granted vote for the start of a run. */
class RunSplitter {
  readonly #events: Events;
  readonly #hasSeveralRuns: boolean;
  readonly #hasStatements: boolean;
  readonly #starts = [0];
  /** The last index of the log with which every node begins. Negative until a message has shown it. */
  #initialIndex = -1;
  /** The messages since the latest one that was not part of an election. */
  #election: ElectionMessage[] = [];
  #floors = new TermFloors();
  #currentRun = new RunFacts();

  constructor(events: Events, hasSeveralRuns: boolean) {
    this.#events = events;
    this.#hasSeveralRuns = hasSeveralRuns;
    this.#hasStatements = events.some(isStatement);
  }

  /** The position of each run's first event. */
  findStarts(): number[] {
    for (let at = 0; at < this.#events.length; at++) {
      const event = this.#events.get(at);
      this.#currentRun.addApplied(event);
      const message = peerMessageOf(event);
      if (message === null) continue;
      if (this.#initialIndex < 0) this.#learnInitialIndex(message);

      if (message.type.includes("Vote")) {
        this.#election.push({ ...message, at });
        if (message.type === "RequestVoteResponse" && message.granted) this.#splitIfNewRun(message, at);
      } else {
        this.#endElection();
        this.#currentRun.add(message);
        this.#floors.addReplicationMessage(message, this.#initialIndex);
      }
    }
    return this.#starts;
  }

  #learnInitialIndex(message: PeerMessage): void {
    if (message.type === "RequestVote") this.#initialIndex = message.last.index;
    // A run may also begin with a leader.
    if (message.type === "Append" && (this.#hasStatements || message.prev.index <= 1)) {
      this.#initialIndex = Math.min(1, message.prev.index);
    }
  }

  #endElection(): void {
    for (const message of this.#election) {
      this.#floors.addElectionMessage(message);
      this.#currentRun.add(message);
    }
    this.#election = [];
  }

  /** Begins a new run at the election of this granted vote, unless the vote can belong to the current run. */
  #splitIfNewRun(vote: PeerMessage, voteAt: number): void {
    const floors = this.#floors;
    const haveForgotten = floors.hasVoterForgotten(vote) &&
      (this.#hasSeveralRuns || floors.hasCandidateForgotten(vote));
    if (!haveForgotten && !floors.suggestsLargerCluster(vote)) return;
    const recent = this.#election.slice(-MAX_LOOKAHEAD);
    const election = firstElectionOf(vote, recent, this.#initialIndex);
    if (election === null) return;

    const start = election[0].at;
    const mayBeDuplicate = this.#currentRun.allowsVote(vote, this.#events.get(voteAt));
    for (const message of recent) if (message.at < start) this.#currentRun.add(message);
    if (mayBeDuplicate && !this.#startsOverAt(start)) return;

    this.#starts.push(start);
    this.#election = election;
    this.#currentRun = new RunFacts();
    this.#floors = new TermFloors();
  }

  /**
   * A late or duplicated vote looks like a new run that elects the same leader, so the events from that election on
   * decide. A new run needs nothing from the old one, and differs from it unless the log announces another run.
   */
  #startsOverAt(start: number): boolean {
    const oldRun = this.#currentRun;
    const newRun = new RunFacts();
    const isAnnounced = this.#hasSeveralRuns || (start > 0 && this.#events.get(start - 1).happened.kind === "voters");
    const hadProgress = oldRun.commit > this.#initialIndex || oldRun.ledTerms.size > 1;
    const seemsNew = (): boolean =>
      isAnnounced || (newRun.hasWholeElection && (hadProgress || newRun.nodeCount !== oldRun.nodeCount));
    const isSettled = (): boolean =>
      seemsNew() || !newRun.hasWholeElection || newRun.repeatedVotes > MAX_REPEATED_VOTES;

    for (let at = start; at < this.#events.length; at++) {
      if (at - start >= MIN_INDEPENDENT_EVENTS && isSettled()) break;
      const event = this.#events.get(at);
      // One duplicated vote must not excuse a node that forgets, so two voters besides the candidate must repeat theirs.
      const isReelected = newRun.firstVotes > 2 && newRun.hasWholeElection;
      if (isReelected && oldRun.isForgottenIn(event) && !newRun.isForgottenIn(event)) return true;

      newRun.addApplied(event);
      const message = peerMessageOf(event);
      if (message === null) continue;
      if (newRun.lacksCauseOf(message, this.#initialIndex)) return false;
      if (message.type === "Append" && message.entries.some((entry) => oldRun.hasOtherData(entry))) return true;
      newRun.add(message);
    }
    return seemsNew();
  }
}

/**
 * The end of `recent` that can be a run's first election, from its first request on. Null if it lacks the request that
 * `vote` answers.
 */
function firstElectionOf(
  vote: PeerMessage,
  recent: readonly ElectionMessage[],
  initialIndex: number,
): ElectionMessage[] | null {
  // The earlier run may end with an election too, which has higher terms or longer logs.
  const isOfEarlierRun = (message: PeerMessage): boolean =>
    message.term > vote.term ||
    ((message.type === "RequestVote" || message.type === "RequestPreVote") && message.last.index !== initialIndex);
  const isRequest = (message: PeerMessage): boolean => "last" in message;
  const isAnswered = ({ from, term, to }: PeerMessage): boolean =>
    from === vote.to && to === vote.from && term === vote.term;

  const election = recent.slice(recent.findLastIndex(isOfEarlierRun) + 1);
  return election.filter(isRequest).some(isAnswered) ? election.slice(election.findIndex(isRequest)) : null;
}

// Finds where a new cluster begins in a log that marks neither its tests nor the starts of its nodes.
//
// Such a log is often the output of several tests in a row. Checked as one run, it would seem to show nodes that lose
// their terms and logs. A new run shows as an election from the initial log, in which two nodes have forgotten what
// they did. A single node that forgets is a fault, and must not be explained away as a new run.
import type { PeerMessage } from "../../../core/message.ts";
import { MAX_LOOKAHEAD, splitAt } from "./groups.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";
import { isStatement } from "../events/statements.ts";
import { RunFacts } from "./run_facts.ts";
import { startsOver } from "./starts_over.ts";
import { TermFloors } from "./term_floors.ts";

/** A vote or pre-vote message, with the position of its event. */
type ElectionMessage = PeerMessage & { readonly at: number };

/**
 * Splits runs that were concatenated with no line between them. If the log is known to hold several runs, a voter that
 * forgets is enough to begin a new one.
 */
export function splitRuns(events: Events, { hasSeveralRuns = false } = {}): readonly Events[] {
  return splitAt(events, new RunSplitter(events, hasSeveralRuns).findStarts());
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

  #startsOverAt(start: number): boolean {
    const followsStatement = start > 0 && this.#events.get(start - 1).happened.kind === "voters";
    const isAnnounced = this.#hasSeveralRuns || followsStatement;
    return startsOver(this.#events.slice(start), {
      run: this.#currentRun,
      initialIndex: this.#initialIndex,
      isAnnounced,
    });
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

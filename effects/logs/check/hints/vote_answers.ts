// Handler hints about a node's answers to vote requests (see `handlers.ts`): a voter that keeps refusing without a
// reason, and a candidate that keeps asking in the same term.
//
// One refusal proves little, because the voter may have voted for itself in a campaign whose requests were all lost. So
// a refusal counts only after the run's last leader, and only if it repeats.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../../core/message.ts";
import { isNewer } from "../../../checks/mod.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { hasFailed } from "./hint.ts";
import type { Call, Report, RunOverview } from "./run_overview.ts";

/** A candidate that is refused this often by one voter in one term does not raise its term. */
const REFUSALS_IN_ONE_TERM = 5;

/** The number of terms with an unexplained refusal that a hint needs, in a failed test and in any other run. */
const MIN_REFUSED_TERMS = { failed: 3, other: 5 };

/** Checks the answers of one voter, in the order of its `calls`. */
export function checkVotes(voter: NodeId, calls: LazyList<Call>, run: RunOverview, report: Report): void {
  const check = new VoterCheck(voter, run, report);
  for (const call of calls) check.take(call);
}

class VoterCheck {
  /** The highest term that has a leader. */
  readonly #lastLeaderTerm: number;
  /** An upper bound on the voter's last entry, unless it has led. */
  #lastEntry: EntryId = { index: 0, term: 0 };
  #lastVote: { readonly term: number; readonly line: number } | undefined;
  /** The terms of the unexplained refusals since `#lastVote`. */
  readonly #refusedTerms = new Set<number>();
  /** The number of refusals by `candidate term`. */
  readonly #refusalCounts = new Map<string, number>();

  constructor(readonly voter: NodeId, readonly run: RunOverview, readonly report: Report) {
    this.#lastLeaderTerm = [...run.leaders.keys()].reduce((a, b) => Math.max(a, b), 0);
  }

  take({ line, reply, request }: Call): void {
    if (reply.isPositive) this.#lastEntry = lastEntryAfter(request, this.#lastEntry);
    if (request.type !== "RequestVote") return;
    if (reply.isPositive) {
      this.#lastVote = { term: request.term, line };
      this.#refusedTerms.clear();
      return;
    }
    if (reply.term > request.term) return; // the request is outdated, so the refusal is correct
    this.#checkRepeatedRequest(request, line);
    if (reply.term === request.term && this.#isUnexplained(request)) this.#addUnexplainedRefusal(request, line);
  }

  #checkRepeatedRequest({ from: candidate, term }: RequestVote, line: number): void {
    const key = `${candidate} ${term}`;
    const count = (this.#refusalCounts.get(key) ?? 0) + 1;
    this.#refusalCounts.set(key, count);
    const isStuckInTerm = term >= this.#lastLeaderTerm && !this.run.candidates.has(term + 1);
    if (count !== REFUSALS_IN_ONE_TERM || !isStuckInTerm) return;
    const facts = { kind: "term-not-raised", node: candidate, voter: this.voter, term } as const;
    this.report({ facts, quotes: [[line, "the fifth refusal"]], key: line });
  }

  /** Whether the log is complete, and shows no reason to refuse the request. */
  #isUnexplained(request: RequestVote): boolean {
    const { run, voter } = this;
    const { term } = request;
    if (term <= this.#lastLeaderTerm || run.group.gap !== null) return false;
    const hasVoted = this.#lastVote?.term === term || run.candidates.get(term)?.has(voter);
    return !hasVoted && !mayHaveNewerLog(voter, this.#lastEntry, request, run);
  }

  #addUnexplainedRefusal({ from: candidate, last, term }: RequestVote, line: number): void {
    const { run, voter } = this;
    this.#refusedTerms.add(term);
    const minTerms = hasFailed(run.group) ? MIN_REFUSED_TERMS.failed : MIN_REFUSED_TERMS.other;
    if (this.#refusedTerms.size < minTerms) return;

    // If some vote was ever granted, the fault is not in comparing the logs, which would have prevented that vote too.
    const kind = run.supported.size > 0 ? "vote-not-cleared" : "vote-refused";
    const isEqual = !isNewer(last, this.#lastEntry) && !isNewer(this.#lastEntry, last);
    this.report({
      facts: { kind, candidate, voter, term, isEqual },
      quotes: [[this.#lastVote?.line ?? 0, `its last vote, in term ${this.#lastVote?.term}`], [line, "it refuses"]],
      key: term,
    });
  }
}

/** The upper bound on a node's last entry once it has accepted the request. */
function lastEntryAfter(request: PeerMessage, last: EntryId): EntryId {
  if (request.type !== "Append" && request.type !== "InstallSnapshot") return last;
  const end = request.type === "Append" ? request.entries.at(-1) ?? request.prev : request.snapshot;
  return isNewer(end, last) ? end : last;
}

/** Whether the voter has accepted a newer entry than the candidate's last one, or may have written one as leader. */
function mayHaveNewerLog(voter: NodeId, last: EntryId, request: RequestVote, run: RunOverview): boolean {
  const ledTerms = [...run.supported.get(voter) ?? []];
  return isNewer(last, request.last) || ledTerms.some((led) => led >= request.last.term && led < request.term);
}

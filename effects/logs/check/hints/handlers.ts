// Finds handler hints: answers of a node's RPC handlers that contradict what its earlier answers show about its term,
// vote and log. This file checks terms and votes, and runs `append_answers.ts` and `reported_positions.ts` for the
// rest.
//
// These hints argue from the order of one node's lines. They are not violations, because threads may log in another
// order than they run, and a node may restart without a line that says so. For the same reason, most need several
// observations.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../../core/message.ts";
import { isNewer } from "../../../checks/mod.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { isFromLeader, isFromPeer } from "../../../../core/message_origin.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import type { Events, LogEvent } from "../../events/log_event.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { hasFailed, type NumberedGroup } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import { HANDLER_HINTS } from "./kinds.ts";
import { checkEntryIndexes, checkPositions } from "./reported_positions.ts";
import { checkAppends, type Rejection } from "./append_answers.ts";
import { type Call, type Observation, type Report, RunOverview } from "./run_overview.ts";

/** A candidate that is refused this often by one voter in one term does not raise its term. */
const REFUSALS_IN_ONE_TERM = 5;
/** The number of terms with an unexplained refusal that a hint needs, in a failed test and in any other run. */
const MIN_REFUSED_TERMS = { failed: 3, other: 5 };

/** The most important handler hint of the group, if it has any. */
export function findHandlerHints(group: NumberedGroup): readonly FoundHint[] {
  const calls = callsByNode(group.events);
  if (calls.size === 0) return [];
  const byKind = new Map<string, { readonly first: Observation; readonly keys: Set<number> }>();
  const report: Report = (observation) => {
    entryOf(byKind, observation.facts.kind, () => ({ first: observation, keys: new Set() })).keys.add(observation.key);
  };

  const run = new RunOverview(group);
  checkPositions(run, report);
  checkEntryIndexes(group, report);
  const rejections = [...calls].flatMap(([node, ofNode]) => {
    checkTerms(node, ofNode, run, report);
    checkVotes(node, ofNode, run, report);
    return checkAppends(node, ofNode, run, report);
  });
  reportRejections(rejections, report);

  for (const kind of HANDLER_HINTS.keys()) {
    const found = byKind.get(kind);
    if (found === undefined) continue;
    const { facts, minCount = 1, quotes } = found.first;
    if (found.keys.size >= minCount) return [{ facts, quotes }];
  }
  return [];
}

/** Counts all rejections as the kind of the first. Later ones follow retries, which look like other causes. */
function reportRejections(rejections: readonly Rejection[], report: Report): void {
  const [first] = rejections.toSorted((a, b) => a.line - b.line);
  if (first === undefined) return;
  const { facts, quotes } = first;
  const minCount = facts.kind === "entries-truncated" ? 1 : 2;
  for (const { line } of rejections) report({ facts, quotes, key: line, minCount });
}

function callsByNode(events: Events): ReadonlyMap<NodeId, LazyList<Call>> {
  const indexes = new Map<NodeId, number[]>();
  events.forEach((event, i) => {
    if (callOf(event) !== null) pushTo(indexes, event.node, i);
  });
  return new Map([...indexes].map(([node, ofNode]) => [node, events.select(ofNode).map(callOf) as LazyList<Call>]));
}

function callOf({ happened, line }: LogEvent): Call | null {
  if (happened.kind !== "message" || happened.reply === undefined || !isFromPeer(happened.message)) return null;
  return happened.message.type === "RequestPreVote" ? null : { request: happened.message, reply: happened.reply, line };
}

/** A node's term must never decrease, and must rise to that of a leader's request. */
function checkTerms(node: NodeId, calls: LazyList<Call>, { group }: RunOverview, report: Report): void {
  /** The first call whose reply has the highest term so far. */
  let highest: Call | undefined;
  let previous: Call | undefined;
  for (const call of calls) {
    const decrease = highest && findLowerTerm(node, highest, call, group);
    if (decrease) report(decrease);
    const unadopted = previous && findUnadoptedTerm(node, previous, call);
    if (unadopted) report(unadopted);

    if (call.reply.term > (highest?.reply.term ?? 0)) highest = call;
    previous = call;
  }
}

function findLowerTerm(node: NodeId, highest: Call, call: Call, group: NumberedGroup): Observation | null {
  const { line, reply, request } = call;
  const known = highest.reply.term;
  const isObeyed = reply.isPositive && request.term < known && reply.term <= request.term;
  const answersInLowerTerm = reply.term > 0 && reply.term < known;
  if (!isObeyed && !answersInLowerTerm) return null;

  const term = isObeyed ? request.term : reply.term;
  const mayHaveRestarted = group.mayRestart(node, highest.line, line);
  return {
    facts: { kind: "term-decreases", node, known, term, isObeyed, mayHaveRestarted },
    quotes: [
      [highest.line, `it answers in term ${known}`],
      [line, `it ${isObeyed ? "accepts a request of" : "answers in"} term ${term}`],
    ],
    key: line,
    // Separate messages are logged on arrival, and the handlers may overtake each other.
    minCount: reply.isOnSameLine ? 1 : 2,
  };
}

/** Some handlers answer with the term that they had before the request, so only the answer after that one counts. */
function findUnadoptedTerm(node: NodeId, previous: Call, { line, reply: { term } }: Call): Observation | null {
  const leaderTerm = previous.request.term;
  if (!isFromLeader(previous.request) || term <= 0 || term >= leaderTerm) return null;
  return {
    facts: { kind: "term-not-adopted", node, term, leaderTerm },
    quotes: [[previous.line, "the leader's request"], [line, `it still answers in term ${term}`]],
    key: line,
    minCount: 2,
  };
}

/**
 * Finds a voter that keeps refusing without a reason, and a candidate that keeps asking in the same term. A refusal may
 * be due to a campaign whose requests were all lost, so it must repeat after the run's last leader.
 */
function checkVotes(node: NodeId, calls: LazyList<Call>, run: RunOverview, report: Report): void {
  const lastLeaderTerm = [...run.leaders.keys()].reduce((a, b) => Math.max(a, b), 0);
  const minTerms = hasFailed(run.group) ? MIN_REFUSED_TERMS.failed : MIN_REFUSED_TERMS.other;
  /** An upper bound on the node's last entry, unless it has led. */
  let last: EntryId = { index: 0, term: 0 };
  let lastVote: { readonly term: number; readonly line: number } | undefined;
  /** The terms of the unexplained refusals since `lastVote`. */
  const refusedTerms = new Set<number>();
  /** By `candidate term`. */
  const refusalCounts = new Map<string, number>();

  for (const { line, reply, request } of calls) {
    if (reply.isPositive) last = lastEntryAfter(request, last);
    if (request.type !== "RequestVote") continue;
    const { from: candidate, term } = request;
    if (reply.isPositive) {
      lastVote = { term, line };
      refusedTerms.clear();
    }
    if (reply.isPositive || reply.term > term) continue;

    const count = (refusalCounts.get(`${candidate} ${term}`) ?? 0) + 1;
    refusalCounts.set(`${candidate} ${term}`, count);
    if (count === REFUSALS_IN_ONE_TERM && term >= lastLeaderTerm && !run.candidates.has(term + 1)) {
      const facts = { kind: "term-not-raised", node: candidate, voter: node, term } as const;
      report({ facts, quotes: [[line, "the fifth refusal"]], key: line });
    }

    const isConclusive = term > lastLeaderTerm && reply.term === term && run.group.gap === null;
    const hasVoted = lastVote?.term === term || run.candidates.get(term)?.has(node);
    if (!isConclusive || hasVoted || mayHaveNewerLog(node, last, request, run)) continue;
    refusedTerms.add(term);
    if (refusedTerms.size < minTerms) continue;

    // A check that rejects an equal log would have prevented the first vote too.
    const kind = run.supported.size > 0 ? "vote-not-cleared" : "vote-refused";
    const isEqual = !isNewer(request.last, last) && !isNewer(last, request.last);
    report({
      facts: { kind, candidate, voter: node, term, isEqual },
      quotes: [[lastVote?.line ?? 0, `its last vote, in term ${lastVote?.term}`], [line, "it refuses"]],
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

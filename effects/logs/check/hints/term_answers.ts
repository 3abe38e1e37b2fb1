// Handler hints about the terms in a node's answers (see `handlers.ts`). A node's term must never decrease, and must
// rise to that of a leader's request (§5.1).
//
// An observation's `minCount` is the number of observations of its kind that a hint needs.
import type { NodeId } from "../../../../core/entry.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { isFromLeader } from "../../../../core/message_origin.ts";
import type { NumberedGroup } from "./hint.ts";
import type { Call, Observation, Report, RunOverview } from "./run_overview.ts";

/** A node's term must never decrease, and must rise to that of a leader's request. */
export function checkTerms(node: NodeId, calls: LazyList<Call>, { group }: RunOverview, report: Report): void {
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

// The stalls in which a leader sends a follower the same append or snapshot forever. A stall is a run without progress after
// the faults have ended, and its facts are the details by which the report chooses among the usual causes. A request's
// `position` is the entry before its new ones, or the last entry of its snapshot.
import { acknowledgedBy, hasArrived, type Transit } from "../../../checks/mod.ts";
import type { FoundHint, HintFacts } from "../../../logs/mod.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { MIN_REPEATS } from "./healthy_period.ts";
import type { Leadership } from "./leadership.ts";
import { sentTo } from "./follower_stalls.ts";

/** The details about a follower that is sent snapshots again and again. */
export function factsOfSnapshots(leadership: Leadership, node: number): Partial<HintFacts<"snapshot-repeated">> {
  const { period: { run }, requests } = leadership;
  const snapshots = sentTo(leadership, node).filter((transit) =>
    transit.type === "InstallSnapshot" && hasArrived(transit)
  );
  const latest = snapshots.slice(-MIN_REPEATS);
  const last = latest.findLast(({ response }) => response !== null) ?? latest[0];
  const { index, term } = last.position;
  const followsSnapshot = ({ position }: Transit): boolean =>
    latest.some((snapshot) => snapshot.position.index === position.index);
  const next = requests.filter(({ response, to, type }) =>
    to === node && type === "Append" && response?.isPositive === false
  )
    .findLast(followsSnapshot);
  const held = termsHeldBy(run, node);
  return {
    isAnswered: last.response !== null,
    isAckTooLow: isAckTooLow(last),
    isInstalled: run.cluster.machines.hasSnapshots ? run.reachedBy(node) + 1 >= latest[0].position.index : undefined,
    rejectsNextAppend: next !== undefined,
    hasWrongPrevTerm: next?.position.index === index && term > 0 && next.position.term !== term,
    hadConflict: snapshots.some(({ position }) => (held.get(position.index) ?? position.term) !== position.term),
  };
}

/** By index, the term of the entry that the node has last sent or accepted. */
function termsHeldBy({ requests }: ObservedRun, node: number): ReadonlyMap<number, number> {
  const terms = new Map<number, number>();
  for (const { entries, from, position, response, to } of requests) {
    const hasAccepted = to === node && response?.isPositive;
    if (from === node || hasAccepted) entries.forEach(({ term }, i) => terms.set(position.index + i + 1, term));
  }
  return terms;
}

/** Whether the follower accepts a request, but acknowledges less than that request has carried. */
function isAckTooLow(request: Transit): boolean {
  return request.response?.isPositive === true && acknowledgedBy(request.response) < request.end.index;
}

export function hasOtherTerm({ response, term }: Transit): boolean {
  return response !== null && response.term !== term;
}

/** A leader that sends the same entries again and again, although the follower accepts them. */
export function findRepeatedAppend({ leader, requests }: Leadership, nodes: readonly number[]): FoundHint | null {
  for (const node of nodes) {
    const accepted = requests.filter(({ entries, response, to }) =>
      to === node && entries.length > 0 && response?.isPositive
    );
    if (accepted.length < MIN_REPEATS) continue;
    const last = accepted[accepted.length - 1];
    // The follower is only slow to catch up.
    if (!isAckTooLow(last) && accepted[0].end.index < last.end.index) continue;
    return {
      facts: {
        kind: "append-repeated",
        leader,
        node,
        count: accepted.length,
        prev: last.position.index,
        isAckTooLow: accepted.every(isAckTooLow),
        hasOtherTerm: accepted.every(hasOtherTerm),
      },
      quotes: [[lineOf(last), "one such append"], [lineOf(last.response), "the response"]],
    };
  }
  return null;
}

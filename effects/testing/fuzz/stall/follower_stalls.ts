// The stalls in which a follower does not catch up with its leader: it lags, or it rejects or ignores appends. A stall is a run
// without progress after the faults have ended, and its facts are the details by which the report chooses among the usual
// causes. A request's `position` is the entry before its new ones, or the last entry of its snapshot.
import { acknowledgedBy, hasArrived, isFromLeader, isReplication, type Transit } from "../../../checks/mod.ts";
import type { HintFacts } from "../../../logs/mod.ts";
import type { ObservedRun } from "../observed_run.ts";
import { type Leadership, matchOf } from "./leadership.ts";

/** The appends and snapshots for a follower. */
export function sentTo({ allRequests }: Leadership, node: number): readonly Transit[] {
  return allRequests.filter((transit) => transit.to === node && isReplication(transit));
}

/** The details about a follower that stays behind. Null if it has caught up. */
export function factsOfLag(leadership: Leadership, node: number): Partial<HintFacts<"lagging-follower">> | null {
  const match = matchOf(leadership, node);
  const snapshot = leadership.period.run.snapshotOf(leadership.leader);
  if (match >= Math.max(leadership.lastIndex, snapshot)) return null;
  const sent = sentTo(leadership, node);
  const latest = sent.findLast(({ entries, type }) => type === "InstallSnapshot" || entries.length > 0);
  const isAcknowledged = !!latest?.response?.isPositive && hasArrived(latest.response);
  const answer = sent.findLast(({ response }) => hasArrived(response))?.response;
  return {
    needsSnapshot: snapshot > match,
    latest: latest && { kind: latest.type === "InstallSnapshot" ? "snapshot" : "append", isAcknowledged },
    hasRejected: answer?.isPositive === false && (latest?.sentBy ?? 0) < answer.at,
  };
}

/** The details about a follower that does not answer. Null if it has answered an append with entries. */
export function factsOfSilence(leadership: Leadership, node: number): Partial<HintFacts<"unanswered-requests">> | null {
  // A correct follower may queue its responses, or answer only appends with entries.
  const withEntries = leadership.requests.filter(({ entries, to }) => to === node && entries.length > 0);
  if (withEntries.some(({ response }) => response !== null)) return null;
  const { requests, responses, run } = leadership.period;
  const sent = sentTo(leadership, node);
  const prev = sent.at(-1)?.position.index ?? Infinity;
  const answers = run.requests.filter(isReplication).map(({ response }) => response);
  return {
    isAlive: [...requests, ...responses].some(({ from }) => from === node),
    hasEverAccepted: answers.some((transit) => transit?.isPositive),
    hasEverRejected: answers.some((transit) => transit?.isPositive === false && transit.term === transit.request?.term),
    startsInSnapshot: prev < run.snapshotOf(node),
    isMatch: sent.some(({ response }) => response !== null && acknowledgedBy(response) >= prev),
  };
}

/** The details about a follower that keeps rejecting the appends that follow index `prev`. */
export function factsOfRejections(
  leadership: Leadership,
  { node, prev }: HintFacts<"appends-rejected">,
): Partial<HintFacts<"appends-rejected">> {
  const { allRequests, leader, period: { run } } = leadership;
  const rejected = sentTo(leadership, node).filter(({ position, response }) =>
    response?.isPositive === false && position.index === prev
  );
  // The term of the entry at `prev`, from any append that has carried it.
  const entryTerm = allRequests.map(({ entries, position }) => entries[prev - (position.index + 1)]?.term).find((
    term,
  ) => term > 0);
  const snapshot = run.snapshotOf(node);
  return {
    hasWrongPrevTerm: entryTerm !== undefined && entryTerm !== (rejected.at(-1)?.position.term ?? entryTerm),
    inSnapshot: placeInSnapshot(prev, snapshot),
    needsSnapshot: prev <= run.snapshotOf(leader),
    hasAnyAccepted: run.requests.some(({ response, type }) => type === "Append" && response?.isPositive),
    sendsSnapshots: run.requests.some(({ type }) => type === "InstallSnapshot"),
    goesBack: goesBack(run),
    hasLedBefore: run.requests.some((transit) =>
      transit.from === leader && isFromLeader(transit) && transit.term < leadership.term
    ),
    hasHint: rejected.some(({ response }) => response?.hasHint),
  };
}

function placeInSnapshot(index: number, snapshot: number): "atEnd" | "within" | null {
  if (snapshot === 0 || index > snapshot) return null;
  return index === snapshot ? "atEnd" : "within";
}

/** Whether any leader has sent an append that starts before one that was rejected. */
function goesBack({ requests }: ObservedRun): boolean {
  /** By term and follower, the start of the latest rejected append. */
  const rejected = new Map<string, number>();
  for (const { position, response, term, to } of requests.filter(({ type }) => type === "Append")) {
    if (position.index < (rejected.get(`${term} ${to}`) ?? -Infinity)) return true;
    if (response?.isPositive === false) rejected.set(`${term} ${to}`, position.index);
  }
  return false;
}

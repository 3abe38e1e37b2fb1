// The stalls in which a follower does not catch up with its leader: it lags, rejects or ignores appends, or gets the same
// append or snapshot forever.
import { acknowledgedBy, hasArrived, isFromLeader, isReplication, type Transit } from "../../../checks/mod.ts";
import type { FoundHint, HintFacts } from "../../../logs/mod.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { MIN_REPEATS } from "./healthy_period.ts";
import { type Leadership, matchOf } from "./leadership.ts";

/** The appends and snapshots for a follower. */
function sentTo({ allRequests }: Leadership, node: number): readonly Transit[] {
  return allRequests.filter((transit) => transit.to === node && isReplication(transit));
}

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

export function factsOfSnapshots(leadership: Leadership, node: number): Partial<HintFacts<"snapshot-repeated">> {
  const { period: { run }, requests } = leadership;
  const snapshots = sentTo(leadership, node).filter((transit) =>
    transit.type === "InstallSnapshot" && hasArrived(transit)
  );
  const latest = snapshots.slice(-MIN_REPEATS);
  const last = latest.findLast(({ response }) => response !== null) ?? latest[0];
  const { index, term } = last.position;
  const next = requests.findLast(({ position, response, to, type }) =>
    to === node && type === "Append" && response?.isPositive === false &&
    latest.some((transit) => transit.position.index === position.index)
  );
  /** By index, the term of the entry that the follower has last sent or accepted. */
  const held = new Map<number, number>();
  for (const { entries, from, position, response, to } of run.requests) {
    if (from !== node && !(to === node && response?.isPositive)) continue;
    entries.forEach(({ term }, i) => held.set(position.index + i + 1, term));
  }
  return {
    isAnswered: last.response !== null,
    isAckTooLow: isAckTooLow(last),
    isInstalled: run.cluster.machines.hasSnapshots ? run.reachedBy(node) + 1 >= latest[0].position.index : undefined,
    rejectsNextAppend: next !== undefined,
    hasWrongPrevTerm: next?.position.index === index && term > 0 && next.position.term !== term,
    hadConflict: snapshots.some(({ position }) => (held.get(position.index) ?? position.term) !== position.term),
  };
}

/** Whether the follower accepts a request, but acknowledges less than that request has carried. */
function isAckTooLow(request: Transit): boolean {
  return request.response?.isPositive === true && acknowledgedBy(request.response) < request.end.index;
}

export function hasOtherTerm({ response, term }: Transit): boolean {
  return response !== null && response.term !== term;
}

export function factsOfSilence(leadership: Leadership, node: number): Partial<HintFacts<"unanswered-requests">> | null {
  // A correct follower may queue its responses, or answer only appends with entries.
  if (
    leadership.requests.some((transit) =>
      transit.to === node && transit.entries.length > 0 && transit.response !== null
    )
  ) return null;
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

export function factsOfRejections(
  leadership: Leadership,
  { node, prev }: HintFacts<"appends-rejected">,
): Partial<HintFacts<"appends-rejected">> {
  const { allRequests, leader, period: { run } } = leadership;
  const rejected = sentTo(leadership, node).filter(({ position, response }) =>
    response?.isPositive === false && position.index === prev
  );
  const entryTerm = allRequests.map(({ entries, position }) => entries[prev - position.index - 1]?.term).find((term) =>
    term > 0
  );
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
  const rejected = new Map<string, number>();
  return requests.some(({ position, response, term, to, type }) => {
    if (type !== "Append") return false;
    const isLower = position.index < (rejected.get(`${term} ${to}`) ?? -Infinity);
    if (response?.isPositive === false) rejected.set(`${term} ${to}`, position.index);
    return isLower;
  });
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

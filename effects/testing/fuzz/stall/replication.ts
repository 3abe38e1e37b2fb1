// Finds out why a stable leader does not get a new command applied: it follows a command from the proposal through the
// followers' logs and the commit index to the state machines.
//
// Implementations count the commit index and the applied index from other bases than `prevLogIndex`. So an index is
// behind only by more than one, which the proposals of a whole period make it.
import { acknowledgedBy, hasArrived, highest, isFromLeader, isReplication, type Transit } from "../../../checks/mod.ts";
import type { FoundHint, HintFacts } from "../../../logs/mod.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { findIn, type HealthyPeriod, MIN_REPEATS, withFacts } from "./healthy_period.ts";

const MIN_COMMIT_TIMEOUTS = 4;

/** One leader's term. */
export interface Leadership {
  readonly period: HealthyPeriod;
  readonly leader: number;
  readonly term: number;
  /** Its requests in the period, and in the whole run. */
  readonly requests: readonly Transit[];
  readonly allRequests: readonly Transit[];
  /** The end of its log, as it was early enough for every follower to catch up. */
  readonly lastIndex: number;
}

/** `term` must have a leader in the period. */
export function leadershipOf(period: HealthyPeriod, term: number): Leadership {
  const isOwn = (request: Transit): boolean => isFromLeader(request) && request.term === term;
  const requests = period.requests.filter(isOwn);
  const allRequests = period.run.requests.filter(isOwn);
  // Entries from the last quarter of the period may still be on their way.
  const settledMs = (requests[0].sentMs + 3 * requests[requests.length - 1].sentMs) / 4;
  const lastIndex = highest(allRequests.map((transit) => transit.sentMs <= settledMs ? transit.end.index : 0));
  return { period, leader: requests[0].from, term, requests, allRequests, lastIndex };
}

/** The highest index that the follower has acknowledged to this leader. */
function matchOf({ allRequests }: Leadership, node: number): number {
  return highest(
    allRequests.map(({ response, to }) => to === node && hasArrived(response) ? acknowledgedBy(response) : 0),
  );
}

function commitIn({ message }: Transit): number {
  return "commit" in message ? message.commit : 0;
}

export function findReplicationStall(leadership: Leadership, behind: readonly number[]): FoundHint | null {
  const { allRequests, leader, period } = leadership;
  const { endMs, nodes, run, startMs } = period;
  // A leader that applies nothing may be waiting for any follower.
  const suspects = behind.includes(leader) ? nodes : [leader, ...behind];
  // The responses that are in flight at the end of the run are not missing.
  const end = leadership.requests.find(({ response }) => response !== null && !hasArrived(response))?.sentBy ??
    Infinity;
  const found = findIn(period, allRequests.filter(({ sentBy }) => sentBy < end), suspects);
  const stuck = withFacts(found, "snapshot-repeated", ({ node }) => factsOfSnapshots(leadership, node)) ??
    withFacts(found, "appends-rejected", (facts) => factsOfRejections(leadership, facts)) ??
    withFacts(found, "unanswered-requests", ({ node }) => factsOfSilence(leadership, node)) ??
    findRepeatedAppend(leadership, suspects.filter((node) => matchOf(leadership, node) < leadership.lastIndex)) ??
    withFacts(found, "lagging-follower", ({ node }) => factsOfLag(leadership, node));
  // A flood of messages can end the wait before a command has had the time to be proposed and applied.
  if (stuck !== null || endMs - startMs < MIN_COMMIT_TIMEOUTS * run.cluster.settings.electionMs) return stuck;
  return withFacts(found, "commit-stalled", (facts) => factsOfCommit(leadership, facts)) ??
    findMissingEntries(leadership) ??
    findUnappliedCommit(leadership, behind);
}

/** The appends and snapshots for a follower. */
function sentTo({ allRequests }: Leadership, node: number): readonly Transit[] {
  return allRequests.filter((transit) => transit.to === node && isReplication(transit));
}

function factsOfLag(leadership: Leadership, node: number): Partial<HintFacts<"lagging-follower">> | null {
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

function factsOfSnapshots(leadership: Leadership, node: number): Partial<HintFacts<"snapshot-repeated">> {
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

function isAckTooLow(request: Transit): boolean {
  return request.response?.isPositive === true && acknowledgedBy(request.response) < request.end.index;
}

function hasOtherTerm({ response, term }: Transit): boolean {
  return response !== null && response.term !== term;
}

function factsOfSilence(leadership: Leadership, node: number): Partial<HintFacts<"unanswered-requests">> | null {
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

function factsOfRejections(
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
    inSnapshot: snapshot === 0 || prev > snapshot ? null : prev === snapshot ? "atEnd" : "within",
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

function findRepeatedAppend({ leader, requests }: Leadership, nodes: readonly number[]): FoundHint | null {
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

/** The highest index that a majority has acknowledged, up to the settled end of the leader's log. */
function replicatedOf(leadership: Leadership): number {
  const { lastIndex, leader, period: { run } } = leadership;
  const matches = run.ids.map((node) => node === leader ? Infinity : matchOf(leadership, node)).sort((a, b) => b - a);
  return Math.min(matches[run.majority - 1], lastIndex);
}

function factsOfCommit(
  leadership: Leadership,
  { commit, replicated }: HintFacts<"commit-stalled">,
): Partial<HintFacts<"commit-stalled">> | null {
  const { allRequests, leader, period: { run }, requests, term } = leadership;
  if (!allRequests.some((transit) => transit.showsCommit) || replicated <= commit + 1) return null;
  // The leader has committed more than it announces.
  if (run.reachedBy(leader) > commit + 1) return null;
  // Formats that omit the terms of entries give them as 0.
  const ownIndex = allRequests.flatMap(({ entries, position }) =>
    entries.flatMap((entry, i) => entry.term === term || entry.term === 0 ? [position.index + i + 1] : [])
  ).reduce((a, b) => Math.min(a, b), Infinity);
  return {
    hasOlderEntry: commit + 1 < ownIndex &&
      allRequests.some(({ position }) => position.term > 0 && position.term < term),
    hasCommittedInTerm: commit >= ownIndex,
    hasEverCommitted: run.ids.some((id) => run.eventsOf("apply", id).length > 0),
    hasOtherTerm: requests.filter(({ response }) => response?.isPositive).every(hasOtherTerm),
  };
}

function findMissingEntries(leadership: Leadership): FoundHint | null {
  const { allRequests, leader, period, requests } = leadership;
  const earlier = allRequests.filter(({ sentMs }) => sentMs < period.startMs);
  const grows = (measure: (request: Transit) => number): boolean =>
    highest(requests.map(measure)) > highest(earlier.map(measure));
  if (earlier.length === 0 || grows((transit) => transit.end.index) || grows(({ command = 0 }) => command)) return null;
  // A leader that limits the size of its appends shows no later entry while it repeats one.
  return findRepeatedAppend(leadership, period.nodes) ?? {
    facts: { kind: "proposal-not-sent", leader },
    quotes: [[lineOf(requests.at(-1)), "one of its last messages"]],
  };
}

function findUnappliedCommit(leadership: Leadership, behind: readonly number[]): FoundHint | null {
  const { leader, period: { nodes, run, startMs }, requests } = leadership;
  const node = behind.find((id) => id !== leader) ?? leader;
  const announcements = requests.filter((transit) =>
    node === leader || (transit.to === node && transit.response?.isPositive)
  );
  if (!announcements.some((transit) => transit.showsCommit)) return null;
  const commit = highest(announcements.map(commitIn));
  const quotes = [[
    lineOf(announcements.findLast((transit) => transit.showsCommit && commitIn(transit) === commit)),
    "the commit index",
  ]] as const;
  const applied = run.reachedBy(leader);
  if (commit + 1 < replicatedOf(leadership)) {
    const isKnown = node !== leader && commit + 1 < applied;
    return isKnown ? { facts: { kind: "commit-not-sent", leader, node, applied, commit }, quotes } : null;
  }
  const events = run.eventsOf(["apply", "crash", "restore"], node);
  return {
    facts: {
      kind: "not-applied",
      node,
      commit,
      isLeader: node === leader,
      reportsEntries: events.filter(({ ms = 0 }) => ms >= startMs).length >= MIN_REPEATS &&
        run.reachedBy(node) + 1 >= commit,
      hasAnyApplied: run.ids.some((id) => run.eventsOf("apply", id).length > 0),
      hasWorkingFollower: nodes.some((id) => id !== leader && !behind.includes(id)),
      isLeaderBehind: behind.includes(leader),
      latest: latestEventOf(events),
    },
    quotes,
  };
}

/** What last happened to a node's state machine. A snapshot that is restored after a crash belongs to the restart. */
function latestEventOf(events: readonly { readonly kind: string }[]): HintFacts<"not-applied">["latest"] {
  const last = events.at(-1)?.kind;
  if (last === "restore" && events.at(-2)?.kind === "crash") return "crash";
  return last === "apply" || last === "crash" || last === "restore" ? last : "nothing";
}

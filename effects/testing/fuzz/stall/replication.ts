// Finds out why a stable leader does not get a new command applied: it follows a command from the proposal through the
// followers' logs and the commit index to the state machines.
//
// Implementations count the commit index and the applied index from other bases than `prevLogIndex`. So an index is
// behind only by more than one, which the proposals of a whole period make it.
import {
  acknowledgedBy,
  hasArrived,
  highest,
  isFromLeader,
  isReplication,
  type Transit,
} from "../../../replay/checks/causes/history.ts";
import { type FoundHint, type Loss, LOSSES } from "../../../replay/message_log/hints/hint_facts.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { type HealthyPeriod, MIN_REPEATS } from "./healthy_period.ts";

const MIN_COMMIT_TIMEOUTS = 4;

/** One leader's term. */
export interface Reign {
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
export function reignOf(period: HealthyPeriod, term: number): Reign {
  const isOwn = (request: Transit): boolean => isFromLeader(request) && request.term === term;
  const requests = period.requests.filter(isOwn);
  const allRequests = period.run.requests.filter(isOwn);
  const settledMs = (requests[0].sentMs + 3 * requests[requests.length - 1].sentMs) / 4;
  const lastIndex = highest(allRequests.map((one) => one.sentMs <= settledMs ? one.end.index : 0));
  return { period, leader: requests[0].from, term, requests, allRequests, lastIndex };
}

/** The highest index that the follower has acknowledged to this leader. */
function matchOf({ allRequests }: Reign, node: number): number {
  return highest(
    allRequests.map(({ response, to }) => to === node && hasArrived(response) ? acknowledgedBy(response) : 0),
  );
}

function commitIn({ message }: Transit): number {
  return "commit" in message ? message.commit : 0;
}

function commitOf({ allRequests }: Reign): number {
  return highest(allRequests.map(commitIn));
}

export function findReplicationStall(reign: Reign, behind: readonly number[]): FoundHint | null {
  const followers = reign.period.nodes.filter((node) => node !== reign.leader);
  // A leader that applies nothing may be waiting for any follower.
  for (const node of followers.filter((id) => behind.includes(id) || behind.includes(reign.leader))) {
    const found = findStuckFollower(reign, node);
    if (found !== null) return found;
  }
  // A flood of messages can end the wait before a command has had the time to be proposed and applied.
  const { endMs, run, startMs } = reign.period;
  if (endMs - startMs < MIN_COMMIT_TIMEOUTS * run.cluster.settings.electionMs) return null;
  return findStuckCommit(reign) ?? findMissingEntries(reign) ?? findUnappliedCommit(reign, behind);
}

function findStuckFollower(reign: Reign, node: number): FoundHint | null {
  const sent = reign.requests.filter(({ to }) => to === node);
  const replication = sent.filter(isReplication);
  const snapshots = replication.filter(({ type }) => type === "InstallSnapshot");
  const rejected = replication.filter(({ response }) => response?.isPositive === false);
  const isLagging = matchOf(reign, node) < reign.lastIndex;
  const isAnswered = ({ response }: Transit): boolean => response !== null;
  const isStillRejecting = replication.filter(isAnswered).slice(-MIN_REPEATS).every((one) => rejected.includes(one));
  if (snapshots.length >= MIN_REPEATS) return findRepeatedSnapshot(reign, node, snapshots);
  if (rejected.length >= MIN_REPEATS && (isLagging || isStillRejecting)) return findRejections(reign, node, rejected);
  if (replication.length >= MIN_REPEATS && !replication.some(isAnswered)) return findSilence(reign, node, replication);
  if (!isLagging) return null;
  const accepted = replication.filter(({ entries, response }) => entries.length > 0 && response?.isPositive);
  if (accepted.length >= MIN_REPEATS) return findRepeatedAppend(reign, node, accepted);
  return replication.some(hasPayload) ? null : findLaggingFollower(reign, node);
}

function answersHeartbeats({ requests }: Reign, node: number): boolean {
  return requests.some((one) => one.to === node && !hasPayload(one) && one.response !== null);
}

function hasPayload({ entries, type }: Transit): boolean {
  return type === "InstallSnapshot" || entries.length > 0;
}

export function findLaggingFollower(reign: Reign, node: number): FoundHint | null {
  const { allRequests, leader, period: { run } } = reign;
  const match = matchOf(reign, node);
  const lastIndex = Math.max(reign.lastIndex, run.snapshotOf(leader));
  if (match >= lastIndex) return null;
  const sent = allRequests.filter((one) => one.to === node && isReplication(one));
  const latest = sent.findLast(hasPayload);
  const answered = sent.findLast(({ response }) => hasArrived(response));
  const hasRejected = answered?.response?.isPositive === false;
  const isAcknowledged = !!latest?.response?.isPositive && hasArrived(latest.response);
  return {
    facts: {
      kind: "lagging-follower",
      leader,
      node,
      lastIndex,
      answersHeartbeats: answersHeartbeats(reign, node),
      needsSnapshot: run.snapshotOf(leader) > match,
      latest: latest && { kind: latest.type === "InstallSnapshot" ? "snapshot" : "append", isAcknowledged },
      hasRejected,
    },
    quotes: [
      [lineOf(answered?.response), `the last response of node ${node} to an append or a snapshot`],
      [lineOf(reign.requests.findLast(({ to }) => to === node)), "one of the leader's last messages to it"],
    ],
  };
}

function findRepeatedSnapshot(reign: Reign, node: number, snapshots: readonly Transit[]): FoundHint {
  const { allRequests, leader, period: { run }, requests } = reign;
  const last = snapshots.findLast(({ response }) => response !== null) ?? snapshots[snapshots.length - 1];
  const { index, term } = last.position;
  const next = requests.findLast(({ position, response, to, type }) =>
    to === node && type === "Append" && response?.isPositive === false &&
    snapshots.some((one) => one.position.index === position.index)
  );
  /** By index, the term of the entry that the follower has last sent or accepted. */
  const held = new Map<number, number>();
  for (const { entries, from, position, response, to } of run.requests) {
    if (from !== node && !(to === node && response?.isPositive)) continue;
    entries.forEach(({ term }, i) => held.set(position.index + i + 1, term));
  }
  return {
    facts: {
      kind: "snapshot-repeated",
      leader,
      node,
      count: snapshots.length,
      isAnswered: last.response !== null,
      isAckTooLow: isAckTooLow(last),
      isInstalled: run.cluster.machines.hasSnapshots
        ? run.reachedBy(node) + 1 >= snapshots[0].position.index
        : undefined,
      rejectsNextAppend: next !== undefined,
      hasWrongPrevTerm: next?.position.index === index && term > 0 && next.position.term !== term,
      hadConflict: allRequests.some(({ position: snapshot, to, type }) =>
        type === "InstallSnapshot" && to === node && (held.get(snapshot.index) ?? snapshot.term) !== snapshot.term
      ),
    },
    quotes: [[lineOf(last), "one snapshot"], [lineOf(last.response), "the response"], [
      lineOf(next),
      `node ${node} rejects this append`,
    ]],
  };
}

function isAckTooLow(request: Transit): boolean {
  return request.response?.isPositive === true && acknowledgedBy(request.response) < request.end.index;
}

function hasOtherTerm({ response, term }: Transit): boolean {
  return response !== null && response.term !== term;
}

function findSilence(reign: Reign, node: number, sent: readonly Transit[]): FoundHint {
  const { allRequests, leader, period } = reign;
  const { requests, responses, run } = period;
  const last = sent[sent.length - 1];
  const answers = run.requests.filter(isReplication).map(({ response }) => response);
  const isMatch = allRequests.some(({ response, to }) =>
    to === node && response !== null && acknowledgedBy(response) >= last.position.index
  );
  return {
    facts: {
      kind: "unanswered-requests",
      leader,
      node,
      count: sent.length,
      answersHeartbeats: answersHeartbeats(reign, node),
      isAlive: [...requests, ...responses].some(({ from }) => from === node),
      hasEverAccepted: answers.some((one) => one?.isPositive),
      hasEverRejected: answers.some((one) => one?.isPositive === false && one.term === one.request?.term),
      startsInSnapshot: last.position.index < run.snapshotOf(node),
      isMatch,
    },
    quotes: [[lineOf(sent[0]), "one append"], [lineOf(last), "a later one"]],
  };
}

function findRejections(reign: Reign, node: number, rejected: readonly Transit[]): FoundHint {
  const { allRequests, leader, period: { run } } = reign;
  const lowest = rejected.reduce((a, b) => b.position.index < a.position.index ? b : a);
  const { index: prev, term: prevTerm } = lowest.position;
  const termAt = ({ entries, position }: Transit): number => entries[prev - position.index - 1]?.term ?? 0;
  const shown = allRequests.find((one) => termAt(one) > 0);
  const accepted = allRequests.findLast(({ response, sentBy, to }) =>
    to === node && prev > 0 && acknowledgedBy(response) >= prev && sentBy < lowest.sentBy
  );
  const shorter = accepted?.response ? shorterAppendAfter(run, accepted.response, prev) : undefined;
  const older = accepted?.response ? olderSnapshotAfter(run, accepted.response, prev) : undefined;
  const hasEvent = (kind: "crash" | "compaction" | "restore"): boolean =>
    run.eventsOf(kind, node).some(({ at }) => at > (accepted?.response?.sentBy ?? Infinity));
  const hasHappened: Record<Loss, boolean> = {
    crash: hasEvent("crash"),
    compaction: hasEvent("compaction"),
    snapshot: hasEvent("restore") || older !== undefined,
    shorterAppend: shorter !== undefined,
  };
  const snapshot = run.snapshotOf(node);
  return {
    facts: {
      kind: "appends-rejected",
      leader,
      node,
      count: rejected.length,
      prev,
      hasWrongPrevTerm: shown !== undefined && termAt(shown) !== prevTerm,
      inSnapshot: snapshot === 0 || prev > snapshot ? null : prev === snapshot ? "atEnd" : "within",
      needsSnapshot: prev <= run.snapshotOf(leader),
      sinceAccepted: accepted?.response ? LOSSES.filter((loss) => hasHappened[loss]) : null,
      hasAnyAccepted: run.requests.some(({ response, type }) => type === "Append" && response?.isPositive),
      sendsSnapshots: run.requests.some(({ type }) => type === "InstallSnapshot"),
      goesBack: goesBack(run),
      hasLedBefore: run.requests.some((one) => one.from === leader && isFromLeader(one) && one.term < reign.term),
      hasHint: rejected.some(({ response }) => response?.hasHint),
    },
    quotes: [
      [lineOf(lowest), "the append"],
      [lineOf(lowest.response), `node ${node} rejects it`],
      [lineOf(accepted?.response), `node ${node} acknowledges that index`],
      [lineOf(shorter), `node ${node} accepts this append, which ends earlier, after it has sent its acknowledgement`],
      [
        lineOf(older),
        `node ${node} gets this snapshot, which ends earlier, after it has sent its acknowledgement`,
      ],
      [shown !== undefined && termAt(shown) !== prevTerm ? lineOf(shown) : 0, "the leader shows the entry's term"],
    ],
  };
}

/** A node may drop entries for a late snapshot without restoring it. */
function olderSnapshotAfter(run: ObservedRun, { from, sentBy }: Transit, index: number): Transit | undefined {
  return run.receivedBy(from, { after: sentBy, by: Infinity }).findLast(({ end, type }) =>
    type === "InstallSnapshot" && end.index < index
  );
}

/** The last append that ends before `index`, among those that the node accepts after the acknowledgement. */
function shorterAppendAfter(run: ObservedRun, { from, sentBy }: Transit, index: number): Transit | undefined {
  const shorter = run.receivedBy(from).filter(({ end, response, type }) =>
    type === "Append" && response?.isPositive && response.sentBy > sentBy && end.index < index
  );
  // A node that acknowledges more than the append, such as its snapshot, has not cut its log back to that append.
  return shorter.findLast((one) => acknowledgedBy(one.response) === one.end.index) ??
    shorter.at(-1);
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

function findRepeatedAppend({ leader }: Reign, node: number, accepted: readonly Transit[]): FoundHint | null {
  const last = accepted[accepted.length - 1];
  const { index } = last.end;
  // The follower is only slow to catch up.
  if (!isAckTooLow(last) && accepted[0].end.index < index) return null;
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

/** The highest index that a majority has acknowledged, up to the settled end of the leader's log. */
function replicatedOf(reign: Reign, copies: number = reign.period.run.majority): number {
  const { lastIndex, leader, period: { run } } = reign;
  const matches = run.ids.map((node) => node === leader ? Infinity : matchOf(reign, node)).sort((a, b) => b - a);
  return Math.min(matches[copies - 1], lastIndex);
}

function findStuckCommit(reign: Reign): FoundHint | null {
  const { allRequests, leader, period: { run }, requests, term } = reign;
  const [commit, replicated] = [commitOf(reign), replicatedOf(reign)];
  // Formats that omit the terms of entries give them as 0.
  const ownIndexes = allRequests.flatMap(({ entries, position }) =>
    entries.flatMap((entry, i) => entry.term === term || entry.term === 0 ? [position.index + i + 1] : [])
  );
  const ownIndex = ownIndexes.reduce((a, b) => Math.min(a, b), Infinity);
  const showsCommit = allRequests.some((one) => one.showsCommit);
  if (!showsCommit || replicated <= commit + 1 || replicated < ownIndex) return null;
  // The leader has committed more than it announces.
  if (run.reachedBy(leader) > commit + 1) return null;
  const acknowledged = requests.findLast(({ response }) => acknowledgedBy(response) >= replicated);
  return {
    facts: {
      kind: "commit-stalled",
      leader,
      replicated,
      commit,
      isOnAllNodes: replicatedOf(reign, run.ids.length) === replicated,
      hasOlderEntry: commit + 1 < ownIndex &&
        allRequests.some(({ position }) => position.term > 0 && position.term < term),
      hasCommittedInTerm: commit >= ownIndex,
      hasEverCommitted: run.ids.some((id) => run.eventsOf("apply", id).length > 0),
      hasOtherTerm: requests.filter(({ response }) => response?.isPositive).every(hasOtherTerm),
    },
    quotes: [
      [lineOf(acknowledged?.response), "an acknowledgement"],
      [lineOf(requests.at(-1)), "the commit index is still behind"],
    ],
  };
}

function findMissingEntries(reign: Reign): FoundHint | null {
  const { allRequests, leader, period, requests } = reign;
  const earlier = allRequests.filter(({ sentMs }) => sentMs < period.startMs);
  const grows = (measure: (request: Transit) => number): boolean =>
    highest(requests.map(measure)) > highest(earlier.map(measure));
  if (earlier.length === 0 || grows((one) => one.end.index) || grows(({ command = 0 }) => command)) return null;
  // A leader that limits the size of its appends shows no later entry while it repeats one.
  const accepted = requests.filter(({ entries, response }) => entries.length > 0 && response?.isPositive);
  const repeated = accepted.filter(({ to }) => to === accepted[0].to);
  if (repeated.length >= MIN_REPEATS) return findRepeatedAppend(reign, repeated[0].to, repeated);
  return {
    facts: { kind: "proposal-not-sent", leader },
    quotes: [[lineOf(requests.at(-1)), "one of its last messages"]],
  };
}

function findUnappliedCommit(reign: Reign, behind: readonly number[]): FoundHint | null {
  const { leader, period: { nodes, run, startMs }, requests } = reign;
  const node = behind.find((id) => id !== leader) ?? leader;
  const told = requests.filter((one) => node === leader || (one.to === node && one.response?.isPositive));
  if (!told.some((one) => one.showsCommit)) return null;
  const commit = highest(told.map(commitIn));
  const quotes = [[
    lineOf(told.findLast((one) => one.showsCommit && commitIn(one) === commit)),
    "the commit index",
  ]] as const;
  const applied = run.reachedBy(leader);
  if (commit + 1 < replicatedOf(reign)) {
    const isKnown = node !== leader && commit + 1 < applied;
    return isKnown ? { facts: { kind: "commit-not-sent", leader, node, applied, commit }, quotes } : null;
  }
  const events = run.eventsOf(["apply", "crash", "restore"], node);
  const [before, last] = [events.at(-2)?.kind, events.at(-1)?.kind];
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
      // A snapshot that is restored after a crash belongs to the restart.
      latest: last === "restore" && before === "crash"
        ? "crash"
        : last === "apply" || last === "crash" || last === "restore"
        ? last
        : "nothing",
    },
    quotes,
  };
}

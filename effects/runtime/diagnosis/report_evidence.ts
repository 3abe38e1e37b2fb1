// Turns the reports of running nodes into evidence for `diagnose.ts`. A node observes only its own side of a problem:
// it knows that a peer is silent, but not whether the peer or the network has failed. This file puts all observations
// on one clock, and compares them to decide which fact each one shows.
import type { NodeId } from "../../../core/entry.ts";
import type { Cause, Finding } from "../findings/finding.ts";
import { groupBy } from "../../base/group_by.ts";
import { decodeRefusal } from "../transport/refusal.ts";
import { diagnose } from "./diagnose.ts";
import { type Election, type Evidence, fact, type TimedCause } from "./evidence.ts";
import { type NodeReport, removedIn, tieBreakersIn } from "./node_report.ts";
import { localCause, type Noticed, type Observation } from "./observation.ts";
import { enclosingSpan, intersect, lengthOf, maxOf, overlaps, spanFrom } from "./span.ts";
import { withSuspends } from "./suspends.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";

/** Why a member sent no report: its port refused the connection, it accepted but did not reply, connecting timed out, or
 * a node without an id answered. */
export type NoReportReason = "refused" | "mute" | "lost" | "empty";

/** An observation of the node `by`, with its times converted to the median clock. */
type NodeObservation<T = Noticed["type"]> = Extract<Noticed, { type: T }> & Omit<TimedCause, "cause"> & {
  readonly by: NodeId;
};

interface Context {
  readonly reports: readonly NodeReport[];
  readonly entries: readonly NodeObservation[];
  readonly leaderAt: Evidence["leaderAt"];
  readonly removed: readonly NodeId[];
}

/** Assumed for nodes that do not report their election timeout. */
const DEFAULT_TIMEOUT_MS = 1_000;
/** The time from a nomination to the election of the nominee. */
const NOMINATION_MS = 250;
/** A restarted node may need this long to reconnect. */
const RECONNECT_MS = 5_000;
/** A node notices a change of a round trip after two probes, which take this long. */
const SLOW_PROBES_MS = 2_000;

/** Diagnoses a cluster from the reports of some or all of its nodes. Returns the oldest finding first. */
export function diagnoseReports(
  all: readonly NodeReport[],
  silent: ReadonlyMap<NodeId, NoReportReason> = new Map(),
): readonly Finding[] {
  // The members ignore a removed node, so what it observes says nothing about them.
  const removed = removedIn(all);
  const outsiders = all.filter(({ id }) => removed.includes(id));
  const reports = all.filter((report) => !outsiders.includes(report));
  const removals = outsiders.map(({ at, id: node, observations }): Finding => {
    const from = observations.findLast(({ type }) => type === "Removed")?.from ?? at;
    return { cause: { type: "Removed", node }, from, to: null, effects: [] };
  });
  const findings = reports.length === 0 ? [] : diagnoseMembers(reports, silent, [...removed, ...departedFrom(reports)]);
  return [...removals, ...findings].sort((a, b) => a.from - b.from);
}

/** The peers that were once missed and are no members now. Reports do not list former ephemeral members as removed. */
function departedFrom(reports: readonly NodeReport[]): readonly NodeId[] {
  const members = new Set(reports.flatMap(({ members }) => members.map(({ id }) => id)));
  return reports.flatMap(({ observations }) => observations).flatMap((other) =>
    other.type === "Unreachable" && !members.has(other.peer) ? other.peer : []
  );
}

/** The voters according to the leader, or else to the first member that reports. */
export function votersIn(reports: readonly NodeReport[]): readonly NodeId[] {
  const removed = removedIn(reports);
  const current = reports.filter(({ id }) => !removed.includes(id));
  const { members = [] } = current.find(({ id, lead }) => id === lead) ?? current.at(0) ?? {};
  return members.filter(({ id, isLearner }) => !isLearner && !removed.includes(id)).map(({ id }) => id);
}

function diagnoseMembers(
  received: readonly NodeReport[],
  silent: ReadonlyMap<NodeId, NoReportReason>,
  removed: readonly NodeId[],
): readonly Finding[] {
  const offsetOf = clockOffsets(received[0]);
  const timeoutMs = maxOf(received, ({ timing }) => timing?.electionMs ?? DEFAULT_TIMEOUT_MS);
  const reports = withSuspends(received, offsetOf, timeoutMs);
  const entries = reports.flatMap((report) => {
    const offset = offsetOf(report.id);
    return [...report.observations, ...missingSinceStart(report, reports)].map((observation): NodeObservation => {
      // A problem with a removed peer never ends by itself, but is no longer ongoing.
      const isAboutRemoved = "peer" in observation && removed.includes(observation.peer);
      const to = observation.to ?? (isAboutRemoved ? report.at : Infinity);
      return { ...observation, by: report.id, from: observation.from - offset, to: to - offset };
    });
  }).sort((a, b) => a.from - b.from);

  const elections = electionsIn(entries);
  const leaderAt = (at: number): NodeId | null =>
    elections.findLast((election) => election.at < at)?.node ?? elections[0]?.before ??
      select(entries, "NoLeader")[0]?.before ?? reports.find(({ lead }) => lead !== null)?.lead ?? null;
  const end = maxOf(reports, ({ at, id }) => at - offsetOf(id));
  const voters = votersIn(reports);
  const context = { reports, entries, leaderAt, removed };
  const facts = [
    ...entries.flatMap((entry) => factsOf(entry, context)),
    ...restartFacts(context),
    ...[...silent].flatMap(([node, silence]) => silentMemberFacts(node, silence, context)),
    ...wrongClockFacts(select(entries, "ClockDiffers")),
    ...leaderlessFacts(voters, silent, context),
  ];
  return diagnose({ facts, elections, leaderAt, voters, timeoutMs, end });
}

/** Combines the observations of each term into one election, at the time of the earliest. */
function electionsIn(entries: readonly NodeObservation[]): readonly Election[] {
  const byTerm = groupBy(select(entries, "Elected"), ({ term }) => term);
  return Array.from(byTerm.values(), (observations) => {
    const [{ from: at, leader: node, term }] = observations;
    const before = observations.find((other) => other.before !== null)?.before ?? null;
    const moveReason = observations.find((other) => other.moveReason !== undefined)?.moveReason;
    const isTimeUnknown = observations.every((other) => isLearnedLate(other, entries));
    return { node, term, at, before, moveReason, ...isTimeUnknown && { isTimeUnknown } };
  });
}

/**
 * Whether the observer may have learned of an election long after it, because it was stalled or could not hear the
 * winner. For example, a leader is paused for 20 s and replaced after 2 s. It records the election 18 s late.
 */
function isLearnedLate(election: NodeObservation<"Elected">, entries: readonly NodeObservation[]): boolean {
  const { by, leader } = election;
  if (by === leader) return false;
  const silences = select(entries, "Unreachable").filter((other) => other.by === by && other.peer === leader);
  return followsStall(election, entries) || silences.some((other) => overlaps(other, election, DEFAULT_TIMEOUT_MS));
}

/** Whether a node made an observation just as it resumed, so that the event may have happened during its stall. */
function followsStall(observation: NodeObservation, entries: readonly NodeObservation[]): boolean {
  return select(entries, "StoodStill").some((stall) =>
    stall.by === observation.by && overlaps(stall, observation, DEFAULT_TIMEOUT_MS)
  );
}

/**
 * A node gives its peers time to start before it observes that they are missing. If no leader is known, they are the
 * reason, and the operator needs that answer now.
 */
function missingSinceStart(
  { id: self, members, observations, since }: NodeReport,
  reports: readonly NodeReport[],
): readonly Observation[] {
  if (reports.some(({ lead }) => lead !== null) || observations.some(({ type }) => type === "NoLeader")) return [];
  const isStartUnknown = observations.some(({ type }) => type === "Started");
  return members
    .filter(({ connected, id }) => id !== self && !connected && !reports.some((report) => report.id === id))
    .filter(({ id }) => !observations.some((other) => other.type === "Unreachable" && other.peer === id))
    .map(({ id: peer }) => ({ type: "Unreachable", peer, connected: false, from: since, to: null, isStartUnknown }));
}

function select<T extends Noticed["type"]>(
  entries: readonly NodeObservation[],
  type: T,
): readonly NodeObservation<T>[] {
  return entries.filter((entry): entry is NodeObservation & NodeObservation<T> => entry.type === type);
}

/** How far each node's clock is ahead of the median. */
function clockOffsets({ id, members }: NodeReport): (node: NodeId) => number {
  const ahead = new Map([[id, 0]]);
  for (const { clockAheadMs, id } of members) if (clockAheadMs !== undefined) ahead.set(id, clockAheadMs);
  const median = [...ahead.values()].sort((a, b) => a - b)[(ahead.size - 1) >> 1];
  return (node) => {
    const ms = (ahead.get(node) ?? median) - median;
    return Math.abs(ms) < THRESHOLDS.clockOffsetMs ? 0 : ms;
  };
}

/** The fact that one observation shows, if any. Restarts, clocks and missing leaders need several observations. */
function factsOf(entry: NodeObservation, context: Context): readonly TimedCause[] {
  const { entries, leaderAt } = context;
  const { by } = entry;
  const report = (cause: Cause | null, to = entry.to): readonly TimedCause[] =>
    cause === null ? [] : [fact(cause, { ...entry, to })];
  switch (entry.type) {
    case "Starved":
      return report({
        type: "StoodStill",
        node: by,
        leader: leaderAt(entry.from) === by,
        ...entry.times > 1 && { times: entry.times },
      });
    case "Stalled":
      return report({ type: "WritesWaited", node: by, slowestMs: entry.longestMs });
    case "SlowApply":
      return report({ type: "SlowApply", node: by });
    case "Stopped": {
      const what = entry.why.replace(/\.$/, "");
      return report(
        { type: "Refused", node: by, what, stopped: true, ...entry.code && { code: entry.code } },
        Infinity,
      );
    }
    case "Elected":
      return report(transferIn(entry, context));
    case "Behind":
      return report({ type: "Behind", node: entry.peer, entries: entry.entries });
    case "SlowPeer":
      return report(slowLink(entry));
    case "Empty":
      return report({ type: "Empty", node: entry.peer });
    case "OldData": {
      // A refused node retries only occasionally, so the fault lasts for as long as it stays unreachable.
      const missed = select(entries, "Unreachable").filter((other) =>
        other.peer === entry.peer && overlaps(other, entry, RECONNECT_MS)
      );
      return report({ type: "LostData", node: entry.peer, entries: 0 }, enclosingSpan([entry, ...missed]).to);
    }
    case "Unreachable":
      return report(causeOfSilence(entry, context));
    default:
      return report(localCause(by, entry));
  }
}

/** The leadership transfer that an observed election shows, or null. */
function transferIn(election: NodeObservation<"Elected">, { entries, reports }: Context): Cause | null {
  const { before, by, handedOver } = election;
  if (before === null) return null;
  if (handedOver === null && isPassedOn(election, entries, reports)) {
    return { type: "HandedOver", from: before, to: election.leader };
  }
  if (!handedOver) return null;

  // A leader that loses its quorum nominates a voter that it no longer hears, and that is no transfer.
  const isNomination = select(entries, "Unreachable").some((silence) =>
    silence.by === before && silence.peer === by && silence.from < election.from &&
    overlaps(silence, election, NOMINATION_MS)
  );
  if (isNomination) return null;
  const transfer = { type: "HandedOver", from: before, to: by } as const;
  const mayBeNomination = election.moveReason === undefined && !reports.some(({ id }) => id === before);
  return mayBeNomination ? { ...transfer, mayBeNomination } : transfer;
}

/** Decides why a node could not reach a peer: a refused handshake, a fault of the network, or an unknown reason. */
function causeOfSilence(silence: NodeObservation<"Unreachable">, context: Context): Cause | null {
  const { entries, leaderAt, removed, reports } = context;
  const { by, connected, from, peer, refusal, to } = silence;
  // A joiner starts from the founders, which may have left long ago.
  if (silence.isJoining && removed.includes(peer)) return null;
  // Followers only reply, so a leader cannot know which direction failed.
  const link = { senders: [peer], receivers: [by], bothWays: !connected || leaderAt(from) === by };

  // An empty node is no fault of the network, and has an observation of its own.
  const { code, message = refusal, node = peer } = decodeRefusal(refusal) ?? {};
  const emptyNode = code === "LostData" ? node : code === "Discovering" ? peer : null;
  if (emptyNode === by) return null;
  if (emptyNode !== null) return unheardPeer(silence, context);
  if (message !== undefined) return { type: "LockedOut", ...link, reason: message };

  // Unless the peer's own report covers this time, a network fault cannot be distinguished from a dead process.
  const ownReport = reports.find(({ id }) => id === by);
  const peerReport = reports.find(({ id }) => id === peer);
  if (peerReport === undefined) return unheardPeer(silence, context);
  const precedesPeerStart = from <= peerReport.since && to < peerReport.since + RECONNECT_MS;
  if (precedesPeerStart || mayBeStall(silence, ownReport, entries)) return unheardPeer(silence, context);

  const electionMs = ownReport?.timing?.electionMs ?? Infinity;
  const heartbeatMs = peerReport.timing?.heartbeatMs ?? 0;
  if (connected && electionMs <= heartbeatMs) {
    const what =
      `its election timeout (${electionMs} ms) must exceed the heartbeat interval of node ${peer} (${heartbeatMs} ms)`;
    return { type: "Alert", node: by, what };
  }
  const slow = select(entries, "SlowPeer").find((slow) => !slow.probes && explainsSilence(slow, silence));
  return slow === undefined ? { type: "Cut", ...link } : slowLink(slow);
}

function unheardPeer({ by, from, peer, to }: NodeObservation<"Unreachable">, context: Context): Cause {
  const { entries, leaderAt, removed } = context;
  const cause = { type: "Unheard", node: peer, leader: leaderAt(from) === peer, by: [by], isRecorded: true } as const;
  const isLast = !select(entries, "Unreachable").some((later) => later.peer === peer && later.from > to);
  return isLast && removed.includes(peer) ? { ...cause, isRemoved: true } : cause;
}

/**
 * Only the winner of an election knows that it was a transfer, and it forgets that when it restarts. A tie-breaker that
 * sees its successor before anyone could have timed out has passed leadership on itself.
 */
function isPassedOn(
  { before, by, from, term }: NodeObservation<"Elected">,
  entries: readonly NodeObservation[],
  reports: readonly NodeReport[],
): boolean {
  if (by !== before || !tieBreakersIn(reports).includes(by)) return false;
  const wins = select(entries, "Elected").filter(({ handedOver }) => handedOver !== null);
  const timeoutMs = reports.find(({ id }) => id === by)?.timing?.electionMs ?? DEFAULT_TIMEOUT_MS;
  return !wins.some((win) => win.term === term) &&
    wins.some((win) => win.by === by && win.term === term - 1 && from - win.from < timeoutMs);
}

/**
 * A short silence on an open connection is no proof of a network fault if either process stalled at the time. Nor is
 * one that has only just begun, because a process records its stall afterwards.
 */
function mayBeStall(
  silence: NodeObservation<"Unreachable">,
  ownReport: NodeReport | undefined,
  entries: readonly NodeObservation[],
): boolean {
  const { by, connected, from, peer, to } = silence;
  const maxMs = THRESHOLDS.recoveryTimeouts * (ownReport?.timing?.electionMs ?? DEFAULT_TIMEOUT_MS);
  if (!connected || (to === Infinity ? silence.activeMs ?? Infinity : to - from) >= maxMs) return false;
  const stalls = [...select(entries, "StoodStill"), ...select(entries, "Starved")];
  return to === Infinity || stalls.some((stall) => (stall.by === by || stall.by === peer) && overlaps(stall, silence));
}

function slowLink({ by, peer, probes, roundTripMs }: NodeObservation<"SlowPeer">): Cause {
  if (probes) return { type: "LostMessages", senders: [peer], receivers: [by], bothWays: true, ...probes };
  return { type: "SlowMessages", senders: [peer], receivers: [by], bothWays: true, slowestMs: roundTripMs / 2 };
}

/**
 * A link that becomes slow is silent until its first slow message arrives. Messages that a short partition has held up
 * are late too, but that link is fast before and afterwards.
 */
function explainsSilence(slow: NodeObservation<"SlowPeer">, silence: NodeObservation<"Unreachable">): boolean {
  const isSameLink = [slow.by, slow.peer].every((id) => id === silence.by || id === silence.peer);
  const marginMs = slow.roundTripMs + SLOW_PROBES_MS;
  const silentMs = Math.min(lengthOf(silence), silence.activeMs ?? Infinity);
  return isSameLink && silence.connected && silentMs <= marginMs && overlaps(slow, silence, marginMs) &&
    (slow.to >= silence.to + SLOW_PROBES_MS || slow.from + marginMs <= silence.from);
}

/** A node knows whether it crashed. Only a peer that kept running knows since when it was gone. */
function restartFacts({ entries, leaderAt, removed }: Context): readonly TimedCause[] {
  const ownStarts = select(entries, "Started");
  const starts = [...ownStarts.map((start) => ({ ...start, peer: start.by })), ...select(entries, "PeerStarted")]
    .filter(({ peer }) => !removed.includes(peer));
  return Array.from(groupBy(starts, ({ peer, start }) => `${peer} ${start}`).values(), ([started]) => {
    const { peer: node, start, to } = started;
    const missed = select(entries, "Unreachable").filter((other) =>
      other.peer === node && other.from < to && other.to > to - DEFAULT_TIMEOUT_MS
    );
    const downtime = spanFrom(
      started.from < to ? started : enclosingSpan([{ ...started, isStartUnknown: true }, ...missed]),
      to,
    );
    const isTimeUnknown = started.by !== node && missed.length === 0 && followsStall(started, entries);
    const span = { ...downtime, isTimeUnknown };
    const leader = leaderAt(span.from) === node;
    const crashed = ownStarts.find(({ by }) => by === node)?.crashes.includes(start);
    if (crashed === undefined) return fact({ type: "Down", node, leader }, span);
    return fact(crashed ? { type: "Crashed", node, leader, times: 1 } : { type: "Restarted", nodes: [node] }, span);
  });
}

/** A member that sent no report counts as down or stalled only if its peers miss it too. */
function silentMemberFacts(
  node: NodeId,
  silence: NoReportReason,
  { entries, leaderAt, reports }: Context,
): readonly TimedCause[] {
  const missed = select(entries, "Unreachable").filter(({ peer, to }) => peer === node && to === Infinity);
  if (silence === "lost" || silence === "empty" || missed.length === 0) return [];
  // A node that has just started does not report its missing peers yet, so only a connection contradicts the others.
  const isReached = reports.some(({ id, members }) =>
    !missed.some(({ by }) => by === id) && members.some((member) => member.id === node && member.connected)
  );
  if (silence === "refused" && isReached) return [];
  const span = enclosingSpan(missed);
  return [fact({ type: silence === "mute" ? "StoodStill" : "Down", node, leader: leaderAt(span.from) === node }, span)];
}

/** Blames the clock that disagrees with the most others. Of two that differ only from each other, either may be wrong. */
function wrongClockFacts(entries: readonly NodeObservation<"ClockDiffers">[]): readonly TimedCause[] {
  const disagreements = (id: NodeId): number =>
    new Set(entries.flatMap(({ by, peer }) => {
      if (by === id) return [peer];
      return peer === id ? [by] : [];
    })).size;
  return entries.map((entry) => {
    const [node, from] = [entry.by, entry.peer].sort((a, b) => disagreements(b) - disagreements(a) || b - a);
    const byMs = node === entry.peer ? entry.aheadMs : -entry.aheadMs;
    return fact(
      { type: "ClockDiffers", node, byMs, ...disagreements(node) === disagreements(from) && { from } },
      entry,
    );
  });
}

/** The times when no reporting node knew a leader, unless the unknown voters could have formed a quorum. */
function leaderlessFacts(
  voters: readonly NodeId[],
  silent: ReadonlyMap<NodeId, NoReportReason>,
  { entries, reports }: Context,
): readonly TimedCause[] {
  const unknown = voters.filter((voter) =>
    !reports.some(({ id }) => id === voter) && (silent.get(voter) ?? "lost") === "lost"
  );
  if (2 * unknown.length > voters.length) return [];
  const byNode = reports.map(({ id }) => select(entries, "NoLeader").filter(({ by }) => by === id));
  return byNode.reduce(intersect, [{ from: -Infinity, to: Infinity }]).map((span) => fact({ type: "NoLeader" }, span));
}

// Turns the reports of running nodes into evidence for `diagnose.ts`. A node observes only its own side of a problem:
// it knows that a peer is silent, but not whether the peer or the network has failed. This file puts all observations
// on one clock, and compares them to decide which fact each one shows.
import type { NodeId } from "../../../core/entry.ts";
import type { Cause, Finding } from "../findings/finding.ts";
import { diagnose } from "./diagnose.ts";
import { fact, type TimedCause } from "./evidence.ts";
import { type NodeReport, removedIn } from "./node_report.ts";
import { localCause } from "./observation.ts";
import { enclosingSpan, maxOf, overlaps } from "./span.ts";
import { withSuspends } from "./suspends.ts";
import {
  clockOffsets,
  type Context,
  DEFAULT_TIMEOUT_MS,
  type NodeObservation,
  type NoReportReason,
  observationsOf,
  RECONNECT_MS,
  select,
} from "./node_observations.ts";
import { electionsIn, transferIn } from "./observed_elections.ts";
import { causeOfSilence, slowLink } from "./observed_silences.ts";
import { leaderlessFacts, restartFacts, silentMemberFacts, wrongClockFacts } from "./combined_facts.ts";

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
  const entries = reports.flatMap((report) => observationsOf(report, reports, offsetOf(report.id), removed))
    .sort((a, b) => a.from - b.from);

  const elections = electionsIn(entries);
  // Before the first election, the leader is the one that was replaced or lost, or else the current one.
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
    case "Migrating":
      return report({ type: "SlowApply", node: by, migrating: { phase: entry.phase, version: entry.version } });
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

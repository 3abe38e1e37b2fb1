// Derives from a timeline what all fact collectors need: uptimes, elections, the election timeout, and the period to examine.
import type { NodeId } from "../../../core/entry.ts";
import { groupNearby, maxOf, type Span } from "../../runtime/diagnosis/span.ts";
import { DEMOTION } from "../../runtime/findings/move_reasons.ts";
import { leaderAt, type LeaderChange, leadersOf } from "../timeline/index/leaders.ts";
import { roleChangesOf } from "../timeline/index/role_changes.ts";
import { SHUTDOWN_MS, type Uptime, uptimesOf } from "../timeline/index/runs.ts";
import { timeAt } from "../timeline/index/steps.ts";
import { unrecordedPeriodsOf } from "../timeline/index/unrecorded.ts";
import type { Timeline, TimelineEvidence } from "../timeline/timeline.ts";
import { evidenceIn } from "./replayed_evidence.ts";

export interface RecordedCluster {
  readonly timeline: Timeline;
  /** More columns for each step, and the delivery of each message. */
  readonly steps: TimelineEvidence;
  readonly uptimes: ReadonlyMap<NodeId, readonly Uptime[]>;
  /** The changes from one leader to another whose time is known. */
  readonly elections: readonly LeaderChange[];
  readonly leaderAt: (at: number) => NodeId | null;
  /** The longest election timeout of any node, from its measured tick interval. */
  readonly timeoutMs: number;
  /** A process is seen up to one tick before it crashes, and from up to one tick after it starts. */
  readonly crashPrecisionMs: number;
  /** From the first leader to the final shutdown. Starting and stopping a cluster are not incidents. */
  readonly span: Span;
}

export function indexCluster(timeline: Timeline): RecordedCluster {
  const uptimes = uptimesOf(timeline);
  const all = [...uptimes.values()].flat();
  const leaders = leadersOf(timeline).changes;
  const span = { from: serviceStart(timeline, all), to: shutdownStart(uptimes) };
  // `tickMs` is NaN for a run without ticks.
  const timeoutMs = Math.max(1, maxOf(all, ({ run, tickMs }) => (tickMs || 1) * run.state.options.electionTick));
  const crashPrecisionMs = 2 * Math.max(1, maxOf(all, ({ tickMs }) => tickMs || 1));
  const elections = leaders
    .filter((change) => change.before !== null && change.at <= span.to && isDated(timeline, change, crashPrecisionMs))
    .map((change) => withRemoval(timeline, change));
  return {
    timeline,
    steps: evidenceIn(timeline),
    uptimes,
    elections,
    leaderAt: (time) => leaderAt(timeline, time),
    timeoutMs,
    crashPrecisionMs,
    span,
  };
}

/** For a new cluster, the time of its first leader or commit. Otherwise the time of the first step. */
function serviceStart(timeline: Timeline, uptimes: readonly Uptime[]): number {
  const { at, commit } = timeline.columns;
  const isNew = uptimes.some(({ run }) => run.before === 0 && run.state.term === 0);
  const firstLeaderAt = leadersOf(timeline).changes[0]?.at ?? Infinity;
  const firstCommitAt = at[commit.findIndex((index) => index > 0)] ?? Infinity;
  const start = Math.min(firstLeaderAt, firstCommitAt);
  return isNew && start < Infinity ? start : at[0];
}

/** When the first node stopped, among those that were shut down together at the end. */
function shutdownStart(uptimes: RecordedCluster["uptimes"]): number {
  const ends = Array.from(uptimes.values(), (runs) => runs[runs.length - 1].to).map((to) => ({ from: to, to }));
  return groupNearby(ends, SHUTDOWN_MS).at(-1)?.[0].to ?? NaN;
}

/** A node may learn of a leader long after the election. If the winner is unrecorded, only its campaign gives the time. */
function isDated(timeline: Timeline, { at, node, term }: LeaderChange, precisionMs: number): boolean {
  const isUnrecorded = unrecordedPeriodsOf(timeline).some((period) =>
    period.node === node && period.from < at && at <= period.to
  );
  if (!isUnrecorded) return true;
  return roleChangesOf(timeline).some(({ reason, step, term: entered }) => {
    const isAskedByWinner = reason?.type === "HigherTerm" && reason.message === "RequestVote" && reason.from === node;
    return entered === term && isAskedByWinner && Math.abs(at - timeAt(timeline, step)) <= precisionMs;
  });
}

/** A host without transfers records no reason for replacing a leader that is no longer a voter. Its last state shows it. */
function withRemoval(timeline: Timeline, election: LeaderChange): LeaderChange {
  const previous = leadersOf(timeline).leaderships.findLast(({ term }) => term < election.term);
  if (election.moveReason !== undefined || previous?.node !== election.before) return election;
  const { configuration, id } = timeline.after(previous.until?.step ?? previous.run.last);
  const { members, voters, votersOutgoing } = configuration;
  if (voters.includes(id) || votersOutgoing.includes(id)) return election;
  return { ...election, moveReason: members.includes(id) ? DEMOTION : "Removal" };
}

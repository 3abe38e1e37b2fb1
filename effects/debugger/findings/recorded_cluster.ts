// Gathers what the diagnosis needs to know about a timeline.
import type { NodeId } from "../../../core/entry.ts";
import { groupNearby, maxOf, type Span } from "../../runtime/diagnosis/span.ts";
import { DEMOTION } from "../../runtime/findings/move_reasons.ts";
import { forEachSent } from "../../../core/message_origin.ts";
import { leaderAt, type LeaderChange, leadersOf, roleChangesOf } from "../timeline/index/leaders.ts";
import { SHUTDOWN_MS, type Uptime, uptimesOf } from "../timeline/index/runs.ts";
import { timeAt } from "../timeline/index/steps.ts";
import { unrecordedPeriodsOf } from "../timeline/index/unrecorded.ts";
import type { Timeline, TimelineEvidence } from "../timeline/timeline.ts";
import { unappliedKibOf } from "../timeline/track.ts";

export interface RecordedCluster {
  readonly timeline: Timeline;
  readonly steps: TimelineEvidence;
  readonly uptimes: ReadonlyMap<NodeId, readonly Uptime[]>;
  readonly elections: readonly LeaderChange[];
  readonly leaderAt: (at: number) => NodeId | null;
  readonly timeoutMs: number;
  /** A process is seen up to one tick before it crashes, and from up to one tick after it starts. */
  readonly crashPrecisionMs: number;
  /** From the first leader to the final shutdown. Starting and stopping a cluster are not incidents. */
  readonly span: Span;
}

export function indexCluster(timeline: Timeline): RecordedCluster {
  const { at, commit } = timeline.columns;
  const uptimes = uptimesOf(timeline);
  const all = [...uptimes.values()].flat();
  const leaders = leadersOf(timeline).changes;
  const isNew = all.some(({ run }) => run.before === 0 && run.state.term === 0);
  const firstLed = Math.min(leaders[0]?.at ?? Infinity, at[commit.findIndex((index) => index > 0)] ?? Infinity);
  const ends = Array.from(uptimes.values(), (runs) => runs[runs.length - 1].to).map((to) => ({ from: to, to }));
  const span = {
    from: isNew && firstLed < Infinity ? firstLed : at[0],
    to: groupNearby(ends, SHUTDOWN_MS).at(-1)?.[0].to ?? NaN,
  };
  const timeoutMs = Math.max(1, maxOf(all, ({ run, tickMs }) => (tickMs || 1) * run.state.options.electionTick));
  const crashPrecisionMs = 2 * Math.max(1, maxOf(all, ({ tickMs }) => tickMs || 1));
  const elections = leaders
    .filter((one) => one.before !== null && one.at <= span.to && isDated(timeline, one, crashPrecisionMs))
    .map((one) => withRemoval(timeline, one));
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

/** A node may learn of a leader long after the election. If the winner is unrecorded, only its campaign gives the time. */
function isDated(timeline: Timeline, { at, node, term }: LeaderChange, precisionMs: number): boolean {
  if (!unrecordedPeriodsOf(timeline).some((one) => one.node === node && one.from < at && at <= one.to)) return true;
  return roleChangesOf(timeline).some(({ reason, step, term: entered }) =>
    entered === term && reason?.type === "HigherTerm" && reason.message === "RequestVote" && reason.from === node &&
    Math.abs(at - timeAt(timeline, step)) <= precisionMs
  );
}

/** A host without transfers records no reason for replacing a leader that is no longer a voter. Its last state shows it. */
function withRemoval(timeline: Timeline, election: LeaderChange): LeaderChange {
  const previous = leadersOf(timeline).leaderships.findLast(({ term }) => term < election.term);
  if (election.moveReason !== undefined || previous?.node !== election.before) return election;
  const { configuration: { members, voters, votersOutgoing }, id } = timeline.after(
    previous.until?.step ?? previous.run.last,
  );
  if (voters.includes(id) || votersOutgoing.includes(id)) return election;
  return { ...election, moveReason: members.includes(id) ? DEMOTION : "Removal" };
}

/** Returns the timeline's precomputed data, or computes it by replaying every step. */
function evidenceIn(timeline: Timeline): TimelineEvidence {
  if (timeline.evidence !== undefined) return timeline.evidence;
  const { length } = timeline;
  const [from, unapplied, unappliedKib] = Array.from({ length: 3 }, () => new Int32Array(length));
  const sent: number[] = [];
  const to: number[] = [];
  const received: number[] = [];
  const waits: number[] = [];
  for (let number = 1; number <= length; number++) {
    const { deliveries, message, node, outbox } = timeline.step(number);
    const after = timeline.after(number);
    from[number - 1] = "from" in message && message.from !== node ? message.from : 0;
    unapplied[number - 1] = after.log.last.index - after.applied;
    unappliedKib[number - 1] = unappliedKibOf(after);
    const waiting = new Set<unknown>();
    forEachSent(outbox, (message, waits) => waits && waiting.add(message));
    for (const delivery of deliveries.filter(({ isSuperseded }) => !isSuperseded)) {
      sent.push(number);
      to.push(delivery.message.type === "Persisted" ? 0 : delivery.to);
      received.push(delivery.received ?? 0);
      waits.push(waiting.has(delivery.message) ? 1 : 0);
    }
  }
  const messages = {
    sent: Int32Array.from(sent),
    to: Int32Array.from(to),
    received: Int32Array.from(received),
    waits: Uint8Array.from(waits),
  };
  return { from, unapplied, unappliedKib, messages };
}

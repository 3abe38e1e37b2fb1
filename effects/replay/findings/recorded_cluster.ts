// Indexes a timeline for diagnosis: when each node ran, stalled and led.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Effect } from "../../../core/outbox.ts";
import type { Election } from "../../runtime/diagnosis/evidence.ts";
import { groupNearby, lengthOf, maxOf, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/diagnosis/thresholds.ts";
import { groupBy } from "../../runtime/group_by.ts";
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import { ROLE_NAMES } from "../../runtime/wire/names.ts";
import { countUpTo } from "../common/binary_search.ts";
import { forEachSent } from "../common/message_origin.ts";
import { MARKS, type Timeline, type TimelineEvidence, type TimelineRun } from "../timeline/timeline.ts";
import { unappliedKibOf } from "../timeline/track.ts";

/** One run of a node's process. */
export interface Uptime extends Span {
  readonly run: TimelineRun;
  readonly tickMs: number;
  /** The times when the process took no step although a tick was due. */
  readonly stalls: readonly Span[];
}

export interface RecordedElection extends Election {
  /** The step that received `TimeoutNow`, if the election was a leadership transfer. */
  readonly transferStep: number | null;
}

export interface RecordedCluster {
  readonly timeline: Timeline;
  readonly steps: TimelineEvidence;
  readonly uptimes: ReadonlyMap<NodeId, readonly Uptime[]>;
  readonly elections: readonly RecordedElection[];
  readonly leaderAt: (at: number) => NodeId | null;
  readonly timeoutMs: number;
  /** From the first leader to the final shutdown. Starting and stopping a cluster are not incidents. */
  readonly span: Span;
}

/** Nodes whose recordings end within this time of each other were shut down together. */
export const SHUTDOWN_MS = 3_000;
export const LEADER: number = ROLE_NAMES.code("leader");
const TICK = MESSAGE_TYPES.code("Tick");
const TIMEOUT_NOW = MESSAGE_TYPES.code("TimeoutNow");
/** Ticks that are closer together than this are a burst that catches up on missed ticks. */
const MIN_TICK_MS = 5;

export function indexCluster(timeline: Timeline): RecordedCluster {
  const { at, commit } = timeline.columns;
  const all = timeline.runs.filter(({ first }) => first > 0).map((run) => uptimeOf(timeline, run));
  const uptimes = groupBy(all, ({ run }) => run.node);
  const leaders = leadersOf(timeline);
  const leaderAt = (time: number): NodeId | null => leaders.findLast((leader) => leader.at < time)?.node ?? null;

  const isNew = all.some(({ run }) => run.before === 0 && run.state.term === 0);
  const firstLed = Math.min(leaders[0]?.at ?? Infinity, at[commit.findIndex((index) => index > 0)] ?? Infinity);
  const ends = Array.from(uptimes.values(), (runs) => runs[runs.length - 1].to).map((to) => ({ from: to, to }));
  const span = {
    from: isNew && firstLed < Infinity ? firstLed : at[0],
    to: groupNearby(ends, SHUTDOWN_MS).at(-1)?.[0].to ?? NaN,
  };
  const timeoutMs = Math.max(1, maxOf(all, ({ run, tickMs }) => (tickMs || 1) * run.state.options.electionTick));
  const elections = leaders.filter((leader) => leader.before !== null && leader.at <= span.to);
  return { timeline, steps: evidenceIn(timeline), uptimes, elections, leaderAt, timeoutMs, span };
}

/** Without ticks, as in most handwritten logs, silence proves nothing. */
export function hasTicks({ columns }: Timeline): boolean {
  return columns.message.includes(TICK);
}

/** The last step that shows the node of its last recorded `run` alive. Its peers may hear it after its recording ends. */
export function lastSignOfLife({ evidence }: Timeline, { end, last, node }: TimelineRun): number {
  return end === "closed" ? last : Math.max(last, (evidence?.from.lastIndexOf(node) ?? -1) + 1);
}

/**
 * Why the leader sent the `TimeoutNow` that a step received: to transfer its leadership, or to nominate a successor
 * after losing its quorum. Null if the leader's step is not recorded.
 */
export function purposeOfTimeoutNow(timeline: Timeline, step: number): "transfer" | "nomination" | null {
  const { cause } = timeline.step(step);
  if (cause === null) return null;
  const lostQuorum = timeline.step(cause).outbox.some((effect) =>
    effect.type === "RoleChanged" && effect.reason.type === "QuorumInactive"
  );
  return lostQuorum ? "nomination" : "transfer";
}

/** The number of the last step at or before a time, or 1 if there is none. */
export function lastStepUpTo({ columns: { at: times } }: Timeline, at: number): number {
  return Math.max(1, countUpTo(times.length, (i) => times[i], at));
}

/** Measures each run against its own tick interval, because nodes may have different settings. */
function uptimeOf({ columns: { at, message, node } }: Timeline, run: TimelineRun): Uptime {
  const span = { from: at[run.first - 1], to: at[run.last - 1] };
  const gaps: Span[] = [];
  const ticks: number[] = [];
  for (let i = run.first - 1, previous = span.from; i < run.last; i++) {
    if (node[i] !== node[run.first - 1]) continue;
    if (message[i] === TICK) ticks.push(at[i]);
    if (at[i] - previous >= THRESHOLDS.lateTickMs) gaps.push({ from: previous, to: at[i] });
    previous = at[i];
  }
  const intervals = ticks.map((time, i) => time - ticks[i - 1]).filter((ms) => ms >= MIN_TICK_MS).sort((a, b) => a - b);
  // Long pauses inflate the mean, and constant short ones the median. NaN without ticks.
  const tickMs = Math.min(intervals[intervals.length >> 1], lengthOf(span) / (ticks.length - 1));
  return { ...span, run, tickMs, stalls: gaps.filter((gap) => lengthOf(gap) >= tickMs + THRESHOLDS.lateTickMs) };
}

/** The leader of each term, including leaders that appear only in their followers' recordings. */
function leadersOf(timeline: Timeline): readonly RecordedElection[] {
  const { at, marks, message, node, role, term } = timeline.columns;
  const fromLeader = [MESSAGE_TYPES.code("Append"), MESSAGE_TYPES.code("Heartbeat")];
  const leaders: RecordedElection[] = [];
  let [transfer, transferTerm] = [-1, 0];
  for (let i = 0; i < at.length; i++) {
    if (message[i] === TIMEOUT_NOW) transfer = i;
    // The campaign may start later, once the node has applied a configuration change.
    if (
      (marks[i] & MARKS.role) !== 0 && node[transfer] === node[i] &&
      timeline.step(i + 1).outbox.some(isRequestedCampaign)
    ) {
      transferTerm = term[i];
    }
    const previous = leaders.at(-1);
    if (term[i] <= (previous?.term ?? 0) || (role[i] !== LEADER && !fromLeader.includes(message[i]))) continue;
    const leader = role[i] === LEADER ? timeline.nodes[node[i]] : O.toNullable(timeline.after(i + 1).lead);
    if (leader === null) continue;
    const wasAsked = node[transfer] === node[i] && transferTerm === term[i];
    const transferStep = wasAsked && purposeOfTimeoutNow(timeline, transfer + 1) !== "nomination" ? transfer + 1 : null;
    leaders.push({ node: leader, term: term[i], at: at[i], before: previous?.node ?? null, transferStep });
  }
  return leaders;
}

function isRequestedCampaign(effect: Effect): boolean {
  return effect.type === "RoleChanged" && effect.reason.type === "TransferRequested";
}

// ---- Evidence ----
// Per-step data for the diagnosis.

/** Returns the timeline's precomputed data, or computes it by replaying every step. */
function evidenceIn(timeline: Timeline): TimelineEvidence {
  if (timeline.evidence !== undefined) return timeline.evidence;
  const { length } = timeline;
  const [from, unapplied, unappliedKib] = Array.from({ length: 3 }, () => new Int32Array(length));
  const [sent, to, received, waits]: readonly number[][] = [[], [], [], []];
  for (let number = 1; number <= length; number++) {
    const { deliveries, message, node, outbox } = timeline.step(number);
    const after = timeline.after(number);
    from[number - 1] = "from" in message && message.from !== node ? message.from : 0;
    unapplied[number - 1] = after.log.last.index - after.applied;
    unappliedKib[number - 1] = unappliedKibOf(after);
    const waiting = new Set<unknown>();
    forEachSent(outbox, (message, waits) => waits && waiting.add(message));
    for (const delivery of deliveries) {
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

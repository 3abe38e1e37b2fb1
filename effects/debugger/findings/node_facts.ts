// Extracts facts about each node's process and disk from recordings: stalls, crashes, lost data, and slow fsyncs or applies.
// A fact whose span ends at infinity is still ongoing when the recordings end.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { coveredMs, lengthOf, maxOf, overlaps, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { describeMessage, describeObjection } from "../../describe/describe.ts";
import { lastSignOfLife, laterRun, runAt, SHUTDOWN_MS, type Uptime } from "../timeline/index/runs.ts";
import {
  findStep,
  hasTicks,
  ignoredIn,
  MIN_UNIX_MS,
  nodeAt,
  objectionsIn,
  stepsWhere,
  timeAt,
  typeAt,
} from "../timeline/index/steps.ts";
import { jumpsOf } from "../timeline/packed_timeline.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

/** Stalls, wrong clocks, and how each run ended. */
export function* processFacts(cluster: RecordedCluster): Iterable<TimedCause> {
  for (const uptimes of cluster.uptimes.values()) {
    for (const [i, uptime] of uptimes.entries()) {
      const next = uptimes.at(i + 1);
      yield* stallFacts(cluster, uptime);
      yield* clockFacts(uptime, next);
      if (uptime.run.end === "gap" || next?.run.followsMissing) continue;

      const end = endFact(cluster, uptime, next);
      if (end !== null) yield end;
      const loss = next === undefined ? null : dataLossFact(cluster, uptime.run, next);
      if (loss !== null) yield loss;
    }
  }
}

function* stallFacts({ leaderAt, span, timeline }: RecordedCluster, uptime: Uptime): Iterable<TimedCause> {
  const { node } = uptime.run;
  for (const stall of [...uptime.stalls, ...lateTicks(timeline, uptime)]) {
    if (overlaps(stall, span) && stall.from >= firstTermAt(timeline, uptime.run)) {
      yield fact({ type: "StoodStill", node, leader: leaderAt(stall.from) === node }, stall);
    }
  }
}

function* clockFacts({ from, run }: Uptime, next: Uptime | undefined): Iterable<TimedCause> {
  const byMs = run.aheadMs ?? 0;
  // The times of a log may count from the start of each process, as those of `performance.now` do.
  const hasWallClock = run.place.unit !== "line" || from >= MIN_UNIX_MS;
  if (hasWallClock && Math.abs(byMs) >= THRESHOLDS.clockOffsetMs) {
    yield fact({ type: "ClockDiffers", node: run.node, byMs }, { from, to: next?.from ?? Infinity });
  }
}

/** How a run ended. Null if it lasted until the cluster was shut down, or if no node missed it. */
function endFact(cluster: RecordedCluster, { run, to }: Uptime, next: Uptime | undefined): TimedCause | null {
  const { leaderAt, span, timeline, timeoutMs } = cluster;
  const { node } = run;
  const downtime = { from: to, to: next?.from ?? Infinity };
  const leader = leaderAt(to) === node;
  if (run.why !== undefined) {
    return fact({ type: "Refused", node, what: run.why.replace(/\.$/, ""), stopped: true }, downtime);
  }
  if (next !== undefined) {
    if (run.end === "closed") return fact({ type: "Restarted", nodes: [node] }, downtime);
    return fact({ type: "Crashed", node, leader, times: 1 }, downtime);
  }

  const endedEarly = to < span.to && hasTicks(timeline);
  if (!endedEarly) return null;
  const heardAt = timeAt(timeline, lastSignOfLife(timeline, run));
  const outlivedRecording = heardAt - to > timeoutMs;
  const ranUntilShutdown = outlivedRecording && span.to - heardAt < SHUTDOWN_MS;
  if (ranUntilShutdown || !isMissed(cluster, node, heardAt)) return null;
  const recordingEnd = run.end === "closed" && !run.isOutlived ? "closed" : "cut";
  return fact({ type: "Down", node, leader, recordingEnd }, { from: outlivedRecording ? heardAt : to, to: Infinity });
}

/** The entries or the term that were durable in `run`, and are missing when the `next` run starts. */
function dataLossFact(cluster: RecordedCluster, run: TimelineRun, next: Uptime): TimedCause | null {
  const { timeline } = cluster;
  const before = timeline.after(run.last);
  const after = next.run.state;
  // An empty directory is reported with the membership.
  if (after.term === 0) return null;

  // A crash may legitimately lose the write of a received snapshot, or of a new term.
  const durableIndex = O.isSome(before.pendingSnapshot) ? before.applied : before.stable;
  const entries = Math.max(0, durableIndex - after.log.last.index);
  const hasKeptTerm = after.term >= before.term || after.term >= durableTerm(cluster, run);
  // A repair remembers what it has removed, so the node is safe to keep. A repair never lowers the term.
  if (hasKeptTerm && (entries === 0 || repairStart(timeline, next.run) !== null)) return null;

  const hasCaughtUp = timeline.columns.commit[next.run.last - 1] >= before.commit;
  return fact({ type: "LostData", node: run.node, entries }, {
    from: next.from,
    to: hasCaughtUp ? next.from : Infinity,
  });
}

/** When a run first has a term. Until then, a founder that waits for the others gives its reducer no ticks. */
function firstTermAt(timeline: Timeline, run: TimelineRun): number {
  if (run.state.term > 0) return -Infinity;
  const step = findStep(timeline, run, (step) => timeline.columns.term[step - 1] > 0);
  return step === null ? Infinity : timeAt(timeline, step);
}

/** Whether a recorded node has expected to hear from `node` after a time. Followers send nothing to each other. */
function isMissed({ leaderAt, steps, timeline, timeoutMs }: RecordedCluster, node: NodeId, since: number): boolean {
  const { sent, to } = steps.messages;
  return leaderAt(since) === node ||
    sent.some((step, i) => to[i] === node && timeAt(timeline, step) > since + timeoutMs / 2);
}

/** The term of the last write in a run that was certainly durable, because a message that waited for it has arrived. */
function durableTerm({ steps, timeline }: RecordedCluster, { first, last, node, state }: TimelineRun): number {
  const { received, sent, waits } = steps.messages;
  const write = sent.findLast((step, i) =>
    step >= first && step <= last && waits[i] === 1 && received[i] > 0 && nodeAt(timeline, step) === node
  );
  return write === undefined ? state.term : timeline.columns.term[write - 1];
}

/** A process that is short of CPU keeps taking steps, but its timer is late. */
function* lateTicks(
  timeline: Timeline,
  { run, stalls, tickMs }: Uptime,
  byMs: number = THRESHOLDS.lateTickMs,
): Iterable<Span> {
  let from = NaN;
  // A node that waits for its own write steps a `Beat` in place of a `Tick`.
  for (const step of stepsWhere(timeline, { ...run, types: ["Tick", "Beat"] })) {
    const gap = { from, to: timeAt(timeline, step) };
    from = gap.to;
    if (lengthOf(gap) >= tickMs + byMs && coveredMs(gap, stalls) === 0) yield gap;
  }
}

/** A write waits for the event loop once itself, and at most once more for the write before it. */
const MAX_WAITS_PER_WRITE = 2;

/**
 * An event loop with a backlog delays fsyncs and incoming messages alike. Its ticks look only a little late,
 * because each message delivers the missed ticks. Such fsyncs therefore count as stalls of the process.
 */
export function withBusyProcesses(facts: readonly TimedCause[], cluster: RecordedCluster): readonly TimedCause[] {
  if (!facts.some(({ cause }) => cause.type === "SlowMessages")) return facts;
  const { timeline, uptimes } = cluster;
  const syncs = [...slowSyncs(cluster, THRESHOLDS.slowMessageMs)];
  const stalls = new Map<string, TimedCause>();
  for (const { cause, ...span } of facts) {
    if (cause.type !== "SlowMessages") continue;
    const { receivers: [node], slowestMs } = cause;
    const syncsOfNode = syncs.filter((sync) =>
      "node" in sync.cause && sync.cause.node === node && overlaps(sync, span)
    );
    const syncMs = maxOf(syncsOfNode, lengthOf);
    if (Math.max(syncMs / slowestMs, slowestMs / syncMs) > MAX_WAITS_PER_WRITE) continue;
    // With punctual ticks, the disk and the link are both slow.
    const late = uptimes.get(node)?.flatMap((uptime) => [...lateTicks(timeline, uptime, uptime.tickMs / 2)]);
    if (!late?.some((gap) => overlaps(gap, span))) continue;
    for (const sync of syncsOfNode) {
      const leader = cluster.leaderAt(sync.from) === node;
      stalls.set(`${node} ${sync.from}`, fact({ type: "StoodStill", node, leader }, sync));
    }
  }
  const others = facts.filter(({ cause, from }) => cause.type !== "SlowDisk" || !stalls.has(`${cause.node} ${from}`));
  return [...others, ...stalls.values()];
}

/** Runs that began without log entries because of corruption, until the node had them again. */
export function* logRepairs({ timeline, uptimes }: RecordedCluster): Iterable<TimedCause> {
  const { at } = timeline.columns;
  for (const [node, runs] of uptimes) {
    for (const [i, { from, run }] of runs.entries()) {
      const start = repairStart(timeline, run);
      if (start === null) continue;
      const steps = [...stepsWhere(timeline, { ...run, first: start })];
      const waiting = countUpTo(steps.length, (k) => Number(O.isNone(timeline.after(steps[k]).election.lost)), 0);
      const isDone = waiting < steps.length;
      const what = isDone
        ? "it lost log entries to corruption, and repaired its log from a peer"
        : "it lost log entries to corruption and waits for a member that has them. Start every member. If none has " +
          "them, restore a backup";
      const to = isDone ? at[steps[waiting] - 1] : runs.at(i + 1)?.from ?? Infinity;
      yield fact({ type: "Alert", node, what }, { from, to });
    }
  }
}

/** The first step of a run at which the node knew of entries that it had lost, or null. */
function repairStart(timeline: Timeline, run: TimelineRun): number | null {
  return O.isSome(run.state.election.lost) ? run.first : findStep(timeline, { ...run, types: ["EntriesLost"] });
}

/** A node sends itself a message when a write is durable, so that message's delay is the fsync latency. */
export function* slowSyncs(
  { leaderAt, span, timeline, uptimes }: RecordedCluster,
  minMs: number = THRESHOLDS.slowSyncMs,
): Iterable<TimedCause> {
  const { columns: { at, cause, node }, nodes } = timeline;
  const stalls = nodes.map((id) => uptimes.get(id)?.flatMap((uptime) => uptime.stalls) ?? []);
  const lastDurable = nodes.map(() => -Infinity);
  const jumps = new Set(jumpsOf(timeline));
  for (let i = 0; i < at.length; i++) {
    // A host that steps an old state queues the same writes again, and most of them end without a message.
    if (jumps.has(i + 1)) lastDurable[node[i]] = at[i];
    const write = cause[i] - 1;
    if (write < 0 || node[write] !== node[i]) continue;
    // A write first waits for the fsync before it.
    const sync = { from: Math.max(at[write], lastDurable[node[i]]), to: at[i] };
    lastDurable[node[i]] = at[i];
    const id = nodes[node[i]];
    const slowestMs = lengthOf(sync);
    if (slowestMs < minMs || !overlaps(sync, span)) continue;
    if (slowestMs - coveredMs(sync, stalls[node[i]]) < minMs) continue;
    yield fact({ type: "SlowDisk", node: id, leader: leaderAt(sync.from) === id, slowestMs }, sync);
  }
}

/** The fsyncs that had not returned when the recordings ended. */
export function* hungSyncs(cluster: RecordedCluster): Iterable<TimedCause> {
  const { leaderAt, span, timeline, uptimes } = cluster;
  for (const [node, runs] of uptimes) {
    const { run, stalls, to } = runs[runs.length - 1];
    // One report can answer several writes, so an unanswered write alone does not show a pending fsync.
    const { log, stable } = timeline.after(run.last);
    if (stable === log.last.index) continue;
    const from = pendingSyncStart(cluster, run);
    if (from === null) continue;
    const sync = { from, to };
    if (lengthOf(sync) - coveredMs(sync, stalls) < THRESHOLDS.totalDelayMs) continue;
    const cause = { type: "SlowDisk", node, leader: leaderAt(sync.from) === node, slowestMs: lengthOf(sync) } as const;
    yield fact(cause, to < span.to ? sync : { ...sync, to: Infinity });
  }
}

/** When the fsync began that is pending at the end of `run`: with its oldest write, or when the previous fsync returned. */
function pendingSyncStart({ steps, timeline }: RecordedCluster, run: TimelineRun): number | null {
  const { received, sent, to } = steps.messages;
  let oldestWriteAt: number | null = null;
  for (let i = sent.length - 1; i >= 0 && sent[i] >= run.first; i--) {
    const isPersistedMessage = to[i] === 0 && nodeAt(timeline, sent[i]) === run.node;
    if (!isPersistedMessage) continue;
    if (received[i] === 0) oldestWriteAt = timeAt(timeline, sent[i]);
    else return oldestWriteAt === null ? null : Math.max(oldestWriteAt, timeAt(timeline, received[i]));
  }
  return oldestWriteAt;
}

/** The times when a state machine did not apply entries that were committed and durable. */
export function* slowApplies({ span, steps, timeline, uptimes }: RecordedCluster): Iterable<TimedCause> {
  const isWaiting = (step: number): boolean => {
    const { applied, commit, pendingSnapshot, stable } = timeline.after(step);
    return O.isNone(pendingSnapshot) && applied < Math.min(commit, stable);
  };
  for (const [node, runs] of uptimes) {
    for (const { run, stalls } of runs) {
      // The steps since the last `Applied` after which the log had unapplied entries.
      let waiting: number[] = [];
      for (const step of stepsWhere(timeline, run)) {
        const to = timeAt(timeline, step);
        const isApplied = typeAt(timeline, step) === "Applied";
        if (isApplied || step === run.last) {
          // Only long waits are replayed to find their start, which keeps this cheap.
          const early = waiting.filter((step) => to - timeAt(timeline, step) >= THRESHOLDS.totalDelayMs);
          const first = early.at(countUpTo(early.length, (i) => Number(isWaiting(early[i])), 0));
          const wait = { from: first === undefined ? to : timeAt(timeline, first), to };
          if (lengthOf(wait) - coveredMs(wait, stalls) >= THRESHOLDS.totalDelayMs) {
            yield fact({ type: "SlowApply", node }, isApplied || to < span.to ? wait : { ...wait, to: Infinity });
          }
          waiting = [];
        }
        if (steps.unapplied[step - 1] > 0) waiting.push(step);
      }
    }
  }
}

export function* transfers({ elections, timeline }: RecordedCluster): Iterable<TimedCause> {
  for (const { before, moveReason, node, transferStep } of elections) {
    if (transferStep === null || before === null) continue;
    const { cause } = timeline.step(transferStep);
    const at = timeline.columns.at[(cause ?? transferStep) - 1];
    const doubt = cause === null && moveReason === undefined && { mayBeNomination: true };
    yield fact({ type: "HandedOver", from: before, to: node, ...doubt }, { from: at, to: at });
  }
}

/** A recording shows a nearly full disk only if the node had to ignore entries. */
export function* fullDisks({ span, timeline, timeoutMs }: RecordedCluster): Iterable<TimedCause> {
  for (const [{ node, number }, { reason }] of ignoredIn(timeline)) {
    if (reason !== "DiskFull") continue;
    const from = timeAt(timeline, number);
    const to = from > span.to - THRESHOLDS.recoveryTimeouts * timeoutMs ? Infinity : from;
    yield fact({ type: "Alert", node, what: "its disk is nearly full, so it takes no entries", code: "DiskFull" }, {
      from,
      to,
    });
  }
}

/** Inputs that the reducer rejected, one fact per node and reason, and one for each outage that they cause. */
export function invalidInputs({ timeline, timeoutMs }: RecordedCluster): Iterable<TimedCause> {
  const facts = new Map<string, TimedCause>();
  for (const [{ message, node, number }, { reason, type }] of objectionsIn(timeline)) {
    const run = type === "Fault" ? runAt(timeline, number) : null;
    if (run?.last === number && run.why !== undefined) continue;
    const what = `${describeObjection(reason)} (${describeMessage(message)})`;
    const key = `${node} ${type} ${reason.type}`;
    const at = timeAt(timeline, number);
    const cause = { type: "Refused", node, what, stopped: type === "Fault" } as const;
    // This fact replaces that of the crash which the fault causes, so it lasts until the restart.
    const restart = run?.end === "cut" && timeAt(timeline, run.last) - at < timeoutMs
      ? laterRun(timeline, run)
      : undefined;
    const factKey = restart === undefined ? key : `${key} ${restart.first}`;
    facts.set(factKey, { cause, from: at, ...facts.get(factKey), to: timeAt(timeline, restart?.first ?? number) });
  }
  return facts.values();
}

// Extracts facts about the progress of the log from recordings: slow writes, backlogs and lagging members.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { intersect, lengthOf } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { roleAfter, stepsDuring, stepsWhere, timeAt, typeAt } from "../timeline/index/steps.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

/** Times without an active leader. Recordings do not show requests that wait for one. */
export function* leaderlessFacts({ span, timeline, timeoutMs }: RecordedCluster): Iterable<TimedCause> {
  let led = span.from;
  for (const step of stepsWhere(timeline, { role: "leader", last: stepsDuring(timeline, span).last })) {
    const at = timeAt(timeline, step);
    if (at - led >= timeoutMs) yield fact({ type: "NoLeader" }, { from: led, to: at });
    led = at;
  }
  if (span.to - led >= THRESHOLDS.recoveryTimeouts * timeoutMs) {
    yield fact({ type: "NoLeader" }, { from: led, to: Infinity });
  }
}

/** Follows one entry at a time from its append on the leader to its commit, also across a leader change. */
export function* slowWrites({ span, steps, timeline }: RecordedCluster): Iterable<TimedCause> {
  const { columns: { at, commit, node, term }, nodes } = timeline;
  let probe: { readonly from: number; readonly node: number; index: number } | null = null;
  let committed = 0;
  let committedAt = NaN;
  let commitGapMs = NaN;
  let leaderTerm = 0;
  /** When a leader last heard a follower while it had no write to commit. */
  let idleAt = -Infinity;
  for (let i = 0; i < at.length && at[i] <= span.to; i++) {
    if (roleAfter(timeline, i + 1) === "leader" && term[i] > leaderTerm) {
      // Clients that were writing steadily until the leader failed have been waiting since the last commit.
      const wereWriting = Math.max(commitGapMs, idleAt - committedAt) < THRESHOLDS.longDelayMs;
      if (wereWriting && at[i] - committedAt < THRESHOLDS.lagMs) {
        probe ??= { from: committedAt, node: nodes[node[i]], index: 0 };
      }
      if (probe !== null) probe.index = committed + 1;
      leaderTerm = term[i];
    }
    if (commit[i] > committed) {
      committed = commit[i];
      commitGapMs = at[i] - committedAt;
      committedAt = at[i];
    }
    const isLeader = roleAfter(timeline, i + 1) === "leader" && term[i] === leaderTerm;
    if (isLeader && steps.unapplied[i] === 0 && typeAt(timeline, i + 1) === "HeartbeatResponse") idleAt = at[i];
    if (probe !== null && (committed >= probe.index || (isLeader && steps.unapplied[i] === 0))) {
      const slowestMs = at[i] - probe.from;
      if (slowestMs >= THRESHOLDS.slowWriteMs) {
        yield fact({ type: "WritesWaited", node: probe.node, slowestMs }, { from: probe.from, to: at[i] });
      }
      probe = null;
    }
    if (isLeader && steps.unapplied[i] > 0) {
      probe ??= { from: at[i], node: nodes[node[i]], index: committed + steps.unapplied[i] };
    }
  }
  if (probe !== null && span.to - probe.from >= THRESHOLDS.totalDelayMs) {
    yield fact({ type: "WritesWaited", node: probe.node, slowestMs: span.to - probe.from }, {
      from: probe.from,
      to: Infinity,
    });
  }
}

/** A leader is overloaded if it keeps a backlog although it commits quickly. A blocked leader has a backlog too. */
export function* backlogs({ steps, timeline, timeoutMs }: RecordedCluster): Iterable<TimedCause> {
  const { columns: { at, commit, node }, nodes } = timeline;
  const { backlogEntries, largeBacklog, longDelayMs } = THRESHOLDS;
  const minEntriesAt = (i: number): number =>
    steps.unappliedKib[i] >= largeBacklog.kib ? largeBacklog.entries : backlogEntries;
  const periods: { readonly first: number; last: number }[] = [];
  for (let i = 0; i < at.length; i++) {
    if (roleAfter(timeline, i + 1) !== "leader" || steps.unapplied[i] < minEntriesAt(i)) continue;
    const open = periods.at(-1);
    if (open !== undefined && node[open.last] === node[i] && at[i] - at[open.last] < timeoutMs) open.last = i;
    else periods.push({ first: i, last: i });
  }
  for (const { first, last } of periods) {
    const span = { from: at[first], to: at[last] };
    const isFast = (commit[last] - commit[first]) / lengthOf(span) >= minEntriesAt(first) / longDelayMs;
    // Bursts that are each done at once leave the leader idle in between.
    let busyMs = 0;
    let previous = first;
    for (let i = first; i <= last; i++) {
      if (node[i] !== node[first]) continue;
      if (steps.unapplied[previous] > 0) busyMs += at[i] - at[previous];
      previous = i;
    }
    if (isFast && lengthOf(span) >= timeoutMs && 2 * busyMs >= lengthOf(span)) {
      yield fact({ type: "Overload", node: nodes[node[first]], refused: 0, slowestMs: null }, span);
    }
  }
}

/** Members that ran but stayed behind the cluster's commit index for a long time. */
export function* lags({ span, timeline, timeoutMs, uptimes }: RecordedCluster): Iterable<TimedCause> {
  const { columns: { at, commit, node }, nodes } = timeline;
  for (const [position, id] of nodes.entries()) {
    const periods: { readonly from: number; to: number; entries: number }[] = [];
    // `expected` is the highest commit index as of one election timeout ago.
    for (let i = 0, old = 0, expected = 0, wasBehind = false; i < at.length && at[i] <= span.to; i++) {
      if (node[i] !== position) continue;
      for (; at[old] < at[i] - timeoutMs; old++) expected = Math.max(expected, commit[old]);
      const entries = expected - commit[i];
      if (entries > 0 && !wasBehind) periods.push({ from: at[i], to: at[i], entries });
      wasBehind = entries > 0;
      if (wasBehind) Object.assign(periods[periods.length - 1], { to: at[i], entries });
    }
    for (const period of periods) {
      for (const { from, to } of intersect([period], uptimes.get(id) ?? [])) {
        if (to - from < THRESHOLDS.lagMs) continue;
        yield fact({ type: "Behind", node: id, entries: period.entries }, {
          from,
          to: to > span.to - timeoutMs ? Infinity : to,
        });
      }
    }
  }
}

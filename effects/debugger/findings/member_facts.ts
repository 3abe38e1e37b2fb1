// Relates the facts in recordings to membership. A node that is not a member is not expected to keep up or to be heard.
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { intersect, lengthOf, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { nodesOf } from "../../runtime/findings/affected_nodes.ts";
import type { Cause } from "../../runtime/findings/finding.ts";
import { beginsEmpty } from "../timeline/clusters.ts";
import { SHUTDOWN_MS } from "../timeline/index/runs.ts";
import { MARKS } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { timeAt } from "../timeline/index/steps.ts";
import { pushTo } from "../../base/collections/push_to.ts";

/** The facts that describe a node's contact with the cluster, as opposed to its own process or disk. */
const CONTACT: readonly Cause["type"][] = ["Cut", "LostMessages", "SlowMessages", "Behind", "Unheard", "Down"];

/** The periods in which each node was a member, in order. An open period ends at infinity. */
type Memberships = ReadonlyMap<NodeId, readonly Span[]>;
/** Trims `facts` to the times when their nodes were members, and adds the removed and the empty nodes. */
export function withMembership(facts: readonly TimedCause[], cluster: RecordedCluster): readonly TimedCause[] {
  const memberships = membershipsIn(cluster);
  const trimmed = facts.flatMap((observed) => trimToMembership(observed, memberships, cluster) ?? []);
  return [
    ...trimmed,
    ...removedNodes(cluster, memberships),
    ...replacedNodes(cluster, memberships),
    ...emptyNodes(cluster, memberships),
  ];
}

/** Cuts a fact about contact to the first period in which all its nodes were members. Null if too little remains. */
function trimToMembership(
  observed: TimedCause,
  memberships: Memberships,
  { timeoutMs }: RecordedCluster,
): TimedCause | null {
  const { cause } = observed;
  if (!CONTACT.includes(cause.type)) return observed;
  let spans: readonly Span[] = [observed];
  for (const id of "node" in cause ? [cause.node] : nodesOf(cause)) spans = intersect(spans, memberships.get(id) ?? []);
  const [span] = spans;
  if (span?.from === observed.from && span.to === observed.to) return observed;
  if (span === undefined || lengthOf(span) < THRESHOLDS.recoveryTimeouts * timeoutMs) return null;
  const endsWithRemoval = span.to < observed.to;
  return fact(cause.type === "Unheard" && endsWithRemoval ? { ...cause, isRemoved: true } : cause, span);
}

/** When each node was a member, according to whichever node had applied the most at the time. */
export function membershipsIn({ timeline }: RecordedCluster): Memberships {
  const runStarts = new Set(timeline.runs.map(({ first }) => first));
  const memberships = new Map<NodeId, { from: number; to: number }[]>();
  let highestApplied: number | null = null;
  for (let step = 1; step <= timeline.length; step++) {
    const isRunStart = runStarts.has(step);
    if (!isRunStart && (timeline.columns.marks[step - 1] & MARKS.configuration) === 0) continue;
    const { applied, configuration: { members } } = timeline.after(step);
    // A step that applies a change does not count its entry as applied yet, so it outranks a restart at the same index.
    const isOutdated = highestApplied !== null && (isRunStart ? applied <= highestApplied : applied < highestApplied);
    if (isOutdated || members.length === 0) continue;

    const at = timeAt(timeline, step);
    for (const [id, spans] of memberships) {
      const latest = spans[spans.length - 1];
      if (!members.includes(id) && latest.to === Infinity) latest.to = at;
    }
    // The members of the first known configuration have been members all along.
    const from = highestApplied === null ? -Infinity : at;
    for (const id of members) {
      if (memberships.get(id)?.at(-1)?.to !== Infinity) pushTo(memberships, id, { from, to: Infinity });
    }
    highestApplied = applied;
  }
  return memberships;
}

/** Nodes that still ran long after their removal. Stopping one takes the operator a moment, which is no incident. */
function* removedNodes(
  { span, uptimes }: RecordedCluster,
  memberships: Memberships,
): Iterable<TimedCause> {
  for (const [node, runs] of uptimes) {
    const removedAt = memberships.get(node)?.at(-1)?.to ?? Infinity;
    const { to } = runs[runs.length - 1];
    const from = Math.max(removedAt, runs.find((run) => run.to > removedAt)?.from ?? Infinity);
    const isRestarted = from > removedAt && from < Infinity;
    if (isRestarted || to - from >= THRESHOLDS.lagMs) {
      yield fact({ type: "Removed", node }, { from, to: to >= span.to ? Infinity : to });
    }
  }
}

/** Runs that began with an empty data directory, under an id that had been in use. */
function* emptyNodes(
  { span, steps, timeline, uptimes }: RecordedCluster,
  memberships: Memberships,
): Iterable<TimedCause> {
  for (const [node, runs] of uptimes) {
    const firstHeard = steps.from.indexOf(node) + 1; // a step number, or 0 if no node has heard it
    for (const [i, { from, run }] of runs.entries()) {
      if (!beginsEmpty(run)) continue;
      const hadData = i > 0 && timeline.after(runs[i - 1].run.last).stable > 0;
      // Its earlier recording may be lost too. A node sends nothing before its first step.
      const wasHeard = i === 0 && firstHeard > 0 && firstHeard < run.first &&
        from - timeAt(timeline, firstHeard) > THRESHOLDS.clockOffsetMs;
      if (!hadData && !wasHeard) continue;
      const end = runs[runs.length - 1].to;
      const removedAt = memberships.get(node)?.find((member) => member.to > from)?.to ?? Infinity;
      yield fact({ type: "Empty", node }, { from, to: Math.min(removedAt, end >= span.to ? Infinity : end) });
    }
  }
}

/** Members in whose place an empty node has bootstrapped, or joined, a second cluster. */
function* replacedNodes(
  { span, timeline }: RecordedCluster,
  memberships: Memberships,
): Iterable<TimedCause> {
  for (const { from, node, to } of timeline.replacements ?? []) {
    if (from > span.to || !memberships.get(node)?.some((member) => member.from <= from && from < member.to)) continue;
    const isOngoing = to >= span.to - SHUTDOWN_MS;
    yield fact({ type: "Empty", node, isInSecondCluster: true }, { from, to: isOngoing ? Infinity : to });
  }
}

// Relates the facts in recordings to membership. A node that is not a member is not expected to keep up or to be heard.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { intersect, lengthOf, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { nodesOf } from "../../runtime/findings/affected_nodes.ts";
import type { Cause } from "../../runtime/findings/finding.ts";
import { beginsEmpty } from "../timeline/incarnations.ts";
import { SHUTDOWN_MS, type Uptime } from "../timeline/index/runs.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { timeAt } from "../timeline/index/steps.ts";
import { type Memberships, membershipsIn } from "./memberships.ts";

/** The facts that describe a node's contact with the cluster, as opposed to its own process or disk. */
const CONTACT: readonly Cause["type"][] = ["Cut", "LostMessages", "SlowMessages", "Behind", "Unheard", "Down"];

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
function* emptyNodes(cluster: RecordedCluster, memberships: Memberships): Iterable<TimedCause> {
  for (const [node, runs] of cluster.uptimes) {
    const lastSeenAt = runs[runs.length - 1].to;
    const end = lastSeenAt >= cluster.span.to ? Infinity : lastSeenAt;
    for (const [i, uptime] of runs.entries()) {
      if (!beginsEmpty(uptime.run) || !wasIdInUse(cluster, uptime, runs[i - 1])) continue;
      const { from } = uptime;
      const removedAt = memberships.get(node)?.find((member) => member.to > from)?.to ?? Infinity;
      yield fact({ type: "Empty", node }, { from, to: Math.min(removedAt, end) });
    }
  }
}

/** Whether the node had data in its `previous` run, or else was heard by another node before this run began. */
function wasIdInUse(
  { steps, timeline }: RecordedCluster,
  { from, run }: Uptime,
  previous: Uptime | undefined,
): boolean {
  if (previous !== undefined) return timeline.after(previous.run.last).stable > 0;
  // The earlier recording may be lost along with the data. A node sends nothing before its first step.
  const position = steps.from.indexOf(run.node);
  if (position === -1) return false;
  const firstHeardStep = position + 1;
  return firstHeardStep < run.first && from - timeAt(timeline, firstHeardStep) > THRESHOLDS.clockOffsetMs;
}

/** Members in whose place an empty node has bootstrapped, or joined, a second cluster. */
function* replacedNodes(
  { span, timeline }: RecordedCluster,
  memberships: Memberships,
): Iterable<TimedCause> {
  for (const { from, node, to } of timeline.replacements ?? []) {
    const wasMember = memberships.get(node)?.some((member) => member.from <= from && from < member.to);
    if (from > span.to || !wasMember) continue;
    const isOngoing = to >= span.to - SHUTDOWN_MS;
    yield fact({ type: "Empty", node, isInSecondCluster: true }, { from, to: isOngoing ? Infinity : to });
  }
}

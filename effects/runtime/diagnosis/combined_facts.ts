// The facts that no single observation shows, because they need the views of several nodes: restarts, members that are
// down, wrong clocks, and times without a leader. In an observation, `by` is the observing node, and an ongoing one
// ends at `Infinity`.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { fact, type TimedCause } from "./evidence.ts";
import { enclosingSpan, intersect, spanFrom } from "./span.ts";
import {
  type Context,
  DEFAULT_TIMEOUT_MS,
  followsStall,
  type NodeObservation,
  type NoReportReason,
  select,
} from "./node_observations.ts";

/** A node knows whether it crashed. Only a peer that kept running knows since when it was gone. */
export function restartFacts({ entries, leaderAt, removed }: Context): readonly TimedCause[] {
  const ownStarts = select(entries, "Started");
  const starts = [...ownStarts.map((start) => ({ ...start, peer: start.by })), ...select(entries, "PeerStarted")]
    .filter(({ peer }) => !removed.includes(peer));
  return Array.from(groupBy(starts, ({ peer, start }) => `${peer} ${start}`).values(), ([started]) => {
    const { peer: node, start, to } = started;
    const missed = select(entries, "Unreachable").filter((other) =>
      other.peer === node && other.from < to && other.to > to - DEFAULT_TIMEOUT_MS
    );
    // If the observation of the start has no length, the downtime began when a peer first missed the node.
    const known = started.from < to ? started : enclosingSpan([{ ...started, isStartUnknown: true }, ...missed]);
    const downtime = spanFrom(known, to);
    const isTimeUnknown = started.by !== node && missed.length === 0 && followsStall(started, entries);
    const span = { ...downtime, isTimeUnknown };
    const leader = leaderAt(span.from) === node;
    const crashed = ownStarts.find(({ by }) => by === node)?.crashes.includes(start);
    if (crashed === undefined) return fact({ type: "Down", node, leader }, span);
    return fact(crashed ? { type: "Crashed", node, leader, times: 1 } : { type: "Restarted", nodes: [node] }, span);
  });
}

/** A member that sent no report counts as down or stalled only if its peers miss it too. */
export function silentMemberFacts(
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
export function wrongClockFacts(entries: readonly NodeObservation<"ClockDiffers">[]): readonly TimedCause[] {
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
export function leaderlessFacts(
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

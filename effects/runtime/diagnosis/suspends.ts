// Recognizes that a machine was suspended, as a laptop or a paused VM is. The monotonic clock stops during a suspend,
// so the node sees only a jump of the date, just as when its clock is set. A jump counts as a suspend if a peer missed
// the node for most of the skipped time, while the node did not miss that peer.
import type { NodeId } from "../../../core/entry.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import type { NodeReport } from "./node_report.ts";
import type { Observation } from "./observation.ts";
import { coveredMs, lengthOf, type Span } from "./span.ts";

/** Adds each suspend to its node's report as a stall. `offsetOf` is how far a node's clock is ahead. */
export function withSuspends(
  reports: readonly NodeReport[],
  offsetOf: (node: NodeId) => number,
  timeoutMs: number,
): readonly NodeReport[] {
  const isConfirmed = (suspect: NodeReport, gap: Span): boolean =>
    reports.some((peer) => {
      const missedByPeer = silencesOf(suspect.id, peer, offsetOf(suspect.id) - offsetOf(peer.id))
        .filter(({ from }) => from >= gap.from - THRESHOLDS.recoveryTimeouts * timeoutMs);
      const missedBySuspect = silencesOf(peer.id, suspect, 0);
      return coveredMs(gap, missedByPeer) - coveredMs(gap, missedBySuspect) > lengthOf(gap) / 2;
    });

  return reports.map((original) => {
    let report = original;
    // Each suspend shifts all earlier dates, so the jumps are examined from the newest to the oldest.
    let laterSuspendsMs = 0;
    for (const { at, ms } of (original.dateJumps ?? []).toReversed()) {
      const gap = { from: at - laterSuspendsMs - ms, to: at - laterSuspendsMs };
      if (!isConfirmed(report, gap)) continue;
      report = withSuspend(report, gap);
      laterSuspendsMs += ms;
    }
    return report;
  });
}

/** The times in which the reporting node could not reach `node`, shifted by `shiftMs`. */
function silencesOf(node: NodeId, { observations }: NodeReport, shiftMs: number): readonly Span[] {
  return observations.filter((observation) => observation.type === "Unreachable" && observation.peer === node)
    .map(({ from, to }) => ({ from: from + shiftMs, to: (to ?? Infinity) + shiftMs }));
}

/** A journal derives its dates from the monotonic clock, so everything before a suspend is dated too late. */
function withSuspend(report: NodeReport, gap: Span): NodeReport {
  const corrected = (at: number): number => at <= gap.to ? at - lengthOf(gap) : at;
  const elections = report.observations.filter((observation) => observation.type === "Elected");
  // The journal may no longer have the election of a leader of long standing.
  const leader = elections.findLast(({ from }) => from <= gap.to)?.leader ?? elections.at(0)?.before ?? report.lead;
  const observations: readonly Observation[] = [
    ...report.observations.map((observation) => ({
      ...observation,
      from: corrected(observation.from),
      to: observation.to === null ? null : corrected(observation.to),
    })),
    { type: "StoodStill", leader: leader === report.id, ...gap },
  ];
  return { ...report, since: corrected(report.since), observations: observations.toSorted((a, b) => a.from - b.from) };
}

// Recognizes that a machine was suspended. Its monotonic clock stops, so its node sees only a jump of the date, as it
// does when the clock is set. The difference is that the peers missed the node meanwhile, and it did not miss them.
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
  const isConfirmed = (own: NodeReport, gap: Span): boolean =>
    reports.some((peer) => {
      const missed = silencesOf(own.id, peer, offsetOf(own.id) - offsetOf(peer.id))
        .filter(({ from }) => from >= gap.from - THRESHOLDS.recoveryTimeouts * timeoutMs);
      return coveredMs(gap, missed) - coveredMs(gap, silencesOf(peer.id, own, 0)) > lengthOf(gap) / 2;
    });
  return reports.map((original) => {
    let report = original;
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

function silencesOf(node: NodeId, { observations }: NodeReport, shiftMs: number): readonly Span[] {
  return observations.filter((one) => one.type === "Unreachable" && one.peer === node)
    .map(({ from, to }) => ({ from: from + shiftMs, to: (to ?? Infinity) + shiftMs }));
}

/** A journal derives its dates from the monotonic clock, so everything before a suspend is dated too late. */
function withSuspend(report: NodeReport, gap: Span): NodeReport {
  const corrected = (at: number): number => at <= gap.to ? at - lengthOf(gap) : at;
  const elections = report.observations.filter((one) => one.type === "Elected");
  // The journal may no longer have the election of a leader of long standing.
  const leader = elections.findLast(({ from }) => from <= gap.to)?.leader ?? elections.at(0)?.before ?? report.lead;
  const observations: readonly Observation[] = [
    ...report.observations.map((one) => ({
      ...one,
      from: corrected(one.from),
      to: one.to === null ? null : corrected(one.to),
    })),
    { type: "StoodStill", leader: leader === report.id, ...gap },
  ];
  return { ...report, since: corrected(report.since), observations: observations.toSorted((a, b) => a.from - b.from) };
}

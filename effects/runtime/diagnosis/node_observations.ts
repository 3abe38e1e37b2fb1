// The observations of all reporting nodes, on one clock. `report_evidence.ts` collects them, and compares them to
// decide which facts they show.
import type { NodeId } from "../../../core/entry.ts";
import type { Evidence, TimedCause } from "./evidence.ts";
import type { NodeReport } from "./node_report.ts";
import type { Noticed, Observation } from "./observation.ts";
import { overlaps } from "./span.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";

/** Why a member sent no report. */
export type NoReportReason =
  /** Its port refused the connection. */
  | "refused"
  /** It accepted the connection, but did not reply. */
  | "mute"
  /** Connecting timed out. */
  | "lost"
  /** A node without an id answered. */
  | "empty";

/** An observation of the node `by`, with its times converted to the median clock. */
export type NodeObservation<T = Noticed["type"]> = Extract<Noticed, { type: T }> & Omit<TimedCause, "cause"> & {
  readonly by: NodeId;
};

/** What is known about the whole cluster. */
export interface Context {
  readonly reports: readonly NodeReport[];
  /** The observations of all reports, oldest first. */
  readonly entries: readonly NodeObservation[];
  readonly leaderAt: Evidence["leaderAt"];
  /** The former members. */
  readonly removed: readonly NodeId[];
}

/** Assumed for nodes that do not report their election timeout. */
export const DEFAULT_TIMEOUT_MS = 1_000;

/** A restarted node may need this long to reconnect. */
export const RECONNECT_MS = 5_000;

/** The observations of one type. */
export function select<T extends Noticed["type"]>(
  entries: readonly NodeObservation[],
  type: T,
): readonly NodeObservation<T>[] {
  return entries.filter((entry): entry is NodeObservation & NodeObservation<T> => entry.type === type);
}

/** Whether a node made an observation just as it resumed, so that the event may have happened during its stall. */
export function followsStall(observation: NodeObservation, entries: readonly NodeObservation[]): boolean {
  return select(entries, "StoodStill").some((stall) =>
    stall.by === observation.by && overlaps(stall, observation, DEFAULT_TIMEOUT_MS)
  );
}

/** The observations in a report, with `offsetMs` subtracted from their times. An ongoing one ends at `Infinity`. */
export function observationsOf(
  report: NodeReport,
  reports: readonly NodeReport[],
  offsetMs: number,
  removed: readonly NodeId[],
): readonly NodeObservation[] {
  return [...report.observations, ...missingSinceStart(report, reports)].map((observation): NodeObservation => {
    // A problem with a removed peer never ends by itself, but is no longer ongoing.
    const isAboutRemoved = "peer" in observation && removed.includes(observation.peer);
    const to = observation.to ?? (isAboutRemoved ? report.at : Infinity);
    return { ...observation, by: report.id, from: observation.from - offsetMs, to: to - offsetMs };
  });
}

/**
 * A node gives its peers time to start before it observes that they are missing. If no leader is known, they are the
 * reason, and the operator needs that answer now.
 */
function missingSinceStart(
  { id: self, members, observations, since }: NodeReport,
  reports: readonly NodeReport[],
): readonly Observation[] {
  if (reports.some(({ lead }) => lead !== null) || observations.some(({ type }) => type === "NoLeader")) return [];
  const isStartUnknown = observations.some(({ type }) => type === "Started");
  return members
    .filter(({ connected, id }) => id !== self && !connected && !reports.some((report) => report.id === id))
    .filter(({ id }) => !observations.some((other) => other.type === "Unreachable" && other.peer === id))
    .map(({ id: peer }) => ({ type: "Unreachable", peer, connected: false, from: since, to: null, isStartUnknown }));
}

/** How far each node's clock is ahead of the median. */
export function clockOffsets({ id, members }: NodeReport): (node: NodeId) => number {
  const ahead = new Map([[id, 0]]);
  for (const { clockAheadMs, id } of members) if (clockAheadMs !== undefined) ahead.set(id, clockAheadMs);
  const median = [...ahead.values()].sort((a, b) => a - b)[(ahead.size - 1) >> 1];
  return (node) => {
    const ms = (ahead.get(node) ?? median) - median;
    return Math.abs(ms) < THRESHOLDS.clockOffsetMs ? 0 : ms;
  };
}

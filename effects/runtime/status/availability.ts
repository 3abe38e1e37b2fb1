// Decides from the members' views whether the cluster can serve, and how many more failures it tolerates.
import { LEVELS, roomAbove } from "../../../core/disk/reserve.ts";
import type { CollectedReports } from "../diagnosis/fetch_reports.ts";
import { nodesInWords } from "../../base/words.ts";
import type { MemberOverview } from "./cluster_status.ts";
import { isInContact, memberIn, type NodeView } from "./node_view.ts";
import { spareAmong, toleratedFailures } from "./tolerance.ts";

/** The members' reports, reduced to what decides availability. */
export interface ClusterView {
  readonly answers: CollectedReports;
  /** The views of the nodes that are still members. */
  readonly current: readonly NodeView[];
  /** The node from which contact is measured: the leader, if it has answered. */
  readonly observer: NodeView;
  readonly members: readonly MemberOverview[];
  readonly leader: number | null;
  /** A member that has been silent for longer counts as unreachable. */
  readonly maxSilenceMs: number;
}

/** The most basic reason why requests fail, or null if the cluster serves. */
export function whyUnavailable(cluster: ClusterView): string | null {
  const { leader, members, observer: { configuration, id } } = cluster;
  if (votersOf(cluster.observer).length === 0) return `Node ${id} has not joined a cluster yet.`;
  if (spareAmong(configuration, votersIn(cluster, "up", "stalled")) < 0) {
    return `No quorum: node ${id} cannot reach a majority of the voters.`;
  }
  if (!isQuorumUp(cluster)) {
    const stalled = members.filter(({ role, state }) => state === "stalled" && role !== "learner").map(({ id }) => id);
    return `Requests wait for a stalled disk or state machine on ${nodesInWords(stalled)}.`;
  }
  if (leader === null) return `Node ${id} is not in contact with a leader.`;
  if (spareAmong(configuration, appendingVoters(cluster)) < 0) {
    return `Writes cannot commit: they wait for ${nodesInWords(blockedVoters(cluster))} to store new entries.`;
  }
  return null;
}

export function isQuorumUp(cluster: ClusterView): boolean {
  return spareAmong(cluster.observer.configuration, votersIn(cluster, "up")) >= 0;
}

/** How many more voters can fail before writes stop. Null if the quorum is already lost. */
export function failureTolerance(cluster: ClusterView): number | null {
  if (!isQuorumUp(cluster)) return null;
  const { answers, current, maxSilenceMs, observer } = cluster;
  const hasLostContact = (from: number, to: number): boolean =>
    current.some((view) => view.id === from && !isInContact(view, memberIn(view, to), maxSilenceMs));
  const areLinked = (a: number, b: number): boolean => !hasLostContact(a, b) && !hasLostContact(b, a);
  const voters = keepingUp(appendingVoters(cluster), observer, current, answers);
  return toleratedFailures(observer.configuration, voters, areLinked);
}

/** The voters that are up, but store no new entries. */
export function blockedVoters(cluster: ClusterView): readonly number[] {
  const { maxSilenceMs, observer } = cluster;
  return votersIn(cluster, "up").filter((id) => (memberIn(observer, id)?.appendWaitMs ?? 0) > maxSilenceMs);
}

function appendingVoters(cluster: ClusterView): readonly number[] {
  const blocked = blockedVoters(cluster);
  return votersIn(cluster, "up").filter((id) => !blocked.includes(id));
}

function votersIn({ members, observer }: ClusterView, ...states: readonly string[]): readonly number[] {
  const voters = votersOf(observer);
  return members.filter(({ id, state }) => voters.includes(id) && states.includes(state)).map(({ id }) => id);
}

function votersOf({ configuration }: NodeView): readonly number[] {
  return [...configuration.voters, ...configuration.votersOutgoing];
}

/** Leaves out the voters that could not take the next entry, although they may have taken the last one. */
function keepingUp(
  ids: readonly number[],
  observer: NodeView,
  views: readonly NodeView[],
  { reports }: CollectedReports,
): readonly number[] {
  const ongoing = reports.flatMap(({ observations }) => observations).filter(({ to }) => to === null);
  const isBehind = (id: number): boolean =>
    (memberIn(observer, id)?.match ?? 0) < observer.commit &&
    ongoing.some((observation) => observation.type === "Behind" && observation.peer === id);
  const hasDiskSpace = (id: number): boolean => {
    // The reserve follows from the replicated state, so the observer's stands in for that of a voter without a report.
    const freeBytes = memberIn(observer, id)?.diskFreeBytes ?? Infinity;
    const disk = views.find((view) => view.id === id)?.disk ?? (observer.disk && { ...observer.disk, freeBytes });
    return roomAbove(LEVELS.resume, disk) >= 0;
  };

  const caughtUp = ids.filter((id) => !isBehind(id));
  const withSpace = caughtUp.filter(hasDiskSpace);
  // A minority with full disks falls behind. Without a majority that has space, writes are limited so that all keep up.
  return spareAmong(observer.configuration, withSpace) < 0 ? caughtUp : withSpace;
}

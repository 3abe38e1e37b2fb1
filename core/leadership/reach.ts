// How well the members reach each other, from this node's probes and the members' reports.
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { voteResult } from "../quorum.ts";
import { STABLE_TIMEOUTS } from "../succession.ts";
import {
  hasLateTrip,
  isLateWithoutBlock,
  type Link,
  linkOf,
  type LinkReport,
  PROBE_INTERVAL_MS,
  type Timing,
} from "./links.ts";
import type { LeadershipView, Peer, Report } from "./view.ts";

/** After this time, the answer to the next probe is overdue. */
const REPORT_TTL_MS = 2 * PROBE_INTERVAL_MS;

/** Whether a member may have just restarted, and so forgotten its interruptions. The reducer misses a quick restart. */
export function isSettling({ reconnectedAt }: Peer, now: number, { waits }: Timing): boolean {
  return now - reconnectedAt < STABLE_TIMEOUTS * waits.shortTimeoutMs;
}

/** A member's latest report, however old it is. */
export function reportOf({ peers }: LeadershipView, id: NodeId): Report | undefined {
  return peers.get(id)?.report;
}

/** A member's latest report, unless the next one is overdue. */
export function currentReportOf({ now, peers }: LeadershipView, id: NodeId): Report | undefined {
  const peer = peers.get(id);
  return peer !== undefined && now - peer.reportedAt < REPORT_TTL_MS ? peer.report : undefined;
}

/** Whether a member has answered a probe that was sent at or after `since`. */
export function hasAnsweredSince({ peers }: LeadershipView, id: NodeId, since: number): boolean {
  return peers.get(id)?.trips.some(({ ms, sentAt }) => sentAt >= since && Number.isFinite(ms)) === true;
}

export function linkTo(view: LeadershipView, id: NodeId): Link {
  return linkOf(view.peers.get(id)?.trips, view);
}

/** The worse direction of the link between two members. If one end's report is missing, the other end's counts alone. */
export function linkBetween(view: LeadershipView, a: NodeId, b: NodeId): LinkReport {
  const measured = (from: NodeId, to: NodeId): LinkReport | undefined =>
    from === view.id ? linkTo(view, to) : currentReportOf(view, from)?.links?.get(to);
  const reports = [measured(a, b), measured(b, a)];
  const worst = (field: keyof LinkReport): number => Math.max(...reports.map((report) => report?.[field] ?? 0));
  return { quickestMs: worst("quickestMs"), medianMs: worst("medianMs"), backlogBytes: worst("backlogBytes") };
}

/** Whether the members for which `isIncluded` holds form a quorum. */
export function isQuorum(
  { configuration }: Pick<LeadershipView, "configuration">,
  isIncluded: (id: NodeId) => boolean,
): boolean {
  return voteResult(configuration, configuration.members.map(isIncluded)) === "won";
}

type Reach = Pick<LeadershipView, "configuration" | "following" | "id" | "now" | "peers" | "timing">;

/**
 * Whether no probe and no report shows any trouble. A healthy cluster needs no closer look than this. Nor does one with
 * a minority that is down, which may last for weeks: this node could serve those members no better than the leader.
 */
export function isCalm(view: Reach): boolean {
  const { now, peers, timing } = view;
  const troubled: NodeId[] = [];
  for (const [id, peer] of peers) {
    const { report, trips } = peer;
    if (isSettling(peer, now, timing)) return false;
    const isLate = hasLateTrip(trips, now, timing) || isLateWithoutBlock(trips, timing);
    if (isLate || report?.work?.isFailing) {
      troubled.push(id);
      continue;
    }
    for (const [to, { medianMs }] of report?.links ?? []) {
      if (medianMs > timing.lateMs) troubled.push(to);
    }
  }
  if (troubled.length === 0) return true;
  return troubled.every((id) => isDown(view, id)) && isQuorum(view, (id) => !isDown(view, id));
}

/** Whether another follower has never been reached, or has sent nothing during all the probes that still count. */
function isDown({ following, id: self, peers }: Reach, id: NodeId): boolean {
  if (id === self || id === O.toUndefined(following)) return false;
  const trips = peers.get(id)?.trips;
  if (trips === undefined) return true;
  // A probe is only lost if other messages of the peer have arrived meanwhile.
  const hasOldestFailed = trips.at(0)?.ms === Infinity;
  return hasOldestFailed && trips.every(({ isLost, ms }) => !isLost && !Number.isFinite(ms));
}

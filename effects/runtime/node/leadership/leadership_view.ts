// Describes a running node to `core/leadership`, and notices when that description has changed.
import * as O from "fp-ts/lib/Option.js";
import { isFit } from "../../../../core/campaign.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { isCalm } from "../../../../core/leadership/reach.ts";
import type { ConnectedMember, LeadershipView, Leading, OtherVoter } from "../../../../core/leadership/view.ts";
import type { Leader } from "../../../../core/node.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import type { DiskWatch } from "../replica/disk_space.ts";
import { TIE_BREAKER_APP_VERSION } from "../state/cluster_versions.ts";
import { hasAppliedEarlierTerms, type NodeContext } from "../state/engine.ts";
import type { PauseDetector } from "../state/pause_detector.ts";
import type { Delays } from "./delays.ts";
import type { LeaderWork } from "./leader_work.ts";

export interface ViewParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly cluster: PeerAdmission;
  readonly delays: Delays;
  readonly disk: Pick<DiskWatch, "isExcused"> & { readonly directory: { readonly isLost: boolean } };
  readonly isLeaving: (id: NodeId) => boolean;
  readonly leaderWork: LeaderWork;
  readonly network: PeerNetwork;
  readonly pauses: PauseDetector;
  readonly probes: PeerProbes;
  readonly releases?: { readonly mayBlockNodes: boolean };
}

/** The last tick that was not skipped, and what the reducer knew then. */
export interface LastDecision {
  readonly at: number;
  readonly hasLeader: boolean;
  readonly term: number;
}

/**
 * Whether the next tick must decide again. An idle node skips that, unless its disk or machine is busy, its work or its
 * process was interrupted, the leader has changed, it is impaired, or a peer's report or silence needs attention.
 */
export function hasNews(parts: ViewParts, { at, hasLeader, term }: LastDecision, now: number): boolean {
  const { delays, engine: { node }, leaderWork, pauses, probes: { peers, timing } } = parts;
  const { lapsedAt, waitingMs } = leaderWork.measure(now);
  const wasInterrupted = waitingMs > 0 || Math.max(lapsedAt, pauses.endedAt) >= at;
  const hasNewLeader = node.term !== term || O.isSome(node.lead) !== hasLeader;
  const reach = { configuration: node.configuration, following: node.lead, id: node.id, now, peers, timing };
  return !delays.isIdle || wasInterrupted || hasNewLeader || isImpaired(parts) || !isCalm(reach);
}

/** Whether this node would be a poor leader at the moment. */
function isImpaired(parts: ViewParts): boolean {
  const { delays, disk, engine } = parts;
  return !isFit(engine.node) || delays.isRestoring || disk.isExcused || disk.directory.isLost;
}

export function leadershipView(parts: ViewParts, speedTests: LeadershipView["speedTests"]): LeadershipView {
  const { applier: { index: applied }, clock, delays, engine: { node }, pauses, probes } = parts;
  const now = clock.now();
  return {
    now,
    timing: probes.timing,
    id: node.id,
    term: node.term,
    configuration: node.configuration,
    following: node.role === "follower" ? node.lead : O.none,
    leading: node.role === "leader" ? O.some(leadingOf(parts, node)) : O.none,
    condition: {
      applied,
      syncingMs: delays.syncingMs,
      unappliedMs: delays.unappliedMs,
      hasAppliedDurable: applied >= node.stable,
      isImpaired: isImpaired(parts),
      ...parts.releases?.mayBlockNodes && { isMigrating: true },
      isDiskFull: parts.disk.isExcused,
    },
    work: parts.leaderWork.measure(now),
    isTieBreaker: parts.settings.appVersion === TIE_BREAKER_APP_VERSION,
    isOnProbation: node.election.probationMs !== undefined,
    pauses: pauses.latest,
    peers: probes.peers,
    speedTests,
  };
}

function leadingOf(parts: ViewParts, node: Leader): Leading {
  return {
    // A leader knows that it has applied all earlier terms once it has applied an entry of its own.
    hasAppliedOwnTerm: hasAppliedEarlierTerms(node),
    isTransferring: O.isSome(node.own.transfer),
    isChangingMembers: node.own.pendingConfIndex > node.applied,
    priority: node.election.status.priority,
    appVersion: parts.settings.appVersion,
    connected: connectedMembers(parts),
    voters: node.configuration.members.flatMap((id, position) =>
      id !== node.id && node.configuration.voters.includes(id)
        ? [voterOf(parts, id, node.own.progress[position].match)]
        : []
    ),
  };
}

function voterOf({ engine, isLeaving, probes }: ViewParts, id: NodeId, match: number): OtherVoter {
  const { connected, healthy = false, priority = 0 } = engine.node.election.peers.find(({ peer }) => peer === id) ?? {};
  const silentMs = connected === false ? Infinity : probes.lastContactMs(id) ?? Infinity;
  return { id, isHealthy: healthy, isLeaving: isLeaving(id), match, priority, silentMs };
}

export function connectedMembers(parts: ViewParts): readonly ConnectedMember[] {
  const { engine: { node }, network } = parts;
  const counters = network.transport?.counters();
  return node.configuration.members.filter((id) => id !== node.id && counters?.get(id)?.connected)
    .map((id) => memberOf(parts, id));
}

function memberOf(parts: ViewParts, id: NodeId): ConnectedMember {
  const { cluster, engine, isLeaving, probes } = parts;
  const { healthy = false, priority = 0 } = engine.node.election.peers.find(({ peer }) => peer === id) ?? {};
  const appVersion = cluster.versionsOf(id)?.appVersion ?? 0;
  return {
    id,
    isHealthy: healthy,
    priority,
    isLeaving: isLeaving(id),
    isTieBreaker: appVersion === TIE_BREAKER_APP_VERSION,
    appVersion,
    sinceJobFailedMs: probes.reportOf(id)?.job?.failures?.ageMs ?? Infinity,
  };
}

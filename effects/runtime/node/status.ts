// Implements `RaftNode.status`, by collecting the current values of the components. It changes nothing.
import * as O from "fp-ts/lib/Option.js";
import { isLearner, positionOf } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { contain } from "../../base/logging/contain.ts";
import { TIE_BREAKER_APP_VERSION } from "./state/cluster_versions.ts";
import { DURABLE_BYTES, TIGHTEST_DISK } from "./contract/disk_reserve.ts";
import { HAS_LOST_MAJORITY } from "./contract/leaderless.ts";
import { leaderOf } from "./state/engine.ts";
import type { NodeComponents } from "./components.ts";
import type { RunningNode } from "./node.ts";
import type { MemberStatus, Status } from "./contract/raft_node.ts";
import type { SystemState } from "./state/system_state.ts";

export function statusOf<Command, Reply, Query, Answer>(running: RunningNode<Command, Reply, Query, Answer>): Status {
  const { components: parts, node } = running;
  const { applier, context: { identity, logger, system }, disk, leadership, network: { transport } } = parts;
  const links = transport?.counters();
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = node.configuration;
  const members = node.configuration.members.map((id) =>
    memberStatus(id, parts, links?.get(id)?.connected ?? id === node.id)
  );
  return {
    ...parts.cluster.local.status(),
    id: identity.id,
    incarnation: identity.incarnation,
    address: transport?.address ?? "",
    role: node.role,
    term: node.term,
    vote: node.vote,
    lead: leaderOf(node),
    last: node.log.last.index,
    first: node.log.first,
    stable: node.stable,
    commit: node.commit,
    applied: applier.index,
    snapshot: O.isSome(node.snapshot) ? node.snapshot.value.index : 0,
    ...withoutUndefined({
      leader: parts.clients.leader,
      time: system.time.now || undefined,
      timeAheadMs: parts.time.aheadMs,
      stalled: leadership.stalled ?? (applier.corruption === null ? undefined : "stateMachine"),
      disk: disk.own,
      diskFull: disk.full.length > 0 ? disk.full : undefined,
      certificateExpiresAt: contain(logger, "transport", () => transport?.certificate?.()?.to)(),
      forming: parts.forming.status,
      integrity: parts.integrity.status,
      job: parts.job.status(),
      machine: parts.releases?.status,
      archive: parts.archive?.status,
    }),
    // These symbol keys are for raftfold's own servers, and are not part of `Status`.
    ...disk.tightest && { [TIGHTEST_DISK]: disk.tightest, [DURABLE_BYTES]: disk.durableBytes },
    ...parts.requests.hasLostMajority && { [HAS_LOST_MAJORITY]: true },
    configuration: { voters, votersOutgoing, learners, learnersNext, autoLeave },
    members,
    waiting: parts.writeQueue.pendingCount + parts.reads.size,
    counters: {
      ...running.counters,
      ...parts.persistence.counters,
      ...applier.counters,
      ...parts.readRounds.counters,
      ...parts.snapshots.counters,
      ...parts.cluster.counters,
      ...parts.inbound.counters,
      ...parts.job.counters,
      transportViolations: contain(logger, "transport", () => transport?.violations())() ?? 0,
    },
  };
}

/** Combines what the cluster record, the handshake and the latest probe say about a member. */
function memberStatus<Command, Reply, Query, Answer>(
  id: NodeId,
  parts: NodeComponents<Command, Reply, Query, Answer>,
  connected: boolean,
): MemberStatus {
  const { applier, clients, cluster, context: { engine: { node }, system }, disk, leadership, probes } = parts;
  const report = id === node.id
    ? { applied: applier.index, priority: leadership.priority, stalled: leadership.stalled, disk: disk.own }
    : probes.reportOf(id);
  const contactMs = probes.lastContactMs(id);
  const probed = withoutUndefined({
    clockAheadMs: probes.aheadOf(id),
    lastContactMs: contactMs && Math.round(contactMs),
    appendWaitMs: parts.selfWatch.appendWaitMs(id),
    applied: report?.applied,
    leaderPriority: report?.priority,
    stalled: report?.stalled ?? undefined,
    diskFreeBytes: report?.disk?.freeBytes,
  });
  const versions = cluster.versionsOf(id);
  const isTieBreaker = versions?.appVersion === TIE_BREAKER_APP_VERSION;
  const software = isTieBreaker ? { version: versions.version, tieBreaker: true } : versions;
  return { ...recordedStatus(id, node, system), connected, ...software, ...probed, ...clients.about(id) };
}

/** A member that has left can be gone a moment before this node applies its removal. */
const REMOVAL_LAG_MS = 2_000;

/** Names the voters that announced that they were leaving, and are gone without having left. */
export function describeFailedDepartures<Command, Reply, Query, Answer>(
  { cluster, context, network, probes }: NodeComponents<Command, Reply, Query, Answer>,
): readonly string[] {
  const { node } = context.engine;
  const { voters, votersOutgoing } = node.configuration;
  return [...new Set([...voters, ...votersOutgoing])]
    .filter((id) => id !== node.id && cluster.presenceOf(id)?.isLeaving && !network.isConnected(id))
    .filter((id) => (probes.lastContactMs(id) ?? Infinity) >= REMOVAL_LAG_MS)
    .map((id) => `Node ${id} gave up leaving, or was stopped before it had left, so it still counts as a voter.`);
}

function withoutUndefined<A extends object>(fields: A): Partial<A> {
  const defined: Partial<A> = {};
  for (const name in fields) if (fields[name] !== undefined) defined[name] = fields[name];
  return defined;
}

/** What the configuration and the cluster record say about a member. */
function recordedStatus(id: NodeId, node: Node, system: SystemState): Omit<MemberStatus, "connected"> {
  const { configuration, role, own } = node;
  const position = positionOf(configuration, id);
  return {
    id,
    address: O.fromNullable(system.addresses.get(id)),
    part: configuration.voters.includes(id) ? "voter" : isLearner(configuration, id) ? "learner" : "outgoing",
    ...system.cluster.promised.has(id) ? { promised: true } : {},
    ...withoutUndefined({ ephemeralExpect: system.cluster.ephemeral?.get(id) }),
    match: role === "leader" ? O.some(own.progress[position].match) : O.none,
  };
}

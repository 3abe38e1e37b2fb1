// Implements `RaftNode.status`.
import * as O from "fp-ts/lib/Option.js";
import { isLearner, positionOf } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { contain } from "../../base/logging/contain.ts";
import { TIE_BREAKER_APP_VERSION } from "./state/cluster_record.ts";
import { DURABLE_BYTES, TIGHTEST_DISK } from "./contract/disk_reserve.ts";
import { HAS_LOST_MAJORITY } from "./contract/leaderless.ts";
import { leaderOf } from "./state/engine.ts";
import type { RunningNode } from "./node.ts";
import type { MemberStatus, Status } from "./contract/raft_node.ts";
import type { SystemState } from "./state/system_state.ts";

export function statusOf<Command, Reply, Query, Answer>(running: RunningNode<Command, Reply, Query, Answer>): Status {
  const { applier, context: { identity, system }, leadership, network: { transport }, node, reads, writeQueue } =
    running;
  const { logger } = running.context;
  const peers = transport?.counters();
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = node.configuration;
  return {
    ...running.cluster.local.status(),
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
      leader: running.clients.leader,
      time: system.time.now || undefined,
      timeAheadMs: running.time.aheadMs,
      stalled: leadership.stalled ?? (applier.corruption === null ? undefined : "stateMachine"),
      disk: running.disk.own,
      diskFull: running.disk.full.length > 0 ? running.disk.full : undefined,
      certificateExpiresAt: contain(logger, "transport", () => transport?.certificate?.()?.to)(),
      forming: running.forming.status,
      integrity: running.integrity.status,
      job: running.job.status(),
      machine: running.releases?.status,
    }),
    ...running.disk.tightest && { [TIGHTEST_DISK]: running.disk.tightest, [DURABLE_BYTES]: running.disk.durableBytes },
    ...running.requests.hasLostMajority && { [HAS_LOST_MAJORITY]: true },
    configuration: { voters, votersOutgoing, learners, learnersNext, autoLeave },
    members: node.configuration.members.map((id) => {
      const known = memberStatus(id, node, system, peers?.get(id)?.connected ?? id === node.id);
      const report = id === node.id
        ? { applied: applier.index, priority: leadership.priority, stalled: leadership.stalled, disk: running.disk.own }
        : running.probes.reportOf(id);
      const contactMs = running.probes.lastContactMs(id);
      const probed = withoutUndefined({
        clockAheadMs: running.probes.aheadOf(id),
        lastContactMs: contactMs && Math.round(contactMs),
        appendWaitMs: running.selfWatch.appendWaitMs(id),
        applied: report?.applied,
        leaderPriority: report?.priority,
        stalled: report?.stalled ?? undefined,
        diskFreeBytes: report?.disk?.freeBytes,
      });
      const versions = running.cluster.versionsOf(id);
      const isTieBreaker = versions?.appVersion === TIE_BREAKER_APP_VERSION;
      const software = isTieBreaker ? { version: versions.version, tieBreaker: true } : versions;
      return { ...known, ...software, ...probed, ...running.clients.about(id) };
    }),
    waiting: writeQueue.pendingCount + reads.size,
    counters: {
      ...running.counters,
      ...running.persistence.counters,
      ...running.applier.counters,
      ...running.readRounds.counters,
      ...running.snapshots.counters,
      ...running.cluster.counters,
      ...running.inbound.counters,
      ...running.job.counters,
      transportViolations: contain(logger, "transport", () => transport?.violations())() ?? 0,
    },
  };
}

/** A member that has left can be gone a moment before this node applies its removal. */
const REMOVAL_LAG_MS = 2_000;

/** Names the voters that announced that they were leaving, and are gone without having left. */
export function describeFailedDepartures<Command, Reply, Query, Answer>(
  { cluster, network, node, probes }: RunningNode<Command, Reply, Query, Answer>,
): readonly string[] {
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

function memberStatus(
  id: NodeId,
  { configuration, role, own }: Node,
  system: SystemState,
  connected: boolean,
): MemberStatus {
  const position = positionOf(configuration, id);
  return {
    id,
    address: O.fromNullable(system.addresses.get(id)),
    part: configuration.voters.includes(id) ? "voter" : isLearner(configuration, id) ? "learner" : "outgoing",
    ...system.cluster.promised.has(id) ? { promised: true } : {},
    ...withoutUndefined({ ephemeralExpect: system.cluster.ephemeral?.get(id) }),
    match: role === "leader" ? O.some(own.progress[position].match) : O.none,
    connected,
  };
}

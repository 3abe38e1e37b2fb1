/**
 * The options of `startNode` and their defaults.
 *
 * @module
 */
import type { Either } from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../core/entry.ts";
import { type Options, options, type OptionsError } from "../../../core/options.ts";
import { type Clock, systemClock } from "../clock/clock.ts";
import { errorLogger } from "../logging/error_logger.ts";
import type { Logger } from "../logging/logger.ts";
import { type Random, systemRandom } from "../random/random.ts";
import type { SessionLimits } from "../session/sessions.ts";
import type { Address, Storage } from "../storage/storage.ts";
import type { NodeTracer } from "../telemetry/trace.ts";
import type { Transport } from "../transport/transport.ts";
import { COMPACTION_LIMITS, type CompactionLimits } from "./machine/compaction.ts";
import type { ClientAddresses } from "./members/client_addresses.ts";
import type { Meters } from "./meters.ts";
import type { Recorder } from "./recorder.ts";
import type { StateMachine } from "./state_machine.ts";
import { containerMemory, memoryShares } from "./memory_budget.ts";

/** The options of `startNode`. */
export interface NodeSettings<Command, Reply, Query, Answer> {
  /** The node's id: a positive integer that no other node of the cluster ever uses. */
  readonly id: NodeId;
  /**
   * The initial members and their peer addresses. Pass the same list on every node and every start. The current
   * membership is stored in the log.
   */
  readonly cluster: ReadonlyMap<NodeId, Address> | Readonly<Record<NodeId, Address>>;
  /** Set on a node that is not an initial member: it waits until the cluster adds it. Default: false. */
  readonly join?: boolean;
  /** Whether this node, as leader, adds nodes that ask to join. `discoverCluster` sets it. Defaults to false. */
  readonly acceptJoins?: boolean;
  /**
   * The version of your state machine: a non-negative integer, 0 by default. Raise it when you add a command, and propose
   * that command only once `status().appVersion` has reached it. Nodes with a lower version are refused from then on.
   */
  readonly appVersion?: number;
  /** The peer address to advertise, which replaces the stored one. Default: the address that the cluster has stored. */
  readonly address?: Address;
  /** New addresses of other members, for when all have moved at once. Each is stored once the member answers there. */
  readonly peers?: ReadonlyMap<NodeId, Address> | Readonly<Record<NodeId, Address>>;
  /**
   * Returns this node's client addresses by protocol, given its peer address if known. Called on every tick; changes
   * appear in `status().members` on all nodes. Default: no addresses.
   */
  readonly clients?: (address: Address | undefined) => ClientAddresses;
  /** Stores the log and snapshots, for example `fileStorage(directory)`. */
  readonly storage: Storage;
  /** Connects the node to its peers, for example `tcpTransport({ listen })`. */
  readonly transport: Transport;
  /** The state machine to replicate. */
  readonly stateMachine: StateMachine<Command, Reply, Query, Answer>;
  /** Records every reducer step for replay. Default: no recording. */
  readonly recorder?: Recorder;
  /** The source of time and timers. Default: `systemClock`. */
  readonly clock?: Clock;
  /** The source of randomness. Default: `systemRandom`. */
  readonly random?: Random;
  /** Receives log lines. Default: only errors are logged, to stderr. */
  readonly logger?: Logger;
  /** Traces proposals. Default: no tracing. */
  readonly tracer?: NodeTracer;
  /** Receives fsync and apply latencies. Default: none. */
  readonly meters?: Meters;
  /** The minimum election timeout in milliseconds. Each timeout is drawn from one to two times this. Default: 1,000. */
  readonly electionMs?: number;
  /** The heartbeat interval in milliseconds, at most half of `electionMs`. Default: 100. */
  readonly heartbeatMs?: number;
  /** The timeout of requests without their own `timeoutMs`, in milliseconds. Default: 5,000. */
  readonly requestTimeoutMs?: number;
  /**
   * Lets a leader with a lease serve reads without a quorum round trip. Requires clock rates within 10 % of each other.
   * Default: false.
   */
  readonly leaseReads?: boolean;
  /** A non-negative integer. A leader transfers leadership to a healthy voter with a higher priority. Default: 0. */
  readonly leaderPriority?: number;
  /** The minimum time between replica checks in milliseconds, equal on all nodes. 0 disables them. Default: 60,000. */
  readonly integrityCheckMs?: number;
  /**
   * The memory budget in bytes, at least 256 MiB, which sizes the log and the request queues. Default: the container's
   * limit, or `Infinity` outside a container.
   */
  readonly memoryBytes?: number;
  /**
   * When the log is compacted. Default: at 100,000 entries or 256 MiB, keeping 10,000 entries. Unless `keep` or a larger
   * size is given, a node with a durable state machine keeps only 16 MiB of the entries that every member has applied.
   */
  readonly compaction?: Partial<CompactionLimits>;
  /** When sessions and idempotency keys expire. Must be the same on every node. Default: `SESSION_LIMITS`. */
  readonly sessions?: SessionLimits;
  /**
   * Indexes of committed entries to treat as empty because they crash the state machine. Every node needs the same list
   * until it has compacted those entries. With any list, even an empty one, entries are applied singly so that a
   * failure names its entry. Default: none.
   */
  readonly skipEntries?: readonly number[];
  /** The maximum number of pending proposals, and of pending reads. Default: 100,000. */
  readonly mostWaiting?: number;
  /** The maximum size of an encoded command in bytes, up to 60 MiB. Default: 8 MiB. */
  readonly mostCommandBytes?: number;
}

/** Settings with defaults and derived values filled in. */
export interface CompleteSettings<Command, Reply, Query, Answer> extends
  Required<
    Omit<
      NodeSettings<Command, Reply, Query, Answer>,
      "compaction" | "address" | "recorder" | "sessions" | "cluster" | "peers" | "tracer" | "meters" | "skipEntries"
    >
  > {
  readonly cluster: ReadonlyMap<NodeId, Address>;
  readonly peers: ReadonlyMap<NodeId, Address>;
  readonly compaction: CompactionLimits;
  readonly recorder: NodeSettings<Command, Reply, Query, Answer>["recorder"];
  readonly sessions: NodeSettings<Command, Reply, Query, Answer>["sessions"];
  readonly tracer: NodeSettings<Command, Reply, Query, Answer>["tracer"];
  readonly meters: NodeSettings<Command, Reply, Query, Answer>["meters"];
  readonly skipEntries: NodeSettings<Command, Reply, Query, Answer>["skipEntries"];
  readonly address: Address | undefined;
  readonly tickMs: number;
  /** The election timeout in ticks. */
  readonly electionTick: number;
  /** The maximum total size of queued commands. */
  readonly maxQueuedBytes: number;
  /** See `MemoryShares.backlog`. */
  readonly maxBacklogBytes: number;
  /** See `CompactionParts.historyBytes`. */
  readonly historyBytes: number;
}

const NO_CLIENTS: ClientAddresses = {};

/** Fills in the defaults. */
export function completeSettings<Command, Reply, Query, Answer>(
  settings: NodeSettings<Command, Reply, Query, Answer>,
): CompleteSettings<Command, Reply, Query, Answer> {
  const { electionMs = 1_000, heartbeatMs = 100, memoryBytes = containerMemory() } = settings;
  const shares = memoryShares(memoryBytes);
  return {
    maxQueuedBytes: Math.max(shares.queued, 2 * (settings.mostCommandBytes ?? 0)),
    maxBacklogBytes: shares.backlog,
    historyBytes: wantsLongLog(settings.compaction) ? Infinity : HISTORY_BYTES,

    ...settings,
    // An explicit `undefined` also selects the default.
    join: settings.join ?? false,
    acceptJoins: settings.acceptJoins ?? false,
    appVersion: settings.appVersion ?? 0,
    clock: settings.clock ?? systemClock,
    random: settings.random ?? systemRandom,
    logger: settings.logger ?? errorLogger,
    requestTimeoutMs: settings.requestTimeoutMs ?? 5_000,
    leaseReads: settings.leaseReads ?? false,
    leaderPriority: settings.leaderPriority ?? 0,
    integrityCheckMs: settings.integrityCheckMs ?? 60_000,
    mostWaiting: settings.mostWaiting ?? 100_000,
    mostCommandBytes: settings.mostCommandBytes ?? 8 * 1024 * 1024,
    cluster: addressesOf(settings.cluster),
    memoryBytes,
    compaction: compactionLimits(shares.log, settings.compaction),
    recorder: settings.recorder,
    sessions: settings.sessions,
    tracer: settings.tracer,
    meters: settings.meters,
    skipEntries: settings.skipEntries,
    address: settings.address,
    peers: addressesOf(settings.peers),
    clients: settings.clients ?? (() => NO_CLIENTS),
    electionMs,
    heartbeatMs,
    tickMs: heartbeatMs,
    electionTick: Math.round(electionMs / heartbeatMs),
  };
}

/** Enough for a watcher to resume after a short disconnect. */
const HISTORY_BYTES = 16 * 1024 * 1024;

function wantsLongLog({ bytes = 0, keep }: Partial<CompactionLimits> = {}): boolean {
  return keep !== undefined || bytes > COMPACTION_LIMITS.bytes;
}

/** Caps `keep` at half of `entries`; otherwise compaction would free little and run constantly. */
function compactionLimits(
  logBytes: number,
  { bytes, entries, keep }: Partial<CompactionLimits> = {},
): CompactionLimits {
  const most = entries ?? COMPACTION_LIMITS.entries;
  return {
    bytes: bytes ?? logBytes,
    entries: most,
    keep: Math.min(keep ?? COMPACTION_LIMITS.keep, Math.floor(most / 2)),
  };
}

function addressesOf(members: NodeSettings<never, never, never, never>["cluster"] = {}): ReadonlyMap<NodeId, Address> {
  return members instanceof Map ? members : new Map(Object.entries(members ?? {}).map(([id, at]) => [Number(id), at]));
}

/**
 * The reducer's options in a running node, with pre-vote and check-quorum on. Proposal forwarding is off because the
 * runtime forwards proposals itself, in order to learn their outcome.
 */
export function reducerOptions(
  { electionTick, maxBacklogBytes }: { readonly electionTick: number; readonly maxBacklogBytes: number },
): Either<OptionsError, Options> {
  return options({
    electionTick,
    heartbeatTick: 1,
    maxSizePerMsg: 1024 * 1024,
    maxInflightMsgs: 256,
    maxInflightBytes: Math.min(64 * 1024 * 1024, Math.floor(maxBacklogBytes / 2)),
    maxUncommittedSize: maxBacklogBytes,
    checkQuorum: true,
    preVote: true,
    readOnlyOption: "safe",
    disableProposalForwarding: true,
    stepDownOnRemoval: true,
    nominateSuccessor: true,
  });
}

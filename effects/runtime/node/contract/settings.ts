// The options of `startNode`, and the values that are derived from them.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Waits, waitsOf } from "../../../../core/blocking.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { NODE_OPTIONS, type Options, options, type OptionsError } from "../../../../core/options.ts";
import type { Outbox } from "../../../../core/outbox.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { isInstance } from "../../../base/realm.ts";
import type { MonitorOptions } from "./monitor_options.ts";
import type { Random } from "../../../base/random/random.ts";
import type { SessionLimits } from "../../session/limits.ts";
import type { Address, Storage } from "../../storage/storage.ts";
import type { NodeTracer } from "../../telemetry/trace.ts";
import type { Transport } from "../../transport/transport.ts";
import { containerMemory, memoryShares } from "./memory_budget.ts";
import type { ClientAddresses, LeaderInfo } from "./raft_node.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { formatValue } from "../../../../core/arguments/format_value.ts";
import type { ArchiveOptions } from "./archive.ts";
import { NODE_DEFAULTS } from "./option_table.ts";

/**
 * The options of `startNode`.
 *
 * @category Running a node
 */
export interface NodeSettings<Command, Reply, Query, Answer> extends LeaseOptions {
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
   * The discovery list, which the node keeps probing for members that have moved and for a second cluster.
   * `discoverCluster` sets it. Default: none.
   */
  readonly seeds?: readonly Address[];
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
  /**
   * Serves probes, metrics, a status page and the routes for the commands `status`, `doctor` and `backup` at this
   * `host:port`, until the node stops. Its address is announced as `clients.monitor`. Default: no server.
   */
  readonly monitor?: Address | MonitorOptions;
  /**
   * Called with `status().leader` whenever it changes: when a leader becomes known, when its addresses change, and with
   * `undefined` when it is lost. An error that it throws is logged. Default: none.
   */
  readonly onLeaderChange?: (leader: LeaderInfo | undefined) => unknown;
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
  /** Receives log lines. Default: warnings and errors go to stderr. */
  readonly logger?: Logger;
  /** Traces proposals. Default: no tracing. */
  readonly tracer?: NodeTracer;
  /** Receives fsync and apply latencies. Default: none. */
  readonly meters?: Meters;
  /**
   * The minimum election timeout in milliseconds. It is rounded up to a multiple of `heartbeatMs`, and each timeout is
   * drawn from one to two times that. From 10,000 on, a process may block for half of it. Default: 1,000.
   */
  readonly electionMs?: number;
  /**
   * The heartbeat interval in milliseconds, at most two thirds of `electionMs`. Default: 100, or half of an `electionMs`
   * from 150 to 200.
   */
  readonly heartbeatMs?: number;
  /**
   * Whether an election starts as soon as the leader's process has closed its connections, or all members of a starting
   * cluster are connected. With false, every election waits for `electionMs`. Needs `tcpTransport`. Default: true.
   */
  readonly fastFailover?: boolean;
  /** The timeout of requests without their own `timeoutMs`, in milliseconds. Default: 5,000. */
  readonly requestTimeoutMs?: number;
  /**
   * Lets a leader with a lease serve reads without a quorum round trip. Requires clock rates within 10 % of each other.
   * Default: false.
   */
  readonly leaseReads?: boolean;
  /** A non-negative integer. A leader transfers leadership to a healthy voter with a higher priority. Default: 0. */
  readonly leaderPriority?: number;
  /**
   * The minimum time between replica checks in milliseconds, equal on all nodes. 0 disables them, and the check of the
   * replay at a start. Default: 60,000.
   */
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
  readonly sessions?: Partial<SessionLimits>;
  /**
   * Indexes of committed entries to treat as empty because they crash the state machine. Every node needs the same list
   * until it has compacted those entries. With any list, even an empty one, entries are applied singly so that a
   * failure names its entry. Default: none.
   */
  readonly skipEntries?: readonly number[];
  /** The maximum number of pending proposals, and of pending reads. Default: 100,000. */
  readonly maxWaiting?: number;
  /** The maximum size of an encoded command in bytes, up to 60 MiB. Default: 8 MiB. */
  readonly maxCommandBytes?: number;
  /**
   * Whether the node stops instead of serving a state that differs from what it had before a restart, or from what a
   * majority has. `false` deletes the hashes that show this, and takes none. See `docs/reference/integrity.md`.
   * Default: true.
   */
  readonly strictReplay?: boolean;
  /** Keeps every command in a directory, so that `replayArchive` can rebuild the state at any time. Default: none. */
  readonly archive?: ArchiveOptions;
  /**
   * When the cluster switches to the next version of its machine. With `"automatic"`, it does so once every member has passed
   * its trial. If any member has `"manual"`, it also waits for `node.release()`, and until then every node can be rolled back.
   * Default: `"automatic"`.
   */
  readonly release?: "automatic" | "manual";
}

/**
 * The option of a node that decides when its lease for leader work ends.
 *
 * @category Running a node
 */
export interface LeaseOptions {
  /**
   * Whether this node's lease for leader work also ends when its connections close, so that the work moves right after a
   * crash. If a proxy resets the connections unnoticed and refuses new ones, two runs can overlap for up to `electionMs`.
   * Even a leader that notices has no time for cleanup. Choose it if the job uses its fence, or is idempotent. It
   * needs `tcpTransport` and `fastFailover`, and has no effect with `leaseReads`. Default: false.
   */
  readonly leaseEndsOnDisconnect?: boolean;
}

/** The settings that have no default. */
type WithoutDefault =
  | "address"
  | "archive"
  | "meters"
  | "monitor"
  | "onLeaderChange"
  | "recorder"
  | "sessions"
  | "skipEntries"
  | "tracer";

/** The settings that are converted to another type or name. */
type Converted = "cluster" | "compaction" | "peers";

/** Settings with defaults and derived values filled in. */
export interface CompleteSettings<Command, Reply, Query, Answer>
  extends
    Required<Omit<NodeSettings<Command, Reply, Query, Answer>, WithoutDefault | Converted>>,
    Pick<NodeSettings<Command, Reply, Query, Answer>, WithoutDefault> {
  readonly cluster: ReadonlyMap<NodeId, Address>;
  readonly peers: ReadonlyMap<NodeId, Address>;
  readonly compaction: CompactionLimits;
  readonly tickMs: number;
  /** The minimum election timeout in ticks, rounded up. */
  readonly electionTick: number;
  readonly waits: Waits;
  /** The maximum total size of queued commands. */
  readonly maxQueuedBytes: number;
  /** See `MemoryShares.backlog`. */
  readonly maxBacklogBytes: number;
  /** See `CompactionParts.historyBytes`. */
  readonly historyBytes: number;
}

/** Fills in the defaults. */
export function completeSettings<Command, Reply, Query, Answer>(
  settings: NodeSettings<Command, Reply, Query, Answer>,
): CompleteSettings<Command, Reply, Query, Answer> {
  const given = Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
  const filled = { ...settings, ...NODE_DEFAULTS, ...given };
  const { electionMs, maxCommandBytes, memoryBytes = containerMemory() } = filled;
  // An `electionMs` from 150 to 200 would otherwise be rounded up to 200.
  const { heartbeatMs = electionMs >= 150 ? Math.min(100, electionMs / 2) : 100 } = settings;
  const shares = memoryShares(memoryBytes);
  return {
    maxQueuedBytes: Math.max(shares.queued, 2 * maxCommandBytes),
    maxBacklogBytes: shares.backlog,
    historyBytes: wantsLongLog(settings.compaction) ? Infinity : HISTORY_BYTES,

    ...filled,
    cluster: addressesOf(settings.cluster),
    memoryBytes,
    compaction: compactionLimits(shares.log, settings.compaction),
    peers: addressesOf(settings.peers),
    heartbeatMs,
    tickMs: heartbeatMs,
    electionTick: Math.ceil(electionMs / heartbeatMs - 1e-9), // the margin absorbs floating-point error
    waits: waitsOf(electionMs),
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
  const max = entries ?? COMPACTION_LIMITS.entries;
  return {
    bytes: bytes ?? logBytes,
    entries: max,
    keep: Math.min(keep ?? COMPACTION_LIMITS.keep, Math.floor(max / 2)),
  };
}

function addressesOf(members: NodeSettings<never, never, never, never>["cluster"] = {}): ReadonlyMap<NodeId, Address> {
  return isInstance(members, Map)
    ? members
    : new Map(Object.entries(members ?? {}).map(([id, at]) => [Number(id), at]));
}

/** The reducer's options in a running node. */
export function reducerOptions(
  { electionTick, maxBacklogBytes, tickMs }: Pick<Checked, "electionTick" | "maxBacklogBytes" | "tickMs">,
): Either<OptionsError, Options> {
  return options({
    ...NODE_OPTIONS,
    electionTick,
    // A promise starts up to a tick after its heartbeat, so this is the longest one that delays no election.
    promiseMs: (electionTick - 1) * tickMs,
    maxSizePerMsg: 1024 * 1024,
    maxInflightBytes: Math.min(64 * 1024 * 1024, Math.floor(maxBacklogBytes / 2)),
    maxUncommittedSize: maxBacklogBytes,
  });
}

/** Thresholds for log compaction. */
export interface CompactionLimits {
  /** Compact when the log holds this many applied entries. Default: 100,000. */
  readonly entries: number;
  /** Compact when the log holds this many bytes of applied entries. Default: 256 MiB, or a share of `memoryBytes`. */
  readonly bytes: number;
  /** The number of entries to retain for lagging followers, at most half of `entries`. Default: 10,000. */
  readonly keep: number;
}

/**
 * The default compaction thresholds.
 *
 * @category Running a node
 */
export const COMPACTION_LIMITS: CompactionLimits = { entries: 100_000, bytes: 256 * 1024 * 1024, keep: 10_000 };

/** Receives latencies in milliseconds, for example to fill histograms. */
export interface Meters {
  /** Called after each fsync of the log. */
  sync(ms: number): void;
  /** Called after each batch that the state machine applies. */
  apply(ms: number): void;
}

/** Receives every reducer step. It must not throw or block: if it falls behind, it drops steps and marks the gap. */
export interface Recorder {
  /** Records the initial state and outbox. */
  begin(node: Node, outbox: Outbox): void;
  /** Records a message with the resulting state and outbox. */
  folded(message: Message, after: Node, outbox: Outbox): void;
  /** Flushes and closes the recording. `why` is the failure that stopped the node, absent after a graceful shutdown. */
  close(why?: string): Promise<void>;
}

// ---- Validation ----
// Validates what `option_table.ts` cannot: the parts of a value, and values that depend on other options.

const MACHINE_METHODS = [
  "apply",
  "codec.command.encode",
  "codec.command.decode",
  "codec.reply.encode",
  "codec.reply.decode",
];

/** Returns a message about the first invalid setting, if any. */
export function checkSettings<Command, Reply, Query, Answer>(
  settings: CompleteSettings<Command, Reply, Query, Answer>,
): Either<string, void> {
  const wrong = findMachineError(settings.stateMachine) ?? findClusterError(settings) ?? findTimingError(settings);
  return wrong === null ? E.right(undefined) : E.left(`Cannot start: ${wrong}`);
}

type Checked = Omit<CompleteSettings<never, never, never, never>, "stateMachine">;

function findMachineError(machine: object): string | null {
  const at = (path: string): unknown => path.split(".").reduce<unknown>((value, key) => Object(value)[key], machine);
  const lacks = (path: string): boolean => typeof at(path) !== "function";
  const method = MACHINE_METHODS.find(lacks);
  if (method === undefined) return null;
  if (at("initial") !== undefined && lacks("snapshot")) {
    return "`stateMachine` must be a StateMachine, got a machine of startHost. Pass `stateMachineOf(machine)`.";
  }
  const hint = method.includes("codec") ? " Use `codec: { command: jsonCodec(…), reply: jsonCodec(…) }`." : "";
  return `\`stateMachine.${method}\` must be a function, got ${typeof at(method)}.${hint}`;
}

function findClusterError({ cluster }: Checked): string | null {
  for (const [member, address] of cluster) {
    if (!isNodeId(member)) {
      return `\`cluster\` must have positive integer ids as keys, as in { 1: "127.0.0.1:7001" }, got ` +
        `${formatValue(member)}.`;
    }
    if (typeof address !== "string" || address === "") {
      return `\`cluster\` must give an address for node ${member}, got ${formatValue(address)}.`;
    }
  }
  return null;
}

function findTimingError({ electionMs, electionTick, heartbeatMs }: Checked): string | null {
  if (electionMs / heartbeatMs >= 1.5 && electionTick < Infinity) return null;
  return `\`heartbeatMs\` must be at most two thirds of \`electionMs\` (${electionMs}), got ${heartbeatMs}. A tenth is typical.`;
}

/** Whether `id` is a positive safe integer. */
export function isNodeId(id: unknown): boolean {
  return typeof id === "number" && Number.isSafeInteger(id) && id > 0;
}

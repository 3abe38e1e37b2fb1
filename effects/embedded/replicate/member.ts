// A member is one process's node in a cluster of `runOnLeader` or `replicate`. `startMember` starts the node with
// durable defaults. `Member` watches the running node for outages, and shuts it down.
import type { Config } from "../../../core/forming/state.ts";
import { logDirectory } from "../../runtime/backup/restored_directory.ts";
import { systemClock } from "../../base/clock/clock.ts";
import type { Disk } from "../../base/disk/disk.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { logFailureOnce } from "../../base/logging/contain.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import type { Monitor } from "../../runtime/monitor/monitor.ts";
import type { NodeHandle } from "../../runtime/node/api.ts";
import type { PendingWork } from "../../runtime/node/graceful_close.ts";
import {
  discover,
  type DiscoveredSettings,
  type DiscoveryOptions,
  findPlace,
} from "../../runtime/node/forming/discovery.ts";
import { describeStop } from "../../runtime/node/contract/failures.ts";
import type { RaftNode } from "../../runtime/node/contract/raft_node.ts";
import { moveAside, startUntilPlaced } from "../../runtime/node/forming/start_over.ts";
import type { StateReader } from "../../runtime/node/peers/record_updates.ts";
import { FEATURE_VERSIONS, MIN_PEER_VERSION } from "../../runtime/node/state/cluster_versions.ts";
import { loadMonitor, startDecodedNode } from "../../runtime/start_node.ts";
import type { StateMachine } from "../../machine/state_machine.ts";
import { Problem } from "../../base/problem.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import type { Storage } from "../../runtime/storage/storage.ts";
import { tcpTransport } from "../../runtime/transport/tcp/tcp_transport.ts";
import { PROGRAM_COMMANDS } from "./own_commands.ts";
import {
  checkPlacement,
  defaultDirectory,
  type DiscoveringMemberOptions,
  entryOf,
  type MemberOptions,
  membersById,
} from "./member_options.ts";
import { refuseDataOfOtherPort } from "./other_port.ts";
import { OutageWatch, type WatchedNode } from "./outage_watch.ts";
import { ignoredByGit } from "./own_directory.ts";
import { waitingForPredecessor } from "./predecessor.ts";

/**
 * This process's membership in a cluster. Declare it with `await using`, or call `close`.
 *
 * @category Start here
 */
export interface ClusterMember {
  /** The underlying node, for status, membership changes and backups. */
  readonly node: Omit<RaftNode<never, unknown, never, unknown>, "propose" | "read" | "openSession" | "watch" | "close">;
  /** Whether this process leads now. It can change at any moment, so use `runOnLeader` for exclusive work. */
  readonly isLeader: boolean;
  /** Resolves after `close`. Rejects if the process can never serve again, for example after a disk failure. */
  readonly stopped: Promise<void>;
  /** Shuts down gracefully. A leader transfers leadership first. */
  close(): Promise<void>;
  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The settings of one start. A process starts a new node each time that it rejoins its cluster. */
export interface Start {
  /** Ends the wait for a cluster or a predecessor. */
  readonly signal?: AbortSignal;
  /** The node that this start replaces. Its monitor is still open. */
  readonly previous?: ClusterMember["node"];
  /** Whether this worker takes the directory over from another. See `InternalSettings`. */
  readonly isTakeover?: boolean;
  /** Creates the transport, unless the options have one. */
  readonly tcp?: typeof tcpTransport;
  /** Creates the disk for the log's directory, unless the options have a storage. */
  readonly diskAt?: (directory: string) => Disk;
}

/** The monitor that each member's node has. */
export const MONITORS: WeakMap<ClusterMember["node"], Monitor> = new WeakMap();

/**
 * Opens the storage and the transport, waits until the node has a place in a cluster, and starts it. `options` must be
 * decoded.
 */
export async function startMember<Command, Reply, Query, Answer>(
  kind: "job" | "store" | "tie-breaker",
  options: MemberOptions | DiscoveringMemberOptions,
  stateMachine: StateMachine<Command, Reply, Query, Answer>,
  { canReadState, diskAt, isTakeover, previous, signal, tcp = tcpTransport }: Start & StateReader = {},
): Promise<NodeHandle<Command, Reply, Query, Answer>> {
  // `settings` are the options that the node itself accepts.
  const { closeOnSignal: _, dataDir, insecure, listen: _listen, tls, ...settings } = options;
  const { id } = options;
  const { address, bound, cluster } = checkPlacement(options);
  const isDefaultDirectory = dataDir === undefined && !options.storage;
  const directory = isDefaultDirectory ? defaultDirectory(kind, id, cluster, address ?? bound) : dataDir ?? "";
  const mayFoundCluster = !options.join && previous === undefined;
  if (kind === "store" && isDefaultDirectory && mayFoundCluster) {
    refuseDataOfOtherPort(directory, [...cluster.values()]);
  }

  const ownStorage = options.storage ?? storageIn(logDirectory(directory), diskAt);
  const { storage, transport } = waitingForPredecessor(
    isDefaultDirectory ? ignoredByGit(ownStorage, directory) : ownStorage,
    options.transport ?? tcp({ listen: bound ?? "", advertise: address, tls, insecure, signal }),
    options,
    signal,
  );

  const { acceptJoins = true, appVersion = 0, clock = systemClock, logger = defaultLogger } = options;
  // A recording covers one cluster, and the previous member has closed it.
  const recorder = previous === undefined ? options.recorder : undefined;
  const entry = entryOf(options, cluster, ownStorage);
  const monitor = options.monitor === undefined ? undefined : await monitorFor(options, previous);

  // One attempt to start. It is repeated if the node finds that it must set its data aside and join as a new member.
  const start = async (isRepeated: boolean): Promise<NodeHandle<Command, Reply, Query, Answer>> => {
    const place = (onWait?: (reason: string) => void): ReturnType<typeof placeMember> =>
      placeMember({ ...settings, appVersion, onWait, signal, storage, transport }, entry, isRepeated);
    const placed = await (monitor === undefined ? place() : monitor.port.whileWaiting(place));
    return await startDecodedNode({ ...settings, ...placed, acceptJoins, recorder, stateMachine }, {
      // A job's sole member needs nothing newer, so its workers can share their directory with those of the last release.
      maxVersion: isTakeover && cluster.size === 1 ? MIN_PEER_VERSION : undefined,
      commands: { ...PROGRAM_COMMANDS, canReadState, skippedVersion: FEATURE_VERSIONS.fenceBase },
      entry: { ...entry, mayWait: mayAwaitEarlierMembers(options, entry) },
      hasFixedState: kind === "job",
      isTakeover,
      monitor,
    });
  };
  try {
    const node = await startUntilPlaced(start, (move) => moveAside(ownStorage, move, { clock, logger }));
    if (monitor !== undefined) MONITORS.set(node, monitor);
    return node;
  } catch (error) {
    await monitor?.port.close();
    throw error;
  }
}

/**
 * Whether a sole founder may wait for the members of an earlier cluster to dial it. Over the default transport, they dial
 * in real time, which a program's own clock does not measure.
 */
function mayAwaitEarlierMembers(
  { clock = systemClock, id, transport }: MemberOptions | DiscoveringMemberOptions,
  entry: Partial<Config>,
): boolean {
  return id === undefined || clock === systemClock || (entry.mayWait === true && transport !== undefined);
}

/** A process that rejoins keeps the monitor of its previous node, whose port is still open. */
async function monitorFor(
  options: MemberOptions | DiscoveringMemberOptions,
  previous: Start["previous"],
): Promise<Monitor | undefined> {
  return (previous && MONITORS.get(previous)) ?? await loadMonitor(options);
}

function storageIn(directory: string, diskAt: Start["diskAt"]): Storage {
  // Without buffering, a killed process finds the commit index of every state that it has shown.
  return fileStorage(directory, { disk: diskAt?.(directory), recordBytes: 0 });
}

/** Finds the node's id and its cluster's initial members: by discovery, or from the configured id and the stored data. */
async function placeMember(
  options:
    & (MemberOptions | DiscoveringMemberOptions)
    & Pick<DiscoveryOptions, "onWait" | "signal" | "storage" | "transport">,
  entry: Partial<Config>,
  isRepeated: boolean,
): Promise<Omit<DiscoveredSettings, "acceptJoins">> {
  const { address, clock = systemClock, id, logger = defaultLogger, transport } = options;
  const cluster = membersById(options.cluster);
  if (id === undefined) {
    const once = limitRepeats(logger, { clock, everyMs: Infinity });
    return await discover({ ...options, peers: [...cluster.values()], logger: once }, entry);
  }
  const placed = await findPlace({ ...options, address: address ?? cluster.get(id) }, entry, isRepeated);
  return { ...placed, address, transport };
}

type MemberNode =
  & ClusterMember["node"]
  & WatchedNode
  & Pick<NodeHandle<never, unknown, never, unknown>, "closeAfter" | "notifyLeadership">;

/** A running member, until it closes or fails. */
export class Member {
  readonly #node: MemberNode;
  readonly #logger: Logger;
  readonly #work: PendingWork;
  readonly #stopped: Promise<void>;
  #closing: Promise<void> | undefined;
  #failure: string | undefined;

  constructor(node: MemberNode, options: Omit<MemberOptions, "id">, work: PendingWork) {
    const { logger = defaultLogger } = options;
    this.#node = node;
    this.#logger = logger;
    this.#work = work;
    const stopping = new AbortController();
    this.#stopped = node.stopped.then((reason) => {
      stopping.abort();
      const failure = this.#failure ?? (reason.type === "Closed" ? undefined : describeStop(reason));
      if (failure !== undefined) throw new Problem(`Node ${node.id} stopped: ${failure}`);
    });
    this.#stopped.catch(() => {}); // awaiting it is optional, and the failure is logged
    new OutageWatch(node, options).run(stopping.signal, (reason) => this.fail(reason))
      .catch((error) => logFailureOnce(logger, "outage-watch", error));
  }

  /** Adds the fields of a `ClusterMember` to `fields`. */
  handle<Fields extends object>(fields: Fields): Fields & ClusterMember {
    const node = this.#node;
    const close = (): Promise<void> => this.#close();
    const member: ClusterMember = {
      node,
      get isLeader() {
        return node.status().role === "leader";
      },
      stopped: this.#stopped,
      close,
      [Symbol.asyncDispose]: close,
    };
    return Object.defineProperties(fields, Object.getOwnPropertyDescriptors(member)) as Fields & ClusterMember;
  }

  /** Stops a process that can never serve again, and rejects `stopped`. */
  fail(reason: string): void {
    if (this.#closing !== undefined) return;
    this.#failure = reason;
    this.#logger.log("error", "This process can no longer serve, and stops.", { id: this.#node.id, reason });
    void this.#close();
  }

  #close(): Promise<void> {
    void this.#node.notifyLeadership({ type: "Closing" });
    if (this.#closing) return this.#closing;
    // The shutdown aborts the job at once, and a listener may call `close` again, so `#closing` must be set first.
    let settleWith!: (shutdown: Promise<void>) => void;
    this.#closing = new Promise((resolve) => settleWith = resolve);
    settleWith(this.#node.closeAfter(this.#work));
    return this.#closing;
  }
}

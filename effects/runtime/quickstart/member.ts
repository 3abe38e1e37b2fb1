/**
 * Starts a node with durable defaults, for `runOnLeader` and `replicate`.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import { describeStop, StartFailure } from "../node/failures.ts";
import type { RaftNode } from "../node/raft_node.ts";
import type { NodeSettings } from "../node/settings.ts";
import { startNode } from "../node/start_node.ts";
import type { StateMachine } from "../node/state_machine.ts";
import { Problem } from "../problem.ts";
import { fileStorage } from "../storage/file_storage.ts";
import type { Address } from "../storage/storage.ts";
import { tcpTransport, type TcpTransportOptions } from "../transport/tcp/tcp_transport.ts";

/** Options of `runOnLeader` and `replicate`. The other settings of `startNode`, `tls` and `insecure` are passed on. */
export interface MemberOptions
  extends
    Partial<Omit<NodeSettings<never, never, never, never>, "id" | "cluster" | "stateMachine">>,
    Pick<TcpTransportOptions, "tls" | "insecure"> {
  /** This process's node id. If `cluster` is an array, its position there, starting at 1. */
  readonly id: NodeId;
  /** The `host:port` of every initial member, as an array or by id. It must be the same in every process. */
  readonly cluster: readonly Address[] | Readonly<Record<NodeId, Address>> | ReadonlyMap<NodeId, Address>;
  /** The directory for this node's data. Default: `raftfold-data/job-ID-PORT` or `raftfold-data/store-ID-PORT`. */
  readonly dataDir?: string;
  /** The `host:port` to bind. Default: this node's address in `cluster`. */
  readonly listen?: Address;
}

/** This process's membership in a cluster. Declare it with `await using`, or call `close`. */
export interface ClusterMember {
  /** The underlying node, for status, membership changes and backups. */
  readonly node: Omit<RaftNode<never, unknown, never, unknown>, "propose" | "read" | "openSession" | "watch" | "close">;
  /** Resolves after `close`. Rejects if the node stops by itself, for example after a disk failure. */
  readonly stopped: Promise<void>;
  /** Shuts down gracefully. A leader transfers leadership first. */
  close(): Promise<void>;
  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void>;
}

export function startMember<Command, Reply, Query, Answer>(
  kind: "job" | "store",
  options: MemberOptions,
  stateMachine: StateMachine<Command, Reply, Query, Answer>,
): Promise<RaftNode<Command, Reply, Query, Answer>> {
  const { dataDir, insecure, listen, tls, ...settings } = options;
  const { id, storage, transport } = options;
  const cluster = membersById(options.cluster);
  if (storage && transport) return startNode({ ...settings, cluster, stateMachine, storage, transport });
  const address = options.address ?? cluster.get(id);
  if (typeof address !== "string") {
    const given = typeof id === "string" ? `the string "${id}"` : id;
    throw invalidSetting(
      options.join
        ? "A joining node must set address to its own host:port."
        : `id must be one of ${[...cluster.keys()].join(", ")} (this process's entry in cluster), got ${given}.`,
    );
  }
  if (dataDir === "") throw invalidSetting("dataDir must be a directory path, got an empty string.");
  // The port separates clusters that share a working directory. It comes from `cluster`, which never changes.
  const port = (cluster.get(id) ?? address).split(":").at(-1);
  return startNode({
    ...settings,
    cluster,
    stateMachine,
    storage: storage ?? fileStorage(dataDir ?? `raftfold-data/${kind}-${id}-${port}`),
    transport: transport ?? tcpTransport({ listen: listen ?? address, advertise: address, tls, insecure }),
  });
}

export function clusterMember(node: ClusterMember["node"], shutDown: () => Promise<void>): ClusterMember {
  const stopped = node.stopped.then((reason) => {
    if (reason.type !== "Closed") throw new Problem(`Node ${node.id} stopped: ${describeStop(reason)}`);
  });
  stopped.catch(() => {}); // awaiting it is optional, and the node logs its own failure
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => closing ??= shutDown();
  return { node, stopped, close, [Symbol.asyncDispose]: close };
}

export function invalidSetting(message: string): StartFailure {
  return new StartFailure({ type: "Settings", message });
}

function membersById(cluster: MemberOptions["cluster"]): ReadonlyMap<NodeId, Address> {
  if (cluster instanceof Map) return cluster;
  const entries = typeof cluster === "object" && cluster !== null ? Object.entries(cluster) : [];
  if (entries.length === 0 || entries.some(([, address]) => typeof address !== "string")) {
    throw invalidSetting(`cluster must be a list of "host:port" addresses, got ${JSON.stringify(cluster)}.`);
  }
  const offset = Array.isArray(cluster) ? 1 : 0;
  return new Map(entries.map(([key, address]) => [Number(key) + offset, address]));
}

// The CLUSTER command, which lets Redis Cluster clients discover all nodes and fail over between them.
//
// RaftKV appears as one shard whose master is the leader, or the queried node if no leader is known. Every node serves
// every key, so there are no redirects.
//
// CLUSTER NODES is omitted on purpose. StackExchange.Redis always sends it, and refuses cross-slot commands if it
// succeeds.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Status } from "../../../runtime/node/raft_node.ts";
import type { HostAndPort } from "../../../runtime/transport/address.ts";
import { integer, list, map, type RespReply, text, verbatim } from "../../engine/reply.ts";
import { type Action, answer } from "../action.ts";
import type { CommandSpec, ServerContext } from "../context.ts";
import { container } from "./container.ts";
import { clientAddressOf } from "./role.ts";

const SLOTS = 16_384;

export const CLUSTER: CommandSpec = container(
  { name: "cluster", summary: "Describes the nodes to Redis Cluster clients", since: "3.0.0", group: "cluster" },
  [
    subcommand("slots", "Returns one slot range with all nodes", (nodes) =>
      list([list([
        ...[integer(0), integer(SLOTS - 1)],
        ...nodes.map(({ hostname, name, port }) => list([text(hostname), integer(port), text(name), list([])])),
      ])])),
    subcommand("shards", "Returns one shard with all nodes", (nodes, { commit }) =>
      list([map([
        ...[text("slots"), list([integer(0), integer(SLOTS - 1)])],
        ...[text("nodes"), list(nodes.map((node) => shardNode(node, commit)))],
      ])])),
    subcommand("info", "Returns the cluster state", (nodes) =>
      verbatim(
        `cluster_state:ok\r\ncluster_slots_assigned:${SLOTS}\r\ncluster_slots_ok:${SLOTS}\r\n` +
          `cluster_known_nodes:${nodes.length}\r\ncluster_size:1\r\n`,
      )),
  ],
);

interface ClusterNode extends HostAndPort {
  readonly id: NodeId;
  /** A Redis Cluster node id: 40 hexadecimal digits. */
  readonly name: string;
  readonly isMaster: boolean;
  readonly isConnected: boolean;
}

/** The nodes whose addresses are known, the master first. */
function nodesOf(server: ServerContext, status: Status): readonly ClusterNode[] {
  const { id: self, lead, members } = status;
  const known = members.flatMap(({ connected, id }) => {
    // An empty host name tells the client to reuse the address it connected to.
    const at = id === self
      ? O.alt(() => O.some({ hostname: "", port: server.port }))(clientAddressOf(id, server))
      : clientAddressOf(id, server);
    return O.isSome(at) ? [{ id, ...at.value, isConnected: connected || id === self }] : [];
  });
  const master = known.find(({ id }) => O.isSome(lead) && id === lead.value)?.id ?? self;
  return known
    .sort((a, b) => Number(b.id === master) - Number(a.id === master))
    .map((node, i) => ({ ...node, name: nameOf(node.id, status), isMaster: i === 0 }));
}

function nameOf(id: NodeId, { cluster }: Status): string {
  return `${cluster}${id.toString(16).padStart(24, "0")}`;
}

function shardNode({ hostname, isConnected, isMaster, name, port }: ClusterNode, offset: number): RespReply {
  return map([
    ...[
      text("id"),
      text(name),
      text("port"),
      integer(port),
      text("ip"),
      text(hostname),
      text("endpoint"),
      text(hostname),
    ],
    ...[text("role"), text(isMaster ? "master" : "replica"), text("replication-offset"), integer(offset)],
    ...[text("health"), text(isConnected ? "online" : "fail")],
  ]);
}

function subcommand(
  name: string,
  summary: string,
  reply: (nodes: readonly ClusterNode[], status: Status) => RespReply,
): CommandSpec {
  return {
    name,
    arity: 2,
    flags: ["loading", "stale"],
    summary,
    since: "3.0.0",
    group: "cluster",
    complexity: "O(N)",
    interpret(_, { server }): Action {
      const status = server.node.status();
      return answer(reply(nodesOf(server, status), status));
    },
  };
}

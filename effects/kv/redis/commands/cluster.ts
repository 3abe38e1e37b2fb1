/**
 * How clients for Redis Cluster learn of every node from one of them: CLUSTER SLOTS SHARDS INFO.
 *
 * To them, this is a cluster of one shard: its master is the leader. When a node goes, they ask another one again. Any node takes
 * any key, so nobody is ever sent elsewhere, and where no leader is known the node that is asked stands for it.
 *
 * There is no CLUSTER NODES: StackExchange.Redis always asks for it, and who gets an answer may no longer name keys of several
 * slots in one command.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Status } from "../../../runtime/node/raft_node.ts";
import type { HostAndPort } from "../../../runtime/transport/address.ts";
import { integer, list, map, type RespReply, text, verbatim } from "../../engine/reply.ts";
import { type Action, answer } from "../action.ts";
import type { CommandSpec, ServerContext } from "../context.ts";
import { container } from "./container.ts";
import { whereIs } from "./role.ts";

const SLOTS = 16_384;

/** `CLUSTER …`. */
export const CLUSTER: CommandSpec = container(
  { name: "cluster", summary: "Tells clients for Redis Cluster where the nodes are", since: "3.0.0", group: "cluster" },
  [
    sub("slots", "Returns the leader and the others, for all slots", (nodes) =>
      list([list([
        ...[integer(0), integer(SLOTS - 1)],
        ...nodes.map(({ hostname, name, port }) => list([text(hostname), integer(port), text(name), list([])])),
      ])])),
    sub("shards", "Returns the same in the form of Redis 7", (nodes, { commit }) =>
      list([map([
        ...[text("slots"), list([integer(0), integer(SLOTS - 1)])],
        ...[text("nodes"), list(nodes.map((node) => shardNode(node, commit)))],
      ])])),
    sub("info", "Says that every slot is served", (nodes) =>
      verbatim(
        `cluster_state:ok\r\ncluster_slots_assigned:${SLOTS}\r\ncluster_slots_ok:${SLOTS}\r\n` +
          `cluster_known_nodes:${nodes.length}\r\ncluster_size:1\r\n`,
      )),
  ],
);

/** A node, as its clients know it. */
interface ClusterNode extends HostAndPort {
  readonly id: NodeId;
  /** Its name: 40 hexadecimal digits. */
  readonly name: string;
  readonly isMaster: boolean;
  readonly isConnected: boolean;
}

/** The nodes whose addresses are known, the master first. */
function nodesOf(server: ServerContext, status: Status): readonly ClusterNode[] {
  const { id: self, lead, members } = status;
  const known = members.flatMap(({ connected, id }) => {
    // Clients take an empty name for that of the host that they have asked.
    const at = id === self
      ? O.alt(() => O.some({ hostname: "", port: server.port }))(whereIs(id, server))
      : whereIs(id, server);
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

function sub(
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

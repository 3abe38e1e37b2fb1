// CLUSTER, ROLE and WAIT. CLUSTER lets Redis Cluster clients discover all nodes and fail over between them.
//
// RaftKV appears as one shard whose master is the leader, or the queried node if no leader is known. Every node serves
// every key, so there are no redirects. A node that has lost its majority reports no topology, so that clients ask another.
//
// CLUSTER NODES is omitted on purpose. StackExchange.Redis always sends it, and refuses cross-slot commands if it
// succeeds.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../../core/entry.ts";
import { wait } from "../../../base/clock/clock.ts";
import { hasLostMajority } from "../../../runtime/node/contract/leaderless.ts";
import type { MemberStatus, Status } from "../../../runtime/node/contract/raft_node.ts";
import type { HostAndPort } from "../../../runtime/transport/address.ts";
import { NOT_AN_INTEGER } from "../../engine/errors.ts";
import { error, integer, list, mapOf, type RespReply, text, verbatim } from "../../engine/reply.ts";
import { parseSafe } from "../../engine/words.ts";
import { type Action, respond } from "../action.ts";
import { type CommandSpec, type ServerContext, splitAddress } from "../context.ts";
import { container } from "./container.ts";

const NO_TIMEOUT = error("ERR timeout is not an integer or out of range");
const NEGATIVE_TIMEOUT = error("ERR timeout is negative");
const CLUSTER_DOWN = error("CLUSTERDOWN This node has had no leader for three election timeouts. Ask another node.");

/** Caps the timeout, including the timeout 0. */
const MAX_WAIT_MS = 60_000;

const POLL_MS = 10;

const SLOTS = 16_384;

export const CLUSTER: CommandSpec = container(
  { name: "cluster", summary: "Describes the nodes to Redis Cluster clients", since: "3.0.0", group: "cluster" },
  [
    subcommand("slots", "Returns one slot range with all nodes", slotsReply),
    subcommand("shards", "Returns one shard with all nodes", shardsReply),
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

function slotsReply(nodes: readonly ClusterNode[]): RespReply {
  const endpoints = nodes.map(({ hostname, name, port }) =>
    list([text(hostname), integer(port), text(name), list([])])
  );
  return list([list([integer(0), integer(SLOTS - 1), ...endpoints])]);
}

function shardsReply(nodes: readonly ClusterNode[], { commit }: Status): RespReply {
  const shard = mapOf({
    slots: list([integer(0), integer(SLOTS - 1)]),
    nodes: list(nodes.map((node) => shardNode(node, commit))),
  });
  return list([shard]);
}

function shardNode({ hostname, isConnected, isMaster, name, port }: ClusterNode, offset: number): RespReply {
  return mapOf({
    id: text(name),
    port: integer(port),
    ip: text(hostname),
    endpoint: text(hostname),
    role: text(isMaster ? "master" : "replica"),
    "replication-offset": integer(offset),
    health: text(isConnected ? "online" : "fail"),
  });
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
    interpret(_, { client, server }): Action {
      client.isClusterClient = true;
      const status = server.node.status();
      if (name !== "info" && hasLostMajority(status)) return respond(CLUSTER_DOWN);
      return respond(reply(nodesOf(server, status), status));
    },
  };
}

/** Presents the leader as the master. */
export const ROLE: CommandSpec = {
  name: "role",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast"],
  summary: "Returns this node's role and its leader or replicas",
  since: "2.8.12",
  group: "server",
  complexity: "O(N)",
  interpret: (_, { server }) => respond(role(server)),
};

/** A node's client address. The peer address is no substitute: a Redis client would hang on it. */
export function clientAddressOf(id: NodeId, { clientAddress }: ServerContext): Option<HostAndPort> {
  return pipe(clientAddress(id), O.flatMap(splitAddress));
}

/** The leader's client address, or an empty address if it is unknown. */
export function leaderAddress({ lead }: Status, server: ServerContext): HostAndPort {
  return pipe(lead, O.flatMap((id) => clientAddressOf(id, server)), O.getOrElse(() => UNKNOWN_ADDRESS));
}

const UNKNOWN_ADDRESS: HostAndPort = { hostname: "", port: 0 };

/** The members that a leader replicates to. */
export function replicas({ members, id }: Status): readonly MemberStatus[] {
  return members.filter((member) => member.id !== id);
}

function role(server: ServerContext): RespReply {
  const status = server.node.status();
  if (status.role === "leader") {
    const others = replicas(status).flatMap(({ id, match }) => {
      const at = clientAddressOf(id, server);
      if (O.isNone(at)) return [];
      const { hostname, port } = at.value;
      return [list([text(hostname), text(String(port)), text(String(O.isSome(match) ? match.value : 0))])];
    });
    return list([text("master"), integer(status.commit), list(others)]);
  }
  const leader = leaderAddress(status, server);
  const link = O.isSome(status.lead) ? "connected" : "connect";
  return list([text("slave"), text(leader.hostname), integer(leader.port), text(link), integer(status.applied)]);
}

export const WAIT: CommandSpec = {
  name: "wait",
  arity: 3,
  flags: ["noscript"],
  summary: "Waits until earlier writes reach a number of replicas",
  since: "3.0.0",
  group: "generic",
  complexity: "O(1)",
  arguments: [{ name: "numreplicas", type: "integer" }, { name: "timeout", type: "integer" }],
  interpret([, replicas, timeout], { isInTransaction, server }) {
    const wanted = parseSafe(replicas, 0, replicas.length);
    const ms = parseSafe(timeout, 0, timeout.length);
    if (Number.isNaN(wanted)) return respond(NOT_AN_INTEGER);
    if (!(ms >= 0)) return respond(Number.isNaN(ms) ? NO_TIMEOUT : NEGATIVE_TIMEOUT);
    if (isInTransaction) {
      const status = server.node.status();
      return respond(integer(replicasWith(status.commit, status)));
    }
    return { type: "RunAlone", run: () => waitFor(wanted, ms === 0 ? MAX_WAIT_MS : Math.min(ms, MAX_WAIT_MS), server) };
  },
};

async function waitFor(wanted: number, ms: number, { clock, node }: ServerContext): Promise<RespReply> {
  const { commit } = node.status(); // Covers all earlier writes of this connection.
  const end = clock.now() + ms;
  for (;;) {
    const count = replicasWith(commit, node.status());
    if (count >= wanted || clock.now() >= end) return integer(count);
    await wait(POLL_MS, clock);
  }
}

/** The number of other nodes that have a committed entry. Only the leader can report more than a majority. */
function replicasWith(index: number, status: Status): number {
  const guaranteed = Math.floor(status.configuration.voters.length / 2);
  return Math.max(guaranteed, replicas(status).filter(({ match }) => O.isSome(match) && match.value >= index).length);
}

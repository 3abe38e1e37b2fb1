// `INFO`, `TIME` and the other commands that monitoring tools send. `INFO` uses Redis' section and field names, and
// presents the leader as the master, so that existing exporters work.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import process from "node:process";
import type { Status } from "../../../runtime/node/contract/raft_node.ts";
import { timeReply } from "../../commands/server.ts";
import { list, map, OK, type RespReply, text, verbatim, ZERO } from "../../engine/reply.ts";
import { REDIS_VERSION } from "../../engine/version.ts";
import { asLatin1 } from "../../engine/words.ts";
import type { KvAnswer, KvQuery } from "../../machine/query.ts";
import { respond, runAlone } from "../action.ts";
import type { CommandSpec, InfoSections, ServerContext } from "../context.ts";
import { clusterTime } from "../node_access.ts";
import { clientAddressOf, leaderAddress, replicas } from "./cluster.ts";
import { container } from "./container.ts";

const ALL = ["all", "default", "everything"];
const KEYSPACE = "keyspace";

export const INFO: CommandSpec = {
  name: "info",
  arity: -1,
  flags: ["loading", "stale"],
  summary: "Describes the server, its clients, and its role in the cluster",
  since: "1.0.0",
  group: "server",
  complexity: "O(1)",
  arguments: [{ name: "section", type: "string", optional: true, multiple: true }],
  interpret(request, { server }) {
    const named = request.slice(1).map((name) => asLatin1(name).toLowerCase());
    const isWanted = (section: string): boolean =>
      named.length === 0 || named.includes(section) || named.some((name) => ALL.includes(name));
    if (![KEYSPACE, "memory", "stats"].some(isWanted)) return respond(render(sections(server), isWanted));
    return runAlone(async () => {
      const all = sections(server);
      return render({
        ...all,
        memory: isWanted("memory") ? await memory(server) : {},
        stats: isWanted("stats") ? { ...all.stats, expired_keys: await expiredKeys(server) } : {},
        [KEYSPACE]: isWanted(KEYSPACE) ? await keyspace(server) : {},
      }, isWanted);
    });
  },
};

export const TIME: CommandSpec = {
  name: "time",
  arity: 1,
  flags: ["loading", "stale", "fast"],
  summary: "Returns the cluster's time",
  since: "2.6.0",
  group: "server",
  complexity: "O(1)",
  interpret: (_, { server }) => respond(timeReply(clusterTime(server))),
};

function render(sections: InfoSections, isWanted: (section: string) => boolean): RespReply {
  const blocks = Object.entries(sections).filter(([name]) => isWanted(name.toLowerCase())).map(([name, fields]) => {
    const lines = Object.entries(fields).map(([field, value]) => `${field}:${oneLine(String(value))}\r\n`);
    return `# ${name === "cpu" ? "CPU" : name.slice(0, 1).toUpperCase() + name.slice(1)}\r\n${lines.join("")}`;
  });
  return verbatim(blocks.join("\r\n"));
}

function sections(server: ServerContext): InfoSections {
  const status = server.node.status();
  return {
    server: serverSection(server, status),
    clients: {
      connected_clients: server.clients.size,
      blocked_clients: server.blocked.count,
      maxclients: server.limits.maxConnections,
    },
    memory: {},
    persistence: { loading: 0, aof_enabled: 1 },
    stats: statsSection(server),
    replication: replicationSection(server, status),
    cpu: cpuSection(),
    cluster: { cluster_enabled: 0 },
    raft: raftSection(status),
    ...server.info(),
  };
}

function serverSection({ clock, startedAt, port }: ServerContext, status: Status): Record<string, string | number> {
  const uptime = Math.floor((clock.now() - startedAt) / 1000);
  return {
    server_name: "raftfold",
    redis_version: REDIS_VERSION,
    redis_mode: "standalone",
    run_id: `${status.cluster}${status.incarnation}`,
    process_id: process.pid,
    tcp_port: port,
    uptime_in_seconds: uptime,
    uptime_in_days: Math.floor(uptime / 86_400),
  };
}

function statsSection({ counters, subscriptions }: ServerContext): Record<string, number> {
  return {
    total_connections_received: counters.connectionsReceived,
    rejected_connections: counters.connectionsRejected,
    total_commands_processed: counters.requests,
    total_error_replies: counters.errorReplies,
    total_net_input_bytes: counters.bytesReceived,
    total_net_output_bytes: counters.bytesSent,
    evicted_keys: 0,
    pubsub_channels: subscriptions.names("channel").length,
    pubsub_patterns: subscriptions.names("pattern").length,
    protocol_errors: counters.protocolErrors,
    authentication_failures: counters.authenticationFailures,
  };
}

function replicationSection(server: ServerContext, status: Status): Record<string, string | number> {
  if (status.role === "leader") {
    const others = replicas(status).flatMap(({ id, match, connected }) => {
      const at = clientAddressOf(id, server);
      if (O.isNone(at)) return [];
      const { hostname, port } = at.value;
      const offset = O.isSome(match) ? match.value : 0;
      return [`ip=${hostname},port=${port},state=${connected ? "online" : "offline"},offset=${offset},id=${id}`];
    });
    return {
      role: "master",
      connected_slaves: replicas(status).filter(({ connected }) => connected).length,
      ...Object.fromEntries(others.map((line, i) => [`slave${i}`, line])),
      master_repl_offset: status.commit,
    };
  }
  const known = O.isSome(status.lead);
  const leader = leaderAddress(status, server);
  return {
    role: "slave",
    master_host: leader.hostname,
    master_port: leader.port,
    master_link_status: known ? "up" : "down",
    slave_repl_offset: status.applied,
    slave_read_only: 0,
    connected_slaves: 0,
    master_repl_offset: status.commit,
  };
}

function raftSection(status: Status): Record<string, string | number> {
  const { cluster, id, incarnation, role, term, first, last, stable, commit, applied, snapshot } = status;
  const { voters, votersOutgoing, learners } = status.configuration;
  return {
    cluster,
    id,
    incarnation,
    role,
    term,
    first,
    last,
    stable,
    commit,
    applied,
    snapshot,
    leader: O.isSome(status.lead) ? status.lead.value : "none",
    vote: O.isSome(status.vote) ? status.vote.value : "none",
    voters: voters.join(","),
    voters_outgoing: votersOutgoing.join(","),
    learners: learners.join(","),
    clocks_ahead_ms: clocksAhead(status),
    waiting: status.waiting,
    ...status.counters,
  };
}

/** Each member's clock offset from this node, in milliseconds: `2=15,3=-4`. */
function clocksAhead({ members }: Status): string {
  return members.flatMap(({ clockAheadMs, id }) => clockAheadMs === undefined ? [] : [`${id}=${clockAheadMs}`]).join(
    ",",
  );
}

async function keyspace(server: ServerContext): Promise<Record<string, string>> {
  const size = await readStale(server, { type: "CountKeys", cf: "default", withTtls: true });
  if (size?.type !== "Size" || size.count === 0) return {};
  // Log time advances only with entries, so on an idle cluster it lags behind the clocks.
  const lag = Math.max(0, clusterTime(server) - (server.node.status().time ?? Infinity));
  const meanTtlMs = Math.max(0, Math.round((size.ttls?.meanMs ?? 0) - lag));
  return { db0: `keys=${size.count},expires=${size.ttls?.count ?? 0},avg_ttl=${meanTtlMs}` };
}

async function expiredKeys(server: ServerContext): Promise<number> {
  const found = await readStale(server, { type: "GetExpired", cf: "default", after: Infinity });
  return found?.type === "Expired" ? found.count : 0;
}

/** The memory of the process. With the SQLite store, the data is on disk, so no limit applies to it. */
async function memory(server: ServerContext): Promise<Record<string, string | number>> {
  const found = await readStale(server, { type: "Read", cf: "default", calls: [] });
  const sizes = Object.entries({ ...usedMemory(), maxmemory: 0 });
  return {
    ...Object.fromEntries(
      sizes.flatMap(([name, bytes]) => [[name, bytes], [`${name}_human`, `${(bytes / 2 ** 20).toFixed(2)}M`]]),
    ),
    number_of_cached_scripts: found?.type === "Replies" ? found.scripts ?? 0 : 0,
    maxmemory_policy: "noeviction",
  };
}

function usedMemory(): Record<string, number> {
  try {
    const { external, heapUsed, rss } = process.memoryUsage();
    return { used_memory: heapUsed + external, used_memory_rss: rss };
  } catch {
    return {}; // Node needs a free descriptor to read /proc. Clients still need the other fields.
  }
}

function cpuSection(): Record<string, string> {
  const { system, user } = process.cpuUsage();
  return { used_cpu_sys: (system / 1e6).toFixed(6), used_cpu_user: (user / 1e6).toFixed(6) };
}

/** Uses a stale read, so that `INFO` works without a quorum. */
async function readStale({ node }: ServerContext, query: KvQuery): Promise<KvAnswer | undefined> {
  const found = await node.read(query, { consistency: "stale" });
  return E.isRight(found) ? found.right : undefined;
}

function oneLine(value: string): string {
  return value.replaceAll(/[\r\n]+/g, " ");
}

// The commands that exporters and GUIs send when they connect. They report the truth: there is one user and no module,
// and the slow log and the latency monitor are disabled, as `CONFIG GET` also says.

const NONE = list([]);

export const MONITORING_COMMANDS: readonly CommandSpec[] = [
  withReplies("acl", "6.0.0", "Shows the only user", {
    whoami: [2, "Returns default", text("default")],
    users: [2, "Returns only default", list([text("default")])],
  }),
  withReplies("module", "4.0.0", "Shows that no module is loaded", { list: [2, "Returns no module", NONE] }),
  withReplies("slowlog", "2.2.12", "Shows the slow log, which is disabled", {
    get: [-2, "Returns no entry", NONE],
    len: [2, "Returns 0", ZERO],
    reset: [2, "Has no effect", OK],
  }),
  withReplies("latency", "2.8.13", "Shows the latency monitor, which is disabled", {
    latest: [2, "Returns no event", NONE],
    history: [-3, "Returns no sample", NONE],
    histogram: [-2, "Returns no histogram", map([])],
    reset: [-2, "Has no effect", ZERO],
  }),
];

function withReplies(
  name: string,
  since: string,
  summary: string,
  subcommands: Readonly<Record<string, readonly [arity: number, summary: string, reply: RespReply]>>,
): CommandSpec {
  const shared = { since, group: "server", complexity: "O(1)", flags: ["noscript", "loading", "stale"] } as const;
  return container(
    { name, summary, since, group: "server" },
    Object.entries(subcommands).map(([name, [arity, summary, reply]]) => ({
      ...shared,
      name,
      arity,
      summary,
      interpret: () => respond(reply),
    })),
  );
}

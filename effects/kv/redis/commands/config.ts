// CONFIG GET, and CONFIG SET for the cluster's request limits.
import type { Bytes } from "../../../../core/entry.ts";
import { keyword } from "../../commands/parse.ts";
import { MIN_SETTINGS } from "../../commands/server.ts";
import { unknownSubcommand, wrongArity } from "../../engine/errors.ts";
import { matchesGlob } from "../../engine/glob.ts";
import { error, type ErrorReply, map, text } from "../../engine/reply.ts";
import { asLatin1, toLower } from "../../engine/words.ts";
import { DEFAULT_INSTRUCTIONS } from "../../machine/cluster_limits.ts";
import type { ClusterLimits } from "../../machine/query.ts";
import { storedLimits } from "../../share_budget.ts";
import { runAlone } from "../action.ts";
import type { CommandSpec, ServerContext } from "../context.ts";
import { container } from "./container.ts";

const ASCII = new TextEncoder();

export const CONFIG: CommandSpec = container(
  { name: "config", summary: "Shows and changes settings", since: "2.0.0", group: "server" },
  [{
    name: "get",
    arity: -3,
    flags: ["admin", "noscript", "loading", "stale"],
    summary: "Returns the settings whose names match",
    since: "2.0.0",
    group: "server",
    complexity: "O(N)",
    arguments: [{ name: "parameter", type: "pattern", multiple: true }],
    interpret: (request, { server }) =>
      runAlone(async () => {
        const patterns = request.slice(2).map((pattern) => pattern.map(toLower));
        const found = Object.entries(settings(server, await storedLimits(server.node))).filter(([name]) =>
          patterns.some((pattern) => matchesGlob(pattern, ASCII.encode(name)))
        );
        return map(found.flat().map(text));
      }),
  }, {
    name: "set",
    arity: -4,
    flags: ["admin", "noscript", "loading", "stale"],
    summary: "Sets request-max-memory or script-max-instructions for the whole cluster; 0 restores the default",
    since: "2.0.0",
    group: "server",
    complexity: "O(1)",
    arguments: [{ name: "parameter", type: "string" }, { name: "value", type: "string" }],
    interpret: ([name, action, parameter, value, ...more], { server: { backend } }) =>
      runAlone(async () => {
        if (!MIN_SETTINGS.has(keyword(parameter))) return unsupportedSetting(parameter);
        if (more.length > 0) return wrongArity("config|set");
        const refusal = await backend.machine.probeStore();
        if (refusal !== undefined) return refusal;
        if (!backend.machine.keepsCollections) {
          return error("ERR a store without keepsCollections cannot keep settings");
        }
        const reply = await backend.run({ requests: [[name, action, parameter, withoutUnit(value)]] });
        await backend.machine.refreshLimits();
        return reply;
      }),
  }],
);

/**
 * Begins like the error of 0.2.0, which had no `CONFIG SET`. Clients that probe for a setting may depend on that text.
 */
function unsupportedSetting(parameter: Bytes): ErrorReply {
  const settable = [...MIN_SETTINGS.keys()].join(" and ");
  const { text } = unknownSubcommand("config", ASCII.encode(`SET ${keyword(parameter)}`));
  return error(`${text} (RaftKV can set only ${settable}, one at a time)`);
}

/** Converts a size such as `512mb`, in the units of `redis.conf`, to a number. */
function withoutUnit(value: Bytes): Bytes {
  const [, digits, prefix, isBinary] = /^(\d{1,9})([kmg])(b?)$/i.exec(asLatin1(value, 32)) ?? [];
  if (digits === undefined) return value;
  const power = "kmg".indexOf(prefix.toLowerCase()) + 1;
  return ASCII.encode(`${Number(digits) * (isBinary ? 1_024 : 1_000) ** power}`);
}

/** RaftKV's behavior, expressed as Redis settings: every write is fsynced and nothing is evicted. */
function settings({ limits, port }: ServerContext, stored: ClusterLimits | undefined): Record<string, string> {
  return {
    appendonly: "yes",
    appendfsync: "always",
    "cluster-enabled": "no",
    databases: "1",
    "latency-monitor-threshold": "0",
    "latency-tracking": "no",
    maxclients: String(limits.maxConnections),
    maxmemory: "0",
    "maxmemory-policy": "noeviction",
    "notify-keyspace-events": "AKE",
    port: String(port),
    "proto-max-bulk-len": String(limits.maxBulkBytes),
    "replica-read-only": "no", // Otherwise some clients refuse to send writes to a follower.
    "request-max-memory": String(stored?.isStrict ? stored.memoryBytes : 0),
    save: "",
    "script-max-instructions": String(stored?.instructions ?? DEFAULT_INSTRUCTIONS),
    "slave-read-only": "no",
    "slowlog-log-slower-than": "-1",
    timeout: "0",
  };
}

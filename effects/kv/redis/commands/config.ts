/**
 * CONFIG GET. Settings cannot be changed at runtime.
 *
 * @module
 */
import { matchesGlob } from "../../engine/glob.ts";
import { map, text } from "../../engine/reply.ts";
import { toLower } from "../../engine/words.ts";
import { answer } from "../action.ts";
import type { CommandSpec, ServerContext } from "../context.ts";
import { container } from "./container.ts";

const ASCII = new TextEncoder();

export const CONFIG: CommandSpec = container(
  { name: "config", summary: "Shows settings", since: "2.0.0", group: "server" },
  [{
    name: "get",
    arity: -3,
    flags: ["admin", "noscript", "loading", "stale"],
    summary: "Returns the settings whose names match",
    since: "2.0.0",
    group: "server",
    complexity: "O(N)",
    arguments: [{ name: "parameter", type: "pattern", multiple: true }],
    interpret(request, { server }) {
      const patterns = request.slice(2).map((pattern) => pattern.map(toLower));
      const found = Object.entries(settings(server)).filter(([name]) =>
        patterns.some((pattern) => matchesGlob(pattern, ASCII.encode(name)))
      );
      return answer(map(found.flat().map(text)));
    },
  }],
);

/** RaftKV's behavior, expressed as Redis settings: every write is fsynced and nothing is evicted. */
function settings({ limits, port }: ServerContext): Record<string, string> {
  return {
    appendonly: "yes",
    appendfsync: "always",
    "cluster-enabled": "no",
    databases: "1",
    maxclients: String(limits.maxConnections),
    maxmemory: "0",
    "maxmemory-policy": "noeviction",
    "notify-keyspace-events": "AKE",
    port: String(port),
    "proto-max-bulk-len": String(limits.maxBulkBytes),
    "replica-read-only": "no", // Otherwise some clients refuse to send writes to a follower.
    save: "",
    "slave-read-only": "no",
    timeout: "0",
  };
}

// The options of `serve`.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { STORES } from "../../kv/serve/settings.ts";
import { LOG_LEVELS } from "../../runtime/logging/logger.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { parseReachable } from "../../runtime/transport/address.ts";
import { flag, optional, required, type ValuesOf, withDefault } from "../parameter.ts";
import {
  address,
  integer,
  listOf,
  milliseconds,
  oneOf,
  origin,
  type Parser,
  positive,
  text,
} from "../option_parsers.ts";
import { members } from "./members.ts";

/** An address that others can dial. */
const dialableAddress: Parser<Address> = (text) => pipe(parseReachable(text), E.map(() => text));

export const serveOptions = {
  id: optional("<n>", "this node's unique id", positive),
  cluster: optional("<list>", "the initial members and their peer addresses: 1=host:port,2=host:port", members),
  join: flag("wait to be added to the cluster instead of being an initial member"),
  discover: optional(
    "<list>",
    "peer addresses, or one DNS name for all nodes, instead of --id and --cluster",
    listOf(dialableAddress),
  ),
  expect: optional(
    "<n>",
    "how many nodes bootstrap the cluster; default: all of a list, or 3 for one DNS name",
    positive,
  ),
  data: required("<folder>", "the data directory (required)", text),
  listen: optional("<host:port>", "the listen address for peers; default: this node's address in --cluster", address),
  advertise: optional("<host:port>", "the address that peers dial, if it differs from --listen", dialableAddress),
  peers: optional("<list>", "the other members' new addresses, if all have moved: 2=host:port,3=host:port", members),
  resp: optional("<host:port>", "the listen address for Redis clients", address),
  http: optional("<host:port>", "the listen address for HTTP clients", address),
  advertiseResp: optional(
    "<host:port>",
    "the address that Redis clients dial, if it differs from --resp",
    dialableAddress,
  ),
  advertiseHttp: optional(
    "<host:port>",
    "the address that HTTP clients dial, if it differs from --http",
    dialableAddress,
  ),
  tlsCa: optional("<file>", "the CA certificate for mutual TLS between peers", text),
  tlsCert: optional("<file>", "this node's peer certificate", text),
  tlsKey: optional("<file>", "the private key of --tls-cert", text),
  tokenFile: optional("<file>", "the file that holds the token required of clients; or set RAFTFOLD_TOKEN", text),
  readTokenFile: optional("<file>", "the file that holds a token that only allows reading", text),
  adminTokenFile: optional("<file>", "the file that holds the token required for membership changes and backups", text),
  clientTlsCert: optional("<file>", "the certificate for TLS on the Redis and HTTP ports", text),
  clientTlsKey: optional("<file>", "the private key of --client-tls-cert", text),
  clientTlsCa: optional("<file>", "the CA of the other members' --client-tls-cert; default: --tls-ca", text),
  cors: optional("<list>", "origins allowed by CORS: https://shop.example, or *", listOf(origin)),
  allowHost: optional("<list>", "additional Host names to serve over HTTP, besides localhost", listOf(text)),
  electionMs: withDefault("<ms>", "the election timeout; at least four times --heartbeat-ms", milliseconds, "1000"),
  heartbeatMs: withDefault("<ms>", "the interval between a leader's heartbeats", milliseconds, "100"),
  leaderPriority: optional(
    "<n>",
    "leadership moves to the caught-up voter with the highest priority; default: 0",
    integer({ min: 0 }),
  ),
  timeoutMs: withDefault("<ms>", "the timeout for client requests", milliseconds, "5000"),
  store: withDefault("<kind>", "the key-value store: sqlite or memory", oneOf(STORES), "sqlite"),
  record: optional("<folder>", "record every reducer input in this directory, for replay", text),
  recordMib: optional(
    "<n>",
    "the recording's size limit in MiB, which caps the log at an eighth; default: 1024",
    positive,
  ),
  recordPayloads: withDefault(
    "<what>",
    "how payloads are recorded: full, hash or none",
    oneOf(["full", "hash", "none"]),
    "full",
  ),
  leaseReads: flag("serve reads under a leader lease, without a quorum round; assumes bounded clock drift"),
  insecure: flag("allow non-loopback addresses without TLS or a token"),
  memoryMib: optional("<n>", "the memory budget in MiB, at least 256; default: the container's limit", positive),
  compactEntries: optional("<n>", "compact the log at this many applied entries", positive),
  compactMib: optional("<n>", "compact the log at this many MiB of applied entries; default: up to 256", positive),
  keepEntries: optional("<n>", "the number of entries retained after compaction", positive),
  logLevel: withDefault("<level>", "the minimum log level: debug, info, warn or error", oneOf(LOG_LEVELS), "info"),
  json: flag("write JSON lines, even on a terminal"),
};

/** The parsed options of `serve`. */
export type ServeOptions = ValuesOf<typeof serveOptions>;

/** Reads an environment variable. Without permission it counts as unset, so that a narrow `--allow-env` works. */
export function readVariable(variable: string): string | undefined {
  return Deno.permissions.querySync({ name: "env", variable }).state === "granted" ? Deno.env.get(variable) : undefined;
}

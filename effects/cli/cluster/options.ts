// The options of the cluster commands. They load without the commands, for `--help`.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import { STORES } from "../../kv/serve/settings.ts";
import { LOG_LEVELS } from "../../base/logging/logger.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { parseReachable } from "../../runtime/transport/address.ts";
import { mayReadVariable } from "../../base/platform/permissions.ts";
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
import {
  argument,
  argumentList,
  flag,
  json,
  negatedFlag,
  optional,
  repeated,
  required,
  type ValuesOf,
  withDefault,
} from "../parameter.ts";

/** Parses `1=host:port,2=host:port`. Omitted ids default to the position in the list. */
export const members: Parser<ReadonlyMap<NodeId, Address>> = (text) =>
  pipe(
    text.split(",").map((part) => part.trim()).filter((part) => part !== ""),
    E.traverseArrayWithIndex(parseMember),
    E.flatMap((all) => {
      const ids = all.map(([id]) => id);
      const duplicate = ids.find((id, i) => ids.indexOf(id) < i);
      if (duplicate !== undefined) return E.left(`node ${duplicate} is listed twice`);
      return all.length > 0 ? E.right(new Map(all)) : E.left("expected a list such as 1=host:port,2=host:port");
    }),
  );

function parseMember(position: number, text: string): E.Either<string, readonly [NodeId, Address]> {
  const equals = text.indexOf("=");
  const [idText, addressText] = equals < 0
    ? [`${position + 1}`, text]
    : [text.slice(0, equals), text.slice(equals + 1)];
  return pipe(positive(idText), E.flatMap((id) => pipe(address(addressText), E.map(() => [id, addressText] as const))));
}

/** Formats members for `--cluster`. */
export function formatMembers(members: ReadonlyMap<NodeId, Address>): string {
  return [...members].map(([id, address]) => `${id}=${address}`).join(",");
}

/** Offsets from `--port` for each kind of listener. */
export const PORT_OFFSETS = { resp: 0, http: 100, peer: 200, page: 300 } as const;

export const startOptions = {
  data: withDefault("<folder>", "the directory for the nodes' data and logs", text, "./data"),
  nodes: withDefault("<n>", "the number of nodes, 1 to 9", integer({ min: 1, max: 9 }), "3"),
  port: withDefault(
    "<n>",
    "the first Redis port; HTTP starts at +100, peers at +200, and the viewer uses +300",
    integer({ min: 1, max: 65_535 - PORT_OFFSETS.page }),
    "6380",
  ),
  store: withDefault("<kind>", "the key-value store: sqlite or memory", oneOf(STORES), "sqlite"),
  cors: optional("<list>", "origins allowed by CORS: https://shop.example, or *", listOf(origin)),
  allowHost: optional("<list>", "additional Host names to serve over HTTP, besides localhost", listOf(text)),
  view: negatedFlag("disable recording and the live viewer"),
  json: flag("print one JSON object when the nodes are ready"),
};

export type StartOptions = ValuesOf<typeof startOptions>;

/** How a command connects to a node over TLS. */
const tlsOptions = {
  tls: flag("connect with HTTPS, trusting public CAs"),
  tlsCa: optional("<file>", "connect with HTTPS, also trusting the CAs in this file", text),
};

const requireJob = flag("also exit with 1 unless the job of runOnLeader or replicate runs without repeated setbacks");

const sendsToken = flag("send the token itself to another machine without TLS, as a node of 0.17.0 needs");

export const statusOptions = {
  nodes: argumentList(
    "[host:port...]",
    "HTTP addresses or URLs of nodes, tried in order (default: the local cluster of start)",
  ),
  tokenFile: optional("<file>", "file with the client token (default: RAFTFOLD_TOKEN)", text),
  requireJob,
  insecure: sendsToken,
  ...tlsOptions,
  json,
};

export const doctorOptions = {
  nodes: argumentList(
    "<host:port...>",
    "the HTTP address of one or more nodes; the other members are discovered",
  ),
  tokenFile: optional("<file>", "file with the client token (default: RAFTFOLD_TOKEN)", text),
  requireJob,
  insecure: sendsToken,
  ...tlsOptions,
  json,
};

export type DoctorOptions = Omit<ValuesOf<typeof doctorOptions>, "insecure" | "requireJob"> & {
  readonly insecure?: boolean;
  readonly requireJob?: boolean;
};

export const backupOptions = {
  file: argument("<file>", "the file to write", text),
  http: required("<host:port>", "the HTTP address of any node", address),
  tokenFile: optional("<file>", "the file that holds the client token; or set RAFTFOLD_TOKEN", text),
  waitSeconds: withDefault("<seconds>", "how long the node may take to prepare the backup", positive, "1800"),
  insecure: flag("send the token to another machine, and accept its backup, without TLS"),
  ...tlsOptions,
  json,
};

export type BackupOptions = ValuesOf<typeof backupOptions>;

/** How a command that changes the cluster reaches its node. */
const actionOptions = {
  http: required("<host:port>", "the address of any node's monitor", address),
  tokenFile: backupOptions.tokenFile,
  waitSeconds: withDefault("<seconds>", "how long to wait for the result", integer({ min: 1, max: 86_400 }), "1800"),
  insecure: flag("send the token to another machine without TLS"),
  ...tlsOptions,
  json,
};

/** Parses `4=host:port`. A default id could name a running member. */
const newMember: Parser<readonly [NodeId, Address]> = (text) =>
  text.includes("=")
    ? parseMember(0, text)
    : E.left(`expected an id and an address such as 4=host:port, got "${text}"`);

export const membersOptions = {
  add: repeated("<id=host:port>", "add a running node as a voter, given its peer address", newMember),
  learner: repeated("<id=host:port>", "add a running node as a learner, or make a voter a learner", newMember),
  promote: repeated("<id>", "make a learner a voter", positive),
  remove: repeated("<id>", "remove a node", positive),
  force: flag("change the members even if the leader cannot reach a majority of the resulting voters"),
  ...actionOptions,
};

export type MembersOptions = ValuesOf<typeof membersOptions>;

export const eraseOptions = actionOptions;

export type EraseOptions = ValuesOf<typeof eraseOptions>;

export const releaseOptions = actionOptions;

export type ReleaseOptions = ValuesOf<typeof releaseOptions>;

export const repairOptions = {
  from: required("<id>", "the node whose state is right", positive),
  ...actionOptions,
  http: required("<host:port>", "the address of the monitor of the node to repair", address),
};

export type RepairOptions = ValuesOf<typeof repairOptions>;

export const restoreOptions = {
  file: argument("<file>", "the backup, which may be gzipped, or - for standard input", text),
  newCluster: flag("required: confirms that this starts a new cluster"),
  id: required("<n>", "this member's id", positive),
  cluster: required("<list>", "the initial members of the new cluster: 1=host:port,2=host:port", members),
  data: required("<folder>", "this member's data directory or dataDir, which must be empty or not exist", text),
  json,
};

export type RestoreOptions = ValuesOf<typeof restoreOptions>;

export const recoverOptions = {
  forceNewCluster: flag("make this node the only member; the other members can never return"),
  skipEntry: optional("<index>", "remove the command at which every node stops; run on every node", positive),
  id: required("<n>", "the surviving node; choose the one with the most up-to-date log", positive),
  data: required("<folder>", "the node's data directory, or the dataDir of replicate or runOnLeader", text),
  yes: flag("skip the confirmation prompt"),
  store: withDefault("<kind>", "the node's key-value store: sqlite or memory", oneOf(STORES), "sqlite"),
  json,
};

export type RecoverOptions = ValuesOf<typeof recoverOptions>;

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
  ephemeralMember: flag("this node may never return with its data: it leaves when it stops; needs --discover"),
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
  maxWaiting: withDefault("<n>", "the maximum number of pending writes, and of pending reads", positive, "100000"),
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
  fastFailover: negatedFlag("wait for the election timeout even if the leader's connections close, and at the start"),
  leaseReads: flag("serve reads under a leader lease, without a quorum round; assumes bounded clock drift"),
  insecure: flag("allow non-loopback addresses without TLS or a token"),
  memoryMib: optional("<n>", "the memory budget in MiB, at least 256; default: the container's limit", positive),
  compactEntries: optional("<n>", "compact the log at this many applied entries", positive),
  compactMib: optional("<n>", "compact the log at this many MiB of applied entries; default: up to 256", positive),
  keepEntries: optional("<n>", "the number of entries retained after compaction", positive),
  logLevel: withDefault("<level>", "the minimum log level: debug, info, warn or error", oneOf(LOG_LEVELS), "info"),
  json: flag("write JSON lines, even on a terminal"),
};

export type ServeOptions = ValuesOf<typeof serveOptions>;

/** The names follow the options of `replicate`, which the cluster's other processes have. */
export const tieBreakerOptions = {
  cluster: required("<list>", "the application's `cluster`, in the same order: host:port,host:port,host:port", members),
  id: optional("<n>", "this machine's position in --cluster, from 1; omit it if the application does", positive),
  data: serveOptions.data,
  address: optional("<host:port>", "the address that the others dial; default: the entry for --id", dialableAddress),
  listen: optional("<host:port>", "the address to bind; default: --address", address),
  expect: optional("<n>", "the initial size without --id; default: all of --cluster, or 3 for one DNS name", positive),
  join: flag("wait until a member calls `node.changeMembers`; needs --id and --address"),
  acceptJoins: negatedFlag("add no process that asks to join, as with `acceptJoins: false`"),
  tlsCa: serveOptions.tlsCa,
  tlsCert: serveOptions.tlsCert,
  tlsKey: serveOptions.tlsKey,
  monitor: optional("<host:port>", "serve probes, metrics, the status page, doctor and backups here", address),
  monitorAdvertise: optional("<host:port>", "the address that others dial, if not --monitor", dialableAddress),
  monitorTlsCert: optional("<file>", "the certificate for HTTPS on --monitor", text),
  monitorTlsKey: optional("<file>", "the private key of --monitor-tls-cert", text),
  monitorTlsCa: optional("<file>", "the CA of the other members' monitor certificates; default: --tls-ca", text),
  tokenFile: optional("<file>", "the file that holds the token for --monitor; or set RAFTFOLD_TOKEN", text),
  readTokenFile: optional("<file>", "the file that holds a second token, which cannot take a backup", text),
  insecure: serveOptions.insecure,
  electionMs: withDefault("<ms>", "the election timeout; use the application's `electionMs`", milliseconds, "1000"),
  heartbeatMs: optional("<ms>", "the interval between a leader's heartbeats; default: 100", milliseconds),
  fastFailover: serveOptions.fastFailover,
  logLevel: serveOptions.logLevel,
  json: serveOptions.json,
};

export type TieBreakerOptions = ValuesOf<typeof tieBreakerOptions>;

/** Reads an environment variable. Without permission it counts as unset, so that a narrow `--allow-env` works. */
export function readVariable(variable: string): string | undefined {
  return mayReadVariable(variable) ? Deno.env.get(variable) : undefined;
}

// The options of the cluster commands, except for those of `serve`. They load without the commands, for `--help`.
import { STORES } from "../../kv/serve/settings.ts";
import { address, integer, listOf, oneOf, origin, positive, text } from "../option_parsers.ts";
import {
  argument,
  argumentList,
  flag,
  json,
  negatedFlag,
  optional,
  required,
  type ValuesOf,
  withDefault,
} from "../parameter.ts";
import { members } from "./members.ts";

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

export const statusOptions = {
  nodes: argumentList(
    "[host:port...]",
    "HTTP addresses or URLs of nodes, tried in order (default: the local cluster of start)",
  ),
  tokenFile: optional("<file>", "file with the client token (default: RAFTFOLD_TOKEN)", text),
  ...tlsOptions,
  json,
};

export const doctorOptions = {
  nodes: argumentList(
    "<host:port...>",
    "the HTTP address of one or more nodes; the other members are discovered",
  ),
  tokenFile: optional("<file>", "file with the client token (default: RAFTFOLD_TOKEN)", text),
  ...tlsOptions,
  json,
};

export type DoctorOptions = ValuesOf<typeof doctorOptions>;

export const backupOptions = {
  file: argument("<file>", "the file to write", text),
  http: required("<host:port>", "the HTTP address of any node", address),
  tokenFile: optional("<file>", "the file that holds the client token; or set RAFTFOLD_TOKEN", text),
  waitSeconds: withDefault("<seconds>", "how long the node may take to prepare the backup", positive, "1800"),
  ...tlsOptions,
  json,
};

export type BackupOptions = ValuesOf<typeof backupOptions>;

export const restoreOptions = {
  file: argument("<file>", "the backup", text),
  newCluster: flag("required: confirms that this starts a new cluster"),
  id: required("<n>", "this member's id", positive),
  cluster: required("<list>", "the initial members of the new cluster: 1=host:port,2=host:port", members),
  data: required("<folder>", "this member's data directory, which must be empty or not exist", text),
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

// The options of `bench-cluster`.
import { STORES } from "../../kv/serve/settings.ts";
import { LOAD_NAMES } from "../../testing/bench/loads.ts";
import { decimalNumber, integer, listOf, oneOf, positive, text } from "../option_parsers.ts";
import { flag, json, optional, type ValuesOf, withDefault } from "../parameter.ts";
import { nodes } from "./cluster_options.ts";

/** RaftKV's Redis port, or one of the library's three ways to write. */
const APIS = ["redis", "propose", "dispatch", "connect"] as const;

export const benchClusterOptions = {
  clients: withDefault(
    "<list>",
    "numbers of concurrent clients to measure",
    listOf(integer({ min: 1, max: 4_096 })),
    "1,64,256",
  ),
  api: withDefault("<name>", `how the clients reach the cluster: ${APIS.join(", ")}`, oneOf(APIS), "redis"),
  steady: optional(
    "<minutes>",
    "instead, write at half the peak rate of 64 clients for this long, and report each minute",
    integer({ min: 1, max: 1_440 }),
  ),
  operations: withDefault("<list>", "put, get", listOf(oneOf(["put", "get"])), "put,get"),
  seconds: withDefault("<n>", "duration of each measurement", decimalNumber({ min: 0.001, max: 600 }), "5"),
  nodes: nodes(1),
  store: withDefault("<kind>", `storage engine: ${STORES.join(", ")}`, oneOf(STORES), "sqlite"),
  loads: optional("<list>", `instead, run these named loads: ${LOAD_NAMES.join(", ")}`, listOf(oneOf(LOAD_NAMES))),
  etcd: optional("<binary>", "run the named loads (default: all) on this etcd as well", text),
  library: flag("run the named loads on a library user's state machine as well"),
  rounds: withDefault(
    "<n>",
    "rounds per named load; the median is reported",
    integer({ min: 1, max: 100 }),
    "3",
  ),
  catchUp: optional(
    "<entries>",
    "instead, measure how fast a follower catches up on this many log entries",
    positive,
  ),
  snapshot: optional(
    "<MB>",
    "instead, measure how fast a follower installs a snapshot of this size",
    decimalNumber({ min: 0.001 }),
  ),
  tls: optional(
    "<folder>",
    "use TLS between nodes; the directory holds ca.pem, and N.pem and N.key for node N",
    text,
  ),
  json,
};

export type BenchClusterOptions = ValuesOf<typeof benchClusterOptions>;

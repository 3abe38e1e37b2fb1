// The options of the maintainers' commands.
import * as E from "fp-ts/lib/Either.js";
import {
  decimalNumber,
  integer,
  listOf,
  oneOf,
  type Parser,
  positive,
  text,
} from "../../../effects/cli/option_parsers.ts";
import {
  argument,
  argumentList,
  flag,
  json,
  optional,
  type Parameter,
  type ValuesOf,
  withDefault,
} from "../../../effects/cli/parameter.ts";
import { STORES } from "../../../effects/kv/serve/settings.ts";
import { LOAD_NAMES } from "../bench/loads.ts";
import { INCIDENTS } from "../incidents/incidents.ts";
import { MAX_SEED } from "../../../effects/testing/sim/plan/seeds.ts";
import { CLUSTER_FAULTS, type ClusterFault } from "../../../effects/testing/trials/faults.ts";

/** The `--nodes` option, with `min` as its minimum. */
function nodes(min: number): Parameter<number> {
  return withDefault("<n>", "number of nodes", integer({ min, max: 9 }), "3");
}

const electionMs: Parameter<number> = withDefault(
  "<ms>",
  "the election timeout of the nodes",
  integer({ min: 100, max: 60_000 }),
  "1000",
);

export const tortureOptions = {
  nodes: nodes(1),
  minutes: withDefault(
    "<n>",
    "duration of the fault injection, in minutes",
    decimalNumber({ min: 0.01, max: 100_000 }),
    "1",
  ),
  seed: optional(
    "<n>",
    "seed for faults and requests (default: random)",
    integer({ min: 0, max: MAX_SEED }),
  ),
  clients: withDefault("<n>", "number of clients", integer({ min: 1, max: 1_000 }), "8"),
  faults: optional("<list>", `faults to inject: ${CLUSTER_FAULTS.join(", ")}, all, none`, faultList),
  electionMs,
  recoveryMs: optional(
    "<ms>",
    "timeout of each recovery step after the faults end",
    integer({ min: 100, max: 600_000 }),
  ),
  leaseReads: flag("enable lease reads"),
  store: optional("<kind>", `storage engine: ${STORES.join(", ")}`, oneOf(STORES)),
  data: optional("<folder>", "keep the nodes' data and logs in this directory", text),
  history: optional("<file>", "write the client history as JSON Lines", text),
  json,
};

export type TortureOptions = ValuesOf<typeof tortureOptions>;

function faultList(given: string): ReturnType<Parser<readonly ClusterFault[]>> {
  if (given === "all") return E.right(CLUSTER_FAULTS);
  if (given === "none") return E.right([]);
  return listOf(oneOf(CLUSTER_FAULTS))(given);
}

export const failoverOptions = {
  times: withDefault("<n>", "number of times to kill the leader", integer({ min: 1, max: 1_000 }), "10"),
  nodes: nodes(3),
  electionMs,
  json,
};

export type FailoverCommandOptions = ValuesOf<typeof failoverOptions>;

const INCIDENT_NAMES = INCIDENTS.map(({ name }) => name);

export const incidentsOptions = {
  only: optional("<list>", `incidents to run: ${INCIDENT_NAMES.join(", ")}`, listOf(oneOf(INCIDENT_NAMES))),
  seed: optional(
    "<n>",
    "seed for fault durations and target nodes (default: random)",
    integer({ min: 0, max: MAX_SEED }),
  ),
  out: optional("<folder>", "keep each incident's recordings, logs and injected faults in this directory", text),
  json,
};

export type IncidentsOptions = ValuesOf<typeof incidentsOptions>;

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
  spread: flag("spread the clients over all nodes, as a load balancer does"),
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

export const benchOptions = {
  workload: argument(
    "<workload>",
    "W1 replicate-3, W2 replicate-5, W3 pipeline-3, W4 batch-3, W5 elections-3, W6 heartbeat-5, W7 tick-idle, " +
      "W8 long-log-3, W9 nodes-3",
    text,
  ),
  operations: argument("<operations>", "number of operations", integer({ min: 64, max: 100_000_000 })),
  bundled: flag("measure the best case: bundled, with tuned V8 flags and a pre-touched heap"),
  json: flag("also print an error as a JSON object; the result is always one"),
};

export type BenchOptions = ValuesOf<typeof benchOptions>;

export const conformOptions = {
  files: argumentList("[files...]", "conformance recordings, optionally gzipped"),
  conformance: optional("<folder>", "a directory with more recordings to check when no file is named", text),
  json,
};

export type ConformOptions = ValuesOf<typeof conformOptions>;

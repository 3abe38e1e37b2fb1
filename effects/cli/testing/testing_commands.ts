/**
 * The commands that put clusters to the test: simulated ones, all states of a small one, and clusters of processes.
 *
 * @module
 */
import { type AnyCommand, command } from "../command.ts";
import { benchOptions } from "./bench_options.ts";
import { benchClusterOptions } from "./bench_cluster_options.ts";
import { addChildCommands } from "./child_commands.ts";
import { exploreOptions } from "./explore_options.ts";
import { failoverOptions } from "./failover_options.ts";
import { incidentsOptions } from "./incidents_options.ts";
import { simulateOptions } from "./simulate_options.ts";
import { tortureOptions } from "./torture_options.ts";

export const tortureCommand = command({
  name: "torture",
  summary: "inject faults into a cluster of processes, and check that it keeps its promises",
  description:
    "Runs a cluster of node processes under clients that write and read, kills, pauses and cuts off nodes at random, and " +
    "checks afterwards that every history is linearizable and that no acknowledged write is missing.",
  examples: ["deno task torture", "deno task torture --minutes 10 --seed 7 --nodes 5"],
  takes: tortureOptions,
  load: async () => (await import("./torture.ts")).torture,
});

export const failoverCommand = command({
  name: "failover",
  summary: "measure how long a cluster is without a leader",
  description:
    "Kills the leader of a cluster of node processes again and again, and measures the time to the first write that " +
    "succeeds. Exit code 1 if the median is above two election timeouts.",
  examples: ["deno task failover", "deno task failover --times 30 --election-ms 500"],
  takes: failoverOptions,
  load: async () => (await import("./failover.ts")).failover,
});

export const incidentsCommand = command({
  name: "incidents",
  summary: "make incidents happen to processes, and see whether explain names them",
  description:
    "Starts a cluster of node processes that record everything, does one thing to it that happens in production (a process " +
    "stands still, a disk is slow, the network is cut, …), and has explain tell what happened. Exit code 1 if its first screen " +
    "does not name nodes, cause and time within half a second, or names something else. Each incident takes about 20 s.",
  examples: [
    "deno task incidents",
    "deno task incidents --only pause-leader,calm",
    "deno task incidents --only cut-off --seed 7 --out data/incidents",
  ],
  takes: incidentsOptions,
  load: async () => (await import("./incidents.ts")).incidents,
});

export const benchClusterCommand = command({
  name: "bench-cluster",
  summary: "measure a cluster on this machine",
  description:
    "Starts node processes with durable writes, has clients ask the leader, and writes rate, latencies and the CPU time of " +
    "the servers. 64-byte values, 10,000 keys; the clients run in this process.",
  examples: [
    "deno task bench:cluster",
    "deno task bench:cluster --clients 64 --operations put",
    "deno task bench:cluster --catch-up 100000",
    "deno task bench:cluster --snapshot 200",
  ],
  takes: benchClusterOptions,
  load: async () => (await import("./bench_cluster.ts")).benchCluster,
});

export const benchCommand = command({
  name: "bench",
  summary: "run one workload of the speed protocol",
  description:
    "Runs a workload with N operations on a cluster in memory, after an untimed warm-up, and writes one JSON object: " +
    "operations, CPU seconds, steps and a checksum of what was replicated.",
  examples: ["deno task bench W1 200000", "deno task bench W8 1000000"],
  takes: benchOptions,
  load: async () => (await import("./bench.ts")).bench,
});

export const simulateCommand = command({
  name: "simulate",
  summary: "run clusters on simulated time with all kinds of faults",
  description:
    "Runs RaftKV nodes on simulated clocks, disks and networks, one run for each seed, on all cores. While clients work, " +
    "messages are lost, nodes crash and disks fail; every promise of the protocol is checked at every step. The same seed " +
    "is the same run. Exit code 1 if something was violated, or if 100 runs of the profile chaos do not show everything.",
  examples: [
    "deno task simulate",
    "deno task simulate --seeds 1..1000",
    "deno task simulate --minutes 10 --profile disk",
    "deno task simulate --seeds 17 --shrink --record data/failures",
    "deno task simulate --seeds 17 --export porcupine --history history.jsonl",
  ],
  takes: simulateOptions,
  load: async () => (await import("./simulate.ts")).simulate,
});

export const exploreCommand = command({
  name: "explore",
  summary: "look at every state that a small cluster can come to",
  description:
    "Explores the reducer itself, breadth first: messages arrive in any order or never, timeouts pass at any time. Each kind " +
    "of event happens at most as often as you say. Ends with a table, or with the shortest story of what went wrong. The " +
    "bounds decide how long it takes: each that is raised multiplies the states. Where output is no terminal, nothing is " +
    "written until the end; --changes 1 alone takes about two minutes.",
  examples: [
    "deno task explore",
    "deno task explore --nodes 3 --terms 2 --proposals 1 --crashes 1",
    "deno task explore --preset ci",
    "deno task explore --proposals 2 --in-flight 1 --delayed-writes --max-states 1000000",
  ],
  takes: exploreOptions,
  load: async () => (await import("./explore.ts")).explore,
});

/** All of them, in the order of the help. */
export const testingCommands: readonly AnyCommand[] = [
  tortureCommand,
  failoverCommand,
  incidentsCommand,
  benchClusterCommand,
  benchCommand,
  simulateCommand,
  exploreCommand,
  { addTo: addChildCommands },
];

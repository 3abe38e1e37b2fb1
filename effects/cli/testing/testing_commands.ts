// The commands for simulation, model checking, fault injection and benchmarks.
import type { Command } from "commander";
import { type AnyCommand, command } from "../command.ts";
import type { Output } from "../terminal/output.ts";
import {
  benchClusterOptions,
  benchOptions,
  failoverOptions,
  incidentsOptions,
  simulateOptions,
  tortureOptions,
} from "./options.ts";
import { exploreOptions } from "./explore_options.ts";
import { fuzzOptions } from "./fuzz_options.ts";

export const tortureCommand = command({
  name: "torture",
  summary: "inject faults into node processes and check linearizability",
  description: "Runs node processes under client load while killing, pausing and partitioning them at random, then " +
    "checks that the history is linearizable and that no acknowledged write is missing.",
  examples: ["deno task torture", "deno task torture --minutes 10 --seed 7 --nodes 5"],
  parameters: tortureOptions,
  load: async () => (await import("./torture.ts")).torture,
});

export const failoverCommand = command({
  name: "failover",
  summary: "measure how long a cluster is without a leader",
  description: "Repeatedly kills the leader of a local cluster and measures the time to the first write that " +
    "succeeds. Also measures the start of the cluster, the failover of a job with and without " +
    "leaseEndsOnDisconnect, and the start of a lone replicate. " +
    "Exit code 1 if the median is above two election timeouts.",
  examples: ["deno task failover", "deno task failover --times 30 --election-ms 500"],
  parameters: failoverOptions,
  load: async () => (await import("./torture.ts")).failover,
});

export const incidentsCommand = command({
  name: "incidents",
  summary: "inject known faults and check that explain diagnoses them",
  description: "Starts node processes with recording on, injects one production fault (such as a paused process, " +
    "a slow disk or a partition) and runs explain. Exit code 1 if the first screen of output " +
    "misses the nodes, the cause or the time (within 0.5 s), or reports another fault. Each incident takes about 20 s.",
  examples: [
    "deno task incidents",
    "deno task incidents --only pause-leader,calm",
    "deno task incidents --only cut-off --seed 7 --out data/incidents",
  ],
  parameters: incidentsOptions,
  load: async () => (await import("./incidents.ts")).incidents,
});

const benchClusterCommand = command({
  name: "bench-cluster",
  summary: "measure a cluster on this machine",
  description:
    "Starts node processes with durable writes, sends requests to the leader, and prints throughput, latency and the CPU time of " +
    "the servers. 64-byte values, 10,000 keys; the clients run in this process, or in the leader's for --api propose and dispatch. " +
    "With --spread, the latencies of those two are the slowest node's.",
  examples: [
    "deno task bench:cluster",
    "deno task bench:cluster --clients 64 --operations put",
    "deno task bench:cluster --api propose --clients 1,64,1024",
    "deno task bench:cluster --api dispatch --clients 12,63 --operations put --spread",
    "deno task bench:cluster --api connect --steady 10",
    "deno task bench:cluster --etcd /usr/bin/etcd --library",
    "deno task bench:cluster --catch-up 100000",
    "deno task bench:cluster --snapshot 200",
  ],
  parameters: benchClusterOptions,
  load: async () => (await import("./bench_cluster.ts")).benchCluster,
});

const benchCommand = command({
  name: "bench",
  summary: "measure the reducer on one workload",
  description:
    "Runs a workload with N operations on a cluster in memory, after an untimed warm-up, and writes one JSON object: " +
    "operations, CPU seconds, steps and a checksum of what was replicated. W9 runs whole nodes instead of reducers, " +
    "and reports the bytes that they allocate per write.",
  examples: ["deno task bench W1 200000", "deno task bench W8 1000000", "deno task bench W9 100000"],
  parameters: benchOptions,
  load: async () => (await import("./bench.ts")).bench,
});

export const simulateCommand = command({
  name: "simulate",
  summary: "run deterministic simulations with fault injection",
  description:
    "Runs RaftKV nodes on simulated clocks, disks and networks, one run for each seed, on all cores. While clients work, " +
    "messages are lost, nodes crash and disks fail; Raft's invariants are checked at every step. A seed always " +
    "reproduces its run. Exit code 1 on a violation, or if 100 chaos runs miss a required (message, role) pair.",
  examples: [
    "deno task simulate",
    "deno task simulate --seeds 1..1000",
    "deno task simulate --minutes 10 --profile disk",
    "deno task simulate --lasting --profile calm --seconds 2",
    "deno task simulate --seeds 17 --shrink --record data/failures",
    "deno task simulate --seeds 17 --export porcupine --history history.jsonl",
  ],
  parameters: simulateOptions,
  load: async () => (await import("./simulate.ts")).simulate,
});

export const exploreCommand = command({
  name: "explore",
  summary: "model-check every reachable state of a small cluster",
  description:
    "Explores the reducer breadth first: messages arrive in any order or never, and timeouts fire at any time. The options " +
    "bound each kind of event. Prints a summary or the shortest counterexample. Raising any " +
    "bound multiplies the number of states. Progress is shown only on a " +
    "terminal; --changes 1 alone takes about two minutes.",
  examples: [
    "deno task explore",
    "deno task explore --nodes 3 --terms 2 --proposals 1 --crashes 1",
    "deno task explore --preset ci",
    "deno task explore --proposals 2 --in-flight 1 --delayed-writes --max-states 1000000",
  ],
  parameters: exploreOptions,
  load: async () => (await import("./explore.ts")).explore,
});

/** The help lists it beside `replay`, which opens its logs. */
export const fuzzCommand = command({
  name: "fuzz",
  summary: "run your own Raft, in any language, under seeded faults",
  description: "Runs a program that hosts your nodes under loss, duplication, delay, partitions and restarts. The " +
    "program answers each JSON line on its standard input with one on its standard output; docs/guides/fuzz.md has " +
    "an adapter for Python, and leads to those for TinyKV and MIT 6.5840, and to snapshots. " +
    "A bug that only delays progress gets a warning, and exit code 0. " +
    "Exit code 1 if a node breaks a safety rule, crashes, hangs or does not recover, and 2 if the " +
    "program does not start or prints something else.",
  examples: [
    "deno task fuzz -- python3 adapter.py",
    "deno task fuzz --seeds 1..1000 --without restarts -- ./adapter",
    "deno task fuzz --seeds 5000000001..5000000200 -- ./adapter",
    "deno task fuzz --elections-only -- ./raft.test -test.run TestFuzz",
    "deno task fuzz --seeds 17 --out failure.log -- ./adapter",
  ],
  parameters: fuzzOptions,
  load: async () => (await import("./fuzz.ts")).fuzz,
});

/** The testing commands, in help order. */
export const testingCommands: readonly AnyCommand[] = [
  tortureCommand,
  failoverCommand,
  incidentsCommand,
  benchClusterCommand,
  benchCommand,
  simulateCommand,
  exploreCommand,
  { name: "child commands", addTo: addChildCommands },
];

// ---- Child commands ----
// Hidden commands that the testing commands run in child processes. As part of the CLI, they also exist in bundles and compiled
// executables, where a separate script would be missing.

/** Adds `bench-tuned`, for `bench --bundled`, `serve-library`, for `bench-cluster`, and `serve-with-faults`, for `incidents`. */
function addChildCommands(program: Command, output: Output): void {
  program.command("bench-tuned <workload> <operations>", { hidden: true })
    .action(async (workload: string, operations: string) => {
      await (await import("./bench.ts")).benchTuned(workload, Number(operations), output);
    });
  program.command("serve-library [options...]", { hidden: true }).allowUnknownOption()
    .action(async (options: readonly string[]) => {
      await (await import("../../testing/bench/library_target.ts")).serveLibraryNode(options);
    });
  program.command("serve-with-faults [options...]", { hidden: true }).allowUnknownOption()
    .action(async (options: readonly string[]) => {
      await import("../../testing/incidents/faulty_machine.ts");
      await program.parseAsync(["serve", ...options], { from: "user" });
    });
}

// The maintainers' commands: conformance, fault injection on real processes, and benchmarks.
import type { Command } from "commander";
import { type AnyCommand, command } from "../../../effects/cli/command.ts";
import type { Output } from "../../../effects/cli/terminal/output.ts";
import {
  benchClusterOptions,
  benchOptions,
  conformOptions,
  failoverOptions,
  incidentsOptions,
  tortureOptions,
} from "./options.ts";

export const conformCommand = command({
  name: "conform",
  summary: "compare the reducer with recorded transitions",
  description:
    "Runs the reducer on each state and input recorded from etcd-io/raft, and reports where the outcome differs. " +
    "Without files, checks tests/recordings.",
  examples: [
    "deno task conform",
    "deno task conform tests/recordings/examples.jsonl.gz",
    "deno task conform --json run.jsonl",
  ],
  parameters: conformOptions,
  load: async () => (await import("../../conformance/conform.ts")).conform,
});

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

/** In help order. */
export const toolCommands: readonly AnyCommand[] = [
  conformCommand,
  tortureCommand,
  failoverCommand,
  incidentsCommand,
  benchClusterCommand,
  benchCommand,
  { name: "child commands", addTo: addChildCommands },
];

/** Adds the hidden commands that `bench --bundled`, `bench-cluster` and `incidents` run in child processes. */
function addChildCommands(program: Command, output: Output): void {
  program.command("bench-tuned <workload> <operations>", { hidden: true })
    .action(async (workload: string, operations: string) => {
      await (await import("./bench.ts")).benchTuned(workload, Number(operations), output);
    });
  program.command("serve-library [options...]", { hidden: true }).allowUnknownOption()
    .action(async (options: readonly string[]) => {
      await (await import("../bench/library_target.ts")).serveLibraryNode(options);
    });
  program.command("serve-with-faults [options...]", { hidden: true }).allowUnknownOption()
    .action(async (options: readonly string[]) => {
      await import("../incidents/faulty_machine.ts");
      const { main } = await import("../../../effects/cli.ts");
      Deno.exit(await main(["serve", ...options]));
    });
}

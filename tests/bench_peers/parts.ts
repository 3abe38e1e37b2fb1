// The parts of the comparison. Each measures one system for one round, on new clusters.
import { setTimeout as sleep } from "node:timers/promises";
import { cpuSeconds, memoryMiB } from "../tools/bench/cluster_load.ts";
import { Cluster, type Node, NodeFailure } from "./cluster.ts";
import type { System } from "./systems.ts";

export interface Sample {
  /** What was measured, with its unit. */
  readonly figure: string;
  readonly value: number;
  /** The number of cores that other programs used meanwhile. */
  readonly otherCores: number;
}

export interface Setup {
  readonly system: System;
  /** The directory below which the nodes store their data. */
  readonly directory: string;
  /** The measured duration of each load. */
  readonly seconds: number;
}

type Part = (setup: Setup) => AsyncIterable<Sample>;

export const PARTS: Readonly<Record<string, Part>> = { writes, idle, failover };

const CALLERS_ON_LEADER = [1, 64, 1_024];
const CALLERS_FOR_MEMORY = 64;
const CALLERS_ON_ALL_NODES = [12, 63];
const IDLE_SETTLE_MS = 5_000;
const IDLE_MS = 15_000;
/** Election timeouts are random, so a failover needs more samples than a load does. */
const FAILOVERS_PER_ROUND = 3;

async function* writes({ directory, seconds, system }: Setup): AsyncIterable<Sample> {
  await using cluster = new Cluster(system, directory);
  const rateOf = async (nodes: readonly Node[], callers: number): Promise<number> => {
    const request = { type: "load", callers: callers / nodes.length, seconds } as const;
    const answers = await Promise.all(nodes.map((node) => node.ask(request)));
    const failures = answers.reduce((sum, answer) => sum + answer.failures, 0);
    if (failures > 0) throw new NodeFailure(`${failures} writes to ${system.name} failed with ${callers} callers.`);
    return answers.reduce((sum, answer) => sum + answer.rate, 0);
  };
  // This load is not measured. It fills the map and the caches, and lets V8 compile the code.
  await rateOf([await cluster.writingLeader()], CALLERS_FOR_MEMORY);
  for (const callers of CALLERS_ON_LEADER) {
    const leader = await cluster.writingLeader();
    const rate = await sample(cluster, `writes/s, ${callers} on the leader`, () => rateOf([leader], callers));
    yield rate;
    if (callers === CALLERS_FOR_MEMORY) {
      yield {
        ...rate,
        figure: `MiB of the largest node at ${callers}`,
        value: memoryMiB(cluster.pids, "VmRSS") ?? NaN,
      };
    }
  }
  for (const callers of system.forwards ? CALLERS_ON_ALL_NODES : []) {
    yield await sample(cluster, `writes/s, ${callers} on all nodes`, () => rateOf(cluster.nodes, callers));
  }
}

async function* idle({ directory, system }: Setup): AsyncIterable<Sample> {
  await using cluster = new Cluster(system, directory);
  await cluster.writingLeader();
  await sleep(IDLE_SETTLE_MS);
  yield await sample(cluster, "% of a core, three idle nodes", async () => {
    const before = cpuSecondsOf(cluster.pids);
    await sleep(IDLE_MS);
    return 100 * (cpuSecondsOf(cluster.pids) - before) / (IDLE_MS / 1_000);
  });
}

async function* failover({ directory, system }: Setup): AsyncIterable<Sample> {
  for (let trial = 0; trial < FAILOVERS_PER_ROUND; trial++) {
    const startedAt = performance.now();
    await using cluster = new Cluster(system, directory);
    yield await outage(cluster, "the start", startedAt);

    const killed = await cluster.writingLeader();
    const killedAt = performance.now();
    await killed.kill();
    yield await outage(cluster, "a kill", killedAt, killed);
    await cluster.start(killed.id).ask({ type: "probe" });
    await settle();

    const paused = await cluster.writingLeader();
    const pausedAt = performance.now();
    paused.pause();
    yield await outage(cluster, "a pause", pausedAt, paused);
  }
}

/** Measures the time from `since` until a node other than `lost` has committed a write. */
function outage(cluster: Cluster, event: string, since: number, lost?: Node): Promise<Sample> {
  return sample(cluster, `ms until a write, after ${event}`, async () => {
    await cluster.writingLeader(cluster.nodes.filter((node) => node !== lost));
    const ms = performance.now() - since;
    await settle();
    return ms;
  });
}

/** Lets the next fault meet a stable cluster, at any phase of its heartbeats. */
function settle(): Promise<void> {
  return sleep(2_000 + 1_000 * Math.random());
}

/** Runs a measurement, and also finds out how busy the rest of the machine was. */
async function sample({ pids }: Cluster, figure: string, measure: () => Promise<number>): Promise<Sample> {
  const othersSeconds = (): number => machineCpuSeconds() - cpuSecondsOf([Deno.pid, ...pids]);
  const [began, before] = [performance.now(), othersSeconds()];
  const value = await measure();
  return { figure, value, otherCores: (othersSeconds() - before) / ((performance.now() - began) / 1_000) };
}

/** A process that has been killed counts as 0. */
function cpuSecondsOf(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + (cpuSeconds([pid]) ?? 0), 0);
}

/** The CPU time of all processes since the boot. Interrupts are left out, because the benchmark causes most of them. */
function machineCpuSeconds(): number {
  const [, user, nice, system] = Deno.readTextFileSync("/proc/stat").split(/\s+/, 4).map(Number);
  return (user + nice + system) / 100;
}

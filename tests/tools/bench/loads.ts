// The named loads of `bench-cluster --loads`.
import type { Load, LoadOptions } from "./cluster_load.ts";

export const LOAD_NAMES = ["single", "writes", "reads", "mixed", "arrivals", "growing", "large"] as const;
export type LoadName = typeof LOAD_NAMES[number];

export function namedLoads(seconds: number): Readonly<Record<LoadName, LoadOptions>> {
  const base = { clients: 64, writes: 1, seconds };
  const mixed = { ...base, writes: 0.2, allNodes: true };
  return {
    single: { ...base, clients: 1 },
    writes: base,
    reads: { ...base, writes: 0 },
    mixed,
    arrivals: { ...mixed, arrivals: 2_000 },
    // Long enough for the data set to outgrow the caches.
    growing: { ...base, valueBytes: 1_024, keys: 5_000_000, seconds: 4 * seconds },
    large: { ...base, clients: 8, valueBytes: 100_000, keys: 10 },
  };
}

/** The median of each figure, and the sum of the failures. */
export function combineRounds(rounds: readonly Load[]): Load {
  const median = <K extends keyof Load>(key: K): Load[K] =>
    rounds.map((round) => round[key]).sort((a, b) => Number(a) - Number(b))[rounds.length >> 1];
  const failures = rounds.reduce((sum, round) => sum + round.failures, 0);
  return {
    rate: median("rate"),
    p50: median("p50"),
    p99: median("p99"),
    cpu: median("cpu"),
    memoryMiB: median("memoryMiB"),
    residentMiB: median("residentMiB"),
    failures,
  };
}

// Decides whether a process's resource use is flat. A leak grows in every round, whereas caches, bounded histories and
// compiled code stop growing, so the soak runs rounds until the latest ones are flat or it reaches their limit.
//
// A round may add 24 kB of heap, 2 MB of resident memory and 4 KiB on disk, as the median of three rounds. A run fails
// if it still adds more after 40 rounds. A round makes 40 connections, or 800 with `--long`, which therefore finds a
// leak of 30 bytes per connection.

export const RESOURCES = ["heap", "resident", "disk", "descriptors", "timers", "listeners"] as const;

export type Resource = typeof RESOURCES[number];

/** The first three resources are in bytes, and the others are counts. */
export type Usage = Readonly<Record<Resource, number>>;

/** The number of rounds that are compared. All earlier ones are the warm-up. */
export const MEASURED_ROUNDS = 3;

/** A healthy run can need over a dozen, because a log grows in most rounds and shrinks only at a compaction. */
export const MAX_ROUNDS = 40;

/** The noise of one round. It does not depend on the round's length, so longer rounds find smaller leaks. */
const TOLERANCE: Usage = { heap: 24_000, resident: 2_000_000, disk: 4_096, descriptors: 0, timers: 0, listeners: 0 };

/** Bun discards megabytes of startup code in early rounds. A drop of more than this could hide a leak. */
const MAX_HEAP_DROP = 500_000;

/** The median growth of the latest rounds, so that a single jump does not decide. A large drop of the heap is a jump. */
export function growthPerRound(samples: readonly Usage[], resource: Resource): number {
  const values = samples.slice(-MEASURED_ROUNDS - 1).map((sample) => sample[resource]);
  const steps = values.slice(1).map((value, i) => value - values[i])
    .map((step) => resource === "heap" && step < -MAX_HEAP_DROP ? -step : step);
  return steps.sort((a, b) => a - b)[steps.length >> 1];
}

/** The resources that are not yet known to be flat. `samples` has the usage after each round. */
export function growing(samples: readonly Usage[]): readonly Resource[] {
  if (samples.length <= MEASURED_ROUNDS) return RESOURCES;
  return RESOURCES.filter((resource) => growthPerRound(samples, resource) > TOLERANCE[resource]);
}

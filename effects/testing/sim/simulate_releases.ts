// Tests a program that uses `replicate` or `runOnLeader`: deploys its releases to three simulated processes, under load,
// crashes, pauses and partitions. This is the entry point; `releases/` has the cluster and the checks of each kind of program.
import { reasonOf } from "../../base/problem.ts";
import { withSimulatedDate } from "./simulated_host/simulated_date.ts";
import type { Failure } from "./observe/outcome.ts";
import type { OptionTable } from "../../base/options/decode.ts";
import { NON_NEGATIVE_INTEGER } from "../../base/options/types.ts";
import { checkedOptions, SEEDS } from "../options.ts";
import { seedRanges, type Seeds, seedsIn } from "./plan/seeds.ts";
import type { JobRelease, ReleaseTally, StoreRelease } from "./releases/release.ts";
import { PROCESS_IDS, type Program, ReleaseWorld } from "./releases/release_world.ts";
import { JobProgram } from "./releases/job_program.ts";
import { StoreProgram } from "./releases/store_program.ts";

/** Options of {@linkcode simulateReleases}. */
export interface ReleaseOptions {
  /** The seeds to run: a count, a list or a range. Default: 3. */
  readonly seeds?: Seeds;
  /** The number of faults during and after the rollout of each release. Default: 6. */
  readonly faults?: number;
  /**
   * The time at which each run starts, as a `Date` or in Unix milliseconds. With it, `Date.now()` and `new Date()` return
   * simulated time in the callbacks of a release. It does not replace timers, `performance.now`, `Temporal.Now` or a
   * `Date.now` that was saved earlier. Default: the callbacks see the real clock.
   */
  readonly simulatedStartTime?: Date | number;
}

const DEFAULT_SEEDS = 3;
const DEFAULT_FAULTS = 6;
/** The number of deploys and faults that an error lists. */
const EVENTS_SHOWN = 8;
const RELEASE_OPTIONS: OptionTable<ReleaseOptions> = {
  seeds: SEEDS,
  faults: NON_NEGATIVE_INTEGER,
  simulatedStartTime: { name: "a valid Date or Unix milliseconds", is: (value) => Number.isFinite(value?.valueOf()) },
};

/**
 * Deploys `releases` in order, one process at a time, under load and faults. It runs on simulated time and needs no
 * permissions. Rejects, naming the seed, if one of Raft's invariants breaks, an action is lost or applied twice, a read is
 * stale, the processes disagree, a process starves, a fence does not grow, a job's change arrives after the next run has
 * started, the cluster does not recover, every action is refused, or a release fails its own checks.
 *
 * ```ts
 * import { simulateReleases } from "@raftfold/raftfold/sim";
 *
 * const counter = { reducer: (sum: number, add: number) => sum + add, initialState: 0, action: () => 1 };
 * await simulateReleases([{ ...counter, invariant: (sum) => sum >= 0 }], { seeds: 1, faults: 2 });
 * ```
 */
export function simulateReleases(
  releases: readonly StoreRelease[] | readonly JobRelease[],
  options: ReleaseOptions = {},
): Promise<ReleaseTally> {
  return simulateCluster(releases, options, "three processes");
}

/** `simulateReleases` for either kind of cluster. A program sees no difference, so only raftfold's tests need both. */
export async function simulateCluster(
  releases: readonly StoreRelease[] | readonly JobRelease[],
  options: ReleaseOptions,
  kind: "three processes" | "two and a tie-breaker",
): Promise<ReleaseTally> {
  if (!Array.isArray(releases) || releases.length === 0) throw new RangeError("releases must be a non-empty array.");
  const { faults = DEFAULT_FAULTS, seeds = DEFAULT_SEEDS, simulatedStartTime } = checkedOptions(
    options,
    RELEASE_OPTIONS,
  );
  const startMs = simulatedStartTime?.valueOf();
  const tally = { acknowledged: 0, refused: 0, jobStarts: 0, crashes: 0 };
  for (const seed of seedsIn(seedRanges(seeds))) {
    const tieBreaker = kind === "three processes" ? null : PROCESS_IDS[seed % PROCESS_IDS.length];
    const world = new ReleaseWorld({ seed, tally, tieBreaker, createProgram: (world) => programFor(world, releases) });
    const run = (): Promise<Failure | null> => world.run(() => world.rollOut(releases.length, faults), Infinity);
    const failure = startMs === undefined
      ? await run()
      : await withSimulatedDate(() => Math.floor(startMs + world.clock.now()), run);
    if (failure !== null) throw errorOf(failure, world, seed);
  }
  return tally;
}

function programFor(world: ReleaseWorld, releases: readonly StoreRelease[] | readonly JobRelease[]): Program {
  return "job" in releases[0]
    ? new JobProgram(world, releases as readonly JobRelease[])
    : new StoreProgram(world, releases as readonly StoreRelease[]);
}

function errorOf({ check, sentence }: Failure, world: ReleaseWorld, seed: number): Error {
  const cause = world.thrown ?? new Error(`${check}: ${sentence}`);
  const history = world.history.slice(-EVENTS_SHOWN).join("; ");
  return new Error(`${reasonOf(cause)}\nLast events: ${history}.\nTo repeat it, pass { seeds: [${seed}] }.`, { cause });
}

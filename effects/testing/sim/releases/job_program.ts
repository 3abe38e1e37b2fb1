// Runs the leader jobs of a user's releases, and checks that they keep the rules of a `JobRelease`. A program that uses
// `runOnLeader` is nothing but such a job; one that uses `replicate` may have one.
import { wait } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { type ClusterMember, type MemberOptions, runOnLeader, StoreError } from "../../../embedded/mod.ts";
import { JobRuns } from "../deployment/job_runs.ts";
import type { JobRelease } from "./release.ts";
import type { Process, Program, ReleaseWorld } from "./release_world.ts";

/** As long as `close` waits for a job. */
const MAX_CLEANUP_MS = 5_000;

export class JobProgram implements Program {
  readonly #releases: readonly JobRelease[];
  readonly #runs: ReleaseJobs;

  constructor(world: ReleaseWorld, releases: readonly JobRelease[]) {
    this.#releases = releases;
    this.#runs = new ReleaseJobs(world);
  }

  start(process: Process, options: MemberOptions): Promise<ClusterMember> {
    const release = this.#releases[process.release];
    return runOnLeader(
      options,
      (signal, fence) => this.#runs.run(process, signal, fence, (sleep) => release.job(signal, fence, sleep)),
    );
  }

  verify(): Promise<void> {
    return this.#runs.untilRunning();
  }
}

/** The errors that faults and rollouts may cause. */
const UNAVAILABLE_REASONS: readonly StoreError["reason"][] = [
  "OutcomeUnknown",
  "Timeout",
  "NoLeader",
  "Aborted",
  "Replaced",
  "SteppedDown",
  "TransferInProgress",
];

export function isUnavailability(error: unknown): boolean {
  return error instanceof StoreError && UNAVAILABLE_REASONS.includes(error.reason);
}

type SleepingJob = (sleep: (ms: number) => Promise<void>) => unknown;

/** Runs the job of a release, and checks that it keeps the rules of a `JobRelease`. */
export class ReleaseJobs {
  readonly #world: ReleaseWorld;
  readonly #runs: JobRuns<Process>;

  constructor(world: ReleaseWorld) {
    this.#world = world;
    this.#runs = new JobRuns((process, sentence) => world.failIn(process, sentence));
  }

  async untilRunning(): Promise<void> {
    while (this.#runs.active.length === 0) await this.#world.sleep(100);
  }

  run(process: Process, signal: AbortSignal, fence: number, job: SleepingJob): Promise<void> {
    return this.#runs.run({ process, signal, fence }, () => this.#supervise(process, signal, job));
  }

  async #supervise(process: Process, signal: AbortSignal, job: SleepingJob): Promise<void> {
    const world = this.#world;
    world.tally.jobStarts++;
    let isRunning = true;
    const checkStopped = (): void => {
      if (isRunning) world.failIn(process, "the job still runs five seconds after its abort.");
    };
    signal.addEventListener("abort", () => process.settings.clock.after(MAX_CLEANUP_MS, checkStopped));
    // After the abort a sleep takes its full time, so that a job which ignores the signal cannot freeze the test.
    const sleep = (ms: number): Promise<void> => wait(ms, process.settings.clock, signal.aborted ? undefined : signal);
    try {
      await job(sleep);
    } catch (error) {
      if (isUnavailability(error)) throw error; // restarts the job
      const isAbort = signal.aborted && isInstance(error, Error) && error.name === "AbortError";
      if (!isAbort) world.failIn(process, `the job threw: ${reasonOf(error)}`, error);
    } finally {
      isRunning = false;
    }
  }
}

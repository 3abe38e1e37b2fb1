// The releases that a user passes to `simulateReleases`, and the counters that it returns.
import type { ReplicatedStore } from "../../../embedded/mod.ts";

/** One release of a program that uses `replicate`. */
// deno-lint-ignore no-explicit-any
export interface StoreRelease<State = any, Action = any> {
  /** The reducer. It may refuse an action by throwing, but a `TypeError` or `ReferenceError` fails the test. */
  readonly reducer: (state: State, action: Action) => State;
  /** The initial state. */
  readonly initialState: State;
  /** Returns an action to dispatch, given a source of numbers from 0 to 1 and the process's possibly stale state. */
  readonly action: (random: () => number, state: State) => Action;
  /** Checks each state that a process of this release sees. Returning false or throwing fails the test. */
  readonly invariant?: (state: State) => boolean | void;
  /** The `appVersion` option of `replicate`. */
  readonly appVersion?: number;
  /** The `migrate` option of `replicate`. */
  // deno-lint-ignore no-explicit-any
  readonly migrate?: (state: any, from: number) => State;
  /**
   * The `job` argument of `replicate`, with `sleep` and the rules of a {@linkcode JobRelease}. It may also throw a
   * `StoreError` that a fault or a rollout has caused.
   */
  readonly storeJob?: (
    signal: AbortSignal,
    fence: number,
    store: ReplicatedStore<State, Action>,
    sleep: (ms: number) => Promise<void>,
  ) => unknown;
}

/** One release of a program that uses `runOnLeader`. */
export interface JobRelease {
  /**
   * The job. It must wait with `sleep`, which runs on simulated time and resolves early when `signal` aborts. The test fails
   * if the job throws anything but the abort, or still runs five seconds after it.
   */
  readonly job: (signal: AbortSignal, fence: number, sleep: (ms: number) => Promise<void>) => unknown;
}

/** What happened in all runs of {@linkcode simulateReleases}. */
export interface ReleaseTally {
  /** The number of actions that `dispatch` acknowledged. */
  acknowledged: number;
  /** The number of actions that a reducer refused. */
  refused: number;
  /** How often a job was started. */
  jobStarts: number;
  /** The number of simulated power failures. */
  crashes: number;
}

// The simulator run, model checker run or test that should catch a mutant.
import type { Bounds } from "../../../effects/testing/explore/bounds.ts";
import type { Faults } from "../../../effects/testing/trials/faults.ts";
import type { Scenario } from "../../../effects/testing/sim/lasting/scenario.ts";
import type { PlanOptions } from "../../../effects/testing/sim/plan/make_plan.ts";
import type { Plan } from "../../../effects/testing/sim/plan/plan.ts";
import type { PlannedEvent } from "../../../effects/testing/trials/events.ts";
import type { ProfileName } from "../../../effects/testing/sim/plan/profiles.ts";

/** Simulated runs, one seed after the other. */
export interface Simulation {
  readonly by: "simulator";
  readonly profile: ProfileName;
  /** Overrides of the profile. */
  readonly faults?: Partial<Faults>;
  readonly plan?: Omit<PlanOptions, "faults">;
  /** A fixed schedule that replaces the generated one. */
  readonly events?: readonly PlannedEvent[];
  /** A fixed scenario for the lasting phase. Default: chosen by the seed. */
  readonly scenario?: Scenario;
  /** Default: chosen by the seed. */
  readonly compaction?: Plan["compaction"];
  /** Whether the state machine survives crashes. */
  readonly durable?: boolean;
  /** Whether there are no clients. */
  readonly idle?: boolean;
  /** Whether clients use the Redis workload. */
  readonly scripts?: boolean;
  /** Whether to simulate deployments with discovery, for which only the seeds matter. */
  readonly deployments?: boolean;
  /** Whether each seed runs twice to check determinism. */
  readonly twice?: boolean;
  /** The maximum number of seeds, starting at 1. */
  readonly limit: number;
  /** The only seeds to run, in place of `limit`. */
  readonly seeds?: readonly number[];
}

/** All states within bounds, breadth first. */
export interface Exploration {
  readonly by: "model checker";
  readonly bounds: Bounds;
  /** Whether to keep stale messages, which a correct reducer ignores. */
  readonly keepUseless?: boolean;
  /** Whether to check progress from every state. */
  readonly recovery?: boolean;
  /** The maximum number of states. */
  readonly limit: number;
}

/** Existing tests, for code that the simulator does not run. The violated check is the name of the failed test. */
export interface Tests {
  readonly by: "tests";
  /** The test file, relative to the project root. */
  readonly file: string;
  /** A part of the tests' names. */
  readonly filter: string;
}

export type Detector = Simulation | Exploration | Tests;

/** The result of running a detector. */
export interface Found {
  /** The violated check, or null. */
  readonly check: string | null;
  /** A description of the violation. */
  readonly sentence: string;
  /** The seed that failed, or else the number of seeds or states tried. */
  readonly count: number;
}

// A breadth-first model checker that runs the production reducer.
//
// The search discards stale messages and merges states that differ only in node IDs. Both reductions depend on the
// reducer, so they are verified afterwards, and the search repeats without them if necessary. Visited states are 64-bit
// hashes, so n states collide with probability at most n²/2⁶⁵.
import * as E from "fp-ts/lib/Either.js";
import { type Proposal, proposal } from "../../../core/entry.ts";
import { SimulatedClock } from "../../base/clock/simulated_clock.ts";
import type { Disk } from "../../base/disk/disk.ts";
import { seededRandom } from "../../base/random/random.ts";
import type { OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, FUNCTION, implementing, POSITIVE_INTEGER } from "../../base/options/types.ts";
import { AT_LEAST_ONE, checkedOptions } from "../options.ts";
import type { App } from "../sim/app.ts";
import { type Bounds, type Limits, limitsOf } from "./bounds.ts";
import type { Exploration, ExploreOptions, Trace } from "./exploration.ts";
import { Search } from "./search.ts";
import { recognizeAcrossCopies } from "../../base/problem.ts";

/** The invariant that the `app` option adds. */
const SAME_REPLIES_INVARIANT = "Every node gives the same replies";

const EXPLORE_OPTIONS: OptionTable<ExploreOptions> = {
  app: implementing("an app with the functions machine and command", "machine", "command"),
  step: FUNCTION,
  start: FUNCTION,
  invariant: FUNCTION,
  goals: { name: "an array of goals", is: Array.isArray },
  proposals: { name: "an array of proposals", is: Array.isArray },
  recovery: BOOLEAN,
  maxStates: AT_LEAST_ONE,
  maxBytes: AT_LEAST_ONE,
  keepUseless: BOOLEAN,
  symmetry: BOOLEAN,
  progress: FUNCTION,
  now: FUNCTION,
};

/** Explores all states within `bounds`. Throws a `RangeError` for invalid bounds or options. */
export async function explore<Command, Reply, Query, Answer>(
  bounds: Bounds,
  options: ExploreOptions<Command, Reply, Query, Answer> = {},
): Promise<Exploration> {
  const limits = limitsOf(bounds);
  if (E.isLeft(limits)) throw new RangeError(limits.left);
  const { app, ...others } = checkedOptions(options, EXPLORE_OPTIONS);
  const search = new Search(limits.right, {
    proposals: app === undefined ? [] : commandsOf(app, limits.right),
    ...others,
  });
  const exploration = await search.run();
  if (exploration.counterexample !== null) return exploration;
  // A buggy reducer may violate the assumptions of a state-space reduction. If so, explore again without it.
  const retryOptions = search.optionsForRetry();
  if (retryOptions !== null) return await explore(bounds, { ...options, ...retryOptions });
  if (app === undefined) return exploration;

  const divergence = await search.applications.divergence(app);
  const invariants = [...exploration.invariants, SAME_REPLIES_INVARIANT];
  if (divergence === null) return { ...exploration, invariants };
  const { sentence, paths } = divergence;
  return {
    ...exploration,
    invariants,
    counterexample: { check: SAME_REPLIES_INVARIANT, sentence, story: paths, runs: [] },
  };
}

function commandsOf<Command, Reply, Query, Answer>(
  app: App<Command, Reply, Query, Answer>,
  { proposals }: Limits,
): readonly Proposal[] {
  const random = seededRandom(1);
  const { codec } = app.machine({ clock: new SimulatedClock(), random });
  return Array.from({ length: proposals }, () => proposal(codec.command.encode(app.command(random))));
}

// ---- Verdict ----
// An exploration as an assertion, for tests.

/** Thrown when an exploration fails. The message includes any counterexample. */
export class ExplorationFailure extends Error {
  /** The name of the error. */
  override readonly name = "ExplorationFailure";
  /** The result of the exploration. */
  readonly exploration: Exploration;

  /** Creates the error for a failed `exploration`. */
  constructor(message: string, exploration: Exploration) {
    super(message);
    this.exploration = exploration;
  }
}
recognizeAcrossCopies(ExplorationFailure, "ExplorationFailure");

/** Expectations for {@linkcode assertExplored}. */
export interface Demands {
  /** The expected number of distinct states. Default: not checked. */
  readonly states?: number;
  /** Whether to accept a search that stopped at a limit. Default: false. */
  readonly partial?: boolean;
}

/**
 * Throws {@linkcode ExplorationFailure} unless every property holds in every state, all states were seen and every goal was
 * reached.
 */
export function assertExplored(exploration: Exploration, demands: Demands = {}): void {
  const { partial = false, states } = checkedOptions(demands, { states: POSITIVE_INTEGER, partial: BOOLEAN });
  const why = failureOf(exploration, partial);
  if (why !== null) throw new ExplorationFailure(why, exploration);
  if (states !== undefined && exploration.states !== states) {
    throw new ExplorationFailure(`Expected ${states} distinct states, found ${exploration.states}.`, exploration);
  }
}

/** The failure message for an exploration, or null if it passed. */
export function failureOf({ counterexample, exhausted, states, goals }: Exploration, partial: boolean): string | null {
  if (counterexample !== null) {
    const { check, sentence, story } = counterexample;
    return [`${check}: ${sentence}.`, ...story].join("\n");
  }
  if (!exhausted) return partial ? null : `The search stopped after ${states} states, but these bounds allow more.`;
  const missed = goals.filter(({ trace }) => trace === null).map(({ name }) => name);
  return missed.length === 0 ? null : `Goals not reached: ${missed.join("; ")}.`;
}

// ---- Recordings ----
// Writes a trace in the recording format of running nodes.

/** Writes one recording per active node to `disk`, in directories named after the node IDs. */
export async function recordTrace({ runs }: Trace, disk: Disk): Promise<void> {
  const { fileRecorder } = await import("../../recording/public.ts"); // only a search that has failed needs it
  for (let i = 0; i < runs.length; i++) {
    const folder = `${i + 1}`;
    for (const { node, outbox, steps } of runs[i]) {
      if (steps.length === 0) continue;
      const clock = new SimulatedClock();
      const recorder = fileRecorder({ disk, folder, clock, cluster: "an exploration", payloads: "full" });
      recorder.begin(node, outbox);
      for (const { message, after, outbox } of steps) recorder.folded(message, after, outbox);
      await clock.waitFor(recorder.close());
    }
  }
}

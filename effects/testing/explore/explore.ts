// A breadth-first model checker that runs the production reducer.
import * as E from "fp-ts/lib/Either.js";
import { type Proposal, proposal } from "../../../core/entry.ts";
import { SimulatedClock } from "../../runtime/clock/simulated_clock.ts";
import { seededRandom } from "../../runtime/random/random.ts";
import type { App } from "../sim/app.ts";
import { type Bounds, type Limits, limitsOf } from "./bounds.ts";
import type { Exploration } from "./exploration.ts";
import type { ExploreOptions } from "./options.ts";
import { Search } from "./search.ts";

/** The invariant that the `app` option adds. */
const SAME_REPLIES_INVARIANT = "Every node gives the same replies";

/** Explores all states within `bounds`. Throws a `RangeError` for invalid bounds or options. */
export async function explore<Command, Reply, Query, Answer>(
  bounds: Bounds,
  options: ExploreOptions<Command, Reply, Query, Answer> = {},
): Promise<Exploration> {
  const limits = limitsOf(bounds);
  if (E.isLeft(limits)) throw new RangeError(limits.left);
  const { app, ...others } = options;
  for (const name of ["maxStates", "maxBytes"] as const) {
    const max = options[name] ?? 1;
    if (!(max >= 1)) throw new RangeError(`Cannot use ${name} ${max}: choose at least 1.`);
  }
  const search = new Search(limits.right, {
    proposals: app === undefined ? [] : commandsOf(app, limits.right),
    ...others,
  });
  const exploration = await search.run();
  if (exploration.counterexample !== null) return exploration;
  // A buggy reducer may violate the assumptions of a state-space reduction. If so, explore again without it.
  const unsound = search.unsound();
  if (unsound !== null) return await explore(bounds, { ...options, ...unsound });
  const divergence = app === undefined ? null : await search.applications.divergence(app);
  if (app === undefined) return exploration;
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

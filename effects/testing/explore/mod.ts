/**
 * A model checker that visits every reachable state of a small cluster, using the production reducer.
 *
 * {@linkcode explore} searches within the given {@linkcode Bounds}, and reports a {@linkcode Counterexample} if an
 * invariant is violated. In a test, use {@linkcode assertExplored}.
 *
 * The number of states grows exponentially with the bounds, so use `/sim` for long runs and large clusters.
 *
 * @module
 */
export { assertExplored, type Demands, ExplorationFailure, explore } from "./explore.ts";
export type { Bounds, Budget, BUDGETS, Limits } from "./bounds.ts";
export type {
  Counterexample,
  Exploration,
  ExploreOptions,
  ExploreProgress,
  ReachedGoal,
  RecordedRun,
  Trace,
} from "./exploration.ts";
export type { CommittedEntry, Ghost } from "./ghost.ts";
export type { Goal } from "./goals.ts";
export type { DurableState, Host, Machine, Work } from "../../host/pure_host.ts";
export type { Reducer } from "./host_outcome.ts";
export type { WorldView } from "./view.ts";

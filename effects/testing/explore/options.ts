// The options of an exploration, besides its bounds.
import type { Proposal } from "../../../core/entry.ts";
import type { App } from "../sim/app.ts";
import type { Goal } from "./goals.ts";
import type { Reducer } from "./host_outcome.ts";
import type { WorldView } from "./view.ts";

/** The progress of a running exploration. */
export interface ExploreProgress {
  /** Distinct states so far. */
  readonly states: number;
  /** States that were found and not yet expanded. */
  readonly frontier: number;
  /** The current search depth, in actions. */
  readonly depth: number;
}

/** The options of an exploration. With an application, clients propose its commands. */
export interface ExploreOptions<Command = never, Reply = never, Query = never, Answer = never> {
  /**
   * An application to check. After the search, its state machine must give the same replies for every explored sequence
   * of batches and snapshots.
   */
  readonly app?: App<Command, Reply, Query, Answer>;
  /** The reducer to check. Default: the production `step`. */
  readonly step?: Reducer["step"];
  /** The function that starts a node. Default: the production `start`. */
  readonly start?: Reducer["start"];
  /** An extra invariant. Returns null if it holds in a state, otherwise a description of the violation. */
  readonly invariant?: (world: WorldView) => string | null;
  /** States that must be reachable, in addition to the built-in goals. */
  readonly goals?: readonly Goal[];
  /** The proposals of clients. Default: commands of `app`, or the single bytes 1, 2 and so on. */
  readonly proposals?: readonly Proposal[];
  /**
   * Also checks that from every state a leader can be elected and a command applied on all nodes. Slower. Default:
   * false.
   */
  readonly recovery?: boolean;
  /** Stops after this many states, leaving the rest unchecked. Default: 50 million. */
  readonly maxStates?: number;
  /**
   * Stops when the states occupy this many bytes. The limit is checked periodically and tables grow by doubling, so it
   * can be exceeded. Default: 4 GiB.
   */
  readonly maxBytes?: number;
  /** Keeps stale messages in flight although their receivers would ignore them. Default: false. */
  readonly keepUseless?: boolean;
  /** Treats states that differ only in node IDs as one. Default: true. */
  readonly symmetry?: boolean;
  /** Called periodically. The search waits for the returned promise. */
  readonly progress?: (progress: ExploreProgress) => void | Promise<void>;
  /** A millisecond clock for the result's `ms`, which is 0 without one. */
  readonly now?: () => number;
}

// The public types of `explore`: its options besides the bounds, and its result.
import type { App } from "../sim/app.ts";
import type { Goal } from "./goals.ts";
import type { Limits } from "./bounds.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Proposal } from "../../../core/entry.ts";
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
   * Also checks that from every state, every quorum can elect a leader and serve reads and writes on all its nodes.
   * A custom `step` must serve reads only if the bounds include reads. Slower. Default: false.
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

/** One node's steps in a trace, from a start until the next restart. */
export interface RecordedRun {
  /** The node as it started. */
  readonly node: Node;
  /** The outbox of the start. */
  readonly outbox: Outbox;
  /** Each input message with the resulting state and outbox. */
  readonly steps: readonly { readonly message: Message; readonly after: Node; readonly outbox: Outbox }[];
}

/** A shortest path from the initial state to some state. */
export interface Trace {
  /** One sentence per action. */
  readonly story: readonly string[];
  /** The runs of each node, in ID order. */
  readonly runs: readonly (readonly RecordedRun[])[];
}

/** A shortest path to an invariant violation. */
export interface Counterexample extends Trace {
  /** The name of the violated invariant. */
  readonly check: string;
  /** A description of the violation. */
  readonly sentence: string;
}

/** A goal and a shortest path to it. */
export interface ReachedGoal {
  /** The goal's name. */
  readonly name: string;
  /** The path, or null if the goal was not reached. */
  readonly trace: Trace | null;
}

/** The result of an exploration. */
export interface Exploration {
  /** The bounds, with defaults filled in. */
  readonly limits: Limits;
  /** The number of distinct states. With `symmetry`, states that differ only in node IDs count once. */
  readonly states: number;
  /** The number of transitions between states. */
  readonly transitions: number;
  /** The depth of the breadth-first search, in actions. */
  readonly depth: number;
  /** Whether all states within the bounds were seen. */
  readonly exhausted: boolean;
  /** The number of transitions that ran the reducer. All others were memoized. */
  readonly computed: number;
  /** The number of distinct host states. */
  readonly hosts: number;
  /** The number of distinct messages and other inputs. */
  readonly inputs: number;
  /** The number of host combinations checked for recovery; 0 without `recovery`. */
  readonly recoveries: number;
  /** Whether stale messages were kept in flight, on request or because discarding them was unsound. */
  readonly keptUseless: boolean;
  /** The number of node ID permutations used for symmetry reduction; 1 means no reduction. */
  readonly symmetries: number;
  /** Memory use per state at the end of the search, in bytes. */
  readonly bytesPerState: number;
  /** The probability that a 64-bit fingerprint collision hid a state. */
  readonly collisionProbability: number;
  /** The elapsed time in milliseconds. */
  readonly ms: number;
  /** The names of the checked invariants. */
  readonly invariants: readonly string[];
  /** Each goal and whether it was reached. */
  readonly goals: readonly ReachedGoal[];
  /** The first violation found, or null. */
  readonly counterexample: Counterexample | null;
}

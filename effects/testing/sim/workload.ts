// The interface between a simulated cluster and its workload: clients, further checks and recorders.
import type { NodeId } from "../../../core/entry.ts";
import type { Check, ClusterView, HostView } from "../../checks/invariants/mod.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { RaftNode } from "../../runtime/node/contract/raft_node.ts";
import type { Recorder } from "../../runtime/node/contract/settings.ts";
import type { StateMachine } from "../../machine/state_machine.ts";
import type { Random } from "../../base/random/random.ts";
import type { App } from "./app.ts";
import type { Tally } from "./observe/outcome.ts";
import type { Plan } from "./plan/plan.ts";

/** A simulated host. */
export interface SimHost<Command, Reply, Query, Answer> extends HostView {
  /** The node's client API, or null while it is down. A paused node answers when it resumes. */
  readonly raft: RaftNode<Command, Reply, Query, Answer> | null;
  /** The most recent state machine, as wrapped by the workload. Null before the first start. */
  readonly machine: StateMachine<Command, Reply, Query, Answer> | null;
  /** Whether the process is paused. */
  readonly frozen: boolean;
  /** Whether timers and messages reach the process late, because it is or just was paused or slow. */
  readonly delayed?: boolean;
  /** Whether the host was removed from the cluster or lost its disk. */
  readonly gone: boolean;
}

/** A running simulation, as workloads see it. */
export interface SimWorld<Command, Reply, Query, Answer> extends ClusterView {
  /** The simulated application. */
  readonly app: App<Command, Reply, Query, Answer>;
  /** The plan of this run. */
  readonly plan: Plan;
  /** True simulated time, from which the nodes' clocks deviate. */
  readonly clock: Clock;
  /** All hosts, including removed ones. */
  readonly hosts: readonly SimHost<Command, Reply, Query, Answer>[];
  /** The running members, including paused ones. */
  readonly running: readonly RaftNode<Command, Reply, Query, Answer>[];
  /** The running leader with the highest term. */
  readonly leader: SimHost<Command, Reply, Query, Answer> | null;
  /** An independent random stream, determined by the seed and `name`. */
  chance(name: string): Random;
  /** Waits for `ms` simulated milliseconds. */
  sleep(ms: number): Promise<void>;
  /** Fails the run as soon as the background task rejects. Reject with a `Violation` to name the check. */
  watch(work: Promise<unknown>): void;
  /** Fails the run with a check's name and a description. Only the first failure is kept. */
  fail(check: string, sentence: string): void;
  /** Whether the run has failed. Polling loops must then exit. */
  readonly failed: boolean;
  /** Adds a timestamped line to the trace. */
  tell(line: string): void;
  /** Counts a client retry. */
  countRetry(): void;
}

/** The clients and checks of one run. */
export interface Workload<Command, Reply, Query, Answer> {
  /** Starts the clients. Called once all nodes have started. */
  start(world: SimWorld<Command, Reply, Query, Answer>): void;
  /** Stops the clients and waits for outstanding responses. Called after healing. */
  settle(): Promise<void>;
  /** Checks that background services make progress. Called after `settle`; must enforce its own time limits. */
  checkLiveness?(): Promise<void>;
  /** Runs the final checks once the replicas have converged. May throw a `Violation`. */
  conclude(): Promise<void>;
  /** The number of client requests by outcome. */
  told?(): Tally["requests"];
  /** Wraps a node's state machine. Called at every node start. */
  machine?(
    id: NodeId,
    machine: StateMachine<Command, Reply, Query, Answer>,
  ): StateMachine<Command, Reply, Query, Answer>;
}

/** Creates the workload of a run. Called before any node starts. */
export type WorkloadMaker<Command, Reply, Query, Answer> = (
  world: SimWorld<Command, Reply, Query, Answer>,
) => Workload<Command, Reply, Query, Answer>;

/** Optional extensions of a run. */
export interface RunHooks<Command, Reply, Query, Answer> {
  /** The clients and their checks. Default: `clientWorkload`. */
  readonly workload?: WorkloadMaker<Command, Reply, Query, Answer>;
  /** Extra invariant checks. Instances must not be reused across runs. */
  readonly checks?: readonly Check[];
  /** Returns a recorder for a node that is starting, or undefined to skip recording. */
  readonly recorder?: (id: NodeId) => Recorder | undefined;
  /** Whether the hash of the run covers the whole state after every step. */
  readonly fullTrace?: boolean;
}

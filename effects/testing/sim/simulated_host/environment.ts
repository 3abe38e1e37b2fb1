// What a simulated host gets from its run. `World` provides it, and passes an altered copy to a host that is expected to
// be refused.
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { Recorder } from "../../../runtime/node/contract/settings.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { Random } from "../../../base/random/random.ts";
import type { Address } from "../../../runtime/storage/storage.ts";
import type { MemoryNetwork } from "../../../runtime/transport/memory/memory_network.ts";
import type { App } from "../app.ts";
import type { Plan } from "../plan/plan.ts";
import type { Observer } from "../observe/observer.ts";

export interface HostEnvironment<Command, Reply, Query, Answer> {
  readonly app: App<Command, Reply, Query, Answer>;
  readonly plan: Plan;
  /** True simulated time, from which the hosts' clocks deviate. */
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  readonly observer: Observer;
  readonly members: ReadonlyMap<NodeId, Address>;
  /** An independent random stream for `name`. */
  readonly chance: (name: string) => Random;
  /** Lets the workload instrument a state machine. */
  readonly wrap: (
    id: NodeId,
    machine: StateMachine<Command, Reply, Query, Answer>,
  ) => StateMachine<Command, Reply, Query, Answer>;
  /** The recorder for a node, if the run is recorded. */
  readonly recorder: (id: NodeId) => Recorder | undefined;
  /** Called when a peer's message arrives. Used to detect that a node was admitted which should have been refused. */
  readonly arrived?: (from: NodeId) => void;
  /** Fails the run if the background task rejects. */
  readonly watch: (work: Promise<unknown>) => void;
  /** Whether node `id` has left the cluster, so that refusing it is correct. */
  readonly isOutcast: (id: NodeId) => boolean;
  readonly fail: (check: string, sentence: string) => void;
  readonly tell: (line: string) => void;
}

/** The simulated network address of a node. */
export function addressOf(id: NodeId): Address {
  return `node-${id}:7000`;
}

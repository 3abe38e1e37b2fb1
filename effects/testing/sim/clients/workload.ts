// The default workload: clients in every write mode, and the checker of their results.
import type { NodeId } from "../../../../core/entry.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { Checker } from "../checks/checker.ts";
import { monitorServices } from "../checks/services.ts";
import type { Tally } from "../observe/outcome.ts";
import type { SimWorld, Workload } from "../workload.ts";
import { type ClientContext, simulatedClient } from "./simulated_nodes.ts";
import type { ClientOperation } from "../../history/client_operation.ts";
import { WRITE_MODES } from "../../history/operation_log.ts";

/** A workload that records its client history. */
export interface ClientWorkload<Command, Reply, Query, Answer> extends Workload<Command, Reply, Query, Answer> {
  /** The client operations so far. */
  readonly operations: readonly ClientOperation<Command, Reply, Query, Answer>[];
}

/** Creates the default workload, with `plan.clients` clients that cycle through the write modes. */
export function clientWorkload<Command, Reply, Query, Answer>(
  world: SimWorld<Command, Reply, Query, Answer>,
): ClientWorkload<Command, Reply, Query, Answer> {
  return new Clients(world, monitorServices);
}

/** The clients of a run, and the `Checker` of their results. `Workload` documents the order in which a run calls this. */
export class Clients<Command, Reply, Query, Answer> implements ClientWorkload<Command, Reply, Query, Answer> {
  readonly #world: SimWorld<Command, Reply, Query, Answer>;
  readonly #checker: Checker<Command, Reply, Query, Answer>;
  readonly #monitor?: typeof monitorServices;
  #checkLiveness?: () => Promise<void>;
  #context: ClientContext<Command, Reply, Query, Answer> | null = null;
  #runningClients: readonly Promise<void>[] = [];
  #isStopped = false;

  /** Without `monitor`, only requests are checked. */
  constructor(world: SimWorld<Command, Reply, Query, Answer>, monitor?: typeof monitorServices) {
    this.#monitor = monitor;
    this.#world = world;
    this.#checker = new Checker(world);
  }

  get operations(): readonly ClientOperation<Command, Reply, Query, Answer>[] {
    return this.#checker.log.operations;
  }

  machine(
    id: NodeId,
    machine: StateMachine<Command, Reply, Query, Answer>,
  ): StateMachine<Command, Reply, Query, Answer> {
    return this.#checker.machine(id, machine);
  }

  start(): void {
    const context = this.#checker.openRequests();
    this.#context = context;
    this.#checkLiveness = this.#monitor?.(this.#world, this.#checker.sequence);
    this.#runningClients = Array.from({ length: this.#world.plan.clients }, (_, i) => {
      const { client } = simulatedClient(i + 1, WRITE_MODES[i % WRITE_MODES.length], context);
      const running = client.work(() => this.#isStopped || this.#world.failed);
      this.#world.watch(running);
      return running;
    });
  }

  /** What further clients need to join this workload's history. Available after `start`. */
  get context(): ClientContext<Command, Reply, Query, Answer> {
    if (this.#context === null) throw new Error("The workload has not started.");
    return this.#context;
  }

  /** Stops the clients after their current requests. */
  stop(): void {
    this.#isStopped = true;
  }

  async settle(): Promise<void> {
    this.stop();
    await Promise.all(this.#runningClients);
    if (this.#context !== null && !this.#world.failed) await this.#checker.checkRecovery(this.#context);
  }

  async checkLiveness(): Promise<void> {
    await this.#checkLiveness?.();
  }

  async conclude(): Promise<void> {
    await this.#checker.conclude();
  }

  told(): Tally["requests"] {
    return this.#checker.log.counts();
  }
}

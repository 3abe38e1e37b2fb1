/**
 * Checks a run by comparing the commands that replicas apply with the responses that clients receive.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";
import type { StateMachine } from "../../../runtime/node/state_machine.ts";
import type { ClientContext } from "../clients/simulated_nodes.ts";
import { OperationLog, strictlyIncreasingTime } from "../../history/operation_log.ts";
import { Requests } from "../clients/requests.ts";
import type { SimWorld } from "../workload.ts";
import type { ReportViolation } from "./guarantees.ts";
import { RealTimeOrderCheck } from "./order.ts";
import { checkRecovery } from "./recovery.ts";
import { Replicas } from "./replicas.ts";
import { checkAllReplies, checkReplies } from "./replies.ts";
import { checkAgainstReference } from "./reference_machine.ts";
import type { Sequence } from "./sequence.ts";
import { checkFinalStates } from "./states.ts";

export class Checker<Command, Reply, Query, Answer> {
  /** The client history. */
  readonly log: OperationLog<Command, Reply, Query, Answer>;
  readonly #world: SimWorld<Command, Reply, Query, Answer>;
  readonly #report: ReportViolation;
  readonly #replicas: Replicas<Command, Reply, Query, Answer>;
  readonly #order: RealTimeOrderCheck<Command, Reply, Query, Answer>;

  constructor(world: SimWorld<Command, Reply, Query, Answer>) {
    this.#world = world;
    this.#report = (check, sentence) => world.fail(check, sentence);
    this.#replicas = new Replicas(this.#report);
    const { sequence } = this.#replicas;
    this.#order = new RealTimeOrderCheck(sequence, this.#report);
    this.log = new OperationLog(strictlyIncreasingTime(world.clock), {
      called: (operation) => this.#order.called(operation),
      answered: (operation, first) => {
        if (operation.type === "Write") checkReplies(operation, sequence, this.#report);
        if (first) this.#order.answered(operation);
      },
    });
  }

  get sequence(): Sequence<Command> {
    return this.#replicas.sequence;
  }

  /** Instruments a node's state machine so that the checker sees every command it applies. */
  machine(
    id: NodeId,
    machine: StateMachine<Command, Reply, Query, Answer>,
  ): StateMachine<Command, Reply, Query, Answer> {
    return this.#replicas.watch(id, machine);
  }

  /** Creates the context for clients. Call after all nodes have started. */
  openRequests(): ClientContext<Command, Reply, Query, Answer> {
    const { log } = this;
    const parts = { world: this.#world, log, replicas: this.#replicas, report: this.#report };
    return { world: this.#world, log, requests: new Requests(parts) };
  }

  /** Checks that every node serves every kind of client after healing. No requests may follow. */
  async checkRecovery(context: ClientContext<Command, Reply, Query, Answer>): Promise<void> {
    await checkRecovery(context, this.#report);
    context.requests.close();
  }

  /** Runs the final checks. Call once all replicas have converged. */
  async conclude(): Promise<void> {
    const { app, clock } = this.#world;
    const [{ operations }, { sequence }, report] = [this.log, this.#replicas, this.#report];
    checkAllReplies(operations, sequence, report);
    this.#order.end(operations);
    const reference = app.machine({ clock, random: this.#world.chance("a machine alone") });
    await this.#replicas.whilePaused(async () => {
      await checkAgainstReference(reference, sequence.commands, operations, report, sequence.passed);
      await checkFinalStates(this.#world, this.#replicas, reference, report);
    });
    const sentence = app.judge?.(operations) ?? null;
    if (sentence !== null) report("Application", sentence);
  }
}

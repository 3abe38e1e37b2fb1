// Checks a simulation against the guarantees in `guarantees.ts`. The checker observes both sides: the commands that each
// replica applies, and the responses that clients receive. Cheap checks run on every response, and the rest at the end.
import type { NodeId } from "../../../../core/entry.ts";
import { isFailedCommand } from "../../../machine/failed_command.ts";
import { equalReplies } from "../../../machine/marks/comparable_reply.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { ClientOperation, Write } from "../../history/client_operation.ts";
import { OperationLog, strictlyIncreasingTime } from "../../history/operation_log.ts";
import { Requests } from "../clients/requests.ts";
import type { ClientContext } from "../clients/simulated_nodes.ts";
import type { SimWorld } from "../workload.ts";
import type { ReportViolation } from "./guarantees.ts";
import { describeOperation, RealTimeOrderCheck } from "./order.ts";
import { checkAgainstReference } from "./reference_machine.ts";
import { Replicas } from "./replicas.ts";
import type { Sequence } from "./sequence.ts";
import { show } from "./values.ts";
import { checkRecovery } from "./recovery.ts";
import { checkFinalStates } from "./final_states.ts";

export class Checker<Command, Reply, Query, Answer> {
  /** The client history. */
  readonly log: OperationLog<Command, Reply, Query, Answer>;
  readonly #world: SimWorld<Command, Reply, Query, Answer>;
  readonly #report: ReportViolation;
  readonly #replicas: Replicas<Command, Reply, Query, Answer>;
  readonly #order: RealTimeOrderCheck<Command, Reply, Query, Answer>;

  constructor(world: SimWorld<Command, Reply, Query, Answer>) {
    this.#world = world;
    this.#report = (check, message) => world.fail(check, message);
    this.#replicas = new Replicas(this.#report);
    const { sequence } = this.#replicas;
    this.#order = new RealTimeOrderCheck(sequence, this.#report);
    this.log = new OperationLog(strictlyIncreasingTime(world.clock), {
      called: (operation) => this.#order.called(operation),
      answered: (operation, isFirst) => {
        if (operation.type === "Write") checkReplies(operation, sequence, this.#report);
        if (isFirst) this.#order.answered(operation);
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
    const { operations } = this.log;
    const { sequence } = this.#replicas;
    const report = this.#report;
    checkAllReplies(operations, sequence, report);
    this.#order.end(operations);
    const reference = app.machine({ clock, random: this.#world.chance("a machine alone") });
    await this.#replicas.whilePaused(async () => {
      await checkAgainstReference(reference, sequence.commands, operations, report, sequence.passed);
      await checkFinalStates(this.#world, this.#replicas, reference, report);
    });
    const message = app.judge?.(operations.map(asCallerSees)) ?? null;
    if (message !== null) report("Application", message);
  }
}

/** The checker treats the failure of a command as its reply. The command's caller sees a rejection. */
function asCallerSees<C, R, Q, A>(operation: ClientOperation<C, R, Q, A>): ClientOperation<C, R, Q, A> {
  const hasFailed = operation.type === "Write" && operation.replies.some(({ reply }) => isFailedCommand(reply));
  return hasFailed ? { ...operation, ok: false, replies: [] } : operation;
}

/** Checks the replies to all writes. `Sequence` has already checked that no command is applied twice. */
export function checkAllReplies<C, R, Q, A>(
  operations: readonly ClientOperation<C, R, Q, A>[],
  sequence: Sequence<C>,
  report: ReportViolation,
): void {
  for (const operation of operations) if (operation.type === "Write") checkReplies(operation, sequence, report);
}

/** Checks the responses to one write against the applied sequence. */
function checkReplies<C, R>(operation: Write<C, R>, sequence: Sequence<C>, report: ReportViolation): void {
  const position = sequence.positionOf(operation.number);
  const wasApplied = position > 0;
  if (operation.ok === false && wasApplied) {
    report(
      "Rejected Is Not Applied",
      `${describeOperation(operation)} was rejected but applied as command ${position}`,
    );
  }
  for (const { node, reply, bytes } of operation.replies) {
    if (!wasApplied) {
      report("Lasting Writes", `node ${node} acknowledged ${describeOperation(operation)}, but no node has applied it`);
    } else if (!equalReplies(bytes, sequence.commands[position - 1].reply)) {
      const message = `node ${node} replied ${show(reply)} to ` +
        `${describeOperation(operation)}, but the state machine gave a different reply`;
      report("Right Replies", message);
    }
  }
}

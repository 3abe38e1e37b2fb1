// Checks a run by comparing the commands that replicas apply with the responses that clients receive.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import { isFailedCommand } from "../../../machine/failed_command.ts";
import { equalReplies } from "../../../machine/marks/comparable_reply.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { ClientOperation, Write } from "../../history/client_operation.ts";
import { OperationLog, strictlyIncreasingTime, WRITE_MODES } from "../../history/operation_log.ts";
import { Requests } from "../clients/requests.ts";
import { type ClientContext, simulatedClient } from "../clients/simulated_nodes.ts";
import type { SimWorld } from "../workload.ts";
import type { ReportViolation } from "./guarantees.ts";
import { describeOperation, RealTimeOrderCheck } from "./order.ts";
import { decodeWith } from "../../../runtime/client/client_codec.ts";
import { applySingle, checkAgainstReference } from "./reference_machine.ts";
import { Replicas } from "./replicas.ts";
import type { Sequence } from "./sequence.ts";
import { deepEqual, show } from "./values.ts";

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
    const sentence = app.judge?.(operations.map(asCallerSees)) ?? null;
    if (sentence !== null) report("Application", sentence);
  }
}

// ---- Recovery ----
// Checks that every node serves every kind of client soon after the faults end.

/** The time allowed for recovery, in election timeouts. */
const RECOVERY_TIMEOUTS = 30;

/** Writes and reads on every node in each write mode, retrying until success or the deadline. */
async function checkRecovery<C, R, Q, A>(
  context: ClientContext<C, R, Q, A>,
  report: ReportViolation,
): Promise<void> {
  const { world } = context;
  const began = world.clock.now();
  const limitMs = RECOVERY_TIMEOUTS * world.plan.electionMs;
  const numberOf = (id: number, mode: number): number => world.plan.clients + 1 + mode + WRITE_MODES.length * id;
  const first = numberOf(1, 0);
  const last = numberOf(world.hosts.length, WRITE_MODES.length - 1);
  world.tell(`Every node is asked to write and to read, by clients ${first} to ${last}.`);
  await Promise.all(world.hosts.map(async ({ id }) => {
    for (const [i, mode] of WRITE_MODES.entries()) {
      // Use a client ID that the workload does not use.
      const { client, nodes } = simulatedClient(numberOf(id, i), mode, context);
      for (const what of ["write", "read"] as const) {
        if (!await served(id, (node) => client[what](nodes.endpoint(node)))) {
          const ms = Math.round(world.clock.now() - began);
          report("Recovery", `node ${id} has not answered a ${what} for ${ms} ms after healing`);
          return;
        }
      }
    }
  }));

  type Ask = (node: NonNullable<(typeof world.hosts)[number]["raft"]>) => Promise<boolean>;

  async function served(id: number, ask: Ask): Promise<boolean> {
    for (;;) {
      const host = world.hosts.find((host) => host.id === id);
      if (host === undefined || host.gone || world.failed) return true;
      if (host.raft !== null && await ask(host.raft)) return true;
      if (world.clock.now() > began + limitMs) return false;
      await world.sleep(world.plan.heartbeatMs);
    }
  }
}

/** For the checks above, a failed command has a reply. For its caller, it is rejected. */
function asCallerSees<C, R, Q, A>(operation: ClientOperation<C, R, Q, A>): ClientOperation<C, R, Q, A> {
  const hasFailed = operation.type === "Write" && operation.replies.some(({ reply }) => isFailedCommand(reply));
  return hasFailed ? { ...operation, ok: false, replies: [] } : operation;
}

// ---- Replies ----
// Checks the replies that clients have received.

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
  if (operation.ok === false && position > 0) {
    report(
      "Rejected Is Not Applied",
      `${describeOperation(operation)} was rejected but applied as command ${position}`,
    );
  }
  for (const { node, reply, bytes } of operation.replies) {
    if (position === 0) {
      report("Lasting Writes", `node ${node} acknowledged ${describeOperation(operation)}, but no node has applied it`);
    } else if (!equalReplies(bytes, sequence.commands[position - 1].reply)) {
      const sentence = `node ${node} replied ${show(reply)} to ` +
        `${describeOperation(operation)}, but the state machine gave a different reply`;
      report("Right Replies", sentence);
    }
  }
}

// ---- States ----
// Checks that all nodes and their snapshots have the same final state, by comparing their query results and their
// replies to further commands.

/** The number of random commands and queries used to compare two states. */
const PROBE_COUNT = 5;

/** Compares each replica with the reference machine, which has applied all commands. Mutates the reference machine. */
async function checkFinalStates<C, R, Q, A>(
  world: SimWorld<C, R, Q, A>,
  replicas: Replicas<C, R, Q, A>,
  reference: StateMachine<C, R, Q, A>,
  report: ReportViolation,
): Promise<void> {
  const { app, clock } = world;
  const random = world.chance("probes");
  const { commands, passed } = replicas.sequence;
  const count = commands.length;
  const time = Math.max(commands.at(-1)?.time ?? 0, passed.at(-1)?.time ?? 0);
  let lastIndex = count;
  const copies: NamedMachine<C, R, Q, A>[] = [];
  for (const { id, raft, gone } of world.hosts) {
    const watched = replicas.newest(id);
    if (raft === null || gone || watched === undefined) continue;
    if (watched.done !== count) {
      report("Lasting Writes", `node ${id} has applied ${watched.done} of ${count} commands at the end of the run`);
      return;
    }
    lastIndex = Math.max(lastIndex, watched.index);
    const restored = app.machine({ clock, random: world.chance(`the snapshot of node ${id}`) });
    await restored.restore(watched.machine.snapshot(), { index: Math.max(count, watched.index), records: [] });
    copies.push({ name: `node ${id}`, machine: watched.machine }, {
      name: `a snapshot of node ${id}`,
      machine: restored,
    });
  }
  for (let probe = 0; probe < PROBE_COUNT; probe++) await compareAnswers(app.query?.bind(app), reference, copies);
  const restored = copies.filter((_, i) => i % 2 === 1); // the live state machines must not be mutated
  for (let probe = 1; probe <= PROBE_COUNT; probe++) {
    await compareReplies(app.command(random), lastIndex + probe);
    await compareAnswers(app.query?.bind(app), reference, restored);
  }

  async function compareAnswers(
    ask: ((from: typeof random) => Q) | undefined,
    machine: typeof reference,
    others: readonly NamedMachine<C, R, Q, A>[],
  ): Promise<void> {
    if (ask === undefined) return;
    const query = ask(random);
    const answer = await machine.query(query, { time });
    for (const other of others) {
      const theirs = await other.machine.query(query, { time });
      if (deepEqual(answer, theirs)) continue;
      report(
        "Equal Replicas",
        `at the end of the run, ${other.name} answers ${show(theirs)} to ${show(query)}, expected ${show(answer)}`,
      );
    }
  }

  async function compareReplies(command: C, index: number): Promise<void> {
    // Each machine decodes its own command, because it may keep that object in its state.
    const codec = reference.codec.command;
    const data = E.tryCatch(() => new Uint8Array(codec.encode(command)), String);
    if (E.isLeft(data) || E.isLeft(decodeWith(codec, data.right))) return; // a node would refuse it
    const decode = (): C => E.getOrElse(() => command)(codec.decode(data.right.slice()));
    const reply = await applySingle(reference, decode(), { index, time });
    for (const { name, machine } of restored) {
      const theirs = await applySingle(machine, decode(), { index, time });
      if (equalReplies(reply, theirs)) continue;
      const sentence = `at the end of the run, ${name} replies ${show(theirs)} to ${show(command)}, expected ` +
        `${show(reply)}`;
      report("Equal Replicas", sentence);
    }
  }
}

interface NamedMachine<C, R, Q, A> {
  readonly name: string;
  readonly machine: StateMachine<C, R, Q, A>;
}

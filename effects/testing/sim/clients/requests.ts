// Sends requests to simulated nodes. Each is recorded in the history, checked against its deadline and compared with
// the state machine's result.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { FailedCommand } from "../../../machine/failed_command.ts";
import type { ProposeError, RaftNode } from "../../../runtime/node/contract/raft_node.ts";
import type { OperationLog, PendingWrite } from "../../history/operation_log.ts";
import type { ReportViolation } from "../checks/guarantees.ts";
import { checkNotExpired } from "../checks/log_time.ts";
import type { Replicas } from "../checks/replicas.ts";
import { deepEqual, show } from "../checks/values.ts";
import { trueDate } from "../simulated_host/host_clock.ts";
import type { SimWorld } from "../workload.ts";
import { DeadlineCheck } from "../checks/deadlines.ts";

/** The outcome of a failed request: false if it certainly had no effect, null if unknown. */
export type FailedOutcome = false | null;

/** A command that is proposed to a node. */
interface Proposal<Command, Reply, Query, Answer> {
  readonly client: number;
  readonly node: RaftNode<Command, Reply, Query, Answer>;
  readonly command: Command;
  /** The history entry. `propose` records replies in it; the caller records failures. */
  readonly call: PendingWrite<Reply>;
  readonly timeoutMs: number;
  readonly send: () => Promise<Either<ProposeError, Reply>>;
}

interface RequestParts<Command, Reply, Query, Answer> {
  readonly world: SimWorld<Command, Reply, Query, Answer>;
  readonly log: OperationLog<Command, Reply, Query, Answer>;
  readonly replicas: Replicas<Command, Reply, Query, Answer>;
  readonly report: ReportViolation;
}

/** Sends the requests of all clients in a run. */
export class Requests<Command, Reply, Query, Answer> {
  readonly #parts: RequestParts<Command, Reply, Query, Answer>;
  readonly #deadlines: DeadlineCheck<Command, Reply, Query, Answer>;

  constructor(parts: RequestParts<Command, Reply, Query, Answer>) {
    this.#parts = parts;
    this.#deadlines = new DeadlineCheck(parts.world, parts.report);
  }

  /** Whether an identical query is in flight on the node. The checker could not tell the two answers apart. */
  isReadPending({ id }: RaftNode<Command, Reply, Query, Answer>, query: Query): boolean {
    return this.#parts.replicas.isReadPending(id, query);
  }

  async read(
    client: number,
    node: RaftNode<Command, Reply, Query, Answer>,
    query: Query,
    timeoutMs: number,
  ): Promise<Either<FailedOutcome, Answer>> {
    const { log, replicas, report, world } = this.#parts;
    const pending = replicas.expect(node.id, query);
    const calledAt = trueDate(world.clock);
    const call = log.read(client, node.id, query);
    const describe = () => `a read of ${show(query)}`;
    const answer = await this.#deadlines.request({
      node,
      timeoutMs,
      describe,
      send: () => node.read(query, { timeoutMs }),
    });
    replicas.finish(pending);
    if (O.isNone(answer) || E.isLeft(answer.value)) {
      call.complete(null);
      return E.left(false);
    }
    const { right } = answer.value;
    if (pending.seen === null || !deepEqual(pending.seen.answer, right)) {
      const message = `node ${node.id} returned ` +
        `${show(right)} for ${describe()}, but its state machine did not give that answer`;
      report("Right Replies", message);
    }
    checkNotExpired(pending, calledAt, report);
    call.complete(pending.seen);
    world.tell(`client ${client} reads ${show(query)} on node ${node.id}: ${show(right)}`);
    return E.right(right);
  }

  /** Writes once, without an idempotency key or session. */
  async write(
    client: number,
    node: RaftNode<Command, Reply, Query, Answer>,
    command: Command,
    timeoutMs: number,
  ): Promise<Either<FailedOutcome, Reply>> {
    const call = this.#parts.log.write({ client, manner: "plain", session: null }, command);
    const send = () => node.propose(command, { timeoutMs });
    const result = await this.propose({ client, node, command, call, timeoutMs, send });
    if (E.isLeft(result)) call.abandon(result.left);
    return result;
  }

  /** Makes one attempt at a write that is already in the history. */
  async propose(
    { client, node, command, call, timeoutMs, send }: Proposal<Command, Reply, Query, Answer>,
  ): Promise<Either<FailedOutcome, Reply>> {
    const { replicas, world } = this.#parts;
    if (!replicas.propose(node.id, command, call.number)) return E.left(false);
    const result = await this.#deadlines.request({ node, timeoutMs, describe: () => show(command), send });
    replicas.withdraw(node.id, call.number);
    if (O.isNone(result)) return E.left(null);
    const prefix = `client ${client}: ${show(command)} (operation ${call.number}) on node ${node.id}:`;
    const outcome = withFailureAsReply(result.value);
    if (E.isLeft(outcome)) {
      const { left } = outcome;
      world.tell(`${prefix} ${left.type === "Rejected" ? left.reason : left.type}`);
      return E.left(left.type === "Rejected" ? false : null);
    }
    const reply = outcome.right;
    world.tell(`${prefix} ${show(reply)}`);
    call.answered({ node: node.id, reply, bytes: replicas.encodeReply(node.id, reply) });
    return E.right(reply);
  }

  async openSession(
    node: RaftNode<Command, Reply, Query, Answer>,
    timeoutMs: number,
  ): ReturnType<RaftNode<Command, Reply, Query, Answer>["openSession"]> {
    const describe = () => "a request to open a session";
    const opened = await this.#deadlines.request({
      node,
      timeoutMs,
      describe,
      send: () => node.openSession({ timeoutMs }),
    });
    return O.isSome(opened) ? opened.value : E.left({ type: "Unknown", message: "The node went down." });
  }

  close(): void {
    this.#deadlines.close();
  }
}

/** A failed command has a place in the sequence of applied commands, and every replica must have given it the same code. */
function withFailureAsReply<Reply>(result: Either<ProposeError, Reply>): Either<ProposeError, Reply> {
  if (E.isRight(result) || result.left.type !== "Rejected" || result.left.code === undefined) return result;
  return E.right(new FailedCommand(result.left.code) as Reply);
}

// Sends requests to simulated nodes. Each is recorded in the history, checked against its deadline and compared with
// the state machine's result.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { ProposeError, RaftNode } from "../../../runtime/node/raft_node.ts";
import type { ReportViolation } from "../checks/guarantees.ts";
import { checkNotExpired } from "../checks/log_time.ts";
import type { Replicas } from "../checks/replicas.ts";
import { deepEqual, show } from "../checks/values.ts";
import { trueDate } from "../host/host_clock.ts";
import type { SimWorld } from "../workload.ts";
import { DeadlineCheck } from "./deadlines.ts";
import type { OperationLog, PendingWrite } from "../../history/operation_log.ts";

/** The outcome of a failed request: false if it certainly had no effect, null if unknown. */
export type FailedOutcome = false | null;

/** A command that is proposed to a node. */
export interface Proposal<Command, Reply, Query, Answer> {
  readonly client: number;
  readonly node: RaftNode<Command, Reply, Query, Answer>;
  readonly command: Command;
  /** The history entry. `propose` records replies in it; the caller records failures. */
  readonly call: PendingWrite<Reply>;
  readonly timeoutMs: number;
  readonly ask: () => Promise<Either<ProposeError, Reply>>;
}

export interface RequestParts<Command, Reply, Query, Answer> {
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
  isAsked({ id }: RaftNode<Command, Reply, Query, Answer>, query: Query): boolean {
    return this.#parts.replicas.isAsked(id, query);
  }

  /** Reads on a node. */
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
    const what = () => `a read of ${show(query)}`;
    const answer = await this.#deadlines.request({ node, timeoutMs, what, ask: () => node.read(query, { timeoutMs }) });
    replicas.finish(pending);
    if (O.isNone(answer) || E.isLeft(answer.value)) {
      call.over(null);
      return E.left(false);
    }
    const { right } = answer.value;
    if (pending.seen === null || !deepEqual(pending.seen.answer, right)) {
      const sentence = `node ${node.id} returned ${
        show(right)
      } for ${what()}, but its state machine did not give that answer`;
      report("Right Replies", sentence);
    }
    checkNotExpired(pending, calledAt, report);
    call.over(pending.seen);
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
    const ask = () => node.propose(command, { timeoutMs });
    const result = await this.propose({ client, node, command, call, timeoutMs, ask });
    if (E.isLeft(result)) call.over(result.left);
    return result;
  }

  /** Makes one attempt at a write that is already in the history. */
  async propose(
    { client, node, command, call, timeoutMs, ask }: Proposal<Command, Reply, Query, Answer>,
  ): Promise<Either<FailedOutcome, Reply>> {
    const { replicas, world } = this.#parts;
    if (!replicas.propose(node.id, command, call.number)) return E.left(false);
    const result = await this.#deadlines.request({ node, timeoutMs, what: () => show(command), ask });
    replicas.withdraw(node.id, call.number);
    if (O.isNone(result)) return E.left(null);
    const said = `client ${client}: ${show(command)} (operation ${call.number}) on node ${node.id}:`;
    if (E.isLeft(result.value)) {
      const { left } = result.value;
      world.tell(`${said} ${left.type === "Rejected" ? left.reason : left.type}`);
      return E.left(left.type === "Rejected" ? false : null);
    }
    const reply = result.value.right;
    world.tell(`${said} ${show(reply)}`);
    call.answered({ node: node.id, reply, bytes: replicas.encodeReply(node.id, reply) });
    return E.right(reply);
  }

  async openSession(
    node: RaftNode<Command, Reply, Query, Answer>,
    timeoutMs: number,
  ): ReturnType<RaftNode<Command, Reply, Query, Answer>["openSession"]> {
    const what = () => "a request to open a session";
    const opened = await this.#deadlines.request({ node, timeoutMs, what, ask: () => node.openSession({ timeoutMs }) });
    return O.isSome(opened) ? opened.value : E.left({ type: "Unknown", message: "The node went down." });
  }

  close(): void {
    this.#deadlines.close();
  }
}

// Sends requests to simulated nodes. Each is recorded in the history, checked against its deadline and compared with
// the state machine's result.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { FailedCommand } from "../../../machine/failed_command.ts";
import type { ProposeError, RaftNode } from "../../../runtime/node/contract/raft_node.ts";
import type { OperationLog, PendingWrite } from "../../history/operation_log.ts";
import type { ReportViolation } from "../checks/guarantees.ts";
import { checkNotExpired } from "../checks/log_time.ts";
import type { Replicas } from "../checks/replicas.ts";
import { deepEqual, show } from "../checks/values.ts";
import { trueDate } from "../simulated_host/host_clock.ts";
import { scenarioOf } from "../lasting/scenario.ts";
import type { SimWorld } from "../workload.ts";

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
  readonly ask: () => Promise<Either<ProposeError, Reply>>;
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
  isAsked({ id }: RaftNode<Command, Reply, Query, Answer>, query: Query): boolean {
    return this.#parts.replicas.isAsked(id, query);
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
    const what = () => `a read of ${show(query)}`;
    const answer = await this.#deadlines.request({ node, timeoutMs, what, ask: () => node.read(query, { timeoutMs }) });
    replicas.finish(pending);
    if (O.isNone(answer) || E.isLeft(answer.value)) {
      call.over(null);
      return E.left(false);
    }
    const { right } = answer.value;
    if (pending.seen === null || !deepEqual(pending.seen.answer, right)) {
      const sentence = `node ${node.id} returned ` +
        `${show(right)} for ${what()}, but its state machine did not give that answer`;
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
    const outcome = withFailureAsReply(result.value);
    if (E.isLeft(outcome)) {
      const { left } = outcome;
      world.tell(`${said} ${left.type === "Rejected" ? left.reason : left.type}`);
      return E.left(left.type === "Rejected" ? false : null);
    }
    const reply = outcome.right;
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

// ---- Deadlines ----
// Checks that nodes answer every request by its deadline.

interface TimedRequest<Node, A> {
  readonly node: Node;
  readonly timeoutMs: number;
  /** Describes the request in failure messages. */
  readonly what: () => string;
  readonly ask: () => Promise<A>;
}

/** The interval between deadline checks. */
const CHECK_INTERVAL_MS = 500;
/** A request fails after this many consecutive checks find it overdue on a node that is not paused. */
const MAX_OVERDUE_CHECKS = 3;

interface PendingRequest<Node> {
  readonly node: Node;
  readonly what: () => string;
  readonly called: number;
  readonly allowedMs: number;
  due: number;
  /** Whether the node has been paused ever since the request was sent, and so has not received it. */
  unreceived: boolean;
  readonly giveUp: () => void;
  overdueChecks: number;
}

class DeadlineCheck<Command, Reply, Query, Answer> {
  readonly #world: SimWorld<Command, Reply, Query, Answer>;
  readonly #report: ReportViolation;
  /** The grace period after a request's deadline, in milliseconds. */
  readonly #slackMs: number;
  readonly #waiting = new Set<PendingRequest<RaftNode<Command, Reply, Query, Answer>>>();
  #closed = false;

  /** Starts the periodic check. */
  constructor(world: SimWorld<Command, Reply, Query, Answer>, report: ReportViolation) {
    this.#world = world;
    this.#report = report;
    const { events, heartbeatMs } = world.plan;
    const { everywhere, faults = [] } = scenarioOf(world.plan) ?? {};
    const delays = [
      ...events.map((event) => event.type === "slowNodes" ? event.delayMs : 0),
      ...[everywhere, ...faults].map((fault) => fault?.type === "slowProcess" ? fault.ms : 0),
    ];
    this.#slackMs = 2 * heartbeatMs + 2 * Math.max(0, ...delays);
    this.#checkAll();
  }

  /** Sends a request. Returns none if the node crashes or is removed before it answers. */
  request<A>(request: TimedRequest<RaftNode<Command, Reply, Query, Answer>, A>): Promise<Option<A>> {
    const { node, timeoutMs, what, ask } = request;
    const called = this.#world.clock.now();
    const allowedMs = timeoutMs * (1 + 2 * this.#world.plan.faults.clockDrift) + this.#slackMs;
    const unreceived = this.#hostOf(node)?.frozen ?? false;
    return new Promise((resolve) => {
      const end = (answer: Option<A>): void => {
        this.#waiting.delete(waiting);
        resolve(answer);
      };
      const giveUp = (): void => end(O.none);
      const waiting = { node, what, called, allowedMs, due: called + allowedMs, unreceived, giveUp, overdueChecks: 0 };
      this.#waiting.add(waiting);
      ask().then(
        // A response from a host that has just crashed never reaches the client.
        (answer) => end(this.#hostOf(node) === undefined ? O.none : O.some(answer)),
        (error) => {
          this.#report("Timely Answers", `node ${node.id} throws while handling ${what()}: ${error}`);
          end(O.none);
        },
      );
    });
  }

  /** Stops the periodic check. */
  close(): void {
    this.#closed = true;
  }

  #checkAll(): void {
    for (const request of this.#waiting) this.#check(request);
    if (!this.#closed && !this.#world.failed) this.#world.clock.after(CHECK_INTERVAL_MS, () => this.#checkAll());
  }

  #check(request: PendingRequest<RaftNode<Command, Reply, Query, Answer>>): void {
    const host = this.#hostOf(request.node);
    if (host === undefined) return request.giveUp();
    const now = this.#world.clock.now();
    request.unreceived &&= host.frozen;
    if (request.unreceived) request.due = now + request.allowedMs;
    request.overdueChecks = now < request.due || host.frozen ? 0 : request.overdueChecks + 1;
    if (request.overdueChecks < MAX_OVERDUE_CHECKS) return;
    const ms = Math.round(now - request.called);
    this.#report("Timely Answers", `node ${request.node.id} has not answered ${request.what()} for ${ms} ms`);
    request.giveUp();
  }

  #hostOf(node: RaftNode<Command, Reply, Query, Answer>): { readonly frozen: boolean } | undefined {
    return this.#world.hosts.find(({ raft, gone }) => raft === node && !gone);
  }
}

/** A failed command has a place in the sequence of applied commands, and every replica must have given it the same code. */
function withFailureAsReply<Reply>(result: Either<ProposeError, Reply>): Either<ProposeError, Reply> {
  if (E.isRight(result) || result.left.type !== "Rejected" || result.left.code === undefined) return result;
  return E.right(new FailedCommand(result.left.code) as Reply);
}

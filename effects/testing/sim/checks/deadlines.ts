// Checks that nodes answer every request by its deadline. A paused node cannot answer, so it is given more time, and a
// request to a node that has crashed is given up.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { RaftNode } from "../../../runtime/node/contract/raft_node.ts";
import type { ReportViolation } from "./guarantees.ts";
import { scenarioOf } from "../lasting/scenario.ts";
import type { SimWorld } from "../workload.ts";
import type { Plan } from "../plan/plan.ts";

interface TimedRequest<Node, A> {
  readonly node: Node;
  readonly timeoutMs: number;
  /** Describes the request in failure messages. */
  readonly describe: () => string;
  readonly send: () => Promise<A>;
}

/** The interval between deadline checks. */
const CHECK_INTERVAL_MS = 500;
/** A request fails after this many consecutive checks find it overdue on a node that is not paused. */
const MAX_OVERDUE_CHECKS = 3;

interface PendingRequest<Node> {
  readonly node: Node;
  readonly describe: () => string;
  readonly calledAt: number;
  readonly allowedMs: number;
  due: number;
  /** Whether the node has been paused ever since the request was sent, and so has not received it. */
  isUnreceived: boolean;
  readonly giveUp: () => void;
  overdueChecks: number;
}

export class DeadlineCheck<Command, Reply, Query, Answer> {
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
    this.#slackMs = 2 * world.plan.heartbeatMs + 2 * longestProcessDelayMs(world.plan);
    this.#checkAll();
  }

  /** Sends a request. Returns none if the node crashes or is removed before it answers. */
  request<A>(request: TimedRequest<RaftNode<Command, Reply, Query, Answer>, A>): Promise<Option<A>> {
    const { node, timeoutMs, describe, send } = request;
    const calledAt = this.#world.clock.now();
    const allowedMs = timeoutMs * (1 + 2 * this.#world.plan.faults.clockDrift) + this.#slackMs;
    const isUnreceived = this.#hostOf(node)?.frozen ?? false;
    return new Promise((resolve) => {
      const end = (answer: Option<A>): void => {
        this.#waiting.delete(waiting);
        resolve(answer);
      };
      const giveUp = (): void => end(O.none);
      const waiting = {
        node,
        describe,
        calledAt,
        allowedMs,
        due: calledAt + allowedMs,
        isUnreceived,
        giveUp,
        overdueChecks: 0,
      };
      this.#waiting.add(waiting);
      send().then(
        // A response from a host that has just crashed never reaches the client.
        (answer) => end(this.#hostOf(node) === undefined ? O.none : O.some(answer)),
        (error) => {
          this.#report("Timely Answers", `node ${node.id} throws while handling ${describe()}: ${error}`);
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
    request.isUnreceived &&= host.frozen;
    if (request.isUnreceived) request.due = now + request.allowedMs;
    request.overdueChecks = now < request.due || host.frozen ? 0 : request.overdueChecks + 1;
    if (request.overdueChecks < MAX_OVERDUE_CHECKS) return;
    const ms = Math.round(now - request.calledAt);
    this.#report("Timely Answers", `node ${request.node.id} has not answered ${request.describe()} for ${ms} ms`);
    request.giveUp();
  }

  #hostOf(node: RaftNode<Command, Reply, Query, Answer>): { readonly frozen: boolean } | undefined {
    return this.#world.hosts.find(({ raft, gone }) => raft === node && !gone);
  }
}

/** The longest delay by which any fault of the plan slows a node's process. */
function longestProcessDelayMs(plan: Plan): number {
  const { everywhere, faults = [] } = scenarioOf(plan) ?? {};
  const ofEvents = plan.events.map((event) => event.type === "slowNodes" ? event.delayMs : 0);
  const ofScenario = [everywhere, ...faults].map((fault) => fault?.type === "slowProcess" ? fault.ms : 0);
  return Math.max(0, ...ofEvents, ...ofScenario);
}

// Checks that nodes answer every request by its deadline.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { RaftNode } from "../../../runtime/node/raft_node.ts";
import type { ReportViolation } from "../checks/guarantees.ts";
import type { SimWorld } from "../workload.ts";

/** A request to a node. */
export interface TimedRequest<Node, A> {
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
    const { events, heartbeatMs } = world.plan;
    const delays = events.map((event) => event.type === "slowNodes" ? event.delayMs : 0);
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

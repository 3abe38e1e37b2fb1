// Checks that the healthy nodes serve during the lasting phase (`phase.ts`), while the other nodes keep their faults.
//
// The cluster gets a grace period, the "bound" of `BOUND_TIMEOUTS`, to work around the faults. After it, service is "due":
// every request must succeed in time, leader work must run, and the leader must stay. The check then watches for
// `OBSERVED_TIMEOUTS`, in which the membership must also be changeable.
//
// A faulty leader is the exception, because no node can predict how a fault will develop. If such a leader has served so
// far, it may still be replaced later, and the bound then starts again. If its fault comes and goes, requests may fail
// while it leads, but never for longer than the bound. raftfold's own tests override the protected members with stricter
// rules.
//
// `phase.ts` and `operator.ts` compute the time limits:
// - A request may take two election timeouts. While links carry large commands, or a member joins beside a narrow link,
//   it may take as long as the bound. If all nodes are slow, it also gets the time of six of their slow operations.
// - Leader work may pause for one election timeout, because a step of the wall clock ends a lease. It gets the same
//   extensions as a request.
// - A membership change may take twice the bound, plus three times any slow stage of making, sending or loading a
//   snapshot. The new member then has the bound once more to catch up.
//
// In this phase, all priorities are 0, only one node has faulty links, and there are no Redis clients.
import type { NodeId } from "../../../../core/entry.ts";
import type { ClientContext } from "../clients/simulated_nodes.ts";
import type { SimHost } from "../workload.ts";
import type { InjectedFault } from "./faults.ts";
import { LeaderWork, probesOf } from "./probes.ts";

/** How long after a fault begins the healthy nodes must serve, in election timeouts. */
export const BOUND_TIMEOUTS = 10;

/** Nodes measure each other once a second, so shorter election timeouts do not shorten the bound. */
const MIN_TIMEOUT_MS = 1_000;

/** For how long the service must then last, in election timeouts. */
const OBSERVED_TIMEOUTS = 6;

export const SERVES = "A healthy majority serves";
export const LEADER_STAYS = "A healthy leader stays";

/** The client number of the requests to node 0. Other clients have lower numbers. */
const FIRST_CLIENT = 1_000;

export interface ServiceTerms {
  /** The longest election timeout of any node. */
  readonly electionMs: number;
  /** The time that one request may take. */
  readonly requestMs: number;
  /** The longest permitted pause of the leader work. */
  readonly workPauseMs: number;
  readonly faulty: readonly InjectedFault[];
}

/** A request that has failed, or a pause of the leader work. */
export interface Miss {
  readonly what: string;
  readonly isRequest: boolean;
  /** The node that got the request. */
  readonly node?: NodeId;
  readonly began: number;
  /** When the same thing last succeeded. */
  readonly servedAt: number;
}

/** What follows from a miss after the bound: nothing, that the leader must be replaced, or that the run fails. */
export type MissVerdict = "permit" | "replace" | "fail";

/** The bound in milliseconds. */
export function boundMs(electionMs: number): number {
  return BOUND_TIMEOUTS * Math.max(electionMs, MIN_TIMEOUT_MS);
}

export class ServiceCheck<C, R, Q, A> {
  readonly #context: ClientContext<C, R, Q, A>;
  readonly #terms: ServiceTerms;
  readonly #healthy = new Set<SimHost<C, R, Q, A>>();
  /** When each node's last complete round of requests began. */
  readonly #lastRoundAt = new Map<SimHost<C, R, Q, A>, number>();
  readonly #stopping = new AbortController();
  /** Requests that start at this time or later must succeed. */
  protected dueAt: number;
  #lastMissAt = -Infinity;
  /** The leader and its term when service became due. */
  #settled: { readonly leader: NodeId | null; readonly term: number } = { leader: null, term: 0 };
  /** The faulty leaders for which the bound has started again. */
  readonly #excused = new Set<NodeId>();
  /** The faulty leader that must be gone when service is due again. */
  #leaving: NodeId | null = null;
  readonly #leaderWork: LeaderWork<C, R, Q, A>;
  /** Whether requests are being sent. Idle clients start only when service is due. */
  #isStarted = false;

  /** Call when the faults begin. */
  constructor(context: ClientContext<C, R, Q, A>, terms: ServiceTerms) {
    this.#context = context;
    this.#terms = terms;
    this.#leaderWork = new LeaderWork(context.world, this.#stopping.signal);
    this.dueAt = this.#now + boundMs(terms.electionMs);
  }

  /** Whether the service has lasted long enough, and every node has ended a request of each kind since it was due. */
  get isProven(): boolean {
    return this.#now >= this.dueAt + OBSERVED_TIMEOUTS * this.#terms.electionMs &&
      this.healthy.every((host) => (this.#lastRoundAt.get(host) ?? 0) >= this.dueAt);
  }

  get healthy(): readonly SimHost<C, R, Q, A>[] {
    return [...this.#healthy];
  }

  /** Requires service from `host`. */
  add(host: SimHost<C, R, Q, A>): void {
    this.#healthy.add(host);
    if (this.#isStarted) this.#context.world.watch(this.#sendRequests(host));
  }

  /** Call before a node is removed. */
  remove(host: SimHost<C, R, Q, A>): void {
    this.#healthy.delete(host);
    if (host === this.#context.world.leader) this.removingLeader(host.id);
  }

  /** Removing the leader takes an election, so the bound starts again. */
  protected removingLeader(_leader: NodeId): void {
    this.#restartBound();
  }

  /** Sends requests and checks the nodes until `stop` is called. Idle clients wait until service is due. */
  async run(isIdle: boolean): Promise<void> {
    const { world } = this.#context;
    while (!this.#isOver) {
      if (!this.#isStarted && (!isIdle || this.#now >= this.dueAt)) {
        this.#isStarted = true;
        for (const host of this.#healthy) world.watch(this.#sendRequests(host));
      }
      this.#checkLeader();
      this.checkWork();
      await world.sleep(world.plan.heartbeatMs);
    }
  }

  stop(): void {
    this.#stopping.abort();
  }

  get #now(): number {
    return this.#context.world.clock.now();
  }

  get #isOver(): boolean {
    return this.#stopping.signal.aborted || this.#context.world.failed;
  }

  /** Sends rounds of requests to one node. Reads come first, because a write could hide that an idle cluster is stuck. */
  async #sendRequests(host: SimHost<C, R, Q, A>): Promise<void> {
    const { world } = this.#context;
    const { electionMs, requestMs } = this.#terms;
    const random = world.chance(`lasting client ${host.id}`);
    const node = host.raft;
    if (node === null) return world.fail(SERVES, `the healthy node ${host.id} is not running`);
    const probes = probesOf(this.#context, node, { client: FIRST_CLIENT + host.id, random, timeoutMs: requestMs });
    const servedAt = probes.map(() => this.#now);
    while (true) {
      const roundAt = this.#now;
      for (const [i, [what, send]] of probes.entries()) {
        if (this.#isOver || !this.#healthy.has(host)) return;
        const began = this.#now;
        if (await send()) servedAt[i] = this.#now;
        else if (this.#healthy.has(host)) {
          const node = host.id;
          this.#checkMiss({
            what: `node ${node} did not serve ${what}`,
            isRequest: true,
            node,
            began,
            servedAt: servedAt[i],
          });
        }
        await world.sleep(random.next() * electionMs * 2 / 3);
      }
      this.#lastRoundAt.set(host, roundAt);
    }
  }

  /** Requests leader work on every running node, and checks that it has not paused for too long. */
  protected checkWork(): void {
    if (!this.#isStarted) return;
    const servedAt = this.#leaderWork.poll();
    const began = this.#now - this.#terms.workPauseMs;
    if (servedAt < began) {
      this.#checkMiss({ what: "no node ran leader work", isRequest: false, began, servedAt });
    }
  }

  #checkLeader(): void {
    const { world } = this.#context;
    const term = Math.max(...this.healthy.map(({ node }) => node?.term ?? 0));
    const { leader, term: settledTerm } = this.#settled;
    if (this.#now <= this.dueAt || leader === null) {
      this.#settled = { leader: world.leader?.id ?? null, term };
    } else if (leader === this.#leaving) {
      world.fail(SERVES, `the faulty node ${leader} interrupted the service and was not replaced`);
    } else if (term > settledTerm && this.isMovePlanned()) {
      this.#settled = { leader: world.leader?.id ?? null, term };
    } else if (term > settledTerm && !this.#tryToExcuse(leader)) {
      world.fail(
        LEADER_STAYS,
        `node ${leader} led in term ${settledTerm} when service was due, but term ${term} began`,
      );
    }
  }

  #checkMiss(miss: Miss): void {
    const { began, what } = miss;
    const { world } = this.#context;
    const { electionMs, requestMs } = this.#terms;
    const hadServed = this.#lastMissAt < began - electionMs;
    this.#lastMissAt = this.#now;
    if (began < this.dueAt || this.#isOver) return;
    const { leader } = this.#settled;
    const verdict = this.classify(miss, leader);
    if (verdict === "permit") return;
    if (verdict === "replace" && hadServed && leader !== null && this.#tryToExcuse(leader)) {
      this.#leaving = leader;
      return;
    }
    world.fail(
      SERVES,
      `${what} between ${Math.round(began)} and ${Math.round(this.#now)} ms, although service was due at ` +
        `${Math.round(this.dueAt)} ms and a request may take ${Math.round(requestMs)} ms; the leader was ${leader}`,
    );
  }

  /** Whether a failure after the bound is permitted, requires that `leader` is replaced, or fails the run. */
  protected classify({ began, servedAt }: Miss, leader: NodeId | null): MissVerdict {
    const type = this.#terms.faulty.find(({ node }) => node === leader)?.fault.type;
    if (type !== "flapping" && type !== "loss") return "replace";
    return began - servedAt <= boundMs(this.#terms.electionMs) ? "permit" : "fail";
  }

  /** Whether a leader may still be replaced after the bound. */
  protected mayBeReplaced(leader: NodeId): boolean {
    return this.#terms.faulty.some(({ node, peers }) => node === leader || peers?.includes(leader));
  }

  /** Whether the term that has just begun was asked for. That takes priorities, which the phase resets. */
  protected isMovePlanned(): boolean {
    return false;
  }

  /** Starts the bound again if `leader` may be replaced, and has not had that chance yet. */
  #tryToExcuse(leader: NodeId): boolean {
    if (this.#excused.has(leader) || !this.mayBeReplaced(leader)) return false;
    this.#excused.add(leader);
    this.#restartBound();
    return true;
  }

  #restartBound(): void {
    this.dueAt = this.#now + boundMs(this.#terms.electionMs);
    this.#context.world.tell(`The leader has to be replaced, so service is next due at ${Math.round(this.dueAt)} ms.`);
  }
}

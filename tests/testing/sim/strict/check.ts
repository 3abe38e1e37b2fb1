// The availability guarantee as docs/guides/leadership.md states it. Each allowance below is one of its exceptions.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { RaftNode } from "../../../../effects/runtime/node/contract/raft_node.ts";
import type { ClientContext } from "../../../../effects/testing/sim/clients/simulated_nodes.ts";
import type { InjectedFault } from "../../../../effects/testing/sim/lasting/faults.ts";
import { REQUEST_TIMEOUTS } from "../../../../effects/testing/sim/lasting/phase.ts";
import {
  boundMs,
  type Miss,
  type MissVerdict,
  ServiceCheck,
  type ServiceTerms,
} from "../../../../effects/testing/sim/lasting/service.ts";
import type { StrictScenario } from "./scenario.ts";

export const JOB_FINISHES = "A job finishes";

/** For how long the job must run without an abort, in election timeouts. */
const JOB_TIMEOUTS = 5;

/** The longest round trip at which a lease never lapses, in election timeouts: a fifth of the shortest promise. */
const LEASE_ROUND_TRIP = 0.16;

export class StrictCheck<C, R, Q, A> extends ServiceCheck<C, R, Q, A> {
  /** The node with the highest priority. */
  preferred: NodeId | null = null;
  /** Set while the run must continue for another check. */
  isWaiting = false;
  readonly #world: ClientContext<C, R, Q, A>["world"];
  readonly #terms: ServiceTerms;
  readonly #scenario: StrictScenario;
  /** When each node's current attempt at the job began, or Infinity if it has none. */
  readonly #attempts = new Map<RaftNode<C, R, Q, A>, number>();
  #finishedAt = 0;
  #hasMoved = false;
  /** Whether the preferred node began a term before service was due, and no healthy node has heard of it yet. */
  #isTermPending = false;

  constructor(context: ClientContext<C, R, Q, A>, lenient: ServiceTerms, scenario: StrictScenario) {
    const terms = strictTerms(lenient, scenario);
    super(context, terms);
    [this.#world, this.#terms, this.#scenario] = [context.world, terms, scenario];
  }

  override get isProven(): boolean {
    return super.isProven && !this.isWaiting && this.#world.clock.now() >= this.dueAt + this.#scenario.watchMs &&
      (!this.#mustFinishJob || this.#finishedAt >= this.dueAt);
  }

  /** No leader can keep a lease if all round trips are too long for one. */
  get #mustFinishJob(): boolean {
    return this.#scenario.hasJob && sharedRoundTripMs(this.#scenario) < LEASE_ROUND_TRIP * this.#terms.electionMs;
  }

  protected override checkWork(): void {
    const { term = 0 } = this.#preferredNode ?? {};
    this.#isTermPending = (this.#isTermPending || this.#world.clock.now() <= this.dueAt) && term > this.#healthyTerm;
    if (!this.#scenario.hasJob) return;
    super.checkWork();
    const [world, { electionMs }] = [this.#world, this.#terms];
    const [now, jobMs] = [world.clock.now(), JOB_TIMEOUTS * electionMs];
    for (const { frozen, raft } of world.hosts) {
      if (raft === null || frozen) continue;
      if (!this.#attempts.has(raft)) world.watch(this.#runJob(raft));
      if (now - this.#attempts.get(raft)! >= jobMs) this.#finishedAt = now;
    }
    const since = Math.max(this.dueAt, this.#finishedAt);
    if (!this.#mustFinishJob || now - since <= boundMs(electionMs) + jobMs) return;
    const span = `between ${Math.round(since)} and ${Math.round(now)} ms`;
    world.fail(JOB_FINISHES, `no run lasted ${jobMs} ms ${span}; the leader was ${world.leader?.id}`);
  }

  async #runJob(node: RaftNode<C, R, Q, A>): Promise<void> {
    const job = (signal: AbortSignal): Promise<unknown> => {
      this.#attempts.set(node, this.#world.clock.now());
      return new Promise((end) => signal.addEventListener("abort", () => end(this.#attempts.set(node, Infinity))));
    };
    this.#attempts.set(node, Infinity);
    while (E.isRight(await node.whileLeader(job))) await this.#world.sleep(1);
  }

  protected override classify(miss: Miss, leader: NodeId | null): MissVerdict {
    const injected = this.#terms.faulty.find(({ node, peers }) => node === leader || peers?.includes(leader ?? 0));
    return injected !== undefined && this.#explains(injected, miss, leader) ? "permit" : "replace";
  }

  /** Whether a fault of the leader, or of one of its links, makes a failure one of the exceptions. */
  #explains({ fault, since }: InjectedFault, { began, isRequest, servedAt }: Miss, leader: NodeId | null): boolean {
    const { electionMs } = this.#terms;
    const isBrief = began - servedAt <= boundMs(electionMs);
    if (fault.type === "flapping") {
      // Only what overlaps a spell may fail.
      const [periodMs, tookMs] = [fault.downMs + fault.upMs, this.#world.clock.now() - began];
      const phaseMs = (began - since) % periodMs;
      return isBrief && (phaseMs < fault.downMs || phaseMs + tookMs > periodMs);
    }
    // The highest priority keeps a slow leader until its work has been aborted three times. The job must still finish.
    if (leader === this.preferred && (isRequest || isBrief)) return true;
    // The request itself may have been lost.
    if (fault.type === "loss") return isRequest && isBrief;
    // Everything on a link waits behind a large command.
    const isLarge = this.#scenario.largeBytes > 0 || this.#scenario.operation.type === "join";
    return fault.type === "bandwidth" && isLarge && isBrief;
  }

  /** The preferred node may take over once, so a faulty one must not return after it has been replaced. */
  protected override isMovePlanned(): boolean {
    const { role, term = 0 } = this.#preferredNode ?? {};
    if (this.#hasMoved || (role !== "candidate" && role !== "leader") || term < this.#healthyTerm) return false;
    return this.#hasMoved = true;
  }

  /** A transfer to a node with a slow disk deposes the leader only when that node has stored its new term. */
  protected override mayBeReplaced(leader: NodeId): boolean {
    return this.#isTermPending || super.mayBeReplaced(leader);
  }

  get #preferredNode(): Node | null | undefined {
    return this.#world.hosts.find(({ id }) => id === this.preferred)?.node;
  }

  get #healthyTerm(): number {
    return Math.max(...this.healthy.map(({ node }) => node?.term ?? 0));
  }
}

/** Only slowness that every node shares extends a limit, and only by the time that it accounts for. */
function strictTerms(terms: ServiceTerms, { everywhere, largeBytes }: StrictScenario): ServiceTerms {
  if (everywhere !== undefined && everywhere.type !== "bandwidth") return terms;
  // A request and its entry each cross a link, behind one large command there and one on the way back.
  const slowMs = everywhere === undefined ? 0 : 4 * largeBytes / everywhere.bytesPerMs;
  return { ...terms, requestMs: REQUEST_TIMEOUTS * terms.electionMs + slowMs, workPauseMs: terms.electionMs + slowMs };
}

/** The longest round trip that slowness of all nodes can cause. */
function sharedRoundTripMs({ everywhere, largeBytes }: StrictScenario): number {
  if (everywhere?.type === "bandwidth") return 2 * largeBytes / everywhere.bytesPerMs;
  return everywhere?.type === "latency" || everywhere?.type === "slowProcess" ? 2.2 * everywhere.ms : 0;
}

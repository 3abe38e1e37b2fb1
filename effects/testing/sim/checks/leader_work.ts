// Runs `whileLeader` on every node, and checks that the work runs on one node at a time, with growing fences, only after
// the node has applied the log, and again after healing.
import * as E from "fp-ts/lib/Either.js";
import type { RaftNode } from "../../../runtime/node/contract/raft_node.ts";
import { MAX_LEASE_DRIFT } from "../plan/make_plan.ts";
import type { SimHost, SimWorld } from "../workload.ts";
import { eventually } from "./eventually.ts";

export class LeaderWork<C, R, Q, A> {
  readonly #world: SimWorld<C, R, Q, A>;
  readonly #enrolled = new WeakSet<RaftNode<C, R, Q, A>>();
  /** The nodes whose work has started and is not aborted. */
  readonly #active = new Set<RaftNode<C, R, Q, A>>();
  #latestFence = 0;

  constructor(world: SimWorld<C, R, Q, A>) {
    this.#world = world;
  }

  /** Requests leader work on every running node that has not done so yet. */
  enroll(): void {
    for (const host of this.#world.hosts) {
      if (host.raft === null || this.#enrolled.has(host.raft)) continue;
      this.#enrolled.add(host.raft);
      this.#world.watch(this.#work(host, host.raft));
    }
  }

  /** Call after healing. */
  async checkLiveness(): Promise<void> {
    const isLive = await eventually(this.#world, () => {
      this.enroll();
      return this.#workers().length === 1;
    });
    if (!isLive) this.#fail(`whileLeader runs on ${this.#workers().length} nodes after healing`);
  }

  async #work(host: SimHost<C, R, Q, A>, node: RaftNode<C, R, Q, A>): Promise<void> {
    const work = async (signal: AbortSignal, fence: number): Promise<void> => {
      if (signal.aborted || host.raft !== node) return;
      this.#checkStart(host, fence);
      this.#active.add(node);
      // The work lasts until it is aborted.
      await new Promise((resolve) => signal.addEventListener("abort", () => resolve(this.#active.delete(node))));
    };
    while (host.raft === node && E.isRight(await node.whileLeader(work))) await this.#world.sleep(1);
  }

  #checkStart({ id, node }: SimHost<C, R, Q, A>, fence: number): void {
    this.#world.tell(`Node ${id} starts leader work with fence ${fence}.`);
    if (node !== null && node.log.termAt(node.applied) !== node.term) {
      this.#fail(`node ${id} starts work before applying an entry of its term ${node.term}`);
    }
    // Leases assume a bounded clock drift.
    if (this.#world.plan.faults.clockDrift > MAX_LEASE_DRIFT) return;
    if (fence < this.#latestFence) {
      this.#fail(`node ${id} gets fence ${fence} after fence ${this.#latestFence} was issued`);
    }
    this.#latestFence = fence;
    // A paused or slow process cannot abort on time; only the fence protects against it.
    const other = this.#workers().find(({ delayed }) => delayed !== true);
    if (other !== undefined) this.#fail(`node ${id} starts work while the signal of node ${other.id} is not aborted`);
  }

  #workers(): readonly SimHost<C, R, Q, A>[] {
    return this.#world.hosts.filter(({ raft }) => raft !== null && this.#active.has(raft));
  }

  #fail(message: string): void {
    this.#world.fail("Leader Work", message);
  }
}

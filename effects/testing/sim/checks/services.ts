// Checks the services that a node runs besides requests: leader work, watches and log time.
import * as E from "fp-ts/lib/Either.js";
import type { RaftNode, WatchEvent } from "../../../runtime/node/contract/raft_node.ts";
import { MAX_LEASE_DRIFT } from "../plan/make_plan.ts";
import type { SimHost, SimWorld } from "../workload.ts";
import { eventually } from "./eventually.ts";
import { checkExpiry, checkNotAhead } from "./log_time.ts";
import type { Sequence } from "./sequence.ts";
import { untagCommand } from "./tagged_command.ts";

/** Starts the safety checks and returns the liveness phase, which runs after healing and after the last write. */
export function monitorServices<C, R, Q, A>(world: SimWorld<C, R, Q, A>, sequence: Sequence<C>): () => Promise<void> {
  const leaderWork = new LeaderWork(world);
  const watcher = new Watcher(world, sequence);
  // Leader work renews the lease constantly, which would hide bugs of idle leaders, so half of the runs start it late.
  const worksDuringFaults = world.chance("leader work").next() < 0.5;
  const poll = async (): Promise<void> => {
    while (!world.failed) {
      if (worksDuringFaults) leaderWork.enroll();
      checkNotAhead(world);
      await world.sleep(world.plan.electionMs / 2);
    }
  };
  world.watch(poll());
  world.watch(watcher.run());
  return async () => {
    await checkExpiry(world);
    await Promise.all([leaderWork.checkLiveness(), watcher.checkLiveness()]);
  };
}

// ---- Leader work ----
// Runs `whileLeader` on every node and checks that the work is exclusive, fenced, up to date and live.

class LeaderWork<C, R, Q, A> {
  readonly #world: SimWorld<C, R, Q, A>;
  readonly #enrolled = new WeakSet<RaftNode<C, R, Q, A>>();
  /** The nodes whose work has started and is not aborted. */
  readonly #active = new Set<RaftNode<C, R, Q, A>>();
  #fence = 0;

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
    if (fence < this.#fence) this.#fail(`node ${id} gets fence ${fence} after fence ${this.#fence} was issued`);
    this.#fence = fence;
    // A paused or slow process cannot abort on time; only the fence protects against it.
    const other = this.#workers().find(({ delayed }) => delayed !== true);
    if (other !== undefined) this.#fail(`node ${id} starts work while the signal of node ${other.id} is not aborted`);
  }

  #workers(): readonly SimHost<C, R, Q, A>[] {
    return this.#world.hosts.filter(({ raft }) => raft !== null && this.#active.has(raft));
  }

  #fail(sentence: string): void {
    this.#world.fail("Leader Work", sentence);
  }
}

// ---- Watchers ----
// A client that follows the log with `watch`, resumes on other nodes, and checks that it misses no command without a gap event.

/** The longest time spent watching one node during the fault phase, in election timeouts. */
const MAX_STAY_TIMEOUTS = 20;

class Watcher<C, R, Q, A> {
  readonly #world: SimWorld<C, R, Q, A>;
  readonly #sequence: Sequence<C>;
  /** The log index of the last event. */
  #index = 0;
  /** The number of commands delivered or covered by a gap. */
  #count = 0;
  #node = 0;

  constructor(world: SimWorld<C, R, Q, A>, sequence: Sequence<C>) {
    this.#world = world;
    this.#sequence = sequence;
  }

  /** Watches one random node after another for the rest of the run. */
  async run(): Promise<void> {
    const world = this.#world;
    const { clock, plan } = world;
    const random = world.chance("watcher");
    while (!world.failed) {
      await world.sleep(plan.heartbeatMs);
      const hosts = world.hosts.filter(({ frozen, raft }) => raft !== null && !frozen);
      const node = hosts[Math.floor(random.next() * hosts.length)]?.raft ?? null;
      if (node === null) continue;
      const leave = new AbortController();
      // After healing the watcher stays, because moving would hide a watch that has gone silent.
      clock.after(random.next() * MAX_STAY_TIMEOUTS * plan.electionMs, () => clock.now() < plan.ms && leave.abort());
      this.#node = node.id;
      for await (const event of node.watch({ after: this.#index, snapshot: false, signal: leave.signal })) {
        this.#check(event);
      }
    }
  }

  /** Call after the last write. */
  async checkLiveness(): Promise<void> {
    const { commands } = this.#sequence;
    if (await eventually(this.#world, () => this.#count === commands.length)) return;
    this.#fail(`is silent after ${this.#count} of ${commands.length} commands`);
  }

  #check(event: WatchEvent<C, R>): void {
    if (event.index <= this.#index) this.#fail(`delivers ${event.type} at index ${event.index} after ${this.#index}`);
    this.#index = event.index;
    if (event.type === "Missed") this.#count = this.#sequence.countAt(event.index);
    if (event.type !== "Applied") return;
    const expected = this.#sequence.commands.at(this.#count++);
    const { operation } = untagCommand(event.command);
    if (operation === expected?.operation && event.time === expected.time) return;
    this.#fail(
      `delivers operation ${operation} at time ${event.time}, expected ${expected?.operation} at ${expected?.time}`,
    );
  }

  #fail(what: string): void {
    this.#world.fail("Complete Watches", `a watch on node ${this.#node} ${what}`);
  }
}

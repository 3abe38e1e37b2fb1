// Stores with a job on simulated connections. It records every run of the job, and checks the runs afterwards.
import { assert, assertEquals } from "@std/assert";
import type { NodeId } from "../../../../core/entry.ts";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import type { RaftNode } from "../../../../effects/runtime/node/contract/raft_node.ts";
import type { LeaseOptions } from "../../../../effects/runtime/node/contract/settings.ts";
import { type Random, seededRandom } from "../../../../effects/base/random/random.ts";
import type { MemberOptions, ReplicatedStore } from "../../../../effects/embedded/mod.ts";
import type { Storage } from "../../../../effects/runtime/storage/storage.ts";
import { type Build, CURRENT_BUILD } from "./build.ts";
import { addressOf, Wires } from "./wires.ts";

/** Few ticks per timeout keep a seed cheap. */
export const ELECTION_MS = 500;
export const PROMISE_MS = 400;
export const MAX_LATENCY_MS = 4;

/** The number of committed actions of each run. */
type Counts = Readonly<Record<number, number>>;
type Store = ReplicatedStore<Counts, number>;

export interface Setup extends LeaseOptions, Pick<MemberOptions, "fastFailover" | "leaseReads"> {
  readonly build?: Build;
}

interface Run {
  readonly id: NodeId;
  readonly fence: number;
  readonly from: number;
  to: number;
  /** The state when the run started. */
  readonly found: Counts;
}

/** A reset between one node and some of its peers. */
export interface Reset {
  readonly peers: readonly NodeId[];
  /** Which connections of the node break. */
  readonly direction: "outbound" | "inbound" | "both";
  readonly seenBy: "node" | "peers" | "both" | "nobody";
  /** The time until every end has closed and can reconnect. */
  readonly ms: number;
  /** How new connections fail meanwhile. Default: they are refused. */
  readonly code?: string;
}

export class JobCluster implements AsyncDisposable {
  readonly clock = new SimulatedClock();
  readonly ids: readonly NodeId[];
  readonly runs: Run[] = [];
  readonly logged: string[] = [];
  readonly #wires: Wires;
  readonly #stores = new Map<NodeId, Store>();
  readonly #storages: readonly Storage[];
  /** The resets that have ended promises to node `id` without its knowledge. */
  readonly #unseen: { readonly id: NodeId; readonly at: number }[] = [];
  #acknowledged = 0;
  #staleReads = 0;

  constructor(readonly setups: readonly Setup[], readonly random: Random = seededRandom(1)) {
    this.ids = setups.map((_, i) => i + 1);
    this.#wires = new Wires(this.clock, () => MAX_LATENCY_MS * (0.1 + 0.9 * random.next()));
    this.#storages = setups.map(({ build = CURRENT_BUILD }) => build.memoryStorage());
  }

  /** The node of the latest run. */
  get runner(): NodeId {
    return this.runs[this.runs.length - 1].id;
  }

  get followers(): readonly NodeId[] {
    return this.ids.filter((id) => id !== this.runner);
  }

  hasShortLease(id: NodeId): boolean {
    return this.endsShortPromises(id) && this.setups[id - 1].leaseEndsOnDisconnect === true &&
      !this.setups[id - 1].leaseReads;
  }

  endsShortPromises(id: NodeId): boolean {
    return this.setups[id - 1].fastFailover ?? true;
  }

  async start(ids: readonly NodeId[] = this.ids): Promise<this> {
    await this.clock.waitFor(Promise.all(ids.map((id) => this.#start(id))));
    return this;
  }

  /** Waits until all nodes are connected, the job runs, and every promise from before has run out. */
  async settle(): Promise<this> {
    const deadline = this.clock.now() + 10 * ELECTION_MS;
    for (let calmMs = 0; calmMs <= ELECTION_MS; calmMs += 100) {
      const run = this.runs.at(-1);
      await this.clock.advance(100);
      if (run?.to === Infinity && run === this.runs.at(-1) && this.#wires.isComplete(this.ids)) continue;
      assert(this.clock.now() < deadline, "the job does not run steadily within ten election timeouts");
      calmMs = -100;
    }
    return this;
  }

  /** Closes a node's connections without a transfer, which is all that its peers see of a killed process. */
  async kill(id: NodeId): Promise<void> {
    const store = this.#stores.get(id)!;
    this.#stores.delete(id);
    const node = store.node as unknown as RaftNode<never, never, never, never>;
    await this.clock.waitFor(node.close({ transferLeadership: false }).then(() => store.close()));
  }

  reset(id: NodeId, { code, direction, ms, peers, seenBy }: Reset): void {
    for (const peer of peers) {
      const seeing: readonly NodeId[] = { node: [id], peers: [peer], both: [id, peer], nobody: [] }[seenBy];
      const reset = (from: NodeId, to: NodeId): void => {
        if (seeing.includes(to) && !seeing.includes(from)) this.#unseen.push({ id: from, at: this.clock.now() });
        this.#wires.reset(from, to, seeing, ms, code);
      };
      if (direction !== "inbound") reset(id, peer);
      if (direction !== "outbound") reset(peer, id);
    }
  }

  /** The time from the start of `fault` until a new run starts. */
  async timeMove(fault: () => unknown): Promise<number> {
    const began = this.clock.now();
    const count = this.runs.length;
    await fault();
    assert(await this.clock.runUntil(() => this.runs.length > count, 10 * ELECTION_MS), "the job does not move");
    return this.runs[count].from - began;
  }

  /** The time that a write at node `id` takes, outside any run. */
  async timeWrite(id: NodeId): Promise<number> {
    const began = this.clock.now();
    await this.#stores.get(id)!.dispatch(-1);
    return this.clock.now() - began;
  }

  /** Checks all runs so far. Returns the length of each overlap that an injected reset excuses. */
  async check(): Promise<readonly number[]> {
    const final = await this.clock.waitFor(this.#stores.get(this.runner)!.read());
    assertEquals(this.#staleReads, 0, "a read missed an acknowledged action");
    assert(final[this.runs.length - 1] > 0, "the latest run has committed nothing");
    const overlaps: number[] = [];
    for (const [i, old] of this.runs.slice(0, -1).entries()) {
      const next = this.runs[i + 1];
      assert(
        next.id === old.id ? next.fence >= old.fence : next.fence > old.fence,
        `the fence did not rise after run ${i}`,
      );
      assertEquals(final[i], next.found[i], `run ${i} committed an action after the next run had started`);
      if (old.to <= next.from) continue;
      const isExcused = this.hasShortLease(old.id) &&
        this.#unseen.some(({ at, id }) => id === old.id && at <= next.from && old.to <= at + PROMISE_MS);
      assert(isExcused, `run ${i} on node ${old.id} overlaps the next run by ${old.to - next.from} ms`);
      overlaps.push(old.to - next.from);
    }
    return overlaps;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const id of [...this.#stores.keys()]) await this.kill(id);
  }

  async #start(id: NodeId): Promise<void> {
    const { build = CURRENT_BUILD, ...setup } = this.setups[id - 1];
    const options: MemberOptions = {
      ...setup,
      id,
      cluster: this.ids.map(addressOf),
      clock: this.clock,
      electionMs: ELECTION_MS,
      logger: { log: (_level, message) => void this.logged.push(message) },
      random: seededRandom(Math.floor(this.random.next() * 2 ** 31)),
      storage: this.#storages[id - 1],
      transport: this.#wires.transport(id, build),
    };
    const count = (counts: Counts, run: number): Counts => ({ ...counts, [run]: (counts[run] ?? 0) + 1 });
    this.#stores.set(id, await build.replicate(options, count, {}, (...run) => this.#run(id, ...run)));
  }

  async #run(id: NodeId, signal: AbortSignal, fence: number, store: Store): Promise<void> {
    const run: Run = { id, fence, from: this.clock.now(), to: Infinity, found: store.state };
    const number = this.runs.push(run) - 1;
    signal.addEventListener("abort", () => run.to = this.clock.now());
    // Requests are not awaited, so that a run which has been replaced keeps making them. They may fail.
    while (!signal.aborted) {
      const expected = this.#acknowledged;
      store.read().then((counts) => this.#staleReads += Number(totalOf(counts) < expected), () => {});
      store.dispatch(number).then(() => this.#acknowledged++, () => {});
      await wait(PROMISE_MS * this.random.next(), this.clock, signal);
    }
  }
}

function totalOf(counts: Counts): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

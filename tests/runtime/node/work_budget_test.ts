// Budgets for the work of three nodes with default settings. They run the TCP protocol and the file storage in simulated
// time, so the counts do not depend on the machine. docs/maintainers/counted-work.md lists them.
//
// The socket writes of an idle second:
// - 20: heartbeats, with the leader's probes and lease renewals. Needed for keeping followers from starting an
//   election.
// - 20: heartbeat responses, with the followers' probes of the leader. Needed for the leader's quorum check and lease.
// - 2: the followers' probes of each other. Needed for log time, free disk space, and `status` on a follower.
// - 6: probe responses, which also serve as keepalives. Needed for the same, and detecting half-open connections.
// - 2: digests, exchanged every five seconds. Needed for comparing the replicas (docs/reference/integrity.md).
//
// Under `strace`, the three processes make about 410 system calls in an idle second.
//
// V8's precise coverage counts 17,900 function calls in an idle second of three `replicate` nodes, over 20 seconds. The
// count includes getters and callbacks. The wire format and the transport make 6,400 of the calls, and the reducer
// 2,400.
//
// Components check their own state on every turn or tick instead of waiting for a notification, so a missed
// notification cannot leave a request hanging.
//
// The system calls of a single write:
// - 8: `sendto` and `recvfrom` of two appends and two responses. Needed for replication; the commit index travels with
//   the next append.
// - 4: `epoll_wait` for those messages. Needed for replication.
// - 6: `pwrite64` and `fdatasync` of the log on each node. Needed for durability.
// - 3: `pwrite64` of each node's sync point. Needed for telling a corrupt last record from a torn write.
// - 18: six for each fsync, with which Deno runs it on a second thread. Needed for heartbeats and leadership transfer
//   while a disk is slow.
//
// A batch needs the same 39 calls as a single write.
import { assertEquals, assertLessOrEqual } from "@std/assert";
import { type Clock, wait } from "../../../effects/base/clock/clock.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import type { NodeSettings } from "../../../effects/runtime/node/contract/settings.ts";
import { startNode } from "../../../effects/runtime/start_node.ts";
import { replicate, type ReplicatedStore } from "../../../effects/embedded/mod.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import type { Storage } from "../../../effects/runtime/storage/storage.ts";
import type { Transport } from "../../../effects/runtime/transport/transport.ts";
import { right } from "../../support/either.ts";
import { pipeWorld } from "../transport/pipes.ts";
import type { CounterNode } from "./cluster.ts";
import { Counter } from "./counter.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const IDS = [1, 2, 3];

type Options = Pick<
  NodeSettings<never, never, never, never>,
  "clock" | "cluster" | "id" | "random" | "storage" | "transport"
>;

const NO_WORK = {
  /** Log entries, counted once. */
  entries: 0,
  /** Raft messages. */
  messages: 0,
  /** Requests outside the Raft protocol, such as probes. Each also has a response. */
  requests: 0,
  socketWrites: 0,
  fileWrites: 0,
  fsyncs: 0,
  statfs: 0,
  /** Timers that were set, whether or not they fired. */
  timers: 0,
  turns: 0,
};

type Work = typeof NO_WORK;

const IDLE = { messages: 40, requests: 7.2, socketWrites: 50, statfs: 0.6, timers: 40, turns: 70 };
const WRITE = { entries: 1, messages: 8, socketWrites: 4, fileWrites: 6, fsyncs: 3, turns: 8 };
const TURN = { entries: 1, messages: 8, requests: 0.7, socketWrites: 7.4, fileWrites: 6, fsyncs: 3, turns: 14.5 };
const FOLLOWER_READ = { requests: 1, socketWrites: 2, timers: 1, turns: 1 };

/** A cluster that counts its work. */
class CountingCluster<Member extends Pick<CounterNode, "close">> {
  readonly #nodeOf: (member: Member) => Pick<CounterNode, "status">;
  readonly #world = pipeWorld();
  readonly #work = { ...NO_WORK };
  readonly clock = this.#world.clock;
  /** The leader comes first. */
  nodes: readonly Member[] = [];
  /** The calls of `Clock.soon`. */
  immediates = 0;

  constructor(nodeOf: (member: Member) => Pick<CounterNode, "status">) {
    this.#nodeOf = nodeOf;
  }

  async start(
    start: (options: Options) => Promise<Member>,
    write: (member: Member) => Promise<unknown>,
  ): Promise<this> {
    const cluster = new Map(IDS.map((id) => [id, `node-${id}:1`]));
    const nodes = await this.clock.waitFor(Promise.all(IDS.map((id) => {
      const components = { clock: this.#clock(), storage: this.#storage(id), transport: this.#transport(id) };
      return start({ id, cluster, random: seededRandom(id), ...components });
    })));
    await this.clock.waitFor(write(nodes[0]));
    await this.clock.advance(3_000);
    const leads = (member: Member): number => Number(this.#nodeOf(member).status().role === "leader");
    this.nodes = nodes.toSorted((a, b) => leads(b) - leads(a));
    return this;
  }

  /** The mean work of `times` calls of `action`, rounded to a tenth. */
  async workOf(times: number, action: () => Promise<unknown>): Promise<Work> {
    const before = this.#total();
    await this.clock.waitFor((async () => {
      for (let i = 0; i < times; i++) await action();
    })());
    const work = this.#total();
    for (const name of Object.keys(work) as (keyof Work)[]) {
      work[name] = Math.round(10 * (work[name] - before[name]) / times) / 10;
    }
    return work;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.clock.waitFor(Promise.all(this.nodes.map((node) => node.close({ transferLeadership: false }))));
  }

  #total(): Work {
    return {
      ...this.#work,
      socketWrites: this.#world.network.pipes.reduce((sum, pipe) => sum + pipe.totalWrites, 0),
      entries: this.#nodeOf(this.nodes[0]).status().last,
      turns: this.nodes.reduce((sum, node) => sum + this.#nodeOf(node).status().counters.turns, 0),
    };
  }

  #clock(): Clock {
    const { clock } = this;
    const after: Clock["after"] = (ms, callback) => {
      this.#work.timers++;
      return clock.after(ms, callback);
    };
    const soon: Clock["soon"] = (callback) => {
      this.immediates++;
      clock.soon(callback);
    };
    return { now: () => clock.now(), date: () => clock.date(), soon, after };
  }

  #storage(id: number): Storage {
    const disk = memoryDisk({
      onOperation: ({ type }) => void (type === "write" && this.#work.fileWrites++),
      onSync: () => {
        this.#work.fsyncs++;
        return wait(0.3 + id / 1_000, this.clock);
      },
    });
    const space = () => {
      this.#work.statfs++;
      return { freeBytes: 50e9, totalBytes: 100e9 };
    };
    return fileStorage("data", { disk: { ...disk, space }, clock: this.clock });
  }

  #transport(id: number): Transport {
    return {
      open: async (local, handler) => {
        return await this.#world.transport(id).open(local, {
          admit: (peer) => handler.admit(peer),
          receive: (from, messages, violation) => {
            this.#work.messages += messages.length;
            handler.receive(from, messages, violation);
          },
          request: (from, payload) => {
            this.#work.requests++;
            return handler.request(from, payload);
          },
          offerSnapshot: (from, message, size) => handler.offerSnapshot(from, message, size),
          snapshotReceived: (from, message) => handler.snapshotReceived(from, message),
          unreachable: (peer) => handler.unreachable(peer),
        });
      },
    };
  }
}

function started(): Promise<CountingCluster<CounterNode>> {
  return new CountingCluster<CounterNode>((node) => node).start(
    (options) => startNode({ ...options, stateMachine: new Counter() }),
    async (node) => right(await node.propose(1)),
  );
}

/** Work that is not in `budget` must not occur. */
function assertWithin(work: Work, budget: Partial<Work>): void {
  const limits = { ...NO_WORK, ...budget };
  const exceeded = (Object.keys(work) as (keyof Work)[]).filter((name) => work[name] > limits[name]);
  assertEquals(exceeded, [], `${JSON.stringify(work)} exceeds the budget ${JSON.stringify(budget)}`);
}

describe("three nodes stay within their budget", LANDING, () => {
  it("for an idle second", async () => {
    await using cluster = await started();
    assertWithin(await cluster.workOf(5, () => wait(1_000, cluster.clock)), IDLE);
  });

  it("for idle ticks, which schedule no second turn", async () => {
    await using cluster = await started();
    cluster.immediates = 0;
    const { requests } = await cluster.workOf(5, () => wait(1_000, cluster.clock));
    // One flushes each request, and one its response.
    assertLessOrEqual(cluster.immediates, 5 * 2 * requests);
  });

  it("for an idle second with a leader's job", async () => {
    await using cluster = await started();
    const job = (signal: AbortSignal) => wait(60_000, cluster.clock, signal);
    for (const node of cluster.nodes) void node.whileLeader(job);
    await cluster.clock.advance(1_050);
    assertWithin(await cluster.workOf(5, () => wait(1_000, cluster.clock)), { ...IDLE, messages: 80, timers: 50 });
  });

  it("for each write of a single caller", async () => {
    await using cluster = await started();
    assertWithin(await cluster.workOf(50, async () => right(await cluster.nodes[0].propose(1))), WRITE);
  });

  it("for a read on a follower", async () => {
    await using cluster = await started();
    assertWithin(await cluster.workOf(50, async () => right(await cluster.nodes[1].read(null))), FOLLOWER_READ);
  });

  it("for a batch of 64 writes", async () => {
    await using cluster = await started();
    const write = async () => right(await cluster.nodes[0].propose(1));
    assertWithin(await cluster.workOf(50, () => Promise.all(Array.from({ length: 64 }, write))), {
      ...WRITE,
      entries: 64,
    });
  });

  for (const callers of [1, 21]) {
    it(`for a batch of \`dispatch\`, of ${callers} from every process in turn`, LANDING, async () => {
      await using cluster = await new CountingCluster<ReplicatedStore<number, number>>(({ node }) => node).start(
        (options) => replicate(options, (sum: number, by: number) => sum + by, 0),
        (store) => store.dispatch(1),
      );
      let isDone = false;
      const load = cluster.nodes.flatMap((store) =>
        Array.from({ length: callers }, async () => {
          while (!isDone) await store.dispatch(1);
        })
      );
      await cluster.clock.advance(20);
      const [leader] = cluster.nodes;
      let target = leader.state;
      const nextBatch = () => (target += callers,
        new Promise<void>((resolve) => {
          const unsubscribe = leader.subscribe((sum) => sum >= target && (unsubscribe(), resolve()));
        }));
      const work = await cluster.workOf(60, nextBatch);
      isDone = true;
      await cluster.clock.waitFor(Promise.all(load));
      // Each `dispatch` has a timeout. A tick may fall among the batches, and then each node measures its volume.
      assertWithin(work, { ...TURN, timers: 6 + callers, statfs: 0.1 });
    });
  }
});

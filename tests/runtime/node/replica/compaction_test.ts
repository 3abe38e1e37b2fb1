/** Log compaction keeps the log bounded across restarts, slow transfers and snapshot failures. */
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Batch, StateMachine, SystemRecord } from "../../../../effects/machine/state_machine.ts";
import { right } from "../../../support/either.ts";
import { Cluster, type CounterNode, withCluster } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";

const LIMITS = { compaction: { bytes: 200, entries: 1_000_000, keep: 2 } }; // a command has two bytes

/** The persistent state of a durable state machine. */
interface Stored {
  index: number;
  readonly records: Map<string, SystemRecord>;
}

/** A durable counter that resumes from `stored`. */
function durableCounter(stored: Stored): StateMachine<number, number, null, number> {
  const counter = new Counter();
  return Object.assign(counter, {
    apply: ({ commands, index, records }: Batch<number, number>) => {
      const replies = commands.map((by) => counter.value += by);
      for (const record of records(replies)) stored.records.set(record.key, record);
      stored.index = index;
      return replies;
    },
    durability: {
      index: stored.index,
      records: [...stored.records.values()],
      durable: () => stored.index,
      sync: () => Promise.resolve(stored.index),
    },
  });
}

async function write(cluster: Cluster, node: CounterNode, times: number): Promise<void> {
  const replies = await cluster.waitFor(Promise.all(Array.from({ length: times }, () => node.propose(1))));
  assertEquals(replies.filter(E.isLeft), []);
}

function lengthOfLog(node: CounterNode): number {
  const { first, last } = node.status();
  return last - first + 1;
}

Deno.test("the byte limit counts entries from before a restart", async () => {
  const cluster = new Cluster(1);
  const lengths: number[] = [];
  const stored: Stored = { index: 0, records: new Map() };
  for (let life = 0; life < 10; life++) {
    const node = await cluster.start(1, { ...LIMITS, stateMachine: durableCounter(stored) });
    await cluster.leader();
    for (let i = 0; i < 6; i++) await write(cluster, node, 10);
    lengths.push(lengthOfLog(node));
    await cluster.stop(1);
  }
  assert(Math.max(...lengths) < 200, `${lengths}`);
});

landingTest("the entry limit holds for any `keep`, without compacting on every write", async () => {
  for (const keep of [undefined, 100, 1_000]) {
    await withCluster(1, { compaction: { entries: 100, ...keep === undefined ? {} : { keep } } }, async (cluster) => {
      const node = await cluster.leader();
      let cuts = 0;
      let first = node.status().first;
      for (let i = 0; i < 100; i++) {
        await write(cluster, node, 10);
        await cluster.clock.advance(100);
        if (node.status().first > first) cuts++;
        first = node.status().first;
      }
      assert(lengthOfLog(node) < 120, `keep ${keep}: ${lengthOfLog(node)} entries`);
      assert(cuts > 5 && cuts < 25, `keep ${keep}: ${cuts} snapshots`);
    });
  }
});

landingTest("a stalled snapshot transfer delays compaction only up to a limit", async () => {
  await withCluster(2, LIMITS, async (cluster) => {
    const leader = await cluster.leader();
    for (let i = 0; i < 50; i++) await write(cluster, leader, 10);
    const changing = leader.changeMembers({ add: new Map([[3, "node-3"]]) }, { timeoutMs: 500 });
    cluster.network.set({ snapshotBytesPerMs: 1e-6 }, { to: 3 });
    await cluster.start(3, { join: true });
    await cluster.waitFor(changing);
    const lengths: number[] = [];
    for (let i = 0; i < 200; i++) {
      await write(cluster, leader, 10);
      lengths.push(lengthOfLog(leader));
    }
    const most = Math.max(...lengths);
    assert(most > 200, "compaction did not wait for the transfer");
    assert(most < 600, `${most} entries`);
  });
});

landingTest("a node keeps running while snapshots fail, and compacts once they succeed", async () => {
  const failing: readonly (() => Iterable<unknown>)[] = [
    () => JSON.parse("{"),
    () => ["text"],
    () => [undefined],
  ];
  for (const chunks of failing) {
    const counter = new Counter();
    const { snapshot } = counter;
    Object.assign(counter, {
      async *snapshot() {
        yield* chunks();
      },
    });
    const log: string[] = [];
    const logger = { log: (level: string, message: string) => void (level === "error" && log.push(message)) };
    const cluster = new Cluster(1);
    const wishes = { stateMachine: counter, logger, compaction: { entries: 10, keep: 2 } };
    const node = await cluster.start(1, wishes);
    await cluster.leader();
    for (let i = 0; i < 100; i++) right(await cluster.waitFor(node.propose(1)));
    assertEquals([node.status().first, log], [1, ["A snapshot could not be made: the log is not compacted"]]);
    const backup = await cluster.waitFor(node.backup());
    assertEquals(E.isLeft(backup) && backup.left.type, "Unknown");
    counter.snapshot = snapshot;
    await cluster.clock.advance(120_000);
    assert(node.status().first > 90, `the log begins at ${node.status().first}`);
    await cluster.close();
  }
});

releaseTest("a durable state machine's log is short while all members keep up, and long while one lags", async () => {
  for (const [compaction, isShort] of [[{}, true], [{ keep: 1_000 }, false]] as const) {
    const cluster = new Cluster(3);
    for (const id of [1, 2, 3]) {
      const command = { encode: () => new Uint8Array(2 ** 20), decode: () => E.right(1) };
      const stateMachine = durableCounter({ index: 0, records: new Map() });
      await cluster.start(id, {
        compaction,
        memoryBytes: Infinity,
        stateMachine: Object.assign(stateMachine, { codec: { ...stateMachine.codec, command } }),
      });
    }
    const [leader, follower] = [await cluster.leader(), await cluster.follower()];
    const writeFiftyMib = async (): Promise<number> => {
      await write(cluster, leader, 50);
      await cluster.clock.advance(2_000);
      return lengthOfLog(leader);
    };
    const length = await writeFiftyMib();
    assert(isShort ? length >= 16 && length < 34 : length > 50, `${length} entries`);
    await cluster.stop(follower.id);
    assert(await writeFiftyMib() > 50, "the stopped follower would need a snapshot");
    await cluster.close();
  }
});

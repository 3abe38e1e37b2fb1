/** A node's watch delivers every change once and in order. */
import { assert, assertEquals, assertGreater, assertThrows } from "@std/assert";
import { entryAt, NO_BYTES, ORIGIN, proposal } from "../../../../core/entry.ts";
import { Log } from "../../../../core/log.ts";
import { DEFAULT_OPTIONS } from "../../../../core/options.ts";
import { bootstrap } from "../../../../core/start.ts";
import { ChangeHistory } from "../../../../effects/runtime/node/requests/change_history.ts";
import { IndexRing } from "../../../../effects/runtime/node/requests/index_ring.ts";
import type { AppliedCommand, WatchEvent, WatchOptions } from "../../../../effects/runtime/node/contract/raft_node.ts";
import { encodeEnvelope } from "../../../../effects/runtime/session/envelope.ts";
import { writeStamp } from "../../../../effects/runtime/session/stamp.ts";
import { right } from "../../../support/either.ts";
import { type Cluster, type CounterNode, withCluster } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { landingTest } from "../../../support/tiers.ts";

type Heard = WatchEvent<number, number>;

/** Collects watch events until one satisfies `isLast`. */
async function heard(
  node: CounterNode,
  options: WatchOptions,
  isLast: (event: Heard) => boolean,
): Promise<readonly Heard[]> {
  const events: Heard[] = [];
  for await (const event of node.watch(options)) {
    events.push(event);
    if (isLast(event)) break;
  }
  return events;
}

const adds = (by: number) => (event: Heard): boolean => event.type === "Applied" && event.command === by;
const commands = (events: readonly Heard[]): unknown[] =>
  events.map((event) => event.type === "Applied" ? event.command : event.type);

async function add(cluster: Cluster, from: number, to: number): Promise<void> {
  for (let by = from; by <= to; by++) right(await cluster.waitFor((await cluster.leader()).propose(by)));
}

Deno.test("every node reports the same changes and omits duplicate commands", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    const live = heard(leader, {}, adds(99));
    const session = right(await cluster.waitFor(leader.openSession()));
    for (const by of [1, 2]) {
      for (let times = 0; times < 3; times++) {
        right(await cluster.waitFor(leader.propose(by, { idempotencyKey: `key ${by}` })));
      }
      right(await cluster.waitFor(session.propose(by + 10)));
      await cluster.clock.advance(50);
    }
    await cluster.waitFor(session.close());
    right(await cluster.waitFor(leader.propose(99)));
    const events = await cluster.waitFor(live);
    assertEquals(commands(events), [1, 11, 2, 12, 99]);
    for (const node of cluster.nodes.values()) {
      const again = await cluster.waitFor(heard(node, { after: 0 }, adds(99)));
      assertEquals(again, events, `node ${node.id}`);
    }
    const times = events.map((event) => event.type === "Applied" ? event.time : 0);
    assertGreater(times[3], times[0]);
    assertEquals(times, times.toSorted((a, b) => a - b));
  });
});

Deno.test("a watch can resume on another node after a crash", async () => {
  await withCluster(3, {}, async (cluster) => {
    const events: Heard[] = [];
    let after = 0;
    for (let life = 0; life < 4; life++) {
      const { id } = await cluster.leader();
      const ended = (async () => {
        for await (const event of cluster.node(id).watch({ after })) {
          events.push(event);
          after = event.index;
        }
      })();
      await add(cluster, 3 * life + 1, 3 * life + 3);
      await cluster.stop(id);
      await ended;
      await cluster.start(id);
    }
    assertEquals(commands(events), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  });
});

landingTest("compacted entries are replaced by a snapshot that a copy can continue from", async () => {
  await withCluster(3, { compaction: { entries: 20, keep: 5 } }, async (cluster) => {
    const copy = new Counter();
    const slow = cluster.node(1).watch({ after: 0 })[Symbol.asyncIterator]();
    const types: string[] = [];
    for (let at = 0; at < 200;) {
      await add(cluster, at + 1, at + 40); // the log is compacted while the watcher is not reading
      for (at += 40; copy.added.at(-1) !== at;) {
        const next = await cluster.waitFor(slow.next());
        assert(!next.done, "the node runs");
        if (types.at(-1) !== next.value.type) types.push(next.value.type);
        if (next.value.type === "Snapshot") await copy.restore(next.value.chunks);
        if (next.value.type === "Applied") copy.apply({ commands: [next.value.command] });
      }
      assertEquals(copy.added, Array.from({ length: at }, (_, i) => i + 1));
    }
    assert(types.filter((type) => type === "Snapshot").length > 2, types.join());
    await slow.return?.();
    const events = await cluster.waitFor(heard(cluster.node(1), { after: 1, snapshot: false }, () => true));
    assertEquals(events, [{ type: "Missed", index: cluster.node(1).status().applied }]);
  });
});

Deno.test("a lagging node repeats no events, and an index beyond the log is reported as Missed", async () => {
  await withCluster(3, {}, async (cluster) => {
    await add(cluster, 1, 3);
    const behind = await cluster.follower();
    cluster.isolate(behind.id);
    await add(cluster, 4, 6);
    const after = (await cluster.leader()).status().applied;
    const events = heard(behind, { after }, () => true);
    await cluster.clock.advance(500);
    cluster.network.healAll();
    await cluster.clock.advance(3_000);
    await add(cluster, 7, 7);
    assertEquals(commands(await cluster.waitFor(events)), [7]);
    const unknown = await cluster.waitFor(heard(behind, { after: 1_000_000, snapshot: false }, () => true));
    assertEquals(unknown.map(({ type }) => type), ["Missed"]);
    for (const after of [-1, NaN, 0.5]) {
      assertThrows(() => behind.watch({ after }), TypeError, "must be a non-negative integer");
    }
  });
});

/** A counter that ignores commands that would make it negative. */
class Guarded extends Counter {
  override apply({ commands }: { readonly commands: readonly number[] }): readonly number[] {
    return commands.map((by) => this.value + by < 0 ? -1 : this.value += by);
  }

  toWatchers(_command: number, reply: number): number | null {
    return reply < 0 ? null : reply;
  }
}

Deno.test("toWatchers controls the events, also after a restart", async () => {
  await withCluster(1, { stateMachine: new Guarded() }, async (cluster) => {
    for (const by of [5, -6, -2]) right(await cluster.waitFor((await cluster.leader()).propose(by)));
    const seen = async (): Promise<readonly unknown[]> => {
      const events = await cluster.waitFor(heard(cluster.node(1), { after: 0 }, adds(-2)));
      return events.map((event) => ({ ...event as AppliedCommand<number, number>, index: 0, time: 0 }));
    };
    const before = await seen();
    assertEquals(before, [
      { type: "Applied", index: 0, time: 0, command: 5, reply: 5 },
      { type: "Applied", index: 0, time: 0, command: -2, reply: 3 },
    ]);
    await cluster.stop(1);
    await cluster.start(1, { stateMachine: new Guarded() });
    assertEquals(await seen(), before);
  });
});

Deno.test("a watch ends with its signal, with `return`, and with the node, also while it waits", async () => {
  await withCluster(1, {}, async (cluster) => {
    await cluster.leader();
    const controller = new AbortController();
    const watchers = [{ signal: controller.signal }, {}, {}].map((options) =>
      cluster.node(1).watch(options)[Symbol.asyncIterator]()
    );
    const waiting = watchers.map((watcher) => watcher.next());
    controller.abort();
    assertEquals(await cluster.waitFor(waiting[0]), { done: true, value: undefined });
    await cluster.waitFor(Promise.resolve(watchers[1].return?.()));
    assertEquals(await waiting[1], { done: true, value: undefined });
    await cluster.stop(1);
    assertEquals(await waiting[2], { done: true, value: undefined });
  });
});

/** A counter that resets to zero at a given time. */
class Fading extends Counter {
  fadesAt: number | null = null;

  override apply(
    { commands, time = 0 }: { readonly commands: readonly number[]; readonly time?: number },
  ): readonly number[] | Promise<readonly number[]> {
    if (this.fadesAt !== null && this.fadesAt <= time) [this.value, this.fadesAt] = [0, null];
    return super.apply({ commands });
  }

  due(): number | null {
    return this.fadesAt;
  }
}

Deno.test("a state machine with deadlines produces TimePassed events", async () => {
  const stateMachine = new Fading();
  await withCluster(1, { stateMachine }, async (cluster) => {
    await cluster.leader();
    const events = heard(cluster.node(1), {}, adds(2));
    right(await cluster.waitFor(cluster.node(1).propose(1)));
    const due = stateMachine.fadesAt = cluster.clock.date() + 5_000;
    await cluster.clock.advance(8_000);
    assertEquals(right(await cluster.waitFor(cluster.node(1).propose(2))), 2);
    const [one, passed, two] = await cluster.waitFor(events);
    assertEquals([one.type, passed.type, two.type], ["Applied", "TimePassed", "Applied"]);
    assert(passed.type === "TimePassed" && passed.time >= due && passed.time < due + 300, JSON.stringify(passed));
  });
});

Deno.test("the ring buffer reports the index that it evicts", () => {
  const ring = new IndexRing<string>();
  assertEquals([ring.set(3, "a"), ring.set(5, "b"), ring.set(3 + 16_384, "c")], [0, 0, 3]);
  assertEquals([3, 4, 5, 3 + 16_384].map((index) => ring.get(index)), [undefined, undefined, "b", "c"]);
});

Deno.test("a restart reports no gap for no-op entries", () => {
  const stamp = { time: 1_000, rememberMs: 1_000 };
  const open = encodeEnvelope({ type: "Open", nonce: new Uint8Array(8) });
  const command = encodeEnvelope({ type: "Plain", command: new Counter().codec.command.encode(5) });
  const data = [command, command, NO_BYTES, writeStamp(stamp, open), writeStamp(stamp, NO_BYTES)];
  const log = Log.of(ORIGIN, data.map((data, i) => entryAt(proposal(data), i + 1, 1)));
  const node = { ...right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1])), log };
  const firstFor = (machine: Counter): number => new ChangeHistory({ node }, machine, { index: 5, time: 1_000 }).first;
  assertEquals([firstFor(new Counter()), firstFor(new Fading())], [2, 5]);
});

Deno.test("the ring buffer evicts its oldest values beyond the byte limit, but never the newest", () => {
  const ring = new IndexRing<string>();
  assertEquals([[5, 15], [7, 15], [9, 15], [10, 99]].map(([index, mib]) => ring.set(index, "x", mib << 20)), [
    0,
    0,
    5,
    9,
  ]);
  assertEquals([ring.get(9), ring.get(10)], [undefined, "x"]);
});

Deno.test("the history keeps nothing of compacted entries", () => {
  const command = encodeEnvelope({ type: "Plain", command: new Counter().codec.command.encode(5) });
  const log = Log.of(ORIGIN, [1, 2, 3].map((index) => entryAt(proposal(command), index, 1)));
  const engine = { node: { ...right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1])), log } };
  const machine = { codec: new Counter().codec, toWatchers: (_: number, reply: number) => reply };
  const history = new ChangeHistory<number, number>(engine, machine, { index: 0, time: 0 });
  const replies = (visit: (index: number, command: number, reply: number) => void) =>
    [1, 2, 3].forEach((index) => visit(index, 5, 5 * index));
  history.applied({ first: 1, time: 0, unchanged: [], replies } as never);
  const repliesKept = () => [1, 2, 3].map((index) => (history.at(index) as AppliedCommand<number, number>).reply);
  history.appliedUpTo(3);
  assertEquals(repliesKept(), [5, 10, 15]);
  engine.node = { ...engine.node, log: Log.of({ index: 2, term: 1 }, log.slice(3, 3)) };
  history.appliedUpTo(3);
  engine.node = { ...engine.node, log }; // makes the compacted indexes readable, to see what is left of them
  assertEquals(repliesKept(), [undefined, undefined, 15]);
});

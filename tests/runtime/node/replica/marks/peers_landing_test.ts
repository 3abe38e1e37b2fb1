// What nodes do when their states differ from each other.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import * as raft from "../../../../../effects/mod.ts";
import { summarize } from "../../../../../effects/runtime/status/summarize.ts";
import { left, right } from "../../../../support/either.ts";
import { servedReport } from "../../../diagnosis/faulty_cluster.ts";
import { choicesIn, fee, IDS, type Machine, type Options, PERIOD_MS, Service, type State, storing } from "./service.ts";

function statusText(service: Service, ids: readonly number[]): string {
  const reports = ids.map((id) => servedReport(service.node(id)));
  return JSON.stringify(summarize(1, { reports, unanswered: [] }));
}

Deno.test("an outvoted node stops at every start, its peers serve on, and the old code brings it back", async () => {
  await using service = await Service.started(fee(2));
  await service.settle();
  await service.write(10);
  await service.kill(3);
  await service.start(3, fee(3), { appVersion: 2 });
  const error = await service.refusal(3);
  assertMatch(error, /^Integrity problem on node 3: at index \d+, the state differs from that of nodes 1, 2\./);
  assertEquals(left(await service.node(3).read(null, { consistency: "stale" })).type, "Rejected");
  await service.write(5, { gapMs: 100 });
  assertEquals([service.alarmed, service.alarms.map(({ id }) => id).sort()], [IDS, IDS]);
  const text = statusText(service, [1, 2]);
  assertEquals([text.match(/at index \d+, the/g)?.length, text.match(/its error says/g)?.length], [1, 1], text);

  service.network.partition([[1, 2], [3]]);
  await service.start(3, fee(3), { appVersion: 2 });
  assertEquals(await service.refusal(3), error);
  service.network.healAll();
  await service.start(3, fee(2));
  await service.settle();
  assertEquals([await service.state(3), service.alarmed], [await service.state(1), []]);
});

Deno.test("an outvoted node copies the majority's state with the value that its error prints", async () => {
  await using service = new Service();
  for (const id of IDS) await service.start(id, fee(id === 3 ? 3 : 2));
  await service.write(3);
  await service.wait(service.node(3).compact());
  const [keep] = choicesIn(await service.refusal(3));
  await service.start(3, fee(2)); // Its snapshot has the wrong state.
  await service.refusal(3);
  await service.write(3);
  const node = await service.start(3, fee(2), { keep });
  const stale = right(await service.wait(node.read(null, { consistency: "stale" })));
  assertEquals(stale.rows["row 1"], { amount: 1, fee: 2 });
  await service.settle();
  assertEquals([await service.state(3), service.alarmed], [await service.state(1), []]);
});

Deno.test("without a majority, every node refuses requests at once, and stops after 15 s", async () => {
  await using service = new Service();
  const machine: Machine = {
    initial: { rows: {} },
    apply: (state, n) => [state, (state.rows[n] = service.random.next()) as never],
  };
  for (const id of IDS) await service.start(id, machine);
  await service.write(1);
  await service.clock.runUntil(() => service.alarmed.length === 3, 2 * PERIOD_MS);
  await service.clock.advance(PERIOD_MS);
  for (const node of service.nodes.values()) {
    const requests = [node.read(null), node.read(null, { consistency: "stale" }), node.propose(2), node.backup()];
    for (const result of await service.wait(Promise.all(requests))) {
      assertMatch(JSON.stringify(left(result as never)), /differs/);
    }
  }
  assertEquals([service.stopped, service.errors.map(({ id }) => id).sort()], [[], IDS]);
  await service.clock.advance(3 * PERIOD_MS);
  assertEquals(service.stopped, IDS);
  for (const error of service.refusals.values()) assertNotMatch(error, /To undo/);
});

/** A careless rollout has passed node 1, which had nothing to replay, and has halted at node 2. */
async function haltedAtSecondNode(): Promise<Service> {
  const service = await Service.started(fee(2));
  await service.write(3);
  await service.settle();
  await service.wait(service.node(1).compact());
  await service.start(1, fee(3));
  await service.start(2, fee(3));
  await service.refusal(2);
  await service.write(1);
  await service.settle();
  return service;
}

Deno.test("two nodes that differ refuse requests, and wait for the third to decide", async () => {
  await using service = await haltedAtSecondNode();
  await service.clock.advance(20 * PERIOD_MS);
  for (const node of [service.node(1), service.node(3)]) {
    const requests = [node.read(null), node.read(null, { consistency: "stale" }), node.propose(2), node.backup()];
    for (const result of await service.wait(Promise.all(requests))) {
      assertMatch(JSON.stringify(left(result as never)), /differs/);
    }
  }
  assertEquals(service.stopped, [2]);
  assertMatch(service.alarms.at(-1)!.message, /If a voter is down, start it with the old code/);

  await service.start(2, fee(2));
  await service.refusal(1);
  await service.start(1, fee(2));
  await service.settle();
  for (const id of IDS) assertEquals((await service.state(id)).rows["row 4"], { amount: 4, fee: 8 });
});

Deno.test("two nodes that differ stop if the third is removed, so that one state can be chosen", async () => {
  await using service = await haltedAtSecondNode();
  await service.wait(service.node(3).changeMembers({ remove: [2] }));
  await service.refusal(1);
  const keep = choicesIn(await service.refusal(3)).at(-1);
  for (const id of [3, 1]) await service.start(id, fee(2), { keep });
  await service.settle();
  for (const id of [1, 3]) assertEquals((await service.state(id)).rows["row 4"], { amount: 4, fee: 8 });
});

Deno.test("a digest makes no node overwrite another", async () => {
  const code = (percent: number): Options => {
    const inner = raft.stateMachineOf(fee(percent));
    return { stateMachine: { ...inner, digest: async () => JSON.stringify(await inner.query(null)) } };
  };
  await using service = new Service();
  for (const id of IDS) await service.start(id, fee(2), code(id === 3 ? 2 : 3));
  await service.clock.advance(70_000);
  await service.write(3);
  await service.clock.advance(200_000);
  assertEquals(service.stopped, [3]);

  // The majority was wrong, and the stopped node still has the right state.
  await service.start(3, fee(2), code(2));
  const keep = choicesIn(await service.refusal(3)).at(-1);
  for (const id of [3, 1, 2]) await service.start(id, fee(2), { ...code(2), keep });
  await service.settle();
  for (const id of IDS) assertEquals((await service.state(id)).rows["row 1"], { amount: 1, fee: 2 });
});

Deno.test("durable replicas without a majority refuse requests, but keep running until they are repaired", async () => {
  await using service = new Service();
  const code = (id: number): Options => {
    const inner = raft.stateMachineOf(fee(id));
    const durability = { index: 0, records: [], durable: () => 0, sync: () => Promise.resolve(0) };
    return { stateMachine: { ...inner, durability, digest: async () => JSON.stringify(await inner.query(null)) } };
  };
  for (const id of IDS) await service.start(id, fee(id), code(id));
  await service.write(1);
  await service.clock.advance(130_000);
  for (const node of service.nodes.values()) {
    const results = await service.wait(Promise.all([node.read(null), node.propose(2)]));
    for (const result of results) assertMatch(JSON.stringify(left(result as never)), /until it is repaired/);
  }
  for (const id of [2, 3]) await service.repair(id, 1);
  await service.settle();
  for (const id of IDS) assertEquals((await service.state(id)).rows["row 1"], { amount: 1, fee: 1 });
  assertEquals([service.stopped, service.alarmed], [[], []]);
});

Deno.test("a node with a Redis address is advised the Redis command", async () => {
  const replying = (id: number): Machine => ({ ...fee(2), apply: (state) => [state, id as never] });
  await using service = new Service();
  for (const id of IDS) {
    await service.start(id, replying(id), { clients: () => ({ resp: `n${id}:6379` }), strictReplay: false });
  }
  await service.write(1);
  await service.settle();
  assertMatch(service.alarms[0].message, /RAFT REPAIR/);
});

Deno.test("a new member that replays the log with other code stops", async () => {
  await using service = await Service.started(fee(2));
  await service.write(3);
  await service.start(4, fee(3));
  await service.wait(service.node(1).changeMembers({ add: new Map([[4, "n4"]]) }));
  await service.settle();
  assertEquals(service.stopped, [4]);
  await service.close(4);
  await service.wait(service.node(1).changeMembers({ remove: [4] }));
  await service.settle();
  assertEquals(service.alarmed, []);
});

Deno.test("the error names a read that changes the state as a possible cause", async () => {
  await using service = new Service();
  const query = (state: State) => Object.assign(state, { count: 1 });
  for (const id of IDS) {
    await service.start(id, fee(2), { stateMachine: raft.stateMachineOf(fee(2), { query }) as never });
  }
  await service.write(1);
  await service.state(1);
  await service.write(1);
  assertMatch(await service.refusal(1), /a read that changes the state/);
});

Deno.test("a difference inside a Date, a Map or a bigint is noticed", async () => {
  for (const row of [(id: number) => new Date(id), (id: number) => new Map([[1, id]]), BigInt]) {
    await using service = new Service();
    for (const id of IDS) await service.start(id, storing(() => row(Math.min(id, 2))));
    await service.write(1);
    await service.settle();
    assertEquals(service.stopped, [1]);
  }
});

Deno.test("neither a caller, a later command nor a watcher changes another watcher's event", async () => {
  type Cart = { items: string[] };
  const inner = raft.stateMachineOf<Cart[], Cart, Cart>({
    initial: [],
    apply(carts, cart) {
      carts.at(-1)?.items.push("later");
      return [[...carts, cart], cart];
    },
  });
  for (const toWatchers of [(command: Cart) => command, (_: Cart, reply: Cart) => reply]) {
    await using service = new Service({ size: 1 });
    await inner.restore(
      (async function* () {
        yield new TextEncoder().encode("[]");
      })(),
      { index: 0, records: [] },
    );
    const started = await service.start(1, fee(2), { stateMachine: { ...inner, toWatchers } as never });
    const node = started as unknown as raft.RaftNode<Cart, Cart, null, Cart[]>;
    right(await service.wait(node.propose({ items: ["pear"] }))).items.push("caller");
    right(await service.wait(node.propose({ items: [] })));
    for (let watcher = 0; watcher < 2; watcher++) {
      const { value: event } = await service.wait(node.watch({ after: 0 })[Symbol.asyncIterator]().next());
      assertEquals([event.command, event.reply], [{ items: ["pear"] }, { items: ["pear"] }]);
      event.command.items.push("watcher");
      event.reply.items.push("watcher");
    }
  }
});

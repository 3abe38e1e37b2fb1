// What nodes report when their states differ from each other.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import * as raft from "../../../../../effects/mod.ts";
import { summarize } from "../../../../../effects/runtime/status/summarize.ts";
import { right } from "../../../../support/either.ts";
import { servedReport } from "../../../diagnosis/faulty_cluster.ts";
import { fee, IDS, type Machine, Service, type State, storing } from "./service.ts";

function statusText(service: Service): string {
  const reports = [...service.nodes.values()].map((node) => servedReport(node));
  return JSON.stringify(summarize(1, { reports, unanswered: [] }));
}

Deno.test("a state that differs from its peers' is named once, and nothing is stopped or repaired", async () => {
  await using service = new Service();
  for (const id of IDS) {
    await service.start(id, fee(id === 3 ? 3 : 2), { strictReplay: true, appVersion: id === 3 ? 2 : 1 });
  }
  await service.write(40, { gapMs: 3_000 });
  // The alarm outlasts the absence of the node that differs.
  service.network.partition([[1, 2], [3]]);
  await service.settle();
  service.network.healAll();
  await service.settle();
  assertEquals([service.alarmed, service.alarms.map(({ id }) => id).sort()], [IDS, IDS]);
  for (const { message } of service.alarms) {
    assertMatch(
      message,
      /node 3: at index \d+, the state is not the same on nodes 1, 2 as on node 3.*different values of/,
    );
  }
  assertEquals((await service.state(3)).rows["row 1"], { amount: 1, fee: 3 });
});

Deno.test("a mistake that shows in replies and states is logged once by each node, and once by status", async () => {
  await using service = new Service();
  const machine: Machine = {
    initial: { rows: {} },
    apply: (state, n) => [state, (state.rows[n] = service.random.next()) as never],
  };
  for (const id of IDS) await service.start(id, machine);
  await service.write(40, { gapMs: 2_000 });
  assertEquals(service.errors.map(({ id }) => id).sort(), IDS);
  for (const { id, message } of service.errors) assertMatch(message, new RegExp(`^Integrity problem on node ${id}:`));
  const text = statusText(service);
  assertEquals([text.match(/at index \d+, the/g)?.length, text.match(/readHistory/g)?.length], [1, 1], text);
  assertNotMatch(text + service.errors[0].message, /RAFT/);
});

Deno.test("status gives the advice about changed replays once", async () => {
  await using service = await Service.started(fee(2));
  await service.write(3);
  await service.settle();
  for (const id of IDS) await service.start(id, fee(3));
  await service.settle();
  const text = statusText(service);
  assertEquals([text.match(/replaying entries/g)?.length, text.match(/To undo/g)?.length], [3, 1], text);
});

Deno.test("a node with a Redis address is advised the Redis command", async () => {
  await using service = new Service();
  for (const id of IDS) await service.start(id, fee(id), { clients: () => ({ resp: `n${id}:6379` }) });
  await service.write(1);
  await service.settle();
  assertMatch(service.alarms[0].message, /RAFT REPAIR/);
  assertNotMatch(service.alarms[0].message, /readHistory/);
});

Deno.test("a new member that replays the log with other code is noticed", async () => {
  await using service = await Service.started(fee(2));
  await service.write(3);
  await service.start(4, fee(3));
  right(await service.wait(service.node(1).changeMembers({ add: new Map([[4, "n4"]]) })));
  await service.settle();
  assertEquals(service.alarmed, [1, 2, 3, 4]);
  right(await service.wait(service.node(1).changeMembers({ remove: [4] })));
  await service.close(4);
  await service.settle();
  assertEquals(service.alarmed, []);
});

Deno.test("the alarm names a query that changes the state as a possible cause", async () => {
  await using service = new Service();
  const query = (state: State) => Object.assign(state, { count: 1 });
  for (const id of IDS) {
    await service.start(id, fee(2), { stateMachine: raft.stateMachineOf(fee(2), { query }) as never });
  }
  await service.state(1);
  await service.write(1);
  await service.settle();
  assertMatch(service.alarms[0].message, /node 1: .*a `query` that changes the state/);
});

Deno.test("a Date that differs is noticed, although no snapshot can hold it", async () => {
  await using service = new Service();
  for (const id of IDS) await service.start(id, storing(() => new Date(id)));
  await service.write(1);
  await service.settle();
  assertEquals(service.alarmed, IDS);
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

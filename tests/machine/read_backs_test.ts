// A command is decoded once on each node, and the copy that `apply` gets shares nothing with its caller.
import { assertEquals } from "@std/assert";
import * as t from "io-ts";
import { memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { ReadBacks } from "../../effects/machine/read_backs.ts";
import * as raft from "../../effects/mod.ts";
import { right } from "../support/either.ts";
import { Service } from "../runtime/node/replica/marks/service.ts";

type Order = { items: number[] };

function counting(codecOf: (type: t.Type<Order, unknown>) => raft.Codec<Order>) {
  const counts = { decoded: 0 };
  const inner = t.type({ items: t.array(t.number) });
  const validate = (input: unknown, context: t.Context) => (counts.decoded++, inner.validate(input, context));
  const machine = {
    initial: [] as Order[],
    commandCodec: codecOf(new t.Type<Order, unknown>("Order", inner.is, validate, t.identity)),
    apply: (orders: Order[], order: Order): [Order[], null] => [[...orders, order], null],
  };
  return { counts, machine };
}

Deno.test("each node decodes a command once, whichever has proposed it", async () => {
  for (const codecOf of [raft.jsonCodec<Order>, raft.valueCodec<Order>]) {
    const { counts, machine } = counting(codecOf);
    await using service = await Service.started(machine as never);
    right(await service.wait(service.node(1).propose({ items: [] } as never)));
    for (const id of [1, 2, 3]) {
      await service.clock.advance(330);
      counts.decoded = 0;
      const orders = [{ items: [id] }, { items: [id] }];
      const replies = Promise.all(orders.map((order) => service.node(id).propose(order as never)));
      for (const order of orders) order.items.push(0);
      (await service.wait(replies)).forEach(right);
      await service.clock.advance(200);
      assertEquals(counts.decoded, 6, `node ${id}`);
    }
    for (const id of [1, 2, 3]) {
      const items = (await service.state(id) as unknown as Order[]).flatMap(({ items }) => items);
      assertEquals(items, [1, 1, 2, 2, 3, 3]);
    }
  }
});

Deno.test("a host decodes its own command once", async () => {
  const { counts, machine } = counting(raft.jsonCodec<Order>);
  const clock = new raft.SimulatedClock();
  const host = await startHost({ id: 1, voters: [1], storage: memoryHostStorage(), send() {}, machine, clock });
  await clock.waitFor(host.waitForLeader());
  const order = { items: [1] };
  const reply = host.propose(order);
  order.items.push(0);
  await clock.waitFor(reply);
  assertEquals([counts.decoded, host.state], [1, [{ items: [1] }]]);
  await clock.waitFor(host.close());
});

Deno.test("a copy is used once, and one that never reaches the log blocks the others for at most two ticks", () => {
  const readBacks = new ReadBacks<number>();
  const add = (n: number) => readBacks.add(Uint8Array.of(n), { _tag: "Right", right: n });
  const take = (n: number) => Object(readBacks.take(Uint8Array.of(n))).right;
  [1, 2, 3].forEach(add);
  assertEquals([take(9), take(1), take(1), take(3)], [undefined, 1, undefined, undefined]);
  readBacks.tick();
  readBacks.tick();
  add(4);
  assertEquals([take(2), take(4)], [undefined, 4]);
});

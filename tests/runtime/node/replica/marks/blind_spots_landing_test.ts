// Both shells notice a wrong reply beside harmless ones and across a new codec, and a pair recovers from a rollback.
import { assertEquals, assertGreater, assertLessOrEqual, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { appending, CHANGED, encoded, GuardCluster, OLD, type Release } from "../../../../host/guard_cluster.ts";
import { IDS, type Machine, Service, type State, STATE_CODEC } from "./service.ts";

class Receipt {
  constructor(readonly fee: number) {}
}

/** Amounts below 100 are free in every release. */
function charging(rate: number, reply: (fee: number) => unknown = (fee) => fee): Machine {
  const feeOf = (amount: number): number => amount < 100 ? 0 : amount * rate;
  return { initial: { rows: {} }, apply: (state, n) => [state, reply(state.rows[n] = feeOf(Number(n))) as null] };
}

/** Appends "a" as it is, and any other command with `suffix`. */
function suffixing(suffix: string, reply: (length: number) => unknown): Release {
  const added = (command: string): string => command === "a" ? command : command + suffix;
  return { initial: "", apply: (text, command) => [text + added(command), reply(added(command).length) as number] };
}

/** The replies of the old release, and of the careless one. */
const REPLIES: Readonly<Record<string, readonly ((value: number) => unknown)[]>> = {
  "has reworded its replies": [(value) => value, (value) => `${value}`],
  "replies with instances": [(value) => new Receipt(value), (value) => new Receipt(value)],
};

for (const [what, [old, careless]] of Object.entries(REPLIES)) {
  Deno.test(`a node that ${what} acknowledges few wrong ones`, async () => {
    await using service = new Service();
    for (const id of IDS) await service.start(id, id === 2 ? charging(3, careless) : charging(2, old));
    await service.write(10, { at: 2, gapMs: 100 });
    let wrong = 0;
    for (let amount = 100; amount < 200; amount++) {
      if (E.isRight(await service.wait(service.node(2).propose(amount)))) wrong++;
    }
    assertLessOrEqual(wrong, 4);
    assertMatch(await service.refusal(2), /the state differs from that of nodes 1, 3/);
  });

  Deno.test(`a host that ${what} acknowledges few wrong ones`, async () => {
    await using cluster = await new GuardCluster([1, 2, 3], { forward: true })
      .begin((id) => id === 2 ? suffixing("!!", careless) : suffixing("!", old));
    const host = cluster.host(2);
    for (let i = 0; i < 10; i++) await cluster.until(host.propose("a")).then(() => cluster.clock.advance(100));
    let wrong = 0;
    for (let i = 0; i < 100; i++) if (E.isRight(await cluster.until(host.propose("b")))) wrong++;
    assertLessOrEqual(wrong, 4);
    await cluster.clock.advance(1_000);
    assertEquals([...cluster.stops.keys()], [2]);
  });
}

Deno.test("replies that always differ cost a node or a host less than half of its writes", async () => {
  const writesIn = async (clock: { now(): number }, write: () => Promise<unknown>): Promise<number> => {
    let count = 0;
    for (const end = clock.now() + 1_000; clock.now() < end; count++) await write();
    return count;
  };
  const counts = async (tagOf: (id: number) => number): Promise<readonly number[]> => {
    await using service = new Service();
    for (const id of IDS) await service.start(id, charging(2, () => tagOf(id)));
    await service.write(1);
    await using cluster = await new GuardCluster([1, 2, 3], { forward: true }).begin((id) =>
      suffixing("", () => tagOf(id))
    );
    return [
      await writesIn(service.clock, () => service.write(1)),
      await writesIn(cluster.clock, () => cluster.until(cluster.host(1).propose("a"))),
    ];
  };
  const [equal, differing] = [await counts(() => 0), await counts((id) => id)];
  for (const shell of [0, 1]) assertGreater(differing[shell], equal[shell] / 2, `${differing} against ${equal}`);
});

Deno.test("a pair of nodes serves again after the rollback of an edited rule", async () => {
  await using service = await Service.started(charging(2, () => null), {}, 2);
  await service.write(3);
  await service.wait(service.node(2).compact());
  await service.start(2, charging(3, () => null));
  await service.propose(100);
  for (const id of [1, 2]) assertMatch(await service.refusal(id), /none has a majority/);
  await service.start(1, charging(2, () => null));
  await service.clock.advance(60_000);
  assertEquals((await service.wait(service.node(1).read(null, { consistency: "stale" })))._tag, "Left");
  await service.start(2, charging(2, () => null));
  await service.settle();
  assertEquals([(await service.state(1)).rows[100], (await service.state(2)).rows[100]], [200, 200]);
});

Deno.test("a pair of hosts serves again after the rollback of an edited rule", async () => {
  await using cluster = await new GuardCluster([1, 2]).begin((id) => id === 1 ? OLD : CHANGED);
  await cluster.write();
  await cluster.clock.advance(60_000);
  assertEquals(cluster.stops.size, 2);
  for (const id of [1, 2]) await cluster.deploy(id, OLD);
  await cluster.clock.advance(10_000);
  assertEquals([await cluster.write("b"), cluster.stops.size, cluster.leader()?.state], [true, 0, "a.b."]);
});

Deno.test("the first start with a new stateCodec, or without one, compares the state or else the replies", async () => {
  const withCodec = (machine: Machine): Machine => ({ ...machine, stateCodec: STATE_CODEC });
  const asIs = (machine: Machine): Machine => machine;
  for (const [before, after] of [[asIs, withCodec], [withCodec, asIs]]) {
    await using service = await Service.started(before(charging(2)), {}, 1);
    await service.propose(100);
    await service.start(1, after(charging(3)));
    assertMatch(await service.refusal(1), /gave other replies[^]*added or removed a `stateCodec`/);
    await service.start(1, after(charging(2, String)));
    assertEquals(await service.state(1), { rows: { 100: 200 } } satisfies State);
  }
});

Deno.test("a host's first start with a new stateCodec compares its replies", async () => {
  await using cluster = await new GuardCluster([1]).begin();
  for (let i = 0; i < 2; i++) await cluster.write();
  await cluster.deploy(1, encoded(appending(() => "!!")));
  await cluster.clock.advance(1_000);
  assertMatch(cluster.stops.get(1) ?? "", /gave other replies/);
  await cluster.deploy(1, encoded(OLD));
  assertEquals([await cluster.write(), cluster.stops.size], [true, 0]);
});

// A difference in a reply is noticed within a round trip, and across a kill. The states decide whether it matters.
import { assert, assertEquals, assertLess, assertLessOrEqual, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { choicesIn, fee, IDS, type Machine, Service } from "./service.ts";

/** Stores and returns the fee of each amount from 100 on. Smaller amounts are free in every release. */
function charging(rate: number, reply = (fee: number): unknown => fee): Machine {
  return {
    initial: { rows: {} },
    apply: (
      state,
      amount,
    ) => [state, reply(state.rows[amount] = Number(amount) < 100 ? 0 : Number(amount) * rate) as null],
  };
}

async function leaderOf(service: Service): Promise<number> {
  await service.write(1);
  return [...service.nodes].find(([, node]) => node.status().role === "leader")![0];
}

Deno.test("a leader or a follower with a changed rule acknowledges at most two wrong replies, and then stops", async () => {
  for (const role of ["leader", "follower"]) {
    for (let seed = 1; seed <= 5; seed++) {
      await using service = new Service({ seed });
      for (const id of IDS) await service.start(id, charging(id === 1 ? 3 : 2));
      const leader = await leaderOf(service);
      const to = role === "leader" ? 1 : 2;
      if (leader !== to) await service.wait(service.node(leader).transferLeadership(to));
      let wrong = 0;
      for (let amount = 100; amount < 120; amount++) {
        if (E.isRight(await service.wait(service.node(1).propose(amount)))) wrong++;
      }
      assertLessOrEqual(wrong, 2, `${role}, seed ${seed}`);
      assertMatch(await service.refusal(1), /the state differs from that of nodes 2, 3/);
      await service.propose(200, 2);
      assertEquals(service.stopped, [1]);
    }
  }
});

Deno.test("other replies with the same state delay a write only briefly, in a cluster of two as well", async () => {
  for (const size of [2, 3]) {
    await using service = new Service({ size });
    for (const id of service.cluster.keys()) await service.start(id, charging(2, (fee) => `${fee} from ${id}`));
    await service.write(1);
    const began = service.clock.now();
    for (const id of service.cluster.keys()) await service.write(10, { at: id });
    assertLess(service.clock.now() - began, 25 * 10 * size);
    await service.settle();
    assertEquals([service.errors, service.warnings], [[], []]);
  }
});

Deno.test("nodes whose states cannot be hashed hold other replies back only once, for an election timeout", async () => {
  await using service = new Service({ size: 2 });
  const stateCodec = {
    encode: () => Uint8Array.of(1),
    decode: () =>
      E.right({
        get rows() {
          return JSON.parse("");
        },
      }),
  };
  for (const id of [1, 2]) {
    await service.start(id, { initial: { rows: {} }, stateCodec, apply: (state) => [state, id as never] });
  }
  await service.write(1);
  const began = service.clock.now();
  await service.write(20);
  assertLess(service.clock.now() - began, 2_000);
  assertEquals(service.stopped, []);
});

Deno.test("after a kill of all nodes, other replies refuse the start, until the old code has run", async () => {
  for (const size of [1, 3]) {
    await using service = await Service.started(charging(2), {}, size);
    const ids = [...service.cluster.keys()];
    await service.write(3);
    await service.settle();
    await service.propose(100);
    await service.clock.advance(20);
    await service.killProcess(...ids);
    for (const _ of ["first start", "restart"]) {
      for (const id of ids) await service.start(id, charging(3));
      assert(E.isLeft(await service.wait(service.node(1).read(null, { consistency: "stale" }))), "it serves nothing");
      for (const id of ids) {
        assertMatch(await service.refusal(id), /gave other replies than before.*close it gracefully/s);
      }
    }
    for (const id of ids) await service.start(id, charging(2));
    assertEquals((await service.state(1)).rows[100], 200);
  }
});

Deno.test("the printed choice lets a killed node keep the state that its new code replays", async () => {
  await using service = await Service.started(charging(2), {}, 1);
  await service.propose(100);
  await service.killProcess(1);
  await service.start(1, charging(3));
  await service.start(1, charging(3), { keep: choicesIn(await service.refusal(1)).at(-1) });
  assertEquals((await service.state(1)).rows[100], 300);
});

Deno.test("a killed node starts alone if its replies have the date, or were reworded before its last mark too", async () => {
  const day = (offset: number) => charging(2, () => Math.floor(Date.now() / 86_400_000) + offset);
  for (const [before, after, hasMark] of [[day(0), day(1), false], [charging(2), charging(2, String), true]] as const) {
    await using service = await Service.started(before, {}, 1);
    await service.write(1);
    if (hasMark) await service.settle();
    await service.propose(100);
    await service.killProcess(1);
    await service.start(1, after);
    assertEquals((await service.state(1)).rows[100], 200);
  }
});

Deno.test("a peer that kept running finds a change that no reply shows, before the killed nodes answer", async () => {
  for (const killed of [[1], [1, 2]]) {
    await using service = await Service.started(fee(2));
    await service.write(1);
    await service.wait(service.node(await leaderOf(service)).transferLeadership(3));
    await service.clock.advance(20);
    await service.killProcess(...killed);
    for (const id of killed) await service.start(id, fee(3));
    const reads = killed.map((id) => service.node(id).read(null));
    assertEquals((await service.wait(Promise.all(reads))).filter(E.isRight), []);
    await service.settle();
    assertEquals(service.stopped, killed);
  }
});

Deno.test("a killed node answers a stale read within an election timeout, although its peers are down", async () => {
  await using service = await Service.started(charging(2));
  await service.propose(100);
  await service.killProcess(...IDS);
  const node = await service.start(1, charging(2));
  const read = await service.wait(node.read(null, { consistency: "stale", timeoutMs: 1_000 }));
  assertEquals(read, E.right({ rows: { 100: 200 } }));
});

// Runs the manual's recipes about changed machines, retries and digests, step by step.
import { assert, assertEquals, assertMatch, assertNotEquals, assertRejects } from "@std/assert";
import * as raft from "../../../../../effects/mod.ts";
import { memoryHostStorage, startHost } from "../../../../../effects/host/mod.ts";
import { readExamples } from "../../../../examples/manual.ts";
import { tempDirectory } from "../../../../support/directory.ts";
import { left, right } from "../../../../support/either.ts";
import { fee, IDS, type Machine, type Options, Service, type State, storing } from "./service.ts";

const STRICT: Options = { strictReplay: true };

/** Imports the manual's code block that exports the function `name`. */
async function fromManual(name: string) {
  const [{ code }] = readExamples().filter(({ code }) => code.includes(`export function ${name}(`));
  const path = `${tempDirectory()}/recipe.ts`;
  Deno.writeTextFileSync(path, code.replace("@raftfold/raftfold", import.meta.resolve("../../../../../mod.ts")));
  return (await import(`file://${path}`))[name];
}

async function assertHealthy(service: Service): Promise<void> {
  const before = service.alarms.length;
  await service.write(3);
  await service.settle();
  for (const id of service.nodes.keys()) assertEquals(await service.state(id), await service.state(1));
  assertEquals([service.alarmed, service.alarms.length], [[], before]);
}

Deno.test("undo: the old code gets the new appVersion once every member has had it", async () => {
  await using service = await Service.started(fee(2), { appVersion: 1 });
  await service.write(5);
  const before = await service.state(1);
  await service.settle();
  for (const id of IDS) await service.start(id, fee(3), { appVersion: 2 });
  await service.settle();
  assertEquals([service.alarmed, service.node(1).status().appVersion], [IDS, 2]);
  await assertRejects(() => service.start(1, fee(2), { appVersion: 1 }), Error, "give the old code `appVersion: 2`");
  for (const id of IDS) await service.start(id, fee(2), { ...STRICT, appVersion: 2 });
  assertEquals(await service.state(1), before);
  await assertHealthy(service);
});

Deno.test("accept: start without strictReplay, compact at once, and restart", async () => {
  await using service = await Service.started(fee(2), STRICT);
  await service.write(5, { gapMs: 5_000 });
  const startNode = (async (settings) => {
    const node = await raft.startNode(settings);
    await node.compact();
    return node;
  }) as typeof raft.startNode;
  for (const id of IDS) {
    await service.start(id, fee(3), {
      library: { ...raft, startNode },
      stateMachine: service.slow(raft.stateMachineOf(fee(3))),
    });
    await service.start(id, fee(3), STRICT);
  }
  await service.settle();
  await assertHealthy(service);
  assertEquals((await service.state(1)).rows["row 1"], { amount: 1, fee: 3 });
});

for (const keepsServedValues of [false, true]) {
  const keeps = keepsServedValues ? "the values that one node has served" : "the fix's values";
  Deno.test(`a nondeterministic history stops every strict node, and the way out keeps ${keeps}`, async () => {
    await using service = new Service();
    const [faulty, fixed] = [storing(() => service.random.next()), storing((n) => n)];
    for (const id of IDS) await service.start(id, faulty, STRICT);
    await service.write(5);
    await service.wait(service.node(3).compact());
    await service.write(5);
    await service.settle();
    assertEquals(service.alarmed, IDS);
    const served = await service.state(2);
    if (keepsServedValues) right(await service.wait(service.node(2).backup())).close();
    else {
      await service.kill(...IDS);
      for (const id of IDS) {
        const node = await service.start(id, faulty, STRICT);
        const reason = await service.wait(node.stopped);
        assert(reason.type === "StateMachineFailed", reason.type);
        assertMatch(reason.message, /deploy the fix without `strictReplay`.*`compact\(\)`.*`repairFrom\(id\)`/);
      }
    }

    for (const id of IDS) await service.start(id, fixed);
    await service.wait(service.node(2).compact());
    for (const id of [1, 3]) await service.repair(id, 2);
    await service.settle();
    assertEquals(service.alarmed.filter((id) => id !== 2), []);
    for (const id of IDS) await service.start(id, fixed, STRICT);
    assertEquals((await service.state(1)).rows["row 1"], keepsServedValues ? served.rows["row 1"] : 1);
    await assertHealthy(service);
    await service.kill(...IDS);
    for (const id of IDS) await service.start(id, fixed, STRICT);
    await assertHealthy(service);
  });
}

Deno.test("session limits can change after a snapshot on every node, and change the history without one", async () => {
  for (const compacts of [false, true]) {
    await using service = await Service.started(fee(2), { sessions: { max: 2 } });
    for (const n of [1, 2, 3]) await service.wait(service.node(1).propose(n, { idempotencyKey: `${n}` }));
    await service.settle();
    for (const node of compacts ? service.nodes.values() : []) await service.wait(node.compact());
    for (const id of IDS) await service.close(id);
    for (const id of IDS) await service.start(id, fee(2), { sessions: { max: 100 } });
    assertEquals([Object.keys((await service.state(1)).rows).length, service.alarmed], compacts ? [2, []] : [3, IDS]);
  }
});

// Release 2 counts commands from its switch on. Release 3 has dropped the behavior from before the switch.
const SECOND: Machine = {
  initial: { rows: {} },
  apply(state, command) {
    if (command === "upgrade") return [{ count: 0, ...state }, null];
    return [state.count === undefined ? state : { ...state, count: state.count + 1 }, null];
  },
};
const THIRD: Machine = {
  initial: SECOND.initial,
  apply: (state, command) => [command === "upgrade" ? state : { ...state, count: (state.count ?? 0) + 1 }, null],
};

for (const waits of [false, true]) {
  const outcome = waits
    ? "is safe once every log begins after the switch"
    : "after only a snapshot gives a new member another state";

  Deno.test(`under startNode, dropping the old behavior ${outcome}`, async () => {
    const options = { compaction: { keep: 8 } };
    await using service = await Service.started(SECOND, options);
    await service.write(3);
    await service.propose("upgrade");
    const switchedAt = service.node(1).status().applied;
    await service.write(waits ? 8 : 1, { gapMs: 200 });
    for (const node of service.nodes.values()) await service.wait(node.compact());
    assertEquals(IDS.map((id) => service.node(id).status().first > switchedAt), [waits, waits, waits]);
    for (const id of [...IDS, 4]) await service.start(id, THIRD, options);
    right(await service.wait(service.node(1).changeMembers({ add: new Map([[4, "n4"]]) })));
    await service.settle();
    assertEquals((await service.state(4)).count === (await service.state(1)).count, waits);
    assertEquals(service.alarmed, waits ? [] : [1, 2, 3, 4]);
  });

  Deno.test(`under startHost, dropping the old behavior ${outcome}`, async () => {
    const clock = new raft.SimulatedClock();
    const hosts = new Map<number, Awaited<ReturnType<typeof startHost<State, number | string, null>>>>();
    const send = (to: number, message: unknown) => clock.after(1, () => hosts.get(to)?.receive(message));
    const start = async (id: number, machine: Machine) => {
      const random = raft.seededRandom(id);
      const host = await startHost({
        id,
        voters: [1],
        storage: memoryHostStorage(),
        machine,
        send,
        clock,
        random,
        forward: true,
      });
      hosts.set(id, host);
      return host;
    };
    const old = await start(1, SECOND);
    for (const command of [1, 2, "upgrade"]) right(await clock.waitFor(old.propose(command)));
    const switchedAt = old.node.applied;
    for (let snapshots = 0; snapshots < (waits ? 2 : 1); snapshots++) {
      right(await clock.waitFor(old.propose(3)));
      right(await clock.waitFor(old.takeSnapshot()));
    }
    assertEquals(old.node.log.first > switchedAt, waits);
    const added = await start(2, THIRD);
    right(await clock.waitFor(old.changeMembers({ addLearners: [2] })));
    await clock.advance(2_000);
    const [first, second] = await clock.waitFor(Promise.all([old.read(), added.read()]));
    assertEquals(right(first).count === right(second).count, waits);
    await clock.waitFor(Promise.all([old.close(), added.close()]));
  });
}

Deno.test("a retry with a random value from its key gets the first reply, and one with a new value is warned", async () => {
  const reservation = await fromManual("reservation");
  await using service = await Service.started(fee(2));
  const propose = (at: number, command: never) =>
    service.wait(service.node(at).propose(command, { idempotencyKey: "a" }));
  for (const at of [1, 2]) right(await propose(at, reservation(7, "a", "secret") as never));
  assertNotEquals(reservation(7, "a", "secret").code, reservation(7, "b", "secret").code);
  const error = left(await propose(3, { ...reservation(7, "a", "secret"), code: "new" } as never));
  assert(error.type === "Rejected" && error.reason === "KeyReused", JSON.stringify(error));
  assertMatch(error.message ?? "", /first command .* may have been applied/);
});

Deno.test("the manual's digest ignores the order of keys, but no value", async () => {
  const stockWithDigest = await fromManual("stockWithDigest");
  const digestAfter = (...items: readonly (readonly [string, number])[]) => {
    const machine = stockWithDigest();
    items.forEach(([item, count], index) => machine.apply({ commands: [{ item, count }], index }));
    const digest = machine.digest();
    machine.apply({ commands: [{ item: "later", count: Math.random() }], index: items.length });
    return digest;
  };
  assertEquals(await digestAfter(["a", 1], ["b", 2]), await digestAfter(["b", 2], ["a", 1]));
  assertNotEquals(await digestAfter(["a", 1], ["b", 2]), await digestAfter(["a", 2], ["b", 1]));
});

// Runs the manual's recipes about changed machines, retries and digests, step by step.
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { readExamples } from "../../../../examples/manual.ts";
import { tempDirectory } from "../../../../support/directory.ts";
import { left, right } from "../../../../support/either.ts";
import { choicesIn, fee, FOLDER, IDS, type Machine, Service, storing } from "./service.ts";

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

Deno.test("after a restart of all nodes with a changed rule, the old code undoes the mistake", async () => {
  await using service = await Service.started(fee(2), { appVersion: 1 });
  await service.write(5);
  const before = await service.state(1);
  await service.settle();
  for (const id of IDS) await service.close(id);
  for (const id of IDS) await service.start(id, fee(3), { appVersion: 2 });
  await service.settle();
  assertEquals(service.stopped, IDS);
  for (const id of IDS) await service.start(id, fee(2), { appVersion: 1 });
  assertEquals(await service.state(1), before);
  await assertHealthy(service);
});

for (const order of [[1, 2, 3], [3, 2, 1]]) {
  Deno.test(`the way out of a changed rule works in a rolling deploy to nodes ${order}, and only once`, async () => {
    await using service = await Service.started(fee(2));
    await service.write(5);
    await service.wait(service.node(3).compact());
    await service.start(1, fee(3));
    const [keep] = choicesIn(await service.refusal(1));
    await service.write(5, { at: 2 });
    for (const id of order) {
      await service.start(id, fee(3), { keep });
      await service.settle();
    }
    // A node that its peers have outvoted before its turn restarts with the variable like the others.
    assertEquals(service.stopped, []);
    assertEquals((await service.state(3)).rows["row 1"], { amount: 1, fee: 3 });
    await assertHealthy(service);

    await service.start(4, fee(4), { keep });
    right(await service.wait(service.node(1).changeMembers({ add: new Map([[4, "n4"]]) })));
    assertEquals(await service.state(4), await service.state(1));
  });
}

Deno.test("a variable that stays set does not accept the next mistake", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  await service.write(1);
  await service.start(1, fee(3));
  const [keep] = choicesIn(await service.refusal(1));
  await service.start(1, fee(3), { keep });
  await service.write(1);
  await service.start(1, fee(4), { keep });
  assertMatch(await service.refusal(1), /belongs to another error/);
});

for (const end of ["the nodes' own stop", "a power failure"]) {
  Deno.test(`the way out of a nondeterministic history works after ${end}`, async () => {
    await using service = new Service();
    const [faulty, fixed] = [storing(() => service.random.next()), storing((n) => n)];
    for (const id of IDS) await service.start(id, faulty);
    await service.write(5);
    const served = await service.state(2);
    await service.clock.runUntil(() => service.alarmed.length === 3, 20_000);
    if (end === "a power failure") {
      await service.clock.advance(100);
      await service.kill(...IDS);
      for (const id of IDS) await service.start(id, fixed);
    }
    for (const id of IDS) await service.refusal(id);
    const keep = choicesIn(await service.refusal(2)).at(-1);
    for (const id of IDS) await service.start(id, fixed, { keep });
    await service.settle();
    assertEquals((await service.state(1)).rows["row 1"], end === "a power failure" ? 1 : served.rows["row 1"]);
    await assertHealthy(service);
    await service.kill(...IDS);
    for (const id of IDS) await service.start(id, fixed);
    await assertHealthy(service);
  });
}

Deno.test("session limits can change, with or without a snapshot", async () => {
  for (const compacts of [false, true]) {
    await using service = await Service.started(fee(2), { sessions: { max: 2 } });
    for (const n of [1, 2, 3]) await service.wait(service.node(1).propose(n, { idempotencyKey: `${n}` }));
    await service.settle();
    for (const node of compacts ? service.nodes.values() : []) await service.wait(node.compact());
    for (const id of IDS) await service.close(id);
    for (const id of IDS) await service.start(id, fee(2), { sessions: { max: 100 } });
    await service.settle();
    assertEquals(service.stopped, []);
    assertEquals(Object.keys((await service.state(1)).rows).length, 2);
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

Deno.test("after a snapshot, a new member does not apply the old commands with a release that has dropped them", async () => {
  await using service = await Service.started(SECOND);
  await service.write(3);
  await service.propose("upgrade");
  await service.write(1, { gapMs: 200 });
  for (const node of service.nodes.values()) await service.wait(node.compact());
  for (const id of [...IDS, 4]) await service.start(id, THIRD);
  right(await service.wait(service.node(1).changeMembers({ add: new Map([[4, "n4"]]) })));
  await assertHealthy(service);
});

Deno.test("a sole node rebuilds its state from its log if its only snapshot is lost", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  await service.write(3);
  await service.wait(service.node(1).compact());
  await service.settle();
  const before = await service.state(1);
  const first = await service.wait(service.node(1).watch({ after: 0 })[Symbol.asyncIterator]().next());
  assertEquals(first.value.command, 1);
  await service.close(1);
  const disk = service.disk(1);
  const [name] = disk.list(FOLDER).filter((name) => name.includes("snap"));
  disk.open(`${FOLDER}/${name}`).write(new Uint8Array(8), 60);
  await service.start(1, fee(2));
  assertEquals(await service.state(1), before);
});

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

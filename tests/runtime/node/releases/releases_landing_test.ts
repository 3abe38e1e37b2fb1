// Releases of a machine of `defineMachine`, and the mistakes that an operator or a programmer can make in them.
import { assertEquals, assertGreater, assertLessOrEqual, assertMatch, assertRejects, assertThrows } from "@std/assert";
import * as t from "io-ts";
import * as raft from "../../../../effects/mod.ts";
import { checkMachine } from "../../../../effects/logs/public.ts";
import { tempDirectory } from "../../../support/directory.ts";
import { right } from "../../../support/either.ts";
import { whileAdvancing } from "../../../support/time.ts";
import { IDS } from "../replica/marks/service.ts";
import { Billing, CHARGE, FIRST, FIRST_ALONE, migrate, PLAIN, RULES, SECOND, SET_PRICE } from "./billing.ts";

Deno.test("the rules change once every member has the release, and a rollback before that is safe", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.deploy(FIRST, [1, 2]);
  assertEquals(billing.machineAt(1), { version: 0, oldestNeeded: 0, waitsFor: [3] });
  assertEquals(await billing.send(CHARGE, { idempotencyKey: "a" }), 10);
  assertEquals(await billing.state(1), { credit: 9_990, price: 20 } as never);
  await billing.wait(billing.node(1).compact());
  await billing.deploy(PLAIN, [1, 2]);
  assertEquals(await billing.send(), 10);
  await billing.deploy(FIRST);
  assertEquals([await billing.send(), await billing.send(CHARGE, { at: 3, idempotencyKey: "a" })], [20, 10]);
  await billing.settle();
  const since = Number(/switched to a new version index=(\d+)/.exec(billing.lines.join())?.[1]);
  assertEquals(billing.machineAt(2), { version: 1, since, oldestNeeded: 1, waitsFor: [] });
  assertMatch(
    billing.lines.join("\n"),
    /waits for members.*switched to a new version.*you can delete them versions=0/s,
  );
  await billing.deploy(FIRST_ALONE);
  assertEquals(billing.machineAt(2)?.since, since);
  await billing.deploy(FIRST_ALONE, [4]);
  right(await billing.wait(billing.node(1).changeMembers({ add: new Map([[4, "n4"]]) })));
  assertEquals([await billing.credits(), billing.stopped], [Array(4).fill(9_960), []]);
});

Deno.test("a member that is down holds the switch back, until it is upgraded or removed", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.close(3);
  await billing.deploy(FIRST, [1, 2]);
  await billing.settle();
  assertEquals(await billing.send(), 10);
  right(await billing.wait(billing.node(1).changeMembers({ remove: [3] })));
  await billing.clock.advance(1_000);
  assertEquals(await billing.send(), 20);
});

Deno.test("a new cluster applies even its first command with the newest version", async () => {
  for (const [machine, price] of [[FIRST, 20], [FIRST_ALONE, 20], [SECOND, 40]] as const) {
    await using billing = new Billing();
    for (const id of IDS) await billing.start(id, machine as never);
    const replies = await Promise.all([billing.node(1).propose(CHARGE as never), billing.send(SET_PRICE, { at: 1 })]);
    assertEquals([right(replies[0]), replies[1], await billing.send()], [price, 0, 30] as never);
  }
});

Deno.test("a new command or field is rejected before the switch, at the leader and at a follower", async () => {
  for (const leaderPriority of [1, 0]) {
    await using billing = await Billing.running(PLAIN);
    await billing.deploy(PLAIN, [2], { leaderPriority: 1 - leaderPriority });
    await billing.deploy(FIRST, [1], { leaderPriority });
    await billing.clock.advance(60_000);
    assertEquals(billing.node(1).status().role, leaderPriority === 1 ? "leader" : "follower");
    const { last } = billing.node(1).status();
    for (const command of [SET_PRICE, { ...CHARGE, discount: 5 }]) {
      assertMatch(`${await billing.send(command)}`, /^NotReleased: .*version 1.*until nodes 2, 3 run the same release/);
    }
    assertMatch(`${await billing.send({ type: "nonsense" })}`, /^InvalidRequest/);
    assertEquals(billing.node(1).status().last, last);
    const session = right(await billing.wait(billing.node(1).openSession()));
    assertMatch(JSON.stringify(await billing.wait(session.propose(SET_PRICE as never))), /NotReleased/);
    assertEquals(await billing.send(), 10);
  }
});

Deno.test("a new command waits for a switch that is due, and keeps its place before later commands", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.deploy(FIRST, [1, 2]);
  const node = await billing.start(3, FIRST as never);
  const replies = await billing.wait(Promise.all([SET_PRICE, CHARGE].map((command) => node.propose(command as never))));
  assertEquals(replies.map((reply) => right(reply)), [0, 30] as never);
});

const FAULTY_MIGRATIONS: readonly (readonly [RegExp, (old: { balance: number }) => unknown])[] = [
  [/version 1 fails: no such row/, () => {
    throw new Error("no such row");
  }],
  [/It calls Date\.now\(\)/, (old) => ({ ...migrate(old), at: Date.now() })],
  [/It calls Math\.random\(\)/, (old) => ({ ...migrate(old), code: Math.random() })],
  [/must not be async/, (old) => Promise.resolve(migrate(old))],
  [/state\.format is a value of type function/, (old) => ({ ...migrate(old), format: () => "" })],
];

Deno.test("a faulty migrate keeps the old version, stops nothing, and is fixed by another deploy", async () => {
  for (const [cause, faulty] of FAULTY_MIGRATIONS) {
    await using billing = await Billing.running(PLAIN);
    await billing.deploy(raft.defineMachine({ ...RULES, version: 1, previous: PLAIN, migrate: faulty as never }));
    await billing.settle();
    const errors = billing.lines.filter((line) => line.includes("The machine keeps version 0"));
    assertEquals(errors.length, IDS.length, billing.lines.join("\n"));
    assertMatch(errors[0], cause);
    for (const at of IDS) {
      assertMatch(`${await billing.send(SET_PRICE, { at })}`, /^NotReleased: .*`migrate` has failed/);
      assertEquals(await billing.send(CHARGE, { at }), 10);
    }
    await billing.deploy(FIRST);
    assertEquals([await billing.send(), await billing.credits(), billing.stopped], [20, Array(3).fill(9_950), []]);
  }
});

Deno.test("migrate gets the same current time on every node, and again in a replay", async () => {
  const timed = raft.defineMachine({
    ...RULES,
    version: 1,
    previous: PLAIN,
    migrate: (old, at) => ({ ...migrate(old), at }),
  });
  await using billing = await Billing.running(PLAIN);
  await billing.send();
  await billing.clock.advance(600_000);
  const before = billing.node(1).now();
  await billing.deploy(timed);
  const state = await billing.state(1);
  assertGreater(Object(state).at, before);
  assertLessOrEqual(Object(state).at, billing.node(1).now());
  await billing.kill(...IDS);
  await billing.deploy(timed);
  for (const id of IDS) assertEquals(await billing.state(id), state);
});

Deno.test("a leader that loses its office during its trial does not repeat it, so a slow migrate still ends", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.send();
  let trials = 0;
  for (const id of IDS) {
    const slow = (old: { balance: number }) => {
      // To its peers, a node that blocks is cut off.
      if (billing.node(id).status().role === "leader") {
        trials++;
        billing.network.partition([[id], IDS.filter((other) => other !== id)]);
        billing.clock.after(4_000, () => billing.network.healAll());
      }
      return migrate(old);
    };
    await billing.deploy(raft.defineMachine({ ...RULES, version: 1, previous: PLAIN, migrate: slow }), [id]);
  }
  await billing.clock.advance(40_000);
  assertEquals([await billing.send(), await billing.credits()], [20, Array(3).fill(9_970)]);
  assertLessOrEqual(trials, 2 * IDS.length + 1);
});

Deno.test("a version may be skipped if the chain has it, and members with different releases wait", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.deploy(FIRST, [1]);
  await billing.deploy(SECOND, [2, 3]);
  assertEquals([await billing.send(), billing.machineAt(1)?.waitsFor], [10, [1]]);
  await billing.deploy(SECOND, [1]);
  assertEquals([await billing.send(), await billing.credits()], [40, Array(3).fill(9_950)]);
});

Deno.test("a program that lacks a needed version is refused, and the right one starts afterwards", async () => {
  const refused = (billing: Billing, machine: object, message: RegExp) =>
    assertRejects(() => billing.start(1, machine as never), raft.StartFailure).then((error) =>
      assertMatch(error.message, message)
    );
  for (const compacts of [false, true]) {
    await using billing = await Billing.running(PLAIN);
    await billing.send();
    if (compacts) await billing.wait(billing.node(1).compact());
    await refused(billing, FIRST_ALONE, /needs the machine without a version.*`previous`/);
    await billing.deploy(FIRST);
    await billing.settle();
    await refused(billing, PLAIN, /too late for a rollback[^`]*$/);
    await refused(billing, raft.defineMachine({ ...RULES, version: 2, initial: FIRST.initial }), /needs version 1 of/);
    await billing.deploy(FIRST, [1]);
    assertEquals(await billing.credits(), Array(3).fill(9_990));
  }
});

Deno.test("a member that missed the switch still needs the old version, and the others say so", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.send();
  await billing.deploy(FIRST, [3]);
  await billing.close(3);
  await billing.deploy(FIRST, [1, 2]);
  await billing.clock.advance(70_000);
  const { oldestNeeded, version, waitsFor } = billing.machineAt(1)!;
  assertEquals([version, oldestNeeded, waitsFor, billing.node(1).status().snapshot > 0], [1, 0, [], true]);
  await billing.deploy(FIRST, [3]);
  await billing.settle();
  assertEquals([billing.machineAt(1)?.oldestNeeded, await billing.credits()], [1, Array(3).fill(9_990)]);
});

Deno.test("a version is refused if it contradicts appVersion, or if the cluster has had it as one", async () => {
  await using billing = new Billing({ size: 1 });
  await assertRejects(
    () => billing.start(1, FIRST as never, { appVersion: 5 }),
    raft.StartFailure,
    "Remove that option",
  );
  await billing.deploy(PLAIN, [1], { appVersion: 1 });
  await assertRejects(() => billing.start(1, FIRST as never), raft.StartFailure, "a higher `version`");
  await billing.deploy(raft.defineMachine({ ...RULES, version: 2, previous: PLAIN, migrate }), [1]);
  assertEquals(await billing.send(), 20);
});

Deno.test("a new member does not switch peers whose plain appVersion equals its version", async () => {
  await using billing = new Billing();
  await billing.deploy(PLAIN, IDS, { appVersion: 1 });
  await billing.deploy(FIRST, [4]);
  right(await billing.wait(billing.node(1).changeMembers({ add: new Map([[4, "n4"]]) })));
  right(await billing.wait(billing.node(1).transferLeadership(4)));
  await billing.settle();
  assertEquals([await billing.send(), billing.machineAt(4)?.waitsFor, billing.stopped], [10, IDS, []]);
});

Deno.test("checkMachine applies a node's history with the version in force, and migrates its real state", async () => {
  await using billing = new Billing({ size: 1 });
  const directory = tempDirectory();
  const history = async (machine: object, charges: number) => {
    const storage = raft.fileStorage(directory, { clock: billing.clock });
    const options = {
      id: 1,
      cluster: { 1: "n1" },
      storage,
      transport: billing.network.transport("n1"),
      clock: billing.clock,
    };
    const stateMachine = raft.stateMachineOf(machine as typeof PLAIN);
    await whileAdvancing(billing.clock, async () => {
      // A snapshot at the switch would end the history of the old version.
      const failing = { ...stateMachine, snapshot: () => ReadableStream.from([null as never]) };
      const node = await raft.startNode({ ...options, stateMachine: failing, logger: raft.silentLogger });
      for (let i = 0; i < charges; i++) right(await node.propose(CHARGE, { timeoutMs: 600_000 }));
      await node.close();
    });
    return await raft.readHistory(directory);
  };
  const before = await history(PLAIN, 3);
  assertEquals(checkMachine(FIRST, { history: before, commands: [CHARGE] }).state, { credit: 9_950, price: 20 });
  const picky = (old: { balance: number }) => ({ ...migrate(old), price: old.balance < 10_000 ? Date.now() : 20 });
  const faulty = raft.defineMachine({ ...RULES, version: 1, previous: PLAIN, migrate: picky });
  assertThrows(() => checkMachine(faulty, { history: before }), Error, "It calls Date.now()");
  assertThrows(() => checkMachine(FIRST_ALONE, { history: before }), Error, "needs the machine without a version");

  const after = await history(FIRST, 2);
  assertEquals(after.commands.map(({ version }) => version), [undefined, undefined, undefined, 1, 1]);
  const { commands, state } = checkMachine(SECOND, { history: after, commands: [CHARGE] });
  assertEquals([commands, state], [6, { credit: 9_890, price: 40 }]);
});

Deno.test("a backup carries its version, and an older one needs the chain back to it", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.send();
  await billing.restoreFromBackup();
  await assertRejects(() => billing.start(1, FIRST_ALONE as never), raft.StartFailure, "without a version");
  await billing.deploy(FIRST);
  assertEquals(await billing.send(), 20);
  await billing.restoreFromBackup();
  await billing.deploy(FIRST_ALONE);
  assertEquals([await billing.send(), await billing.credits()], [20, Array(3).fill(9_950)]);
});

Deno.test("watchers get Missed at the switch, and for a command that the new codec lacks", async () => {
  const narrow = raft.defineMachine({
    version: 1,
    previous: PLAIN,
    commandCodec: raft.jsonCodec(t.type({ type: t.literal("pay") })),
    apply: (state) => [state, 0],
  });
  await using billing = await Billing.running(PLAIN);
  await billing.deploy(narrow, [1, 2]);
  const events = billing.node(1).watch({ snapshot: false })[Symbol.asyncIterator]();
  const first = events.next();
  await billing.send(CHARGE, { at: 3 });
  const seen = [(await billing.wait(first)).value.type];
  const second = events.next();
  await billing.deploy(narrow, [3]);
  await billing.send({ type: "pay" });
  seen.push((await billing.wait(second)).value.type, (await billing.wait(events.next())).value.type);
  assertEquals(seen, ["Missed", "Missed", "Applied"]);
});

Deno.test("before the switch, reads and commands use the query and withTime of previous", async () => {
  const old = {
    ...PLAIN,
    apply: (
      state: { balance: number },
      command: object,
    ): [{ balance: number }, string] => [state, Object.keys(command).join()],
    query: ({ balance }: { balance: number }) => `balance ${balance}`,
    withTime: (command: object) => ({ ...command, old: true }),
  };
  let migrations = 0;
  const machine = raft.defineMachine({
    ...RULES,
    version: 1,
    previous: old,
    migrate: (state) => (migrations++, migrate(state)),
  });
  const options = () => ({
    stateMachine: raft.stateMachineOf(machine, {
      query: ({ credit }) => `credit ${credit}`,
      withTime: (command) => command,
    }) as never,
  });
  await using billing = await Billing.running({ ...PLAIN, apply: old.apply } as never);
  await billing.start(1, machine as never, options());
  assertEquals([await billing.send(), await billing.state(1), migrations], ["type,old", "balance 10000", 0] as never);
});

Deno.test("a digest that is built on query stops no node during a rollout or a rollback", async () => {
  const deploy = async (billing: Billing, machine: object, ids: readonly number[]) => {
    for (const id of ids) {
      const inner = raft.stateMachineOf(machine as typeof PLAIN);
      await billing.deploy(machine, [id], {
        stateMachine: { ...inner, digest: () => JSON.stringify(inner.query(null)) } as never,
      });
      if (billing.nodes.size === 3) await billing.send().then(() => billing.settle());
    }
  };
  await using billing = new Billing();
  for (const [machine, ids] of [[PLAIN, IDS], [FIRST, [1, 2]], [PLAIN, [2]], [FIRST, [2, 3, 1]]] as const) {
    await deploy(billing, machine, ids);
  }
  assertEquals([billing.machineAt(1)?.version, billing.stopped, billing.alarmed], [1, [], []]);
});

// Both shells keep a machine's values, report those that they cannot keep, and give callers copies.
import {
  assertEquals,
  assertGreater,
  assertInstanceOf,
  assertLess,
  assertMatch,
  assertNotStrictEquals,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { type HostMachine, memoryHostStorage, type RunningHost, startHost } from "../../../effects/host/mod.ts";
import { managedOf } from "../../../effects/machine/abilities.ts";
import * as raft from "../../../mod.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { describeGraph, drawGraph } from "./graphs.ts";

type Machine = HostMachine<{ log: unknown[] }, { value: unknown }, unknown>;

const IDS = [1, 2, 3];

/** Stores each command's value twice, and replies with it. */
const KEEPER: Machine = {
  initial: { log: [] },
  apply: (state, { value }) => (state.log.push(value, value), [state, value]),
};

interface Member {
  propose(
    command: { value: unknown },
  ): Promise<E.Either<{ readonly type: string; readonly message?: string }, unknown>>;
  read(): Promise<E.Either<unknown, { log: unknown[] }>>;
  snapshot(): Promise<unknown>;
  close(): Promise<void>;
}

interface Shell {
  readonly clock: raft.SimulatedClock;
  readonly printed: string[];
  start(id: number): Promise<Member>;
}

function hosts(
  machine: Machine,
): Shell & { readonly running: Map<number, RunningHost<Machine["initial"], never, unknown>> } {
  const [clock, printed, running] = [new raft.SimulatedClock(), [] as string[], new Map()];
  const storages = IDS.map(memoryHostStorage);
  return {
    clock,
    printed,
    running,
    async start(id) {
      const host = await startHost({
        ...{ id, clock, machine, voters: IDS, storage: storages[id - 1], forward: true, random: seededRandom(id) },
        send: (to, json) => clock.after(to, () => running.get(to)?.receive(JSON.parse(JSON.stringify(json)))),
        onWarning: (text) => printed.push(text),
      });
      running.set(id, host);
      return { ...host, read: () => host.read(), snapshot: () => host.takeSnapshot().then(right) };
    },
  };
}

function nodes(machine: Machine): Shell {
  const [clock, printed] = [new raft.SimulatedClock(), [] as string[]];
  const [network, disks] = [raft.memoryNetwork(clock, seededRandom(1)), IDS.map(() => raft.memoryDisk())];
  return {
    clock,
    printed,
    async start(id) {
      const node = await clock.waitFor(raft.startNode({
        ...{ id, clock, cluster: { 1: "n1", 2: "n2", 3: "n3" }, random: seededRandom(id) },
        storage: raft.fileStorage("data", { disk: disks[id - 1], clock }),
        transport: network.transport(`n${id}`),
        logger: { log: (level, text) => void (level === "error" && printed.push(text)) },
        stateMachine: raft.stateMachineOf(machine),
      }));
      return {
        propose: (command) => node.propose(command),
        read: () => node.read(null),
        snapshot: () => node.compact(),
        close: () => node.close(),
      };
    },
  };
}

async function startAll(shell: Shell): Promise<Member[]> {
  const members = [];
  for (const id of IDS) members.push(await shell.start(id));
  return members;
}

const closeAll = (shell: Shell, members: readonly Member[]) =>
  shell.clock.waitFor(Promise.all(members.map((member) => member.close())));

/** A copy has its own buffer for each view. */
const withoutViews = (seed: number): unknown => {
  const value = drawGraph(seededRandom(seed), 30);
  return /Array:.*#|DataView/.test(describeGraph(value).filter((line) => !line.startsWith("Array")).join("\n"))
    ? seed
    : value;
};

for (const [name, create] of Object.entries({ startHost: hosts, startNode: nodes })) {
  Deno.test(`${name} keeps values from its first command on, in their order, through snapshots and restarts`, async () => {
    const shell = create(KEEPER);
    const { clock } = shell;
    const members = await startAll(shell);
    const draw = (): unknown[] => [
      new Map([[1n, undefined]]),
      ...Array.from({ length: times(300, 25) }, (_, i) => withoutViews(i)),
    ];
    const commands = draw().map((value) => ({ value }));
    const proposed = Promise.all(commands.map((command) => members[1].propose(command)));
    for (const command of commands) {
      command.value = "changed after the call";
    }
    assertEquals(describeGraph((await clock.waitFor(proposed)).map(right)), describeGraph(draw()));

    await clock.advance(500);
    await clock.waitFor(members[2].snapshot());
    for (const id of [2, 3]) {
      await clock.waitFor(members[id - 1].close());
      members[id - 1] = await shell.start(id);
    }
    for (const member of members) {
      const { log } = right(await clock.waitFor(member.read()));
      assertEquals(describeGraph(log), describeGraph(draw().flatMap((value) => [value, value])));
    }
    await clock.advance(70_000);
    assertEquals(shell.printed, []);
    await closeAll(shell, members);
  });

  landingTest(`${name} reports a value that it cannot keep with its path, before any snapshot`, async () => {
    const apply: Machine["apply"] = (state, { value }) => {
      if (value === "store") state.log.push(new Map([["ann", { pattern: /a/ }]]));
      return [state, value === "reply" ? { errors: [new RangeError()] } : null];
    };
    const shell = create({ ...KEEPER, apply });
    const { clock, printed } = shell;
    const members = await startAll(shell);
    const refusal = left(await clock.waitFor(members[0].propose({ value: [() => {}] })));
    assertStringIncludes(refusal.message ?? "", "command.value[0] is a value of type function");

    for (let i = 0; i < 2; i++) right(await clock.waitFor(members[0].propose({ value: "reply" })));
    await clock.advance(500);
    assertEquals(printed.length, name === "startHost" ? 1 : 3);
    assertStringIncludes(printed.splice(0)[0], "reply.errors[0] is an instance of RangeError");

    await clock.advance(5_000);
    for (let i = 0; i < 2; i++) {
      right(await clock.waitFor(members[0].propose({ value: "store" })));
      await clock.advance(30_000);
      assertEquals(printed.length, 3);
    }
    assertStringIncludes(printed[0], 'state.log[0].get("ann").pattern is an instance of RegExp');
    await closeAll(shell, members);
  });

  landingTest(`${name} keeps serving if no snapshot holds its state, and logs no key of a user`, async () => {
    const apply: Machine["apply"] = (state, { value }) => {
      state.log = value === "repair" ? [] : [{ [String(value)]: new Map([[value, { pattern: /a/ }]]) }];
      return [state, null];
    };
    const shell = create({ ...KEEPER, apply });
    const { clock, printed } = shell;
    const members = await startAll(shell);
    right(await clock.waitFor(members[0].propose({ value: "ann@example.com" })));
    await clock.advance(35_000);
    await assertRejects(() => clock.waitFor(members[0].snapshot()), Error, "pattern is an instance of RegExp");
    assertMatch(printed[0], /state\.log\[0\].*pattern is an instance of RegExp/);
    assertEquals(printed.filter((line) => line.includes("ann@")), []);
    right(await clock.waitFor(members[0].propose({ value: "repair" })));
    await clock.waitFor(members[0].snapshot());
    await closeAll(shell, members);
  });

  Deno.test(`${name} begins with an exact copy of initial, also after a restart`, async () => {
    const shared = Object.create(null);
    const initial = { log: [shared, shared] };
    const shell = create({ ...KEEPER, initial });
    const members = await startAll(shell);
    right(await shell.clock.waitFor(members[0].propose({ value: 1 })));
    await shell.clock.waitFor(members[2].close());
    members[2] = await shell.start(3);
    for (const member of members) {
      const { log } = right(await shell.clock.waitFor(member.read()));
      assertEquals(describeGraph(log), describeGraph([shared, shared, 1, 1]));
    }
    await closeAll(shell, members);
  });

  Deno.test(`${name} answers with the instance as it was when the command was applied`, async () => {
    class Account {
      cents = 0;
    }
    const account = new Account();
    const shell = create({ ...KEEPER, apply: (state) => (account.cents += 10, [state, account]) });
    const members = await startAll(shell);
    const replies = await shell.clock.waitFor(Promise.all([1, 2, 3].map((value) => members[0].propose({ value }))));
    const [first, ...others] = replies.map((reply) => right(reply) as Account);
    assertInstanceOf(first, Account);
    assertEquals(others.map(({ cents }) => cents - first.cents), [10, 20]);
    await closeAll(shell, members);
  });

  Deno.test(`${name} gives each caller its own reply and read`, async () => {
    const shell = create({ ...KEEPER, apply: (state, { value }) => (state.log.push(value), [state, state.log]) });
    const members = await startAll(shell);
    for (const member of members) {
      const { length } = right(await shell.clock.waitFor(member.read())).log;
      const replies = await shell.clock.waitFor(Promise.all([2, 1].map((value) => member.propose({ value }))));
      assertEquals(replies.map((reply) => Object(right(reply)).slice(length)), [[2], [2, 1]]);
      const [one, other] = (await shell.clock.waitFor(Promise.all([member.read(), member.read()]))).map(right);
      one.log.length = Object(right(replies[1])).length = 0;
      assertEquals([other, right(await shell.clock.waitFor(member.read()))].map(({ log }) => log.length), [
        length + 2,
        length + 2,
      ]);
    }
    await closeAll(shell, members);
  });
}

Deno.test("startHost copies only what a read selects, and a function that throws fails only its read", async () => {
  const shell = hosts(KEEPER);
  const members = await startAll(shell);
  right(await shell.clock.waitFor(members[0].propose({ value: { n: 1 } })));
  for (const host of shell.running.values()) {
    const reads = [host.read(() => JSON.parse("")), host.read(({ log }) => log[0], { timeoutMs: 1_000 })];
    const [failed, selected] = await shell.clock.waitFor(Promise.all(reads));
    assertEquals([left(failed).type, selected], ["InvalidRequest", E.right({ n: 1 })]);
    assertNotStrictEquals(right(selected), host.state.log[0]);
  }
  await closeAll(shell, members);
});

landingTest("startHost yields between large copies, and warns of them once", async () => {
  const fill: Machine["apply"] = (state) => (state.log = Array(260_000).fill(0), [state, state]);
  const shell = hosts({ ...KEEPER, apply: fill });
  const { clock } = shell;
  const members = await startAll(shell);
  await clock.advance(3_000);
  for (const member of members) {
    for (const request of [() => member.propose({ value: 1 }), () => member.read()]) {
      // A timer that is set when one call ends must fire before the call after the next one ends.
      const counts = { ended: 0, timers: 0, maxLead: 0 };
      const calls = Array.from({ length: 5 }, async () => {
        right<unknown>(await request());
        counts.maxLead = Math.max(counts.maxLead, ++counts.ended - counts.timers);
        clock.after(0, () => counts.timers++);
      });
      await clock.waitFor(Promise.all(calls));
      assertLess(counts.maxLead, 3);
    }
  }
  assertEquals(shell.printed.length, 3);
  assertMatch(shell.printed[0], /has copied \d+ values for a reply/);
  await closeAll(shell, members);
});

Deno.test("a snapshot that pauses holds the node's batches back, and has the state of its start", async () => {
  for (const isOvertaken of [false, true]) {
    const [machine, restored] = [raft.stateMachineOf(KEEPER), raft.stateMachineOf(KEEPER)];
    const apply = (index: number, value: unknown) => machine.apply({ commands: [{ value }], index, records: () => [] });
    const counts = { holds: 0, pauses: 0 };
    const pause = (): Promise<void> => {
      if (++counts.pauses === 2) assertEquals(counts.holds, 1);
      if (counts.pauses === 2 && isOvertaken) apply(2, "later");
      return Promise.resolve();
    };
    managedOf(machine)?.attach({
      hasSqlEditions: () => true,
      presentTime: () => 0,
      hashesStoredValues: () => true,
      hashesRows: () => true,
      isAbandoned: () => false,
      isCheckingReplay: () => false,
      followState: () => () => Promise.resolve(E.right(undefined)),
      warn: () => {},
      holdBatches: () => (counts.holds++, () => counts.holds--),
      newSlice: () => ({ isOver: true, pause }),
      report() {},
    });
    apply(1, Array.from({ length: 20_000 }, (_, n) => ({ n })));
    await restored.restore(machine.snapshot(), { index: 1, records: [] });
    assertGreater(counts.pauses, 4);
    assertEquals([counts.holds, Object(restored.query(null)).log.map(Object.keys).flat().length], [0, 40_000]);
  }
});

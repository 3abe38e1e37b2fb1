// What a node does when its replay gives another state than before, with and without `strictReplay`.
import { assert, assertEquals, assertGreater, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "../../../../../effects/mod.ts";
import { right } from "../../../../support/either.ts";
import { fee, IDS, type Machine, type Options, PERIOD_MS, Service, type State, storing } from "./service.ts";

const STRICT: Options = { strictReplay: true };

/** The same machine with a `stateCodec`, which has no plain state, and optionally with a digest. */
function withCodec(machine: Machine, digest?: (state: State) => string): Options {
  const stateCodec: raft.Codec<State> = {
    encode: (state) => new TextEncoder().encode(JSON.stringify(state)),
    decode: (bytes) => E.right(JSON.parse(new TextDecoder().decode(bytes))),
  };
  const inner = raft.stateMachineOf({ ...machine, stateCodec });
  return { stateMachine: { ...inner, ...digest && { digest: async () => digest(await inner.query(null)) } } };
}

Deno.test("a changed rule raises one alarm, and the node keeps serving, leading and its old snapshot", async () => {
  await using service = await Service.started(fee(2), { appVersion: 1 });
  await service.write(30);
  await service.settle();
  const node = await service.start(1, fee(3), { appVersion: 2, compaction: { entries: 20 } });
  assertEquals(await service.wait(node.transferLeadership(1)), E.right(1));
  await service.write(30, { gapMs: 3_000 });
  assertEquals(service.errors.map(({ id, fields }) => [id, fields.problem, fields.check]), [[
    1,
    "replicasDiffer",
    "replay",
  ]]);
  const { integrity, role, snapshot, stalled } = node.status();
  assertEquals([integrity?.problem, role, snapshot, stalled], ["replicasDiffer", "leader", 0, undefined]);
  assertEquals(integrity?.message, `${service.errors[0].message}.`);
  for (const part of [/node 1: replaying entries 1 to \d+/, /from 1 to 2/, /To undo/, /To accept/, /readHistory/]) {
    assertMatch(service.errors[0].message, part);
  }
  assertNotMatch(service.errors[0].message, /RAFT|row |amount/);
  assertEquals((await service.state(1)).rows["row 1"], { amount: 1, fee: 3 });
});

Deno.test("the alarm leaves both causes open if appVersion is the same", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  await service.write(3);
  await service.start(1, fee(3));
  await service.state(1);
  assertMatch(service.alarms[0].message, /still 0\. If the code is new.*If not, `apply` is not deterministic/);
});

Deno.test("the alarm advises accepting the state if old code replays what newer code has applied", async () => {
  await using service = await Service.started(fee(2), { appVersion: 1 });
  await service.start(1, fee(3), { appVersion: 2 });
  await service.write(3);
  await service.start(1, fee(2), { appVersion: 1 });
  await service.state(1);
  assertMatch(service.node(1).status().integrity?.message ?? "", /from 2 to 1.*to finish the rollback, accept/);
});

Deno.test("a changed node keeps its marks through restarts, and the old code ends the alarm", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  await service.write(3);
  for (let i = 0; i < 2; i++) {
    await service.start(1, fee(3));
    await service.write(20, { gapMs: PERIOD_MS });
    assertEquals(service.alarmed, [1]);
  }
  await service.start(1, fee(2), STRICT);
  await service.settle();
  assertEquals([service.alarmed, service.alarms.length], [[], 2]);
});

Deno.test("a changed node postpones snapshots only within the slack", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  await service.write(3);
  const lines: string[] = [];
  const logger = raft.textLogger((line) => lines.push(line), { level: "warn" });
  const node = await service.start(1, fee(3), { compaction: { entries: 5 }, logger });
  await service.write(35);
  assertEquals(node.status().snapshot, 0);
  await service.write(15, { gapMs: 10 });
  assertGreater(node.status().snapshot, 0);
  assertEquals(lines.filter((line) => line.includes("can no longer undo")).length, 1);
});

Deno.test("a changed node still takes a backup, and a snapshot that frees its disk", async () => {
  for (const cause of ["backup", "disk"]) {
    await using service = await Service.started(fee(2), {}, 1);
    await service.write(3);
    for (let i = 0; i < 40; i++) await service.propose("x".repeat(50_000));
    const node = await service.start(1, fee(3));
    await service.state(1);
    if (cause === "backup") right(await service.wait(node.backup())).close();
    else service.disk(1).resize(Math.round(1.1 * service.disk(1).used()));
    await service.settle();
    assertEquals([service.alarmed, node.status().snapshot > 0], [[1], true], cause);
  }
});

for (const end of ["close", "kill"] as const) {
  for (const source of ["state", "digest"]) {
    Deno.test(`strictReplay shows nothing of a changed ${source} after a ${end}, and the old code undoes it`, async () => {
      const code = (percent: number): Options => ({
        ...STRICT,
        ...source === "digest" && withCodec(fee(percent), (state) => JSON.stringify(state)),
      });
      await using service = new Service({ size: 1 });
      await service.start(1, fee(2), code(2));
      await service.write(5);
      const snapshot = await service.wait(service.node(1).compact());
      await service.write(5);
      if (end === "kill") await service.settle();
      const before = await service.state(1);
      await service[end](1);

      // The requests are made in the turn in which `startNode` resolves.
      const seen: unknown[] = [];
      const requests = (node: ReturnType<Service["node"]>) => [
        node.read(null, { consistency: "stale" }).then(E.map((state) => seen.push(state))),
        node.read(null).then(E.map((state) => seen.push(state))),
        node.propose(99).then(E.map((reply) => seen.push(reply))),
        node.backup().then(E.map((file) => seen.push(file))),
        node.compact(),
        Array.fromAsync(node.watch({ after: snapshot })).then((events) => seen.push(...events)),
      ];
      let pending: Promise<unknown>[] = [];
      const startNode = (async (settings) => {
        const node = await raft.startNode(settings);
        pending = requests(node as never);
        return node;
      }) as typeof raft.startNode;
      const stateMachine = service.slow(code(3).stateMachine ?? raft.stateMachineOf(fee(3)));
      const node = await service.start(1, fee(3), { ...STRICT, stateMachine, library: { ...raft, startNode } });
      const reason = await service.wait(node.stopped);
      await service.wait(Promise.all(pending));
      assert(reason.type === "StateMachineFailed", reason.type);
      assertMatch(reason.message, new RegExp(`^Integrity problem on node 1: replaying entries ${snapshot + 1} to`));
      assertEquals(/changed `digest`/.test(reason.message), source === "digest");
      assertEquals([seen, node.status().snapshot, service.errors.length], [[], snapshot, 1]);

      await service.start(1, fee(2), code(2));
      const { "row 99": _, ...rows } = (await service.state(1)).rows;
      assertEquals([rows, service.alarms.length], [before.rows, 1]);
    });
  }
}

Deno.test("with strictReplay, a healthy node serves stale reads, watches and snapshots without any peer", async () => {
  await using service = await Service.started(fee(2), STRICT);
  await service.write(5);
  await service.settle();
  await service.kill(...IDS);
  const node = await service.start(1, fee(2), STRICT);
  const stale = right(await service.wait(node.read(null, { consistency: "stale" })));
  const first = await service.wait(node.watch({ after: 0 })[Symbol.asyncIterator]().next());
  assertEquals([Object.keys(stale.rows).length, first.value.command], [5, 1]);
  assertEquals(await service.wait(node.compact()), node.status().applied);
});

Deno.test("a close notices the last command, and a kill everything up to the last mark", async () => {
  const changedAt = (at: number) => storing((n) => n === at ? "changed" : n);
  await using service = await Service.started(changedAt(0), {}, 1);
  await service.write(12, { gapMs: 1_000 });
  await service.kill(1);
  await service.start(1, changedAt(5));
  await service.state(1);
  assertEquals(service.alarmed, [1]);
  await service.start(1, changedAt(0));
  await service.write(1);
  await service.start(1, changedAt(13));
  await service.state(1);
  assertEquals(service.alarmed, [1]);
});

Deno.test("a machine with a stateCodec and a digest has no marks without strictReplay", async () => {
  const code = (percent: number) => withCodec(fee(percent), (state) => JSON.stringify(state));
  await using service = await Service.started(fee(2), code(2), 1);
  await service.write(3);
  await service.start(1, fee(3), code(3));
  await service.settle();
  assertEquals(service.errors, []);
});

Deno.test("a wrapper whose own snapshot leaves out a cache raises no alarm", async () => {
  const code = (): Options => {
    const inner = raft.stateMachineOf(fee(2));
    async function* snapshot() {
      yield new TextEncoder().encode(JSON.stringify({ ...await inner.query(null), rows: {} }));
    }
    return { stateMachine: { ...inner, snapshot }, compaction: { entries: 4, keepEntries: 0 } };
  };
  await using service = new Service();
  for (const id of IDS) await service.start(id, fee(2), code());
  await service.write(6);
  await service.start(1, fee(2), code());
  await service.write(1);
  await service.settle();
  assertEquals(service.errors, []);
});

Deno.test("two changed nodes do not overwrite the one that is right", async () => {
  const code = (percent: number): Options => {
    const inner = raft.stateMachineOf(fee(percent));
    return { stateMachine: { ...inner, digest: async () => JSON.stringify(await inner.query(null)) } };
  };
  await using service = new Service();
  for (const id of IDS) await service.start(id, fee(2), code(2));
  await service.write(3);
  await service.clock.advance(70_000);
  for (const id of [1, 2]) await service.start(id, fee(3), code(3));
  await service.clock.advance(200_000);
  assertEquals((await service.state(3)).rows["row 1"], { amount: 1, fee: 2 });
  assertEquals(service.alarmed, IDS);
});

Deno.test("strictReplay refuses only the settings that can never give marks", async () => {
  await using service = new Service({ size: 1 });
  const durability = { index: 0, records: [], durable: () => 0, sync: () => Promise.resolve(0) };
  const refused: readonly (readonly [Options, string])[] = [
    [withCodec(fee(2)), "Add a `digest`"],
    [{ stateMachine: { ...raft.stateMachineOf(fee(2)), durability } }, "`durability`"],
    [{ integrityCheckMs: 0 }, "`integrityCheckMs: 0`"],
  ];
  for (const [options, remedy] of refused) {
    const failure = await assertRejects(
      () => service.start(1, fee(2), { ...STRICT, ...options }),
      raft.StartFailure,
      remedy,
    );
    assertEquals(failure.reason.type, "Settings");
  }
  await service.start(1, fee(2), { integrityCheckMs: 0 });
  await service.write(3);
  await service.start(1, fee(3), STRICT); // The directory has no marks.
  await service.write(1);
  assertEquals(service.errors, []);
});

Deno.test("a program's own field strictReplay changes nothing", async () => {
  await using service = await Service.started(fee(2), { strictReplay: { own: true }, integrityCheckMs: 0 }, 1);
  assertMatch(service.errors[0].message, /`strictReplay` is ignored/);
  const { clock, network } = service;
  const options = {
    id: 1,
    cluster: { 1: "store" },
    transport: network.transport("store"),
    storage: raft.memoryStorage(),
  };
  const own = { ...options, clock, strictReplay: true };
  const store = await service.wait(raft.replicate(own, (sum: number, n: number) => sum + n, 0));
  await service.wait(store.close());
});

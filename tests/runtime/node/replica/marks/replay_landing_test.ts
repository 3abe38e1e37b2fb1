// What a node does when its replay gives another state than before.
import { assert, assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "../../../../../effects/mod.ts";
import { left, right } from "../../../../support/either.ts";
import {
  choicesIn,
  fee,
  IDS,
  type Machine,
  type Options,
  Service,
  type State,
  STATE_CODEC,
  storing,
} from "./service.ts";

/** The same machine with a `stateCodec`, and optionally with a digest. */
function withCodec(machine: Machine, digest?: (state: State) => string): Options {
  const inner = raft.stateMachineOf({ ...machine, stateCodec: STATE_CODEC });
  return { stateMachine: { ...inner, ...digest && { digest: async () => digest(await inner.query(null)) } } };
}

Deno.test("a changed rule stops the node with one error, which has the way out and no data", async () => {
  await using service = await Service.started(fee(2), { appVersion: 1 });
  await service.write(30);
  const node = await service.start(1, fee(3), { appVersion: 2, compaction: { entries: 20 } });
  const error = await service.refusal(1);
  const parts = [
    /node 1: replaying entries 1 to \d+/,
    /`Math`/,
    /To undo/,
    /KEEP_STATE=1@[0-9a-f]{10} /,
    /readHistory/,
  ];
  for (const part of parts) assertMatch(error, part);
  assertNotMatch(error, /row |amount/);
  assertEquals([service.errors.length, node.status().snapshot, node.status().integrity?.message], [1, 0, error]);
  await service.write(3, { at: 2 });
  await service.start(1, fee(3), { appVersion: 2 });
  assertEquals(await service.refusal(1), error);
  await service.start(1, fee(2), { appVersion: 1 });
  assertEquals(await service.state(1), await service.state(2));
});

Deno.test("a decode that drops a field stops the node, although it replays nothing", async () => {
  await using service = await Service.started({ ...fee(2), stateCodec: STATE_CODEC }, {}, 1);
  await service.write(3);
  await service.wait(service.node(1).compact());
  await service.start(1, { ...fee(2), stateCodec: { ...STATE_CODEC, decode: () => E.right({ rows: {} }) } });
  assertMatch(await service.refusal(1), /loading the snapshot at index \d+ gave another state/);
});

Deno.test("successive releases may change the snapshot's bytes and the digest, but not both at once", async () => {
  const code = (indent: number, prefix: string): Options => {
    const encode = (state: State) => new TextEncoder().encode(JSON.stringify(state, null, indent));
    const inner = raft.stateMachineOf({ ...fee(2), stateCodec: { ...STATE_CODEC, encode } });
    return { stateMachine: { ...inner, digest: async () => prefix + JSON.stringify(await inner.query(null)) } };
  };
  await using service = await Service.started(fee(2), code(0, "a"), 1);
  await service.write(3);
  await service.settle();
  for (const release of [code(1, "a"), code(1, "b"), code(2, "b")]) {
    const node = await service.start(1, fee(2), release);
    right(await service.wait(node.read(null, { consistency: "stale" })));
    await service.clock.advance(100);
    await service.kill(1);
  }
  await service.start(1, fee(2), code(3, "c"));
  await service.refusal(1);
});

Deno.test("a retry fails after a release that changes only the reply, and is not applied again", async () => {
  const counting = (reply: number): Machine => ({
    initial: { rows: {} },
    apply: (state) => [{ ...state, count: (state.count ?? 0) + 1 }, reply as never],
  });
  await using service = await Service.started(counting(1), {}, 1);
  const retry = (idempotencyKey: string) => service.wait(service.node(1).propose(1, { idempotencyKey }));
  await retry("a");
  await service.start(1, counting(1));
  assertEquals(await retry("a"), E.right(1 as never));
  for (let start = 0; start < 2; start++) {
    await service.start(1, counting(2));
    assertEquals(left(await retry("a")).type, "Unknown");
  }
  assertEquals([await retry("b"), (await service.state(1)).count], [E.right(2 as never), 2]);
});

for (const end of ["close", "kill"] as const) {
  for (const source of ["state", "encoded state", "digest"]) {
    Deno.test(`nothing shows a changed ${source} after a ${end}, and the old code undoes it`, async () => {
      const digest = source === "digest" ? JSON.stringify : undefined;
      const code = (percent: number): Options => source === "state" ? {} : withCodec(fee(percent), digest);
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
        node.compact().catch(() => {}),
        Array.fromAsync(node.watch({ after: snapshot })).then((events) => seen.push(...events)),
      ];
      let pending: Promise<unknown>[] = [];
      const startNode = (async (settings) => {
        const node = await raft.startNode(settings);
        pending = requests(node as never);
        return node;
      }) as typeof raft.startNode;
      const stateMachine = service.slow(code(3).stateMachine ?? raft.stateMachineOf(fee(3)));
      const node = await service.start(1, fee(3), { stateMachine, library: { ...raft, startNode } });
      const reason = await service.wait(node.stopped);
      await service.wait(Promise.all(pending));
      assert(reason.type === "StateMachineFailed", reason.type);
      assertMatch(reason.message, new RegExp(`^Integrity problem on node 1: replaying entries ${snapshot + 1} to`));
      assertEquals([seen, node.status().snapshot, service.errors.length], [[], snapshot, 1]);

      await service.start(1, fee(2), code(2));
      const { "row 99": _, ...rows } = (await service.state(1)).rows;
      assertEquals([rows, service.alarms.length], [before.rows, 1]);
    });
  }
}

Deno.test("a healthy node serves stale reads, watches and snapshots without any peer", async () => {
  await using service = await Service.started(fee(2));
  await service.write(5);
  await service.settle();
  await service.kill(...IDS);
  const node = await service.start(1, fee(2));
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
  await service.refusal(1);
  await service.start(1, changedAt(0));
  await service.write(1);
  await service.start(1, changedAt(13));
  await service.refusal(1);
});

Deno.test("a wrapper whose own snapshot leaves out a cache raises no alarm", async () => {
  const code = (): Options => {
    const inner = raft.stateMachineOf(fee(2));
    async function* snapshot() {
      yield new TextEncoder().encode(JSON.stringify({ ...await inner.query(null), rows: {} }));
    }
    return { stateMachine: { ...inner, snapshot }, compaction: { entries: 4, keep: 0 } };
  };
  await using service = new Service();
  for (const id of IDS) await service.start(id, fee(2), code());
  await service.write(6);
  await service.start(1, fee(2), code());
  await service.write(1);
  await service.settle();
  assertEquals(service.errors, []);
});

Deno.test("a start without the checks deletes the marks, so that a later one with them succeeds", async () => {
  for (const off of [{ strictReplay: false }, { integrityCheckMs: 0 }]) {
    await using service = await Service.started(fee(2), {}, 1);
    await service.write(3);
    await service.start(1, fee(3), off);
    await service.write(1);
    await service.start(1, fee(3));
    await service.write(1);
    assertEquals(service.errors, []);
  }
});

Deno.test("a value of the variable that is malformed, foreign or without its node is named", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  await service.write(1);
  await assertRejects(() => service.start(1, fee(2), { keep: "1" }), raft.StartFailure, "must be NODE@CODE");
  const lines: string[] = [];
  await service.start(1, fee(2), { keep: "2@0000000000", logger: raft.textLogger((line) => lines.push(line)) });
  await service.write(1);
  assertMatch(lines.join(), /RAFTFOLD_KEEP_STATE is ignored/);
  await service.start(1, fee(3));
  const [keep] = choicesIn(await service.refusal(1));
  await service.start(1, fee(3), { keep: keep.replace("1@", "7@") });
  assertMatch(await service.refusal(1), /node 7, which is not a member/);
});

// `stateMachineOf` with the features of `startNode`.
import { assert, assertEquals, assertMatch, assertRejects, assertStrictEquals, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { Buffer } from "node:buffer";
import type { HostMachine } from "../../../effects/host/mod.ts";
import { Batches } from "../../../effects/machine/adapter/adapter.ts";
import { connect } from "../../../effects/runtime/client/mod.ts";
import * as raft from "../../../mod.ts";
import { stateMachineOf } from "../../../mod.ts";
import { left, right } from "../../support/either.ts";
import { jsonOf } from "../check/machines.ts";

const LIST: HostMachine<number[], number, number[]> = { initial: [], apply: (list, n) => (list.push(n), [list, list]) };

async function onNode<C, R, Q, A>(
  stateMachine: raft.StateMachine<C, R, Q, A>,
  test: (node: raft.RaftNode<C, R, Q, A>, clock: raft.SimulatedClock) => Promise<void>,
  disk = raft.memoryDisk(),
): Promise<void> {
  const [clock, random, logger] = [new raft.SimulatedClock(), raft.seededRandom(1), raft.silentLogger];
  const transport = raft.memoryNetwork(clock, random).transport("one");
  const starting = raft.startNode({
    id: 1,
    cluster: { 1: "one" },
    storage: raft.fileStorage("data", { disk, clock }),
    transport,
    stateMachine,
    clock,
    random,
    logger,
  });
  await clock.waitFor(starting.then((node) => test(node, clock).finally(() => node.close())));
}

function batchOf<Command>(index: number, ...commands: Command[]) {
  return { commands, index, records: () => [] };
}

Deno.test("stateMachineOf gives apply the index and the time that a watch reports", async () => {
  const machine: HostMachine<null, number, number[]> = { initial: null, apply: (_, time, index) => [_, [index, time]] };
  await onNode(stateMachineOf(machine, { withTime: (_, time) => time }), async (node) => {
    const events = node.watch();
    const replies = await Promise.all([..."aabbc"].map((idempotencyKey) => node.propose(0, { idempotencyKey })));
    const watched: number[][] = [];
    for await (const event of events) {
      assert(event.type === "Applied" && event.time > 0, JSON.stringify(event));
      if (watched.push([event.index, event.time]) === 3) break;
    }
    assertEquals(replies.map(right), [0, 0, 1, 1, 2].map((i) => watched[i]));
  });
});

Deno.test("commands share a batch unless apply is wrapped, and an error still names its entry", async () => {
  const failing: HostMachine<null, string, number> = { initial: null, apply: (_, text) => [_, JSON.parse(text)] };
  for (const isWrapped of [false, true]) {
    const inner = stateMachineOf(failing);
    await onNode(isWrapped ? { ...inner, apply: (batch) => inner.apply(batch) } : inner, async (node) => {
      await Promise.all(Array.from({ length: 200 }, () => node.propose("1")));
      const { applied, counters } = node.status();
      assertEquals(counters.applyBatches < 50, !isWrapped);
      await Promise.all(["1", "1", "{", "1"].map((text) => node.propose(text)));
      assertMatch(JSON.stringify(await node.stopped), new RegExp(`committed entry ${applied + 3} .*JSON`));
    });
  }
});

Deno.test("a batch of slow commands pauses, and the next one is short", async () => {
  const batches = new Batches();
  batches.mayShare = true;
  for (let i = 0; i < 9; i++) batches.apply([1], () => 0, undefined);
  const [size, events]: [number, unknown[]] = [batches.limit, []];
  const slice = { isOver: true, pause: () => Promise.resolve(void events.push("pause")) };
  assertEquals(await batches.apply([7, 8], (position) => events.push(position), slice), [1, 3]);
  assertEquals([size, events, batches.limit], [16, [0, "pause", 1], 1]);
});

Deno.test("later commands change no reply or answer of stateMachineOf", async () => {
  const query = (list: number[]) => list;
  for (
    const one of [
      stateMachineOf(LIST),
      stateMachineOf(LIST, { query }),
      stateMachineOf({ ...LIST, stateCodec: jsonOf<number[]>() }),
    ]
  ) {
    await onNode(one, async (node) => {
      const session = right(await node.openSession());
      const answer = await node.read(null);
      const replies = await Promise.all([1, 2].map((n) => session.propose(n)));
      assertEquals([answer, ...replies].map(right), [[], [1], [1, 2]]);
    });
  }
});

Deno.test("stateMachineOf copies built-in values and cycles, and shares other instances", () => {
  const create = () => {
    const row = JSON.parse('{"__proto__":{"n":1}}');
    return { row, map: new Map([[1, row]]), set: new Set([row]), date: new Date(1), bytes: Buffer.of(1) };
  };
  const reply = { data: create(), instance: new URL("a:b"), cycle: [] as unknown[] };
  reply.cycle.push(reply);
  const copy = stateMachineOf(LIST, { query: () => reply }).query(null) as typeof reply;
  reply.data.row.__proto__.n++;
  reply.data.date.setTime(2);
  reply.data.bytes[0]++;
  assertEquals(copy.data, create());
  assertStrictEquals(copy.cycle[0], copy);
  assertStrictEquals(copy.instance, reply.instance);
});

Deno.test("a retry after a snapshot gets the first reply, or Unknown if no codec can hold it", async () => {
  const [kept, lost] = [[undefined, null, "", { a: [1] }, NaN, 1n, new Map(), [undefined]], [/a/, () => 1]];
  const replies: unknown[] = [...kept, ...lost];
  const machine: HostMachine<number, number, unknown> = { initial: 0, apply: (count, i) => [count + 1, replies[i]] };
  const disk = raft.memoryDisk();
  for (const expected of [replies, [...kept, ...lost.map(() => "Unknown")]]) {
    await onNode(stateMachineOf(machine), async (node) => {
      const results = await Promise.all(replies.map((_, i) => node.propose(i, { idempotencyKey: `${i}` })));
      assertEquals(results.map(E.getOrElseW(({ type }) => type)), expected);
      assertEquals(await node.read(null), E.right(replies.length));
      await node.compact();
    }, disk);
  }
});

Deno.test("the codec of stateMachineOf serves remote clients, and a commandCodec refuses their invalid JSON", async () => {
  const machine: HostMachine<Set<number>, number, unknown> = {
    initial: new Set(),
    apply: (set, n) => [set.add(n), n === 1 ? undefined : set],
    commandCodec: raft.jsonCodec(t.number),
    stateCodec: jsonOf((set) => [...set], (items) => new Set(items)),
  };
  const { codec } = stateMachineOf(machine);
  await onNode(stateMachineOf(machine), async (node, clock) => {
    const handler = raft.clientHandler(node, { codec, clock, insecure: true });
    const fetch: typeof globalThis.fetch = (url, init) => handler(new Request(url, init));
    assertEquals((await fetch("http://localhost/propose", { method: "POST", body: "null" })).status, 400);
    const client = connect({ nodes: ["http://localhost"], codec, fetch, clock });
    assertEquals(await client.propose(1), E.right(undefined));
    assertEquals(await client.propose(2), E.right(new Set([1, 2])));
    assertEquals(await client.read(null), E.right(new Set([1, 2])));
    for await (const event of client.watch({ after: 0 })) {
      assertEquals(event.type === "Applied" && event.command, 1);
      break;
    }
    client.close();
  });
});

Deno.test("stateMachineOf restores a snapshot of no bytes, and one of several chunks", async () => {
  const machine: HostMachine<Uint8Array, number, null> = {
    initial: Uint8Array.of(1),
    apply: (_, length) => [Buffer.alloc(length, "abcdefg"), null],
    stateCodec: { encode: (bytes) => bytes, decode: E.right },
  };
  for (const length of [0, 2_200_000]) {
    const disk = raft.memoryDisk();
    await onNode(stateMachineOf(machine), async (node) => {
      await node.propose(length);
      await node.compact();
    }, disk);
    await onNode(stateMachineOf(machine), async (node) => {
      assertEquals(Buffer.alloc(length, "abcdefg").compare(right(await node.read(null))), 0);
    }, disk);
  }
});

Deno.test("a node refuses a command that cannot be kept, or that its codec does not decode", async () => {
  const bare = { ...jsonOf<number>(), decode: () => JSON.parse("1") };
  for (const commandCodec of [undefined, raft.jsonCodec(t.number), bare]) {
    await onNode(stateMachineOf({ ...LIST, commandCodec }), async (node) => {
      assertEquals(left(await node.propose(Symbol() as never)).type, "Rejected");
    });
  }
});

Deno.test("a second start on one result of stateMachineOf applies no command twice", async () => {
  const [stateMachine, disk] = [stateMachineOf(LIST), raft.memoryDisk()];
  await onNode(stateMachine, async (node) => void await node.propose(1), disk);
  await assertRejects(() => onNode(stateMachine, async () => {}, disk), Error, "Call stateMachineOf for each start");
  assertEquals(stateMachine.query(null), [1]);
});

Deno.test("startNode names the remedy for an unwrapped machine, and skips no entry for an async one", async () => {
  await assertRejects(() => onNode(Object(LIST), async () => {}), Error, "Pass `stateMachineOf(machine)`");
  await onNode(stateMachineOf({ ...LIST, apply: () => Object(Promise.resolve()) }), async (node) => {
    await node.propose(1);
    assertMatch(JSON.stringify(await node.stopped), /must not be async(?!.*skipEntries)/);
  });
});

Deno.test("stateMachineOf refuses what it cannot run", () => {
  const refusals: readonly (readonly [unknown, object, string])[] = [
    [stateMachineOf(LIST), {}, "not the result of stateMachineOf"],
    [LIST, { due: () => 0 }, "Unknown option `due`"],
    [LIST, { query: "all" }, "`query` must be a function"],
    [LIST, { withTime: true }, "`withTime` must be a function"],
    [{ ...LIST, initial: new WeakMap() }, {}, "give the machine a stateCodec"],
    [{ ...LIST, stateCodec: { encode: String, decode: E.right } }, {}, "must return a Uint8Array"],
  ];
  for (const [machine, options, message] of refusals) {
    assertThrows(() => stateMachineOf(machine as typeof LIST, options), TypeError, message);
  }
  assertThrows(() => stateMachineOf(LIST).apply(batchOf(2, 1, 2)), Error, "must have one command");
});

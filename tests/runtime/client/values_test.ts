// Remote clients keep the values that JSON cannot hold, and clients that know only JSON still work.
import { assert, assertEquals, assertMatch, assertObjectMatch } from "@std/assert";
import * as t from "io-ts";
import { connect, jsonCodec } from "../../../effects/runtime/client/mod.ts";
import * as raft from "../../../mod.ts";
import { left, right } from "../../support/either.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";

/** Replies with the command, and keeps the latest one. */
const echo = () =>
  raft.stateMachineOf({ initial: null as unknown, apply: (_: unknown, command: unknown) => [command, command] });

const JSON_ONLY = { command: jsonCodec(t.unknown), reply: jsonCodec(t.unknown) };

const RICH = { cents: 5n, at: new Date(0), byName: new Map([['"', new Set([-0])]]), note: undefined };

async function served({ batches = false, isJsonOnly = false } = {}) {
  const { clock, options, run } = simulatedWorld(1);
  const stateMachine = { ...echo(), toWatchers: (_: unknown, reply: unknown) => reply };
  const node = await run(
    raft.startNode({ ...options(1), cluster: { 1: "n1:1" }, stateMachine, compaction: { keep: 0 } }),
  );
  await run(node.barrier());
  const handler = raft.clientHandler(node, {
    codec: isJsonOnly ? JSON_ONLY : stateMachine.codec,
    batches,
    clock,
    insecure: true,
  });
  const fetch = (url: string, init?: RequestInit) => handler(new Request(url, init));
  const client = connect({ nodes: ["http://localhost"], codec: echo().codec, clock, fetch });
  return {
    client,
    jsonClient: () => connect({ nodes: ["http://localhost"], codec: JSON_ONLY, clock, fetch }),
    node,
    run,
    curl: (path: string, init?: RequestInit) => run(fetch(`http://localhost${path}`, init)),
    first: async <A>(events: AsyncIterable<A>): Promise<A> => (await run(events[Symbol.asyncIterator]().next())).value,
    async [Symbol.asyncDispose]() {
      client.close();
      await run(node.close());
    },
  };
}

for (const batches of [false, true]) {
  Deno.test(`commands, replies, retries and answers keep their values, ${batches ? "in" : "without"} batches`, async () => {
    await using world = await served({ batches });
    const { client, run } = world;
    for (let i = 0; i < 2; i++) assertEquals(right(await run(client.propose(RICH, { idempotencyKey: "k" }))), RICH);
    const commands = [1, RICH, { a: 1 }, RICH];
    assertEquals((await run(Promise.all(commands.map((command) => client.propose(command))))).map(right), commands);
    assertEquals(right(await run(client.read(null))), RICH);
  });

  Deno.test(`a node that reads only JSON refuses other values, and names the remedy, ${batches ? "in" : "without"} batches`, async () => {
    await using world = await served({ batches, isJsonOnly: true });
    const { client, node, run } = world;
    right(await run(client.propose(0)));
    const { applied } = node.status();
    const results = await run(Promise.all([{ a: 1 }, RICH].map((command) => client.propose(command))));
    assertEquals(right(results[0]), { a: 1 });
    assertObjectMatch(left(results[1]), { type: "Rejected", reason: "InvalidRequest" });
    assertMatch(left(results[1]).message, /The value is not JSON.*Use valueCodec/);
    assertEquals(node.status().applied, applied + 1);
  });
}

Deno.test("a watch keeps values, in its events and in its snapshot", async () => {
  await using world = await served();
  const { client, first, node, run } = world;
  const after = node.status().applied;
  right(await run(client.propose(RICH)));
  const event = await first(client.watch({ after }));
  assert(event.type === "Applied", event.type);
  assertEquals([event.command, event.reply], [RICH, RICH]);

  await run(node.compact());
  const snapshot = await first(client.watch({ after }));
  assert(snapshot.type === "Snapshot", snapshot.type);
  const copy = echo();
  await copy.restore(snapshot.chunks, { ...snapshot, records: [] });
  assertEquals(await copy.query(null), RICH);
});

Deno.test("a client that does not ask for exact values gets plain JSON, or an error", async () => {
  await using world = await served();
  const { curl, node, run } = world;
  const firstEvent = async (after: number): Promise<string> => {
    const events = (await curl(`/watch?after=${after}`)).body!.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    while (!text.includes("data: ")) text += (await run(events.read())).value;
    await events.cancel();
    return text.slice(text.indexOf("data: "));
  };
  const read = () => curl("/read", { method: "POST", body: "null" });

  const after = node.status().applied;
  right(await run(node.propose({ a: 1, b: undefined })));
  const plain = await read();
  assertEquals([plain.headers.get("content-type"), await plain.text()], ["application/json", '{"a":1}']);
  assertMatch(await firstEvent(after), /"command":\{"a":1\},"reply":\{"a":1\}/);

  right(await run(node.propose(RICH)));
  const refused = await read();
  assertEquals(refused.status, 500);
  assertMatch(await refused.text(), /JSON cannot hold .*bigint.*only to a client that accepts/);
  await run(node.compact());
  assertMatch(await firstEvent(after), /^data: \{"type":"Missed"\}/);
});

Deno.test("a client whose codec reads only JSON does not ask for exact values", async () => {
  await using world = await served();
  const { first, node, run } = world;
  const client = world.jsonClient();
  const after = node.status().applied;
  right(await run(node.propose({ a: 1, b: undefined })));
  assertObjectMatch(await first(client.watch({ after })), { type: "Applied", command: { a: 1 } });
  await run(node.compact());
  assertEquals((await first(client.watch({ after }))).type, "Snapshot");
  client.close();
});

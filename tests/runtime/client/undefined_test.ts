import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { connect, jsonCodec } from "../../../effects/runtime/client/mod.ts";
import * as raft from "../../../effects/mod.ts";

describe("undefined in a JSON codec", () => {
  it("works as a command, reply, cached reply, query, answer and watch event", async () => {
    const [clock, random, none] = [new raft.SimulatedClock(), raft.seededRandom(1), jsonCodec(t.void)];
    const codec = { command: none, reply: none, query: none, answer: none };
    const node = await clock.waitFor(raft.startNode<void, void, void, void>({
      id: 1,
      cluster: { 1: "one" },
      clock,
      random,
      storage: raft.memoryStorage(),
      transport: raft.memoryNetwork(clock, random).transport("one"),
      stateMachine: { codec, apply: ({ commands }) => commands, query() {}, async *snapshot() {}, async restore() {} },
    }));
    const handler = raft.clientHandler(node, { codec, clock, insecure: true });
    const client = connect({
      nodes: ["http://localhost"],
      codec,
      clock,
      fetch: (url, init) => handler(new Request(url, init)),
    });
    for (let i = 0; i < 2; i++) {
      assertEquals(await clock.waitFor(client.propose(undefined, { idempotencyKey: "k" })), E.right(undefined));
    }
    assertEquals(await clock.waitFor(client.read()), E.right(undefined));
    const { value } = await clock.waitFor(client.watch({ after: 0 })[Symbol.asyncIterator]().next());
    assertEquals([value.type, value.command], ["Applied", undefined]);
    client.close();
    await clock.waitFor(node.close());
  });

  it("is refused by a type that does not include it", () => {
    assertEquals(E.isLeft(jsonCodec(t.null).decode(new Uint8Array(0))), true);
  });
});

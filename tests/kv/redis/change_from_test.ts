/**
 * Changes that are computed from what is there.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { changeFrom, type Computed, RespFailure, type Sight } from "../../../effects/kv/redis/change_from.ts";
import { error, integer, OK } from "../../../effects/kv/redis/reply.ts";
import { bytes } from "../../bytes.ts";
import { set, text } from "../store/kv_support.ts";
import { TestClient } from "./test_client.ts";

const N = bytes("n");

/** Adds 1 to `n`. */
function increment({ keys: [{ value }] }: Sight): Computed {
  const next = (O.isSome(value) ? Number(text(value.value)) : 0) + 1;
  return { steps: [set("n", `${next}`)].filter((step) => step.type !== "Transaction"), reply: integer(next) };
}

async function valueOf({ node }: TestClient, key: string): Promise<string | null> {
  const answer = await node.read({ type: "Get", cf: "default", keys: [bytes(key)] });
  const value = answer._tag === "Right" && answer.right.type === "Values" ? answer.right.values[0] : O.none;
  return O.isSome(value) ? text(value.value) : null;
}

Deno.test("whoever changes the same key on one node takes turns, and none is computed twice", async () => {
  const client = new TestClient();
  let computed = 0;
  const replies = await Promise.all(Array.from({ length: 20 }, () =>
    changeFrom(client.server, [N], (sight) => {
      computed++;
      return increment(sight);
    })));
  assertEquals([replies, computed], [Array.from({ length: 20 }, (_, i) => integer(i + 1)), 20]);
  assertEquals(await valueOf(client, "n"), "20");
});

Deno.test("what somebody else has changed meanwhile is computed again", async () => {
  const client = new TestClient();
  let others = 3;
  const reply = await changeFrom(client.server, [N], async (sight) => {
    if (others-- > 0) await client.node.propose(set("n", `${others}0`));
    return increment(sight);
  });
  assertEquals(client.node.consistencies, ["stale", "linearizable", "linearizable", "linearizable"]);
  assertEquals([reply, await valueOf(client, "n")], [integer(1), "1"]);
});

Deno.test("a computation that only reads is not in the log, and may look further", async () => {
  const client = new TestClient();
  await client.node.propose(set("n", "other"));
  const before = client.node.asked.length;
  const reply = await changeFrom(client.server, [N], async (sight) => {
    const [{ value }] = sight.keys;
    await sight.look(O.isSome(value) ? [value.value] : []);
    return { steps: [], reply: integer(sight.keys.length) };
  });
  assertEquals(reply, integer(2));
  assertEquals(client.node.asked.slice(before).map(({ type }) => type), ["AskAll", "AskAll", "AskAll"]);
});

Deno.test("what was read one after the other, and was never there together, is read again", async () => {
  const client = new TestClient();
  let looks = 0;
  const reply = await changeFrom(client.server, [N], async (sight) => {
    if (looks++ === 0) await client.node.propose(set("n", "2"));
    await sight.look([bytes("m")]);
    const [{ value }] = sight.keys;
    return { steps: [], reply: integer(O.isSome(value) ? 2 : 0) };
  });
  assertEquals([reply, looks], [integer(2), 2]);
});

Deno.test("a computation can end with an error, and whoever waits for the key goes on", async () => {
  const { server } = new TestClient();
  const failed = changeFrom(server, [N], () => Promise.reject(new RespFailure(error("ERR no"))));
  const next = changeFrom(server, [N], () => ({ steps: [], reply: OK }));
  assertEquals([await failed, await next], [error("ERR no"), OK]);
});

Deno.test("a computation that writes nothing is validated, even after a linearizable read", async () => {
  const client = new TestClient();
  let attempts = 0;
  const reply = await changeFrom(client.server, [N], async ({ keys: [{ value }] }) => {
    // A script can join the computation after this write, although the key was read before it.
    if (++attempts <= 2) await client.node.propose(set("n", `${attempts}`));
    return { steps: [], reply: integer(O.isSome(value) ? Number(text(value.value)) : 0) };
  });
  assertEquals(reply, integer(2));
});

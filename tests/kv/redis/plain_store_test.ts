// Scripts, transactions and cursors across nodes, and on a store without collections.
import { assertEquals, assertMatch } from "@std/assert";
import { beforeAll, describe, it } from "@std/testing/bdd";
import { loadLua } from "../../../effects/kv/lua/mod.ts";
import { FakeNode } from "../fake_node.ts";
import { set } from "../store/kv_support.ts";
import { TestClient } from "./test_client.ts";

function plainStore(): TestClient {
  return new TestClient({ node: new FakeNode(undefined, { keepsCollections: false }) });
}

describe("on a store without collections", () => {
  beforeAll(async () => void await loadLua());

  it("scripts work without a Run entry, and collections are refused", async () => {
    const redis = plainStore();
    await redis.ask("MSET a 1 b 2");
    const script =
      "redis.call('rename', 'a', 'c') return {redis.call('incr', 'c'), redis.call('dbsize'), redis.call('keys', '*')}";
    assertEquals(await redis.ask(`EVAL "${script}" 0`), "*3\r\n:2\r\n:2\r\n*2\r\n$1\r\nb\r\n$1\r\nc\r\n");
    assertEquals(await redis.ask("MGET a c"), "*2\r\n$-1\r\n$1\r\n2\r\n");
    assertMatch(await redis.ask("LPUSH l a"), /^-ERR the list type needs a store with keepsCollections/);
    await redis.ask("SCAN 0 COUNT 1");
    assertEquals(redis.node.operations.filter(({ type }) => type === "Run"), []);
  });

  for (
    const [script, expected] of [["redis.call('set', 'k', 0) return redis.call('get', 'k')", "0"], [
      "return redis.call('get', 'k')",
      "1",
    ]]
  ) {
    it(`a script runs again if its read was stale: ${script}`, async () => {
      const redis = plainStore();
      const { node } = redis;
      const { read } = node;
      await redis.ask("SET k 0");
      node.read = (query) => (node.read = read).call(node, query).finally(() => node.propose(set("k", "1")));
      assertEquals(
        [await redis.ask(`EVAL "${script}" 0`), await redis.ask("GET k")],
        Array(2).fill(`$1\r\n${expected}\r\n`),
      );
    });
  }
});

describe("behind a load balancer", () => {
  it("another node continues a SCAN and knows the script of an EVAL_RO", async () => {
    const [first, second] = [new TestClient(), new TestClient()];
    const { propose } = first.node;
    first.node.propose = (command) => second.node.propose(command).then(() => propose.call(first.node, command));
    await loadLua();
    await first.ask("MSET a 1 b 2");
    const [, , cursor] = (await first.ask("SCAN 0 COUNT 1")).split("\r\n");
    await first.ask('EVAL_RO "return 1+1" 0');
    assertEquals(await second.ask(`SCAN ${cursor}`), "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nb\r\n");
    assertEquals(await second.ask("EVALSHA_RO a27e7e8a43702b7046d4f6a7ccf5b60cef6b9bd9 0"), ":2\r\n");
  });
});

// Rejected databases and unsupported commands.
import { assertEquals, assertMatch } from "@std/assert";
import { TestClient } from "./test_client.ts";

Deno.test("data commands are rejected after a rejected SELECT", async () => {
  const redis = new TestClient();
  redis.send("SELECT 1\r\nSET a 1\r\nGET a\r\nSCAN 0\r\nPING\r\nSELECT 0\r\nGET a\r\n");
  const refused =
    "-ERR DB index is out of range: an earlier SELECT was rejected and only database 0 exists; send SELECT 0 to continue\r\n";
  assertEquals(
    await redis.replies(),
    `-ERR DB index is out of range\r\n${refused.repeat(3)}+PONG\r\n+OK\r\n$-1\r\n`,
  );
});

Deno.test("selecting a database that Redis also lacks keeps database 0", async () => {
  const redis = new TestClient();
  for (const index of ["-1", "16"]) {
    assertEquals(await redis.ask(`SELECT ${index}`), "-ERR DB index is out of range\r\n");
    assertEquals(await redis.ask("GET a"), "$-1\r\n");
  }
});

Deno.test("a connection with a rejected SELECT is eventually closed", async () => {
  const redis = new TestClient();
  await redis.ask("SELECT 1");
  redis.clock.time = 9_000;
  assertMatch(await redis.ask("GET a"), /SELECT was rejected/);
  assertEquals(redis.waitsFor, "bytes");
  redis.clock.time = 11_000;
  assertMatch(await redis.ask("GET a"), /SELECT was rejected/);
  assertEquals(redis.waitsFor, "nothing");
});

Deno.test("the error for an unsupported command names the missing feature", async () => {
  const redis = new TestClient();
  for (
    const [line, why] of [
      ["FCALL x 0", "functions: use EVAL"],
      ["XACK a b c", "consumer groups: use XREAD"],
      ["GEOADD a 1 2 b", "geo commands"],
      ["PFADD a b", "HyperLogLog"],
      ["BITFIELD a GET u8 0", "bit fields: use SETBIT"],
    ]
  ) {
    const reply = await redis.ask(line);
    assertMatch(reply, /^-ERR unknown command '\w+', with args beginning with: /);
    assertEquals(reply.split("(")[1], `RaftKV does not support ${why})\r\n`);
  }
});

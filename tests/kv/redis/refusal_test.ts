/**
 * What relies on a refused request is refused with it.
 *
 * @module
 */
import { assertEquals, assertMatch } from "@std/assert";
import { TestClient } from "./test_client.ts";

Deno.test("what is meant for a database that does not exist is not done in another one", async () => {
  const redis = new TestClient();
  redis.send("SELECT 1\r\nSET a 1\r\nGET a\r\nSCAN 0\r\nPING\r\nSELECT 0\r\nGET a\r\n");
  const refused =
    "-ERR DB index is out of range: an earlier SELECT was rejected and only database 0 exists; send SELECT 0 to continue\r\n";
  assertEquals(
    await redis.replies(),
    `-ERR DB index is out of range\r\n${refused.repeat(3)}+PONG\r\n+OK\r\n$-1\r\n`,
  );
});

Deno.test("a database that Redis does not have either changes nothing", async () => {
  const redis = new TestClient();
  for (const index of ["-1", "16"]) {
    assertEquals(await redis.ask(`SELECT ${index}`), "-ERR DB index is out of range\r\n");
    assertEquals(await redis.ask("GET a"), "$-1\r\n");
  }
});

Deno.test("a connection that went back to its pool with a refused database is closed after a while", async () => {
  const redis = new TestClient();
  await redis.ask("SELECT 1");
  redis.clock.time = 9_000;
  assertMatch(await redis.ask("GET a"), /SELECT was refused/);
  assertEquals(redis.waitsFor, "bytes");
  redis.clock.time = 11_000;
  assertMatch(await redis.ask("GET a"), /SELECT was refused/);
  assertEquals(redis.waitsFor, "nothing");
});

Deno.test("a command that Redis has is refused with what is not there", async () => {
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

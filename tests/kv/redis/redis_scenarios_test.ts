// Runs the recorded scenarios on RaftKV, and on redis-server if it is installed.
import { assertEquals } from "@std/assert";
import { type Scenario, SCENARIOS } from "./redis_scenarios.ts";
import { startRedis, withProgram } from "./real_clients.ts";
import { TestClient } from "./test_client.ts";
import { tieredTest } from "../../support/tiers.ts";

for (const scenario of SCENARIOS) {
  Deno.test(`RESP: ${scenario.name} matches Redis`, async () => {
    const redis = new TestClient();
    await assertReplies(scenario, (line) => redis.ask(line));
  });
}

tieredTest(
  await withProgram("redis-server", "RESP: redis-server gives the recorded replies", async () => {
    const redis = await startRedis();
    try {
      for (const scenario of SCENARIOS) {
        await redis.ask("FLUSHALL");
        await redis.reconnect();
        await assertReplies(scenario, (line) => redis.ask(line));
      }
    } finally {
      await redis.stop();
    }
  }),
);

async function assertReplies({ steps }: Scenario, ask: (line: string) => Promise<string>): Promise<void> {
  for (const [line, reply] of steps) {
    const output = (await ask(line)).replace(/(\nid\r\n):\d+/, "$1:7"); // The client id varies.
    assertEquals(output, `${reply.replaceAll("\n", "\r\n")}\r\n`, line);
  }
}

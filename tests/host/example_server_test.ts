// The HTTP handler of the example host, on one node without sockets or files.
import { assertEquals } from "@std/assert";
import { keyValueMachine as machine } from "../../docs/examples/host/machine.ts";
import { handle } from "../../docs/examples/host/server.ts";
import { memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";
import { releaseTest } from "../support/tiers.ts";

releaseTest("the example host accepts concurrent writes that together exceed the limit of its queue", async () => {
  const clock = new SimulatedClock();
  const host = await startHost({ id: 1, voters: [1], storage: memoryHostStorage(), send() {}, machine, clock });
  await clock.waitFor(host.waitForLeader());
  const replies = Array.from({ length: 12 }, async (_, client) => {
    const body = Array.from({ length: 10_000 }, (_, i) => `key${client}.${i}=${i}`).join("\n");
    const response = await handle(new Request("http://127.0.0.1/kv", { method: "POST", body }), host);
    return await response.text();
  });
  assertEquals(await clock.waitFor(Promise.all(replies)), Array(12).fill("OK\n"));
  assertEquals(host.state.size, 120_000);
  await clock.waitFor(host.close());
});

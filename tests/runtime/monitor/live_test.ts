import { assertEquals } from "@std/assert";
import { memoryNetwork, memoryStorage, runOnLeader, seededRandom, SimulatedClock } from "../../../effects/mod.ts";
import { freeAddresses } from "../../support/ports.ts";
import { whileAdvancing } from "../../support/time.ts";
import { waitFor } from "../../support/wait.ts";
import { landingTest } from "../../support/tiers.ts";

landingTest("/live answers without a token, during discovery and without a quorum", async () => {
  const [clock, random, cluster] = [new SimulatedClock(), seededRandom(1), ["a:1", "b:1"]];
  const network = memoryNetwork(clock, random);
  const [listen] = freeAddresses(1);
  const start = (address: string, more = {}) => {
    const host = { clock, random, storage: memoryStorage(), transport: network.transport(address) };
    return runOnLeader({ ...host, ...more, address, cluster, logger: { log() {} } }, () => {});
  };
  const statusOf = async (path: string): Promise<number> => {
    const response = await fetch(`http://${listen}${path}`);
    await response.text();
    return response.status;
  };
  const probe = () => waitFor("the monitor", () => Promise.all(["/live", "/health"].map(statusOf)).catch(() => null));

  const starting = start("a:1", { monitor: { listen, token: "secret" } });
  assertEquals(await whileAdvancing(clock, probe), [200, 503]);
  const [first, second] = await whileAdvancing(clock, () => Promise.all([starting, start("b:1")]));
  await clock.waitFor(second.close());
  await clock.advance(5_000);
  assertEquals(await whileAdvancing(clock, probe), [200, 503]);
  await whileAdvancing(clock, () => first.close());
});

// A suspend stops the monotonic clock, so the node sees only a jump of its date, as it does when its clock is set.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { FaultyCluster } from "./faulty_cluster.ts";

for (const role of ["leader", "follower"] as const) {
  releaseTest(`two suspends of a ${role} are stalls, and no fault of the network`, async () => {
    const faulty = await FaultyCluster.started();
    const { id } = await faulty.cluster[role]();
    for (const ms of [20_000, 6_000]) {
      await faulty.suspend(id, ms);
      await faulty.pass(15_000);
    }
    const findings = faulty.findings();
    await faulty.close();
    assertEquals(findings.map((text) => text.includes(`${id} stalled`)), [true, true], findings.join("\n"));
  });

  landingTest(`a clock step on a ${role} is no stall, even at the end of a partition of that length`, async () => {
    const faulty = await FaultyCluster.started();
    const { id } = await faulty.cluster[role]();
    faulty.machine(id).clockErrorMs += 5_000;
    await faulty.pass(10_000);
    faulty.cluster.isolate(id);
    await faulty.pass(10_000);
    faulty.machine(id).clockErrorMs += 10_000;
    faulty.cluster.network.healAll();
    await faulty.pass(15_000);
    const findings = faulty.findings().join("\n");
    await faulty.close();
    assertMatch(findings, /Connectivity/);
    assertNotMatch(findings, /stalled/);
  });
}

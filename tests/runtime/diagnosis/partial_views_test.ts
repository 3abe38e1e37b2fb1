// A finding claims only what the reporting nodes saw, and reports each event once.
import { assertEquals, assertMatch } from "@std/assert";
import { landingTest } from "../../support/tiers.ts";
import { FaultyCluster } from "./faulty_cluster.ts";

/** Restarts each node in turn, so that it forgets what it has seen. */
async function restart(faulty: FaultyCluster, ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    faulty.kill(id);
    await faulty.start(id);
    await faulty.pass(8_000);
  }
}

for (const absence of ["pause", "disconnect"] as const) {
  landingTest(`an election during a ${absence} of the only node that remembers it has no time`, async () => {
    const faulty = await FaultyCluster.started();
    const { id } = await faulty.cluster.leader();
    await faulty[absence](id, 20_000);
    await faulty.pass(20_000);
    const incident = (): string => faulty.findings().find((text) => /stalled|Connectivity/.test(text)) ?? "";
    const witnessed = incident();
    await restart(faulty, [1, 2, 3].filter((other) => other !== id));
    const all = faulty.findings().join("\n");
    await faulty.close();
    const [, winner] = /Node (\d) was elected at \d/.exec(witnessed)!;
    assertMatch(all, new RegExp(`Node ${winner} (was elected|became leader of term \\d) at an unknown time before`));
  });
}

landingTest("a restart during a pause of the only node that remembers it has no time", async () => {
  const faulty = await FaultyCluster.started(5);
  const leader = (await faulty.cluster.leader()).id;
  const [paused, restarted] = [1, 2, 3, 4, 5].filter((id) => id !== leader);
  faulty.machine(paused).gate.freeze();
  await restart(faulty, [restarted]);
  await faulty.pass(20_000);
  faulty.machine(paused).gate.thaw();
  await faulty.pass(5_000);
  for (const id of [1, 2, 3, 4, 5]) if (id !== paused) faulty.kill(id);
  const findings = faulty.findings().join("\n");
  await faulty.close();
  assertMatch(findings, new RegExp(`Node ${restarted} was down at an unknown time before`));
});

landingTest("two nodes that stall together are one loss of the quorum, and a later stall is another", async () => {
  const faulty = await FaultyCluster.started();
  const losses: number[] = [];
  for (const _ of [1, 2]) {
    const { id } = await faulty.cluster.leader();
    const followers = [1, 2, 3].filter((other) => other !== id).map((other) => faulty.machine(other));
    for (const { gate } of followers) gate.freeze();
    await faulty.pass(8_000);
    for (const { gate } of followers) gate.thaw();
    await faulty.pass(30_000);
    losses.push(faulty.findings().filter((text) => text.includes("No quorum")).length);
  }
  await faulty.close();
  assertEquals(losses, [1, 2]);
});

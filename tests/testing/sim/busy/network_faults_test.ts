// A long election timeout tolerates blocks. It must not make the cluster tolerate faults of the network too.
import { assertEquals } from "@std/assert";
import { times } from "../../../support/times.ts";
import { BusyFleet } from "./busy_fleet.ts";
import { landingTest } from "../../../support/tiers.ts";

function testFault(name: string, scenario: (fleet: BusyFleet) => Promise<void>): void {
  landingTest(`with a long timeout, ${name}`, async () => {
    for (let seed = 1; seed <= times(8, 2); seed++) {
      const fleet = new BusyFleet(seed, {
        size: 3,
        electionMs: 30_000,
        heartbeatMs: 1_000,
        leaseEndsOnDisconnect: seed % 2 === 0,
        ephemeralMember: false,
        readsLast: true,
      });
      const failure = await fleet.run(() => scenario(fleet));
      assertEquals(failure && `seed ${seed}: ${failure.check}: ${failure.sentence}`, null);
    }
  });
}

for (const outageMs of [0, 12_000]) {
  testFault(`connections that stay dead after an outage of ${outageMs} ms are replaced`, async (fleet) => {
    fleet.sockets.sever(fleet.runner.name, outageMs);
    await fleet.works("Writes resume before an election could start", outageMs + 12_000);
  });
}

testFault("a leader whose links are too slow for its lease is replaced", async (fleet) => {
  const slow = fleet.runner;
  fleet.sockets.slowDown(slow.name, 3_750);
  await fleet.until("The job moves", 120_000, () => fleet.runner !== slow);
});

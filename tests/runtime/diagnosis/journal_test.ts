import { assertEquals, assertLessOrEqual } from "@std/assert";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { Journal } from "../../../effects/runtime/diagnosis/journal.ts";
import type { Observation } from "../../../effects/runtime/diagnosis/observation.ts";

function setup() {
  const clock = new SimulatedClock();
  const told: Observation[] = [];
  return { clock, told, journal: new Journal({ clock, tell: (observation) => told.push(observation) }) };
}

Deno.test("a repeating observation is one entry, logged when it ends", async () => {
  const { clock, journal, told } = setup();
  const from = clock.date();
  for (const slowestMs of [300, 900, 400]) {
    await clock.advance(1_000);
    journal.recordOngoing({ type: "SlowDisk", leader: true, slowestMs }, slowestMs);
  }
  journal.tick();
  const open = { type: "SlowDisk", leader: true, slowestMs: 900, activeMs: 1_600, from: from + 700, to: null } as const;
  assertEquals([journal.observations(), told], [[open], []]);
  await clock.advance(11_000);
  journal.tick();
  assertEquals([journal.observations(), told], [[{ ...open, to: from + 3_000 }], [{ ...open, to: from + 3_000 }]]);
});

Deno.test("an entry whose evidence comes late is ongoing for the usual time, and ends at the time of that evidence", async () => {
  const { clock, journal } = setup();
  const begun = clock.date();
  await clock.advance(5_000);
  journal.recordOngoing({ type: "SlowApply" }, 4_000, 3_000);
  const spans = () => journal.observations().map(({ from, to }) => [from - begun, to && to - begun]);
  assertEquals(spans(), [[1_000, null]]);
  await clock.advance(3_000);
  assertEquals(spans(), [[1_000, 2_000]]);
});

Deno.test("a journal is bounded, and says since when it is complete", async () => {
  const { clock, journal } = setup();
  const begun = journal.since;
  journal.add({ type: "StoodStill", leader: false }, 10);
  for (let i = 0; i < 200; i++) {
    await clock.advance(1_000);
    journal.add({ type: "Elected", leader: 1, term: i, before: 2, handedOver: false });
  }
  const observations = journal.observations();
  assertLessOrEqual(observations.length, 51);
  assertEquals(observations[0].type, "StoodStill", "one kind does not displace another");
  assertEquals(journal.since, begun + 150_000);
  await clock.advance(24 * 3_600_000);
  journal.add({ type: "StoodStill", leader: false }, 10);
  assertEquals(journal.observations().length, 1);
});

Deno.test("a step of the wall clock neither prolongs nor drops an entry, and its dates follow the clock", () => {
  for (const stepMs of [3_600_000, -86_400_000]) {
    let now = 0;
    let errorMs = stepMs;
    const journal = new Journal({ clock: { now: () => now, date: () => 1e12 + now + errorMs }, tell() {} });
    journal.recordOngoing({ type: "SlowApply" });
    errorMs = 0;
    journal.tick();
    assertEquals(journal.observations(), [{ type: "SlowApply", from: 1e12, to: null }]);
    now = 11_000;
    journal.tick();
    assertEquals([journal.since, journal.observations()], [1e12, [{ type: "SlowApply", from: 1e12, to: 1e12 }]]);
  }
});

import { assertEquals, assertMatch } from "@std/assert";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { Journal } from "../../../../effects/runtime/diagnosis/journal.ts";
import { HeapWatch } from "../../../../effects/runtime/node/state/heap_watch.ts";

function setUp(electionMs = 1_000) {
  const journal = new Journal({ clock: new SimulatedClock(), tell() {} });
  const warnings: string[] = [];
  const node = { snapshotBytes: 0, isBusy: false };
  const logger = { log: (_level: string, message: string) => void warnings.push(message) };
  const parts = {
    identity: { id: 1 },
    journal,
    logger,
    settings: { electionMs },
    disk: node,
    isBusy: () => node.isBusy,
  };
  return { journal, node, warnings, watch: new HeapWatch(parts as never) };
}

Deno.test("the heap's alarm begins at 40 % outside a migration, and ends below 35 %", () => {
  const { journal, node, watch } = setUp();
  const isRaisedAt = (usedBytes: number): boolean => {
    watch.sample({ usedBytes, limitBytes: 100 });
    return journal.alarms().some(({ code }) => code === "HeapFull");
  };
  assertEquals([39, 40, 36, 34, 36].map(isRaisedAt), [false, true, true, false, false]);
  node.isBusy = true;
  assertEquals(isRaisedAt(70), false);
  node.isBusy = false;
  assertEquals([70, 70].map(isRaisedAt), [false, true]);
});

Deno.test("a state beyond 100 MB is reported once, unless the timeouts allow for it", () => {
  for (const [electionMs, count] of [[1_000, 1], [2_000, 0]]) {
    const { journal, node, warnings } = setUp(electionMs);
    for (node.snapshotBytes of [100e6, 120e6, 130e6]) journal.tick();
    assertEquals([warnings.length, journal.remarks(1).length], [count, count]);
    for (const warning of warnings) assertMatch(warning, /beyond 100 MB/);
  }
});

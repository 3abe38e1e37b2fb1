/** Options that have a new name still work under their released one. */
import { assertEquals } from "@std/assert";
import { recorderSettings } from "../../effects/replay/recording/recorder_options.ts";
import { completeSettings } from "../../effects/runtime/node/contract/settings.ts";
import { Conditions } from "../../effects/runtime/transport/memory/network_conditions.ts";
import { Journal } from "../../effects/runtime/diagnosis/journal.ts";
import { memoryDisk, type NodeSettings, SimulatedClock } from "../../mod.ts";
import { left, right } from "../support/either.ts";
import { withCluster } from "../runtime/node/cluster.ts";
import { landingTest } from "../support/tiers.ts";

Deno.test("mostWaiting and mostCommandBytes set the limits, unless the new names are given too", () => {
  const limits = (settings: object) => {
    const { maxCommandBytes, maxWaiting } = completeSettings(settings as NodeSettings<never, never, never, never>);
    return [maxWaiting, maxCommandBytes];
  };
  assertEquals(limits({ mostWaiting: 1, mostCommandBytes: 2 }), [1, 2]);
  assertEquals(limits({ mostWaiting: 1, mostCommandBytes: 2, maxWaiting: 3, maxCommandBytes: 4 }), [3, 4]);
});

Deno.test("mostBytes and mostLogBytes limit a recording", () => {
  const settings = recorderSettings({
    disk: memoryDisk(),
    clock: new SimulatedClock(),
    mostBytes: 400,
    mostLogBytes: 7,
  });
  assertEquals([settings.maxBytes, settings.maxLogBytes, settings.segmentBytes], [400, 7, 100]);
});

Deno.test("the delays of a link can be set under either name, in any order", () => {
  const conditions = new Conditions({ leastDelayMs: 1, maxDelayMs: 2 });
  const delays = () => [conditions.of(1, 2).leastDelayMs, conditions.of(1, 2).mostDelayMs];
  assertEquals(delays(), [1, 2]);
  conditions.set({ minDelayMs: 3, mostDelayMs: 4 }, {});
  assertEquals(delays(), [3, 4]);
});

Deno.test("goesOn records a condition in a journal", () => {
  const journal = new Journal({ clock: new SimulatedClock(), tell() {} });
  journal.goesOn({ type: "NoLeader", before: 2 }, 5_000);
  assertEquals(journal.observations().map(({ type }) => type), ["NoLeader"]);
});

landingTest(
  "sessions.most limits the keys, and handOver: false keeps a leader from transferring",
  () =>
    withCluster(3, { sessions: { entries: 1_000, sessions: 10, most: 1 } }, async (cluster) => {
      const [leader, follower] = [await cluster.leader(), await cluster.follower()];
      await cluster.clock.advance(1_000);
      right(await cluster.waitFor(leader.propose(1, { idempotencyKey: "a" })));
      const error = left(await cluster.waitFor(leader.propose(1, { idempotencyKey: "b" })));
      assertEquals(error.type === "Rejected" && error.reason, "TooManyKeys");
      const { term } = follower.status();
      await cluster.waitFor(leader.close({ handOver: false }));
      assertEquals(follower.status().term, term);
    }),
);

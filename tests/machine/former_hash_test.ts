// The first start after an upgrade checks the marks of 0.16.0. A failure here means that it raises false alarms.
import { assertEquals } from "@std/assert";
import { formerHash } from "../../effects/machine/marks/former_hash.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { loadRelease } from "../compat/features/release.ts";
import { RELEASES } from "../compat/releases.ts";
import { tempDirectory } from "../support/directory.ts";
import { landingTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { drawGraph } from "./values/graphs.ts";
import { SAMPLE } from "./values/sample.ts";

Deno.test("the former hash of the stored sample never changes", () => {
  assertEquals([formerHash(SAMPLE, "sample", 7), formerHash(SAMPLE, "whole", 7)], ["893d77e", "f776c04c"]);
});

landingTest("the former hash is the one that 0.16.0 computes, for small, large, deep and cyclic states", async () => {
  const directory = tempDirectory();
  await loadRelease(RELEASES["0.16.0"].commit, 9, directory);
  const { hashValue } = await import(`file://${directory}/effects/machine/marks/state_hash.ts`);
  const rows = Array.from({ length: 40_000 }, (_, id) => [`key ${id}`, { id, tags: ["a"] }] as const);
  const states = [
    { rows: Object.fromEntries(rows), map: new Map(rows), text: "abc".repeat(400_000), bytes: new Uint8Array(2e6) },
    Array.from({ length: 2_000 }).reduce((next) => ({ next }), 1),
    Object.assign([], { 1_800_000_000: "a" }),
    ...Array.from({ length: times(1_000, 100) }, (_, seed) => drawGraph(seededRandom(seed + 1), 40)),
  ];
  for (const [index, state] of states.entries()) {
    for (const kind of ["sample", "whole"] as const) {
      assertEquals(formerHash(state, kind, index), hashValue(state, kind, index), `${kind} of state ${index}`);
    }
  }
});

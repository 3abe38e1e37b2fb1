// Transfers and membership changes while one voter is slow, silent or stopped.
import { assertEquals } from "@std/assert";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { runTrial, trialsOf } from "./impaired_member.ts";

landingTest("a silent voter does not stop a cluster whose leader is asked to step aside", async () => {
  for (const trial of trialsOf(1).filter(({ kind }) => /^transfer|^\w+ the leader$/.test(kind))) {
    assertEquals(await runTrial(trial), undefined);
  }
});

releaseTest("every administrative request has its outcome on every member, beside an impaired voter", async () => {
  for (let seed = 1; seed <= times(24, 2); seed++) {
    for (const trial of trialsOf(seed)) assertEquals(await runTrial(trial), undefined);
  }
});

// Each gated feature is withheld from a member that lacks it, and only from such a member.
import { assert, assertEquals, assertFalse } from "@std/assert";
import {
  type Feature,
  FEATURE_VERSIONS,
  SUPPORTED_VERSION,
} from "../../../effects/runtime/node/state/cluster_record.ts";
import { versionAfterLostDisk } from "./lost_disk.ts";
import { OLD } from "./mixed_cluster.ts";
import { CURRENT, disguisedAs } from "./release.ts";
import { isUsed } from "./scenarios.ts";

for (const [feature, version] of Object.entries(FEATURE_VERSIONS) as [Feature, number][]) {
  Deno.test(`${feature} is withheld from a member before cluster version ${version}`, async () => {
    for (const leader of [1, OLD]) {
      assertFalse(await isUsed(feature, disguisedAs(version - 1), leader), `it was used under the leader ${leader}`);
    }
    const capable = disguisedAs(version);
    assert(await isUsed(feature, capable, 1) || await isUsed(feature, capable, OLD), "the scenario never uses it");
  });
}

Deno.test("the last old member can rejoin after losing its disk, because the cluster version waits for it", async () => {
  assertEquals(await versionAfterLostDisk(disguisedAs(SUPPORTED_VERSION - 1)), SUPPORTED_VERSION - 1);
});

Deno.test("the cluster version rises at once if that member returns upgraded", async () => {
  assertEquals(await versionAfterLostDisk(disguisedAs(SUPPORTED_VERSION - 1), CURRENT), SUPPORTED_VERSION);
});

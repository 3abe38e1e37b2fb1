// Crashes at every disk operation, including during recovery. Synced data must survive and no data may be invented.
import { assert, assertEquals } from "@std/assert";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { freshDisk, runWithCrashes } from "./crash.ts";
import { releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";

releaseTest("synced data survives a crash at any point", async () => {
  const seen = new Map<string, number>();
  const count = (what: string): void => void seen.set(what, (seen.get(what) ?? 0) + 1);
  const notice = (text: string): void => count(text.replace(/\d+/g, "N"));
  for (let seed = 1; seed <= times(15, 2); seed++) {
    const random = seededRandom(seed);
    try {
      for (const crash of await runWithCrashes(freshDisk(), { random, steps: 100, crashes: 2, notice })) {
        count("crash");
        for (const again of await runWithCrashes(crash, { random, steps: 4, crashes: 0.04, notice })) {
          count("crash after a crash");
          await runWithCrashes(again, { random, steps: 2, crashes: 0, notice });
        }
      }
    } catch (error) {
      throw new Error(`Seed ${seed} fails.`, { cause: error });
    }
  }
  // Reordered deletions are too rare to expect here. segments_test.ts covers them.
  assertEquals(
    [...seen.keys()].filter((text) => !text.includes("obsolete")).sort(),
    [
      "Truncated a torn write: N bytes of data/N/log-N.seg from byte N were never synced.",
      "Removed data/N/log-N.seg: the segment was never synced.",

      "Removed the snapshot data/N/making-N.part: it was not finished.",
      "Removed the snapshot data/N/received-N-N.snapshot: it was received, but never installed.",
      "crash",
      "crash after a crash",
    ].sort(),
  );
  assert(
    Math.min(seen.get("crash") ?? 0, seen.get("crash after a crash") ?? 0) > times(2000, 100),
    "there were too few crashes",
  );
});

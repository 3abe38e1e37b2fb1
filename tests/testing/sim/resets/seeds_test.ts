// Seeded resets beside members of 0.17.0.
//
// The release tier runs 1,000 seeds of stores with a job. The members differ in `leaseEndsOnDisconnect` and in their
// release. The test kills members, and resets either end of their connections. Two runs may overlap in one case only:
// the leader has that option, and has not seen the reset of its connections. Even then, they may overlap for at most
// the length of one promise.
import { assertGreater } from "@std/assert";
import { loadRelease } from "../../../compat/features/release.ts";
import { RELEASES } from "../../../compat/releases.ts";
import { tempDirectory } from "../../../support/directory.ts";
import { releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { loadBuild } from "./build.ts";
import { runSeed } from "./run_seed.ts";

releaseTest("jobs keep their guarantees under resets, whatever each member's lease and release", async (t) => {
  const directory = tempDirectory();
  const { clusterVersion, commit } = RELEASES["0.17.0"];
  await loadRelease(commit, clusterVersion, directory);
  const old = await loadBuild(directory);
  const seeds = times(1_000, 30);
  const overlaps: number[] = [];
  for (let seed = 1; seed <= seeds; seed++) overlaps.push(...await runSeed(seed, old));
  const longestMs = Math.round(Math.max(0, ...overlaps));
  await t.step(
    `${seeds} seeds have ${overlaps.length} overlaps after unseen resets, of up to ${longestMs} ms`,
    () => {
      assertGreater(overlaps.length, 0);
    },
  );
});

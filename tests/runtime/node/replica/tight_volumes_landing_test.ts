// Snapshots on tight volumes cost neither data nor service. The invariants are named in `tight_volumes/invariants.ts`. This
// file uses simulated time and a model of a database. `kv/apps/tight_volumes_release_test.ts` uses SQLite on real volumes.
//
// `RAFTFOLD_SEED` sets the first seed, and `RAFTFOLD_RUNS` the number of seeds.
import { assertEquals } from "@std/assert";
import { LANDING, RELEASE, tieredTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { runTightVolumes } from "./tight_volumes/scenario.ts";

const FIRST_SEED = Number(Deno.env.get("RAFTFOLD_SEED") ?? 1);
const RUNS = Number(Deno.env.get("RAFTFOLD_RUNS") ?? times(200, 20));

/** Together, these seeds catch a breach of each invariant. */
const LANDING_SEEDS = [19, 20, 37, 41, 59, 67];

for (const seed of new Set([...LANDING_SEEDS, ...Array.from({ length: RUNS }, (_, i) => FIRST_SEED + i)])) {
  const tier = LANDING_SEEDS.includes(seed) ? LANDING : RELEASE;
  tieredTest(`snapshots on tight volumes cost neither data nor service (seed ${seed})`, tier, async () => {
    assertEquals(await runTightVolumes(seed), []);
  });
}

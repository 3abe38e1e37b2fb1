// The whole life of a SQLite store on a real volume. `life_program.ts` describes it.
import { assertEquals, assertGreater } from "@std/assert";
import { isFullRun, times } from "../../support/times.ts";
import { runOnSmallVolume, volumeTest } from "../apps/small_volumes.ts";

/** Keeps each test well within its time limit. */
const SEEDS_PER_TEST = 8;

/** Even the first seeds must meet these. */
const HAZARDS = [
  "full volumes",
  "kills",
  "connections that outlasted the store",
  "blocked commands",
  "large WALs",
  "requests at the limit of rewriting",
];

for (let first = 1; first <= times(200, 8); first += SEEDS_PER_TEST) {
  const last = first + SEEDS_PER_TEST - 1;
  volumeTest(`a store outlives full volumes, outside connections and kills (seeds ${first} to ${last})`, async () => {
    const output = await runOnSmallVolume(8, new URL("life_program.ts", import.meta.url), `${first}`, `${last}`);
    const [counts, ...failures] = output.trimEnd().split("\n").reverse();
    assertEquals(failures.reverse().join("\n"), "");
    for (const hazard of first === 1 ? HAZARDS : []) assertGreater(JSON.parse(counts)[hazard] ?? 0, 0, hazard);
    if (isFullRun) console.log(counts);
  });
}

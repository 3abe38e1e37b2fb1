// Generated schemas, statements and values (`generate_sql.ts`). `runtimes_release_test.ts` compares their results between runtimes.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import { pathToFileURL } from "node:url";
import { loadRelease } from "../../compat/features/release.ts";
import { RELEASES } from "../../compat/releases.ts";
import { tempDirectory } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import type { Scenario } from "./generate_sql.ts";
import type { Statement } from "./scripted.ts";
import { CURRENT, GeneratedNode, isAccepted, runSeed, scenarioOf } from "./run_generated.ts";

/** These have given 0.17.0 the wall clock, or the counters and the layout of its own connection. */
const LOCAL_VALUES = /now\\u0000|select f from|f_idx|f_data/;

/**
 * In this seed, SQLite damages an index under 0.17.0, at a type error of `INSERT OR REPLACE` that `apply` catches. Later
 * outcomes depend on that index, so a replay must damage it too. `editions_test.ts` shows that an upgraded cluster does not.
 */
const DAMAGED_INDEX_SEED = 193;

function without(scenario: Scenario, patterns: readonly RegExp[]): Scenario {
  const isKept = (statement: Statement): boolean => !patterns.some((pattern) => pattern.test(statement.join()));
  return {
    ...scenario,
    commands: scenario.commands.map((commands) => commands.map((command) => command.filter(isKept))),
  };
}

Deno.test("after generated SQL, a node still serves, hashes and copies its database", async () => {
  for (let seed = 1; seed <= times(300, 8); seed++) {
    assertEquals((await runSeed(seed))?.fault ?? null, null, `seed ${seed}`);
  }
});

releaseTest("the same holds in a file, whose pages and indexes are verified too", async () => {
  for (let seed = 1; seed <= times(60, 10); seed++) {
    assertEquals((await runSeed(seed, CURRENT, tempDirectory()))?.fault ?? null, null, `seed ${seed}`);
  }
});

releaseTest(
  "what 0.17.0 has logged replays to the same rows and outcomes, and what has stopped it fails alone",
  async () => {
    const { clusterVersion, commit } = RELEASES["0.17.0"];
    const directory = tempDirectory();
    const { raft } = await loadRelease(commit, clusterVersion, directory);
    const old = { raft, sqlite: await import(pathToFileURL(`${directory}/effects/machine/sqlite/mod.ts`).href) };
    const counts = { equal: 0, freed: 0 };
    for (let seed = 1; seed <= times(300, 40); seed++) {
      const hasLastRowid = seed % 3 === 0;
      const scenario = without(scenarioOf(seed), hasLastRowid ? [LOCAL_VALUES] : [LOCAL_VALUES, /92233720368547758/]);
      if (!isAccepted(scenario, old)) continue;
      const node = new GeneratedNode(scenario);
      const before = await node.run(old);
      const after = await node.replay(CURRENT);
      const stopped = before.outcomes.findIndex((line) => line.endsWith("undefined"));
      if (hasLastRowid) {
        // 0.17.0 may have picked a rowid at random, which no replay can repeat. Otherwise the node must serve.
        if (stopped >= 0 && after.outcomes[stopped - 1] === before.outcomes[stopped - 1]) {
          assertEquals(
            after.fault,
            null,
            `seed ${seed}`,
          );
        }
      } else {
        const end = stopped < 0 ? Infinity : stopped;
        assertEquals(after.outcomes.slice(0, end), before.outcomes.slice(0, end), `seed ${seed}`);
        if (seed === DAMAGED_INDEX_SEED) assertMatch(`${after.fault}`, /The database is corrupt/);
        else assertEquals(after.fault, null, `seed ${seed}`);
        if (before.fault === null) assertEquals(after.rows, before.rows, `seed ${seed}`);
      }
      if (after.fault !== null) continue;
      counts[before.fault === null ? "equal" : "freed"]++;
    }
    for (const count of Object.values(counts)) assertGreater(count, 3);
  },
);

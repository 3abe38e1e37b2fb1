/** No report says what its evidence does not show. Each run of `startHost` has one known cause. */
import { assert } from "@std/assert";
import { times } from "../../support/times.ts";
import * as causes from "./causes.ts";
import { plantInseparableTests, plantTestsWithOwnRecorders } from "./parallel_tests.ts";

/** A report may say that it cannot tell, but at least half of the seeds must have the `usual` outcome. */
function sweep(name: string, plant: (seed: number) => Promise<string>, fewSeeds: number, usual: string): void {
  Deno.test(name, async () => {
    const outcomes: string[] = [];
    for (let seed = 1; seed <= times(120, fewSeeds); seed++) {
      outcomes.push(await plant(seed).catch((cause) => Promise.reject(new Error(`seed ${seed}`, { cause }))));
    }
    assert(2 * outcomes.filter((one) => one === usual).length >= outcomes.length, outcomes.join());
  });
}

sweep("a healthy run gets no finding", causes.plantNothing, 3, "passed");
sweep("an altered message is named with its field", causes.plantAlteredMessage, 15, "named");
sweep("a second cluster with the same ids is not blamed on missing lines", causes.plantSecondCluster, 6, "named");
sweep("a lost storage is named", causes.plantLostStorage, 6, "named");
sweep("a lost line is named, and nothing else is blamed", causes.plantLostLine, 6, "named");
sweep("crashes and times without a leader equal the run's", causes.plantCrashesOfAllNodes, 6, "named");
sweep("parallel tests with their own recorders are checked alone", plantTestsWithOwnRecorders, 6, "passed");
sweep("parallel tests that cannot be separated are not accused", plantInseparableTests, 6, "incomplete");

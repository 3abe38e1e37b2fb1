/** No report says what its evidence does not show. Each run of a shell has one known cause. */
import { assert, assertEquals } from "@std/assert";
import { times } from "../../support/times.ts";
import * as causes from "./causes.ts";
import * as hosts from "./host_deployments.ts";
import * as nodes from "./node_deployments.ts";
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

sweep("startHost: a network that drops large messages is named", hosts.plantSizeLimit, 3, "named");
sweep("startHost: a network that alters parts is named", hosts.plantAlteredParts, 4, "named");
sweep("startHost: two processes with one id are named", hosts.plantDuplicateId, 5, "named");
sweep("startHost: a storage that changes an entry is named", hosts.plantChangedEntry, 3, "named");
sweep("startHost: a failed write is named", hosts.plantFailedWrite, 3, "named");
sweep("startHost: closing a busy cluster is no incident", hosts.plantCloseDuringWrite, 2, "passed");
sweep("startHost: an empty second process is not blamed on the storage", hosts.plantEmptyTwin, 2, "named");
sweep("startHost: a size limit that has been lifted is named", hosts.plantPastSizeLimit, 2, "named");
sweep("startHost: an apply that throws is named", hosts.plantThrowingApply, 3, "named");
sweep("startHost: an apply that blocks is named", hosts.plantBlockingApply, 3, "named");
sweep("startHost: a lossless network loses no message", hosts.plantNoLoss, 3, "passed");

Deno.test("startHost: a second process is named if a join puts it before a restart of the first", async () => {
  for (const seed of [40, 80]) assertEquals(await hosts.plantDuplicateId(seed), "named");
});
Deno.test("startHost: a second process is named if it stops at its first message", async () => {
  assertEquals(await hosts.plantDuplicateId(300), "named");
});
Deno.test("startHost: an append is not lost if an equal probe before it was withheld", async () => {
  assertEquals(await hosts.plantNoLoss(74), "passed");
});
Deno.test("startHost: two equal appends are not lost if two of their copies have arrived", async () => {
  assertEquals(await hosts.plantNoLoss(82), "passed");
});
Deno.test("startHost: a vote is not lost if a founder has held it back", async () => {
  assertEquals(await hosts.plantNoLoss(10), "passed");
});

sweep("startNode: a transport that drops large messages is named", nodes.plantSizeLimit, 1, "named");
sweep("startNode: two processes with one id are named", nodes.plantDuplicateId, 1, "named");
sweep("startNode: a failed write is named", nodes.plantFailedWrite, 2, "named");
sweep("startNode: an apply that throws is named", nodes.plantThrowingApply, 2, "named");
sweep("startNode: an apply that blocks is named", nodes.plantBlockingApply, 2, "named");
sweep("startNode: a lossless network loses no message", nodes.plantNoLoss, 2, "passed");

/** Errors about settings use the public option names. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { StartFailure } from "../../../../effects/runtime/node/contract/failures.ts";
import { Cluster, type Wishes, withCluster } from "../cluster.ts";

const REFUSED: readonly (readonly [Wishes, string])[] = [
  [{ cluster: ["node-1"] }, "`cluster` must have positive integer ids"],
  [{ cluster: { 1: "" } }, "`cluster` must give an address for node 1"],
  [{ cluster: {} }, "must list at least one initial member"],
  [{ leaderPriority: -1 }, "`leaderPriority` must be a non-negative integer, got -1"],
  [{ id: 0 }, "`id` must be a positive integer, got 0"],
  [{ id: NaN }, "`id` must be a positive integer, got NaN"],
  [{ electionMs: 100, heartbeatMs: 200 }, "`heartbeatMs` must be at most two thirds of `electionMs` (100)"],
  [{ electionMs: 1_000, heartbeatMs: 670 }, "`heartbeatMs` must be at most two thirds of `electionMs` (1000), got 670"],
  [{ electionMs: 100 }, "`heartbeatMs` must be at most two thirds of `electionMs` (100)"],
  [{ heartbeatMs: 0 }, "`heartbeatMs` must be a positive number of milliseconds, got 0"],
  [{ electionMs: Infinity }, "at most two thirds of `electionMs` (Infinity)"],
  [{ requestTimeoutMs: NaN }, "`requestTimeoutMs` must be"],
  [{ compaction: { bytes: -1 } }, "`compaction.bytes` must be a non-negative number, got -1"],
  [{ maxWaiting: NaN }, "`maxWaiting` must be"],
  [{ sessions: { entries: NaN, sessions: 10 } }, "`sessions.entries` must be a non-negative number, got NaN"],
  [{ sessions: { entries: 10, sessions: 10, rememberMs: NaN } }, "`sessions.rememberMs` must be"],
  [{ skipEntries: JSON.parse('["17"]') }, '`skipEntries` must be an array of log indexes, as in [17], got ["17"]'],
  [{ skipEntries: JSON.parse("17") }, "`skipEntries` must be an array of log indexes, as in [17], got 17"],
  [{ maxCommandBytes: 2 ** 30 }, "`maxCommandBytes` must be at most"],
];

for (const [overrides, message] of REFUSED) {
  Deno.test(`startNode() refuses ${Deno.inspect(overrides)}`, async () => {
    const failure = await assertRejects(() => new Cluster(1).start(1, overrides), StartFailure);
    assertStringIncludes(failure.message, message);
    assert(!failure.message.includes("Tick"), failure.message);
  });
}

const UNUSUAL: readonly Wishes[] = [
  { requestTimeoutMs: 1_000 / 3 },
  { requestTimeoutMs: Infinity },
  { electionMs: 150, heartbeatMs: undefined },
  { electionMs: 200, heartbeatMs: 100 },
  { electionMs: 300, heartbeatMs: 200 },
  { sessions: { entries: 10, sessions: 10, rememberMs: 60_000.5 } },
  { electionMs: 1_000 / 3, heartbeatMs: 100 / 3 },
  { peers: { 2: "node-2", 3: "node-3" } }, // a plain object, like `cluster`
];

for (const overrides of UNUSUAL) {
  Deno.test(`a cluster works with ${Deno.inspect(overrides)}`, () =>
    withCluster(3, overrides, async (cluster) => {
      for (const node of cluster.nodes.values()) {
        assertEquals(E.isRight(await cluster.waitFor(node.propose(1, { timeoutMs: 5_000 }))), true, `node ${node.id}`);
      }
    }));
}

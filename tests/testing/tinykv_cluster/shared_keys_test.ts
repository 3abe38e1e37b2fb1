// Scenarios that TinyKV's cluster tests omit: shared keys, crashes during requests, duplicated and delayed messages,
// leases, sessions and leadership transfers.
import { assert } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { kvApp } from "../../../effects/testing/sim/kv_app.ts";
import { addTallies, emptyTally } from "../../../effects/testing/sim/observe/tally.ts";
import { CALM, type Faults } from "../../../effects/testing/trials/faults.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import type { KvNode, SimulatedCluster } from "../sim/simulated_cluster.ts";
import { some } from "../../support/either.ts";
import { Client } from "./client.ts";
import { assertGood, DELAYS, ELECTION_MS, seeds, withCluster } from "./setup.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { runPlan } from "../sim/strict_changes.ts";

const FAULTS: Faults = {
  ...CALM,
  ...DELAYS,
  ...{ loss: 0.05, duplication: 0.05, reordering: 0.05, clientRetries: 0.1 },
  ...{ partitions: 12, oneWayCuts: 3, bridges: 3, crashes: 10, blackouts: 2, transfers: 7, snapshots: 4 },
};

releaseTest("clients that share keys have a linearizable history under faults", async () => {
  let tally = emptyTally();
  for (const seed of seeds(24)) {
    const sizes = {
      nodes: 3 + seed % 3,
      clients: 16,
      seconds: 15,
      electionMs: ELECTION_MS,
      leaseReads: seed % 2 === 0,
    };
    const plan = { ...makePlan(seed, { faults: FAULTS, ...sizes }), compaction: { entries: 20, keep: seed % 3 } };
    const outcome = await runPlan(kvApp({ durable: seed % 4 < 2 }), plan);
    assertGood(outcome);
    tally = addTallies(tally, outcome.tally);
  }
  const { elections, requests: { answered }, snapshotsRestored } = tally;
  assert(
    answered > 5_000 && elections > 70 && snapshotsRestored > 50,
    `${answered}, ${elections}, ${snapshotsRestored}`,
  );
});

landingTest("a partitioned leader serves no stale read, with or without a lease", async () => {
  for (const seed of seeds(times(16, 1))) {
    for (const leaseReads of [false, true]) {
      await withCluster({ nodes: 5, seed, leaseReads }, async (cluster) => {
        const client = new Client(cluster);
        await cluster.sleep(2 * ELECTION_MS);
        await client.put("k", "old");
        const old = O.getOrElse(() => 1)(cluster.currentLeader);
        const node = some(cluster.node(old));
        await node.read({ type: "CountKeys", cf: "default" }); // from here on it has a lease
        cluster.network.partition([[old], cluster.ids.filter((id) => id !== old)]);
        let written = false;
        const reads = cluster.watch(readUntil(cluster, node, () => written));
        await writeOn(cluster.running.filter(({ id }) => id !== old));
        written = true;
        await cluster.sleep(2 * ELECTION_MS);
        await reads;
      });
    }
  }
});

/** Writes the key through one of `nodes`, as soon as one of them is the leader. */
async function writeOn(nodes: readonly KvNode[]): Promise<void> {
  const [key, value] = [new TextEncoder().encode("k"), new TextEncoder().encode("new")];
  for (;;) {
    const results = await Promise.all(nodes.map((node) => {
      const command = { type: "Set", cf: "default", key, value, condition: "always", returnOld: false } as const;
      return node.propose(command, { timeoutMs: 150 });
    }));
    if (results.some(E.isRight)) return;
  }
}

/** Reads continuously and asserts that no read started after the write returns the old value. */
async function readUntil(cluster: SimulatedCluster, node: KvNode, written: () => boolean): Promise<void> {
  const keys = [new TextEncoder().encode("k")];
  for (let left = 100; left > 0;) {
    const late = written();
    if (late) left--;
    const answer = await node.read({ type: "Get", cf: "default", keys }, { timeoutMs: 10 });
    assert(!late || E.isLeft(answer), `node ${node.id} answers a stale read at ${cluster.clock.now()} ms`);
    await cluster.sleep(5);
  }
}

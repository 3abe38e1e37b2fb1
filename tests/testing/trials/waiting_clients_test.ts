// Client-visible downtime after a single leader fault that leaves a majority.
import { assertLess } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/mod.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import { runScript, type SimulatedCluster } from "../sim/simulated_cluster.ts";
import { CALM } from "../../../effects/testing/trials/faults.ts";
import { times } from "../../support/times.ts";
import { landingTest } from "../../support/tiers.ts";

const ELECTION_MS = 1_000;

/** Injects a fault into the leader and returns a function that ends it. */
type Fault = (cluster: SimulatedCluster, leader: NodeId) => () => unknown;

const FAULTS: { readonly [name: string]: Fault } = {
  "was killed": (cluster, leader) => {
    void cluster.kill(leader);
    return () => cluster.start(leader);
  },
  "is cut off": ({ links }, leader) => links.begin((from, to) => ({ isCut: from === leader || to === leader })),
  "hears nobody": ({ links }, leader) => links.begin((_, to) => ({ isCut: to === leader })),
  "is heard by nobody": ({ links }, leader) => links.begin((from) => ({ isCut: from === leader })),
};

/** The milliseconds until a retrying client's write succeeds on `node`. */
async function waitOf(cluster: SimulatedCluster, node: NodeId, key: string): Promise<number> {
  const began = cluster.clock.now();
  for (let client = 0;; client++) {
    const connection = O.toUndefined(await cluster.connect(node, client));
    const reply = await connection?.invoke({ op: "put", key, value: "", expect: null }, 5 * ELECTION_MS);
    if (reply?.ok === true) return cluster.clock.now() - began;
    await cluster.sleep(20);
  }
}

for (const [name, begin] of Object.entries(FAULTS)) {
  landingTest(`when a leader ${name}, clients of the other nodes wait at most 2.7 election timeouts`, async () => {
    const plan = makePlan(1, { faults: CALM, nodes: 3, clients: 100, electionMs: ELECTION_MS });
    let longest = 0;
    const { failure } = await runScript(plan, async (cluster) => {
      for (let round = 0; round < times(40, 8); round++) {
        const leader = O.toUndefined(await cluster.leader({ timeoutMs: 10 * ELECTION_MS }));
        if (leader === undefined) throw new Error(`nobody leads in round ${round}`);
        await cluster.sleep(2 * ELECTION_MS + round * 137 % ELECTION_MS);
        const undo = begin(cluster, leader);
        const others = cluster.ids.filter((id) => id !== leader);
        const waits = await Promise.all(others.map((id) => waitOf(cluster, id, `${round} ${id}`)));
        longest = Math.max(longest, ...waits);
        await undo();
        await cluster.sleep(2 * ELECTION_MS);
      }
    });
    if (failure !== null) throw new Error(failure.sentence);
    // Up to 2.1 for the election timer and 0.4 to retry a split vote. The rest is for messages and the next tick.
    assertLess(longest, 2.7 * ELECTION_MS);
  });
}

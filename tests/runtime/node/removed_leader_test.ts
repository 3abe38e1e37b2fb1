// A sole voter replaces itself with another node while clients write, and the link to that node fails briefly.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { right } from "../../either.ts";
import { times } from "../../long.ts";
import { type Cluster, withCluster } from "./cluster.ts";

/** Starts the replacement and returns its outcome once the writes are sent. The link fails after `failAtMs`. */
async function replace(cluster: Cluster, failAtMs: number, healAtMs: number) {
  const { clock, network } = cluster;
  network.set({ minDelayMs: 10, maxDelayMs: 10 });
  const old = await cluster.leader();
  await cluster.start(2, { join: true });
  right(await cluster.waitFor(old.changeMembers({ learners: new Map([[2, "node-2"]]) })));
  await clock.advance(1_000);
  const outcome = old.changeMembers({ promote: [2], remove: [1] });
  clock.after(failAtMs, () => network.cut(1, 2));
  clock.after(healAtMs, () => network.healAll());
  for (let write = 0; write < 50; write++) await clock.advance(5).then(() => void old.propose(1));
  return { outcome };
}

const MOMENTS = Array.from({ length: times(20, 5) }, (_, i) => i * 200 / times(20, 5));

async function assertWritable(cluster: Cluster, failAtMs: number): Promise<void> {
  const written = await cluster.waitFor(cluster.node(2).propose(1, { timeoutMs: 20_000 }));
  assert(E.isRight(written), `no leader after the link failed at ${failAtMs} ms`);
}

Deno.test("a replaced leader can be stopped for good once changeMembers has succeeded", async () => {
  for (const failAtMs of MOMENTS) {
    await withCluster(1, {}, async (cluster) => {
      const { outcome } = await replace(cluster, failAtMs, failAtMs + 300);
      const changed = await cluster.waitFor(outcome);

      assertEquals(right(changed).voters, [2]);
      await cluster.stop(1);
      await assertWritable(cluster, failAtMs);
    });
  }
});

Deno.test("a leader that restarts during its replacement does not block the election", async () => {
  for (const failAtMs of MOMENTS) {
    await withCluster(1, {}, async (cluster) => {
      await replace(cluster, failAtMs, 3_000);
      await cluster.stop(1);
      await cluster.start(1);
      await assertWritable(cluster, failAtMs);
    });
  }
});

// A leader whose process is paused.
import { assert, assertGreater } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { seededRandom } from "../../../../effects/runtime/random/random.ts";
import { Gate } from "../../../../effects/testing/sim/host/gate.ts";
import { gatedTransport } from "../../../../effects/testing/sim/host/gated_transport.ts";
import { HostClock } from "../../../../effects/testing/sim/host/host_clock.ts";
import { right } from "../../../either.ts";
import { Cluster } from "../../../runtime/node/cluster.ts";

/** A cluster of three with a leader that can be frozen. */
async function startFreezable(seed: number): Promise<{ readonly cluster: Cluster; readonly gates: readonly Gate[] }> {
  const cluster = new Cluster(3, seed);
  const gates: Gate[] = [];
  for (const id of cluster.members.keys()) {
    const gate = new Gate(cluster.clock, seededRandom(seed));
    gates.push(gate);
    const ignore = () => {};
    const wire = { dead: () => false, released: ignore, arrived: ignore, accused: ignore, opened: ignore };
    await cluster.start(id, {
      clock: new HostClock(cluster.clock, gate, { machine: 1, rate: 1 }),
      transport: gatedTransport(cluster.network.transport(`node-${id}`), gate, wire),
    });
  }
  return { cluster, gates };
}

Deno.test("a paused leader keeps leading unless an election has started", async () => {
  let followed = 0;
  for (let seed = 1; seed <= 20; seed++) {
    const { cluster, gates } = await startFreezable(seed);
    const { id } = await cluster.leader();
    const others = [1, 2, 3].filter((other) => other !== id).map((other) => cluster.node(other));
    await cluster.clock.advance(900); // the next check of its quorum is near
    gates[id - 1].freeze();
    await cluster.clock.advance(1_000 + 25 * seed);
    gates[id - 1].thaw();
    const isFollowed = others.every((node) => O.isSome(node.status().lead));
    const woke = cluster.clock.now();
    right(await cluster.waitFor(others[0].propose(1)));
    const ms = cluster.clock.now() - woke;
    if (isFollowed) followed++;
    assert(!isFollowed || ms < 50, `seed ${seed}: nobody could write for ${ms} ms`);
    await cluster.close();
  }
  assertGreater(followed, 5);
});

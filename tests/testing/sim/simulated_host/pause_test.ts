// A leader whose process is paused.
import { assert, assertGreater } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { FaultyCluster } from "../../../runtime/diagnosis/faulty_cluster.ts";
import { right } from "../../../support/either.ts";
import { landingTest } from "../../../support/tiers.ts";

landingTest("a paused leader keeps leading unless an election has started", async () => {
  let followed = 0;
  for (let seed = 1; seed <= 20; seed++) {
    const world = new FaultyCluster(3, seed);
    const { cluster } = world;
    for (const id of [1, 2, 3]) await world.start(id);
    const { id } = await cluster.leader();
    const others = [1, 2, 3].filter((other) => other !== id).map((other) => cluster.node(other));
    await cluster.clock.advance(900); // the next check of its quorum is near
    await world.pause(id, 1_000 + 25 * seed);
    const isFollowed = others.every((node) => O.isSome(node.status().lead));
    const woke = cluster.clock.now();
    right(await cluster.waitFor(others[0].propose(1)));
    const ms = cluster.clock.now() - woke;
    if (isFollowed) followed++;
    assert(!isFollowed || ms < 50, `seed ${seed}: nobody could write for ${ms} ms`);
    await world.close();
  }
  assertGreater(followed, 5);
});

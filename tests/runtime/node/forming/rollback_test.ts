import { assert, assertEquals, assertGreater } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { loadMetadata, saveMetadata, withPeer } from "../../../../effects/runtime/node/state/metadata.ts";
import { right } from "../../../support/either.ts";
import { Fleet } from "./fleet.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

/** Only nodes 1 and 3 get the second write. Then node 1 stops and node 3 is rolled back. Returns its real disk. */
async function rollBack(fleet: Fleet) {
  const old = fleet.image(3);
  await fleet.restart(3);
  await fleet.stop(2);
  await fleet.add(1, 1);
  for (const id of [1, 3]) await fleet.stop(id);
  const real = fleet.disk(3);
  fleet.disks.set(3, old);
  return real;
}

describe("a rolled-back data directory", LANDING, () => {
  it("stays refused when both nodes restart", async () => {
    await using fleet = await Fleet.running();
    await rollBack(fleet);
    for (const id of [2, 3]) await fleet.start(id);
    assertEquals(await fleet.leaders(), []);
    for (const id of [3, 2, 3]) await fleet.restart(id);
    assertEquals(await fleet.leaders(), []);
    await fleet.start(1);
    assertEquals(await fleet.add(2, 0), 2);
  });

  it("is refused although its start count caught up unobserved", async () => {
    await using fleet = await Fleet.running();
    await rollBack(fleet);
    await fleet.start(3);
    await fleet.restart(3);
    await fleet.start(2);
    assertEquals(await fleet.leaders(), []);
  });

  it("does not prevent the real directory from returning", async () => {
    await using fleet = await Fleet.running();
    const real = await rollBack(fleet);
    for (const id of [2, 3]) await fleet.start(id);
    assertEquals(await fleet.leaders(), []);
    fleet.disks.set(3, real);
    await fleet.restart(3);
    assertEquals(await fleet.add(2, 0), 2);
  });

  it("remembers its refusal and stays away from a peer that cannot detect it", async () => {
    await using fleet = await Fleet.running();
    await fleet.stop(2);
    const old = fleet.image(3);
    await fleet.add(1, 1);
    fleet.disks.set(3, old);
    await fleet.restart(3);
    await fleet.stop(1);
    await fleet.restart(3);
    await fleet.start(2);
    assertEquals(await fleet.leaders(), []);
  });

  it("is refused by a follower that knows that its log was longer", async () => {
    await using fleet = await Fleet.running();
    const old = fleet.image(3);
    await fleet.add(1, 1);
    await fleet.clock.advance(12_000);
    await fleet.stop(1);
    fleet.disks.set(3, old);
    await fleet.restart(3);
    assertEquals(await fleet.leaders(), []);
    assertGreater(fleet.refusals(2), 0);
  });
});

describe("an intact data directory", LANDING, () => {
  it("is admitted after any number of restarts, observed or not", LANDING, async () => {
    await using fleet = await Fleet.running();
    for (const id of [1, 2, 3, 1, 2, 3]) await fleet.restart(id);
    await fleet.stop(2);
    for (let i = 0; i < 18; i++) await fleet.restart(3);
    await fleet.start(2);
    assertEquals(await fleet.add(2, 1), 2);
    assertEquals([1, 2, 3].map((id) => fleet.refusals(id)), [0, 0, 0]);
  });

  it("is admitted when it is upgraded again after a downgrade", async () => {
    await using fleet = await Fleet.running();
    for (const id of [2, 3]) await fleet.stop(id);
    // The older release has counted node 3's starts up to 4 in its own row. Only node 2 saw that process.
    const session = "0000000000040000";
    const [observer, downgraded] = (await fleet.waitFor(Promise.all([2, 3].map((id) => fleet.storage(id).open())))).map(
      (opened) => right(opened),
    );
    downgraded.rememberPeer(2 ** 40 + 3, O.some(session));
    const metadata = loadMetadata(observer.found);
    const known = metadata.peers.get(3);
    assert(known !== undefined, "node 2 knows node 3");
    saveMetadata(observer, withPeer(metadata, 3, { ...known, session, starts: 4, startToken: "" }));
    await fleet.waitFor(Promise.all([observer.close(), downgraded.close()]));
    for (const id of [2, 3]) await fleet.start(id);
    await fleet.clock.advance(2_000);
    assertEquals([1, 2].map((id) => fleet.refusals(id)), [0, 0]);
    assertEquals(await fleet.add(3, 1), 2);
  });

  it("has its start synced before the transport opens", async () => {
    await using fleet = await Fleet.running(1);
    const images: ReturnType<Fleet["image"]>[] = [];
    await fleet.restart(1, {
      transport: {
        open(local, handler) {
          for (let seed = 1; seed <= 20; seed++) images.push(fleet.image(1, seed));
          return fleet.network.transport("node-1").open(local, handler);
        },
      },
    });
    assertEquals(images.length, 20);
    for (const image of images) {
      fleet.disks.set(9, image);
      const storage = right(await fleet.waitFor(fleet.storage(9).open()));
      assertEquals(loadMetadata(storage.found).starts, 2);
      await fleet.waitFor(storage.close());
    }
  });

  for (const compaction of [{}, { entries: 4, keep: 1 }]) {
    it(`that was re-added can lead a member that missed the change, with ${JSON.stringify(compaction)}`, async () => {
      await using fleet = await Fleet.running(5, { compaction });
      await fleet.stop(2);
      await fleet.wipe(5);
      right(await fleet.change(1, { remove: [5] }));
      await fleet.start(5, { compaction });
      right(await fleet.change(1, { add: new Map([[5, "node-5"]]) }));
      for (let i = 0; i < 10; i++) await fleet.add(1, 1);
      await fleet.lead(5);
      await fleet.start(2);
      assertEquals(await fleet.waitFor(fleet.node(2).read(null)), E.right(11));
      await fleet.restart(2);
      assertEquals(fleet.refusals(2), 0);
    });
  }
});

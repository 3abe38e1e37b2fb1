// A membership change waits for a tight voter's load only if its quorum needs that voter, whichever node is asked.
import { assertEquals, assertGreater, assertLess, assertMatch } from "@std/assert";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { left, right } from "../../../support/either.ts";
import { landingTest } from "../../../support/tiers.ts";
import { Cluster } from "../cluster.ts";
import { Member, MIB } from "./tight_volumes/member.ts";

const KIB = 1_024;
const LAYOUT = { stateBytes: MIB / 2, snapshotBytes: MIB / 4, isDiscardable: true };
const TRANSFER_MS = 6_000;

/** Node 3 begins to receive its first snapshot, on a volume of this size. */
async function withLateVoter(capacity: number) {
  const cluster = new Cluster(3, 1);
  const world = { cluster, random: seededRandom(1), layout: LAYOUT, diskChanged() {}, stepped() {} };
  const [first, second, voter] = [1, 2, 3].map((id) => new Member(id, "discardable", world));
  for (const member of [first, second, voter]) await member.start();
  await cluster.met();
  await voter.stop();
  await cluster.clock.advance(8_000);
  for (let i = 0; i < 20; i++) right(await cluster.waitFor(first.node!.propose(1)));
  await cluster.clock.advance(2_000);
  const [leader, follower] = first.reducer!.role === "leader" ? [first, second] : [second, first];
  cluster.network.set({ snapshotBytesPerMs: LAYOUT.snapshotBytes / TRANSFER_MS });
  voter.disk.resize(capacity);
  await voter.start();
  await cluster.clock.runUntil(() => voter.offers.some(({ isAccepted }) => isAccepted), 5_000);
  const remove = async (asked: Member, removed: Member, timeoutMs: number) => {
    const beganAt = cluster.clock.now();
    const outcome = await cluster.waitFor(asked.node!.changeMembers({ remove: [removed.id] }, { timeoutMs }));
    return { outcome, ms: cluster.clock.now() - beganAt };
  };
  return { cluster, leader, follower, voter, remove, [Symbol.asyncDispose]: () => cluster.close() };
}

for (const asked of ["leader", "follower", "voter"] as const) {
  landingTest(`a change at the ${asked} succeeds once the tight voter has loaded its snapshot`, async () => {
    await using world = await withLateVoter(820 * KIB);
    right((await world.remove(world[asked], world.follower, 20_000)).outcome);
    assertEquals(world.voter.value, 20);
  });

  landingTest(`a change at the ${asked} names the voter whose load does not fit, and has no later effect`, async () => {
    await using world = await withLateVoter(400 * KIB);
    for (const timeoutMs of [asked === "leader" ? 300 : 3_000, 10_000]) {
      const { ms, outcome } = await world.remove(world[asked], world.follower, timeoutMs);
      assertMatch(JSON.stringify(left(outcome)), /InvalidChange.*depend on node 3/);
      assertGreater(ms, timeoutMs - 1_500);
      assertLess(ms, timeoutMs + 200);
    }
    world.voter.disk.resize(8 * MIB);
    await world.cluster.clock.advance(15_000);
    assertEquals([world.voter.value, world.leader.reducer!.configuration.voters], [20, [1, 2, 3]]);
  });
}

landingTest("a change is proposed at once if the voter has ample room, or the quorum does not need it", async () => {
  for (const [capacity, removed] of [[8 * MIB, "follower"], [400 * KIB, "voter"]] as const) {
    await using world = await withLateVoter(capacity);
    const removing = world.leader.node!.changeMembers({ remove: [world[removed].id] });
    await world.cluster.clock.advance(500);
    assertEquals(world.leader.reducer!.configuration.voters.length, 2);
    await world.cluster.waitFor(removing);
  }
});

landingTest("adding a tight voter times out, and is not rejected, because its promotion completes later", async () => {
  await using world = await withLateVoter(400 * KIB);
  const { cluster, follower, leader, voter } = world;
  right(await cluster.waitFor(leader.node!.changeMembers({ learners: new Map([[3, "node-3"]]) })));
  right((await world.remove(leader, follower, 5_000)).outcome);
  const outcome = await cluster.waitFor(leader.node!.changeMembers({ promote: [3] }, { timeoutMs: 10_000 }));
  assertEquals([left(outcome).type, leader.reducer!.configuration.voters], ["Timeout", [leader.id]]);
  voter.disk.resize(8 * MIB);
  await cluster.clock.advance(15_000);
  assertEquals(leader.reducer!.configuration.voters, [leader.id, 3]);
});

for (const store of ["unsized", "own"] as const) {
  landingTest(`a tight voter with an ${store} state counts at once if it is only busy applying entries`, async () => {
    const cluster = new Cluster(3, 1);
    const world = { cluster, random: seededRandom(1), layout: LAYOUT, diskChanged() {}, stepped() {} };
    const members = [1, 2, 3].map((id) => new Member(id, store, world));
    for (const member of members) await member.start();
    await cluster.clock.advance(8_000);
    const leader = members.find(({ reducer }) => reducer!.role === "leader")!;
    const [successor, busy] = members.filter((member) => member !== leader);
    right(await cluster.waitFor(leader.node!.propose(1)));
    busy.disk.resize(busy.disk.used() + 800 * KIB);
    await cluster.clock.advance(3_000);

    const apply = busy.machine!.apply.bind(busy.machine);
    Object.assign(busy.machine!, {
      apply: (batch: Parameters<typeof apply>[0]) => wait(8_000, cluster.clock).then(() => apply(batch)),
    });
    right(await cluster.waitFor(leader.node!.propose(1)));
    right(await cluster.waitFor(leader.node!.transferLeadership(successor.id)));
    await leader.stop();
    right(await cluster.waitFor(successor.node!.changeMembers({ remove: [leader.id] })));
    assertEquals(busy.value, 1);
    await cluster.close();
  });
}

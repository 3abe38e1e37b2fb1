// Hosts recognize each other by the ids of their storages.
import { assert, assertEquals, assertGreater, assertLessOrEqual, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type HostWrite, memoryHostStorage } from "../../effects/host/mod.ts";
import { formatIds, parseIds } from "../../effects/host/storage/id_list.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { type Envelope, HostCluster, type TextHost, type TextOptions } from "./host_cluster.ts";
import { alone } from "./sole_host.ts";

type Changes = Parameters<TextHost["changeMembers"]>[0];

const withoutIds = (write: HostWrite): HostWrite => ({
  ...write,
  hardState: { ...write.hardState, storageIds: undefined },
});

const stripped = ({ storageIds: _, ...message }: Envelope): Envelope => message;

/** A cluster that collects its warnings. Node 1 leads, and no other node has ever led. */
class Cluster extends HostCluster {
  readonly warnings: string[] = [];

  constructor(voters = [1, 2, 3], options: TextOptions = {}, seed = 1) {
    super(voters, () => ({ onWarning: (text) => this.warnings.push(text), ...options }), seed);
  }

  async begin(): Promise<this> {
    this.delaysOf = ({ from, type }) => type === "RequestPreVote" && from !== 1 ? [] : [1];
    for (const id of this.voters) await this.start(id);
    await this.until(this.host(1).waitForLeader());
    this.delaysOf = () => [1];
    await this.clock.advance(500);
    return this;
  }

  async restart(id: number): Promise<void> {
    this.crash(id);
    await this.start(id);
  }

  /** Repeats a request until a leader has fulfilled it. */
  async atLeader(request: (leader: TextHost) => Promise<E.Either<unknown, unknown>>): Promise<void> {
    for (let attempt = 0; attempt < 30; attempt++) {
      const leader = this.leader();
      if (leader !== undefined && E.isRight(await this.until(request(leader)))) return;
      await this.clock.advance(1_000);
    }
    throw new Error(`No leader fulfills the request. ${this.warnings.join(" ")}`);
  }

  change(changes: Changes): Promise<void> {
    return this.atLeader((leader) => leader.changeMembers(changes));
  }

  /** Removes a member, and adds it again with a new storage. */
  async replace(id: number): Promise<void> {
    await this.change({ remove: [id] });
    this.wipe(id);
    await this.clock.advance(100);
    await this.start(id);
    await this.change({ addLearners: [id] });
    await this.change({ addVoters: [id] });
  }

  /** Asserts that a command reaches every running node. */
  async assertServes(): Promise<void> {
    await this.atLeader((leader) => leader.propose("x"));
    await this.clock.advance(3_000);
    const states = [...this.running.values()].map(({ state }) => state);
    assertEquals(new Set(states).size, 1, `${states}`);
  }

  storedIds(id: number): readonly number[] {
    return [...parseIds(this.writes.findLast((one) => one.id === id)?.write.hardState.storageIds).keys()];
  }
}

Deno.test("storage ids: a member with an empty storage is ignored, also by a follower that it has never met", async () => {
  for (const isUpgraded of [false, true]) {
    await using cluster = new Cluster();
    if (isUpgraded) {
      [cluster.keep, cluster.carry] = [withoutIds, stripped];
      await cluster.begin();
      [cluster.keep, cluster.carry] = [(write) => write, (message) => message];
      for (const id of [2, 3, 1]) await cluster.restart(id);
      await cluster.atLeader((leader) => leader.transferLeadership(1));
      await cluster.clock.advance(500);
    } else await cluster.begin();
    cluster.onRefused = () => {};
    cluster.isolated.add(3);
    right(await cluster.until(cluster.host(1).propose("acknowledged")));
    const giveBack = cluster.wipe(2);
    cluster.crash(1);
    cluster.isolated.clear();
    await cluster.restart(3);
    await cluster.start(2);
    await cluster.clock.advance(20_000);
    assertEquals(cluster.leader(), undefined);
    assertEquals(cluster.warnings.length, 2);
    for (const text of cluster.warnings) assertMatch(text, /because node 2 had another storage .* with a new id/);

    giveBack();
    await cluster.start(2);
    await cluster.assertServes();
    assertEquals(cluster.host(3).state, "acknowledgedx");
  }
});

Deno.test("storage ids: the remedy of the warning works", async () => {
  await using cluster = await new Cluster().begin();
  cluster.onRefused = () => {};
  cluster.wipe(3);
  await cluster.start(3);
  await cluster.clock.advance(5_000);
  assertEquals(cluster.host(3).node.term, 0);
  await cluster.change({ remove: [3] });
  cluster.crash(3);
  await cluster.start(4);
  await cluster.change({ addVoters: [4] });
  await cluster.assertServes();
  for (const id of [1, 2, 4]) assertEquals(cluster.storedIds(id), [1, 2, 4]);
});

Deno.test("storage ids: no message of another cluster has an effect, in parts or after an upgrade", async () => {
  for (const isRenewed of [false, true]) {
    const options = { forward: true, maxMessageBytes: 1_024 };
    await using ours = new Cluster([1, 2, 3], options);
    await using theirs = new Cluster([1, 2, 3], options);
    for (const cluster of [ours, theirs]) {
      if (isRenewed) cluster.keep = withoutIds;
      await cluster.begin();
      for (const id of isRenewed ? [2, 3, 1] : []) await cluster.restart(id);
      await cluster.atLeader((leader) => leader.transferLeadership(1));
      await cluster.clock.advance(500);
    }
    theirs.sent.length = 0;
    right(await theirs.until(theirs.host(2).propose("foreign".repeat(1_000))));
    right(await theirs.until(theirs.host(2).propose("foreign")));
    right(await theirs.until(theirs.host(1).transferLeadership(3)));
    const before = [1, 2, 3].map((id) => ours.host(id).node);
    for (const message of theirs.sent) {
      const isValid = ours.host(message.to).receive(message);
      assertEquals(isValid, message.type.startsWith("Part"), message.type);
    }
    assertEquals([1, 2, 3].map((id) => ours.host(id).node), before);
    assertEquals(ours.warnings.length, 3);
    assertMatch(ours.warnings[0], /another cluster/);
  }
});

Deno.test("storage ids: a member may be added again with a new storage", async () => {
  await using cluster = await new Cluster().begin();
  await cluster.replace(3);
  for (const id of [1, 2, 3]) await cluster.restart(id); // each repeats the removal
  await cluster.atLeader((leader) => leader.transferLeadership(3));
  await cluster.assertServes();
  assertEquals(cluster.warnings, []);
});

Deno.test("storage ids: such a member elects a leader with one that has missed both changes", async () => {
  await using cluster = await new Cluster([1, 2, 3, 4, 5]).begin();
  cluster.crash(2);
  await cluster.replace(3);
  await cluster.clock.advance(500);
  for (const id of [1, 5]) cluster.crash(id);
  await cluster.start(2);
  await cluster.assertServes();
  assertEquals(cluster.warnings, []);
});

Deno.test("storage ids: a snapshot may hide both changes from the next leader", async () => {
  await using cluster = await new Cluster([1, 2, 3, 4, 5], { snapshotEvery: 2 }).begin();
  cluster.crash(2);
  await cluster.change({ remove: [3] });
  cluster.wipe(3);
  await cluster.change({ addLearners: [3] });
  for (let i = 0; i < 6; i++) await cluster.atLeader((leader) => leader.propose("x"));
  await cluster.start(2);
  await cluster.clock.advance(2_000);
  assertGreater(cluster.sent.filter(({ to, type }) => to === 2 && type === "InstallSnapshot").length, 0);
  await cluster.atLeader((leader) => leader.transferLeadership(2));
  await cluster.start(3);
  await cluster.assertServes();
  assertEquals(cluster.warnings, []);
});

Deno.test("storage ids: a node may start anew until it has promised something", async () => {
  await using cluster = new Cluster([1, 2]);
  cluster.delaysOf = ({ type }) => type === "RequestPreVote" ? [1] : [];
  for (const id of [1, 2]) await cluster.start(id);
  await cluster.clock.advance(5_000);
  cluster.wipe(2);
  await cluster.clock.advance(100);
  cluster.delaysOf = () => [1];
  await cluster.start(2);
  await cluster.assertServes();
  assertEquals(cluster.warnings, []);
});

Deno.test("storage ids: a host stores its id before its first message, and its options can still be corrected", async () => {
  const storage = memoryHostStorage();
  const write = Promise.withResolvers<void>();
  const first = await alone({ storage: { ...storage, write: (one) => write.promise.then(() => storage.write(one)) } });
  await first.clock.advance(5_000);
  assertEquals(first.sent, []);
  write.resolve();
  await first.clock.advance(1);
  const [{ hardState }] = storage.read() as HostWrite[];
  assertEquals(Object(first.sent[0]).storageIds, hardState.storageIds);
  await first.host.close();

  const second = await alone({ storage, id: 2, voters: [2, 3] });
  await second.clock.advance(5_000);
  assertMatch(Object(second.sent[0]).storageIds, /^2:\w+$/);
  await second.host.close();
});

landingTest(
  "storage ids: a large cluster keeps to the lowest limit on messages, and recognizes its learners",
  async () => {
    await using cluster = await new Cluster([1, 2, 3], { maxMessageBytes: 1_024 }).begin();
    const learners = Array.from({ length: 35 }, (_, i) => Number.MAX_SAFE_INTEGER - i);
    for (const id of learners) await cluster.start(id);
    await cluster.change({ addLearners: learners });
    await cluster.clock.advance(300);
    for (const length of [100, 400]) right(await cluster.until(cluster.host(1).propose("x".repeat(length))));
    for (const message of cluster.sent) assertLessOrEqual(JSON.stringify(message).length, 1_024);
    assertEquals(cluster.warnings, []);

    cluster.onRefused = () => {};
    cluster.wipe(learners[0]);
    await cluster.start(learners[0]);
    await cluster.clock.advance(200);
    assertEquals(cluster.warnings.length, 1);
  },
);

landingTest(
  "storage ids: healthy hosts ignore no message, whatever their storages and their network keep",
  async () => {
    for (let seed = 1; seed <= times(300, 4); seed++) {
      const random = seededRandom(seed);
      const pick = (): number => 1 + Math.floor(5 * random.next());
      await using cluster = new Cluster([1, 2, 3, 4, 5], { snapshotEvery: seed % 2 === 0 ? 3 : 1_000 }, seed);
      const dropping = new Set([pick(), pick(), pick()].slice(seed % 4));
      const stripping = seed % 3 === 0 ? pick() : null;
      cluster.keep = (write, id) => dropping.has(id) ? withoutIds(write) : write;
      cluster.carry = (message) => message.from === stripping || message.to === stripping ? stripped(message) : message;
      cluster.writeMs = () => 50 * random.next();
      for (const id of cluster.voters) await cluster.start(id);
      for (let round = 0; round < 12; round++) {
        const [id, choice] = [pick(), random.next()];
        if (choice < 0.6) await cluster.restart(id);
        else if (choice < 0.8) await cluster.atLeader((leader) => leader.propose("x"));
        else await cluster.atLeader((leader) => leader.transferLeadership(id));
        await cluster.clock.advance(1_500 * random.next() ** 2);
      }
      await cluster.assertServes();
      assertEquals(cluster.warnings, [], `seed ${seed}`);
    }
  },
);

Deno.test("storage ids: a list is read back exactly, and a damaged one has no ids", () => {
  const ids = new Map([[2, "0123456789ab"], [Number.MAX_SAFE_INTEGER, "000000000000"]]);
  const text = formatIds(ids);
  assertEquals(parseIds(text), ids);
  for (const other of [null, undefined, 7, {}, ""]) assertEquals(parseIds(other).size, 0);
  const random = seededRandom(1);
  let accepted = 0;
  for (let i = 0; i < times(20_000, 500); i++) {
    const at = Math.floor(random.next() * text.length);
    const damaged = text.slice(0, at) + ["", ",", ":", "0", "g", "\n"][i % 6] + text.slice(at + 1);
    const parsed = parseIds(damaged);
    if (parsed.size > 0) accepted++;
    for (const [node, storage] of parsed) {
      assert(node >= 1 && damaged.includes(`:${storage}`) && storage.length === 12, damaged);
    }
  }
  assertGreater(accepted, 0);
});

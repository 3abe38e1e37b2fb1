// A follower returns and needs a snapshot that its volume may have no room to load. This file uses simulated time and a
// model of a database. `kv/apps/returning_follower_release_test.ts` uses SQLite on real volumes.
import { assert, assertEquals, assertGreater, assertLess, assertMatch, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { type MemoryDisk, memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { silentLogger } from "../../../../effects/base/logging/logger.ts";
import { type Random, seededRandom } from "../../../../effects/base/random/random.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { left, right } from "../../../support/either.ts";
import { releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { Cluster } from "../cluster.ts";
import { CHUNKS, type Layout, NEW_STATE, PagedCounter, type StoredState } from "./paged_counter.ts";

const MIB = 2 ** 20;
const CAPACITY = 2 * MIB;

/** RaftKV's database over its snapshot for values of 20 bytes to 10 kB, and a ratio that no estimate allows for. */
const RATIOS = [1.85, 1.32, 1.12, 1.2, 1.39, 1.97, 1.66, 1.05, 4];

function padded({ command, reply }: PagedCounter["codec"], bytes: number): PagedCounter["codec"] {
  const encode = (by: number): Uint8Array => {
    const encoded = command.encode(by);
    const data = new Uint8Array(encoded.length + bytes);
    data.set(encoded);
    return data;
  };
  return { command: { encode, decode: (data) => command.decode(data.subarray(0, -bytes)) }, reply };
}

/** The size of the state, and whether node 3 may delete its own copy. */
interface Premise {
  /** The size of the state as a share of node 3's volume. Above 0.5, an old and a new state do not fit together. */
  readonly stateShare: number;
  /** The size of the state divided by the size of its snapshot. */
  readonly stateToSnapshot: number;
  /** Whether node 3 may delete its outdated state to make room, as RaftKV does. */
  readonly isDiscardable: boolean;
}

/** The snapshot is as large as the state, so node 3 has no room for it and declines it. */
const SNAPSHOT_TOO_LARGE: Premise = { stateShare: 0.56, stateToSnapshot: 1, isDiscardable: false };

/** The snapshot fits beside the old state, but loading it fills the volume unless that state is deleted first. */
const LOAD_FILLS_VOLUME: Premise = { stateShare: 0.56, stateToSnapshot: 1.97, isDiscardable: true };

/** The old state, the snapshot and the new state fit together, with little room to spare. */
const LOAD_BARELY_FITS: Premise = { stateShare: 0.33, stateToSnapshot: 1.2, isDiscardable: false };

/** Three nodes, of which only node 3 has a small volume. */
class Outage {
  readonly cluster: Cluster;
  readonly random: Random;
  readonly layout: Layout;
  readonly disks: MemoryDisk[] = [0, 20, 20, 1].map((factor) => memoryDisk({ capacity: factor * CAPACITY }));
  readonly machines: PagedCounter[] = [];
  /** What node 3 has logged since its last start. */
  log = "";
  hasStopped = false;
  /** The reply to the last acknowledged write. */
  value = 0;
  /** How long a node takes to load one chunk of a snapshot. */
  chunkMs = 5;
  maxBacklogBytes = 64 * MIB;
  /** The zeros that follow each encoded command. */
  paddingBytes = 0;

  constructor({ isDiscardable, stateShare, stateToSnapshot }: Premise, seed = 1) {
    const stateBytes = Math.floor(stateShare * CAPACITY);
    this.layout = { stateBytes, snapshotBytes: stateBytes / stateToSnapshot, isDiscardable };
    this.cluster = new Cluster(3, seed);
    this.random = seededRandom(seed);
  }

  /** Node 3 misses writes, which the `compacting` nodes then drop from their logs. Node 1 leads. */
  async begin(compacting: readonly number[] = [1, 2], hasOwnSnapshot = false): Promise<void> {
    const { cluster } = this;
    for (const id of [1, 2, 3]) await this.start(id);
    await this.write();
    right(await cluster.waitFor(cluster.node(1).transferLeadership(1)));
    if (hasOwnSnapshot) right(await cluster.waitFor(cluster.node(3).backup())).close();
    await this.write();
    assert(await this.catchesUp(), this.log);
    await cluster.stop(3);
    await cluster.clock.advance(6_000);
    for (let i = 0; i < 3; i++) await this.write();
    for (const id of compacting) await cluster.waitFor(cluster.node(id).compact());
    await this.start(3);
  }

  async start(id: number, stored: StoredState = this.machines[id]?.stored ?? NEW_STATE): Promise<void> {
    const { clock } = this.cluster;
    const stateMachine = this.machines[id] = new PagedCounter(
      this.disks[id],
      this.layout,
      stored,
      () => wait(this.chunkMs, clock),
    );
    if (this.paddingBytes > 0) Object.assign(stateMachine, { codec: padded(stateMachine.codec, this.paddingBytes) });
    const logger = { ...silentLogger, log: (_: string, line: string) => void (id === 3 && (this.log += `${line}\n`)) };
    if (id === 3) Object.assign(this, { log: "", hasStopped: false });
    const storage = this.storage(id);
    const settings = { storage, stateMachine, logger, compaction: { keep: 0 }, maxBacklogBytes: this.maxBacklogBytes };
    const node = await this.cluster.start(id, settings);
    if (id === 3) void node.stopped.then(() => this.hasStopped = true);
  }

  storage(id: number): ReturnType<typeof fileStorage> {
    return fileStorage("data", { disk: this.disks[id], clock: this.cluster.clock, segmentBytes: 2048 });
  }

  async write(): Promise<void> {
    this.value = right(await this.cluster.waitFor(this.cluster.node(2).propose(1, { timeoutMs: 30_000 })));
    await this.cluster.clock.advance(200);
  }

  /** Cuts the power of node 3 once it has loaded `chunks` chunks, or after five seconds. */
  async killDuringLoad(chunks: number): Promise<void> {
    await this.cluster.clock.runUntil(() => this.machines[3].loadedChunks >= chunks, 5_000);
    const { stored } = this.machines[3];
    this.disks[3] = this.disks[3].crash(this.random);
    this.disks[3].resize(CAPACITY);
    await this.cluster.stop(3);
    this.machines[3].stored = stored;
  }

  /** A node that still has its snapshot file loads it at the start, and refuses to start if that does not fit. */
  async restart(): Promise<void> {
    await this.start(3).catch((error) => {
      assertMatch(error.message, /needs about/);
      Object.assign(this, { log: error.message, hasStopped: true });
    });
  }

  async catchesUp(ms = 15_000): Promise<boolean> {
    const isCurrent = (): boolean => this.machines[3].stored.value === this.value;
    await this.cluster.clock.runUntil(() => isCurrent() || this.hasStopped, ms);
    return isCurrent();
  }

  /** Enlarges the volume of node 3 until it has the free space that it has last asked for. */
  grantRequest(): void {
    const mib = [...this.log.matchAll(/needs about ([\d.]+) MiB of free space/g)].at(-1)?.[1];
    assert(mib !== undefined, `Node 3 neither catches up nor says what it needs:\n${this.log}`);
    assertLess(Number(mib) * MIB, 1.7 * this.layout.stateBytes + Math.min(MIB, this.layout.snapshotBytes));
    this.disks[3].resize(this.disks[3].used() + Math.ceil(Number(mib) * MIB));
  }

  /** Node 3 must lead with the right state, also after another restart. */
  async assertRecovered(): Promise<void> {
    const { cluster } = this;
    assert(await this.catchesUp(), this.log);
    await cluster.stop(3);
    this.disks[3].resize(20 * CAPACITY);
    await this.start(3);
    await cluster.clock.advance(3_000);
    right(await cluster.waitFor((await cluster.leader()).transferLeadership(3)));
    assertEquals(await cluster.waitFor(cluster.node(3).propose(1)), E.right(this.value + 1));
    assertEquals(cluster.node(3).status().integrity, undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster.close();
  }
}

for (let seed = 1; seed <= times(200, 9); seed++) {
  Deno.test(`a returning follower catches up, at the latest with the space that it asks for (seed ${seed})`, async () => {
    const random = seededRandom(seed);
    const below = (limit: number): number => Math.floor(random.next() * limit);
    await using outage = new Outage({
      stateShare: 0.3 + 0.6 * random.next(),
      stateToSnapshot: RATIOS[seed % RATIOS.length],
      isDiscardable: below(4) > 0,
    }, seed);
    const { cluster, layout } = outage;
    await outage.begin(below(2) === 0 ? [1] : [1, 2], below(4) === 0);
    for (let kills = below(4); kills > 0 && cluster.nodes.has(3); kills--) {
      await outage.killDuringLoad(1 + below(1.5 * CHUNKS));
      await outage.restart();
    }
    if (below(2) === 0) {
      await cluster.clock.advance(below(3_000));
      const { id } = await cluster.leader([1, 2]).catch(() => cluster.node(1));
      await cluster.stop(id);
      await cluster.clock.advance(below(8_000));
      await outage.start(id);
    }
    await cluster.clock.advance(5_000);
    await outage.write();
    const fitsAlone = layout.stateBytes + layout.snapshotBytes < 0.9 * CAPACITY;
    if (layout.isDiscardable && fitsAlone && cluster.nodes.has(3)) assert(await outage.catchesUp(), outage.log);
    // The first request may precede any attempt to load, and is then only an estimate.
    for (let requests = 0; requests < 2 && !await outage.catchesUp(); requests++) {
      assert(!(layout.isDiscardable && outage.hasStopped && cluster.nodes.has(3)), outage.log);
      outage.grantRequest();
      if (outage.hasStopped) await outage.restart();
    }
    await outage.assertRecovered();
  });
}

Deno.test("after a load has filled the volume, a follower deletes its outdated state and catches up", async () => {
  await using outage = new Outage(LOAD_FILLS_VOLUME);
  await outage.begin();
  assertEquals([await outage.catchesUp(), outage.machines[3].restores], [true, 2]);
});

Deno.test("a follower also deletes an outdated state that it has found at its start", async () => {
  await using outage = new Outage(LOAD_FILLS_VOLUME);
  await outage.begin();
  await outage.killDuringLoad(2);
  await outage.start(3);
  await outage.assertRecovered();
});

Deno.test("a snapshot that just fits beside a user's own state is loaded at once", async () => {
  await using outage = new Outage({ stateShare: 4, stateToSnapshot: 1, isDiscardable: false });
  outage.disks[3].resize(2.16 * outage.layout.stateBytes);
  await outage.begin();
  assertEquals([await outage.catchesUp(), outage.machines[3].restores], [true, 1]);
});

for (const [what, premise] of [["has declined", SNAPSHOT_TOO_LARGE], ["could not load", LOAD_FILLS_VOLUME]] as const) {
  Deno.test(`a change must not make the quorum depend on a follower that ${what} its snapshot`, async () => {
    await using outage = new Outage(premise);
    const triesToLoad = premise === LOAD_FILLS_VOLUME;
    const { cluster, layout } = outage;
    await outage.begin();
    if (layout.isDiscardable) Object.assign(layout, { stateBytes: CAPACITY }); // Deleting the old state does not help.
    assertEquals([await outage.catchesUp(5_000), outage.machines[3].restores > 0], [false, triesToLoad]);
    for (const [asked, removed] of [[1, 2], [2, 2], [2, 1]]) {
      const error = left(await cluster.waitFor(cluster.node(asked).changeMembers({ remove: [removed] })));
      assertMatch(JSON.stringify(error), /InvalidChange.*no room for the snapshot/);
      await outage.write();
    }
    assertEquals(right(await cluster.waitFor(cluster.node(1).changeMembers({ remove: [3] }))).voters, [1, 2]);
  });
}

Deno.test("a slow link does not make a follower that declines its snapshot count for the quorum of a change", async () => {
  // The change arrives at different moments of an offer.
  for (const waitMs of [8_000, 8_370, 8_710, 9_130]) {
    await using outage = new Outage(SNAPSHOT_TOO_LARGE);
    const { cluster } = outage;
    await outage.begin();
    cluster.network.set({ minDelayMs: 250, maxDelayMs: 250 }, { from: 1, to: 3 });
    await cluster.clock.advance(waitMs);
    const error = left(await cluster.waitFor(cluster.node(1).changeMembers({ remove: [2] })));
    assertMatch(JSON.stringify(error), /InvalidChange.*no room for the snapshot/, `after ${waitMs} ms`);
  }
});

for (const phase of ["receives", "resumes", "loads"]) {
  Deno.test(`a follower counts for the quorum of a change while it ${phase} a snapshot that fits`, async () => {
    await using outage = new Outage({ stateShare: 0.5, stateToSnapshot: 4, isDiscardable: false });
    const { cluster, layout } = outage;
    if (phase !== "loads") {
      cluster.network.set({ snapshotBytesPerMs: layout.snapshotBytes / 4_000 }, { from: 1, to: 3 });
    } else outage.chunkMs = 200;
    await outage.begin();
    if (phase === "resumes") {
      await cluster.clock.advance(300);
      await cluster.stop(3);
      await cluster.clock.advance(4_000);
      await outage.start(3);
    }
    // The leader's estimate is too high, because a restored database has no unused pages.
    Object.assign(outage.machines[3], { layout: { ...layout, stateBytes: layout.snapshotBytes } });
    await cluster.clock.advance(1_200);
    right(await cluster.waitFor(cluster.node(1).changeMembers({ remove: [2] }, { timeoutMs: 30_000 })));
    assert(await outage.catchesUp(), outage.log);
  });
}

Deno.test("a change does not wait for the snapshot of a follower that has room for it", async () => {
  await using outage = new Outage({ stateShare: 0.2, stateToSnapshot: 1, isDiscardable: false });
  const { cluster } = outage;
  cluster.network.setFilter((_from, _to, { type }) => type !== "SnapshotChunk"); // No offer arrives.
  await outage.begin();
  await cluster.clock.advance(1_500);
  const changing = cluster.node(1).changeMembers({ remove: [2] }, { timeoutMs: 30_000 });
  await cluster.clock.advance(300);
  assertEquals(cluster.node(1).status().members.map(({ id }) => id), [1, 3]);
  cluster.network.setFilter(() => true);
  right(await cluster.waitFor(changing));
});

Deno.test("a leader's pause between offers ends as soon as the follower has room", async () => {
  await using outage = new Outage(SNAPSHOT_TOO_LARGE);
  const { cluster } = outage;
  await outage.begin();
  const failures = (): number => cluster.node(1).status().counters.snapshotsFailed;
  await cluster.clock.runUntil(() => failures() === 7, 30_000);
  await cluster.clock.advance(2_000);
  // The alarm outlasts the offer.
  const alerts = cluster.node(3).journal.observations().filter((one) => one.type === "Alert" && one.to === null);
  assertMatch(JSON.stringify(alerts), /no room for the snapshot that it needs/);
  outage.grantRequest();
  assertEquals([await outage.catchesUp(1_500), failures()], [true, 7]);
});

Deno.test("a follower whose repair does not fit asks for room, and rarely for another snapshot", async () => {
  await using outage = new Outage({ ...SNAPSHOT_TOO_LARGE, isDiscardable: true });
  const { cluster } = outage;
  await outage.begin([]);
  assert(await outage.catchesUp(), outage.log);
  let offers = 0;
  cluster.network.setFilter((_from, _to, { type }) => {
    if (type === "SnapshotChunk") offers++;
    return true;
  });
  await cluster.waitFor(cluster.node(3).repairFrom!(1));
  for (let i = 0; i < 10; i++) await outage.write().then(() => cluster.clock.advance(1_000));
  assertEquals(offers, 1);
  outage.grantRequest();
  assert(await outage.catchesUp(), outage.log);
});

Deno.test("a follower whose repair does not fit still completes the quorum, until its backlog is full", async () => {
  await using outage = new Outage({ stateShare: 4, stateToSnapshot: 1, isDiscardable: true });
  const { cluster } = outage;
  Object.assign(outage, { maxBacklogBytes: 2 * MIB, paddingBytes: MIB / 8 });
  outage.disks[3].resize(16 * MIB);
  await outage.begin([]);
  assert(await outage.catchesUp(), outage.log);
  await cluster.waitFor(cluster.node(3).repairFrom!(1));
  await cluster.clock.advance(2_000);
  assertMatch(outage.log, /no room for a snapshot/);
  await cluster.stop(2);
  let writes = 0;
  while (writes < 24 && E.isRight(await cluster.waitFor(cluster.node(1).propose(0, { timeoutMs: 2_000 })))) {
    writes++;
    await cluster.clock.advance(200);
  }
  assertGreater(writes, 12);
  assertLess(writes, 24);
  outage.grantRequest();
  assert(await cluster.clock.runUntil(() => outage.machines[3].restores > 0, 15_000), outage.log);
});

// The part that the follower has stored lowers its free space, so the leader's estimate says that it lacks room.
Deno.test("the pause after a broken transfer does not grow while the follower accepts the snapshot", async () => {
  await using outage = new Outage({ stateShare: 0.4, stateToSnapshot: 1, isDiscardable: false });
  const { cluster: { clock, network }, layout } = outage;
  let [chunkAt, isBroken] = [0, false];
  network.setFilter((_from, _to, { type }) => {
    if (type === "SnapshotChunk") chunkAt = clock.now();
    return type !== "SnapshotChunk" || !isBroken;
  });
  network.set({ snapshotBytesPerMs: layout.snapshotBytes / 60_000 });
  await outage.begin();
  await clock.advance(30_000);
  const failures = (): number => outage.cluster.node(1).status().counters.snapshotsFailed;
  for (let count = 1; count <= 4; count++) {
    isBroken = true;
    assert(await clock.runUntil(() => failures() === count, 60_000), `${failures()} transfers have failed`);
    isBroken = false;
    const failedAt = clock.now();
    assert(await clock.runUntil(() => chunkAt > failedAt, 500), `no offer follows failure ${count}`);
    await clock.advance(100);
  }
});

// Over TCP, each offer of a snapshot opens a connection, so the leader rarely has a report from the latest one.
Deno.test("a new connection does not make a follower without room count for the quorum of a change", async () => {
  await using outage = new Outage(SNAPSHOT_TOO_LARGE);
  const { cluster } = outage;
  await outage.begin();
  await cluster.clock.advance(3_000);
  await cluster.stop(3);
  cluster.network.setFilter((from, _, { type }) => from !== 3 || type !== "Response");
  await outage.start(3);
  await cluster.clock.advance(500);
  assertEquals(left(await cluster.waitFor(cluster.node(1).changeMembers({ remove: [2] }))).type, "Rejected");
  await outage.write();
});

Deno.test("a follower counts for the quorum of a change once it has caught up, however full its volume is", async () => {
  await using outage = new Outage(LOAD_FILLS_VOLUME);
  await outage.begin();
  assert(await outage.catchesUp(), outage.log);
  right(await outage.cluster.waitFor(outage.cluster.node(1).changeMembers({ remove: [1] })));
  await outage.write();
});

releaseTest(
  "a follower without room keeps its state and its log's size, rarely retries, and never gives up",
  async () => {
    await using outage = new Outage(LOAD_FILLS_VOLUME);
    const { cluster, machines } = outage;
    await outage.begin();
    cluster.network.cut(2, 3); // No majority is then known to have a newer state.
    cluster.network.cut(3, 2);
    await cluster.clock.advance(5_000);
    const { last } = cluster.node(3).status();
    await outage.write();
    assertEquals(cluster.node(3).status().last, last);
    await cluster.clock.advance(6 * 60_000);
    assertEquals([outage.hasStopped, machines[3].stored.value, machines[3].restores], [false, 2, 3]);
    outage.grantRequest();
    assert(await outage.catchesUp(), outage.log);
  },
);

Deno.test("a follower that has lost an acknowledged snapshot elects no node that lacks it, and serves no read", async () => {
  await using outage = new Outage(LOAD_BARELY_FITS);
  const { cluster } = outage;
  await outage.begin();
  // Only nodes 1 and 3 store the next write.
  await cluster.stop(2);
  const written = cluster.node(1).propose(1);
  await outage.killDuringLoad(CHUNKS - 1);
  outage.value = right(await cluster.waitFor(written));
  await cluster.stop(1);
  await outage.start(2);
  for (let starts = 0; starts < 2; starts++) {
    await outage.start(3);
    await cluster.clock.advance(10_000);
    assertEquals([2, 3].filter((id) => cluster.node(id).status().role === "leader"), []);
    left(await cluster.waitFor(cluster.node(3).read(null, { consistency: "stale" })));
    assertEquals([outage.machines[3].stored.value, outage.log.includes("The log was rebuilt")], [2, starts === 0]);
    await cluster.stop(3);
  }
  for (const id of [1, 3]) await outage.start(id);
  await outage.assertRecovered();
});

Deno.test("a new leader's complete log is not applied on top of an outdated state", async () => {
  await using outage = new Outage(LOAD_BARELY_FITS);
  await outage.begin([1]);
  await outage.killDuringLoad(5);
  await outage.cluster.stop(1);
  await outage.start(3);
  await outage.assertRecovered();
});

Deno.test("without peers, a directory that has lost its snapshot is left unchanged", async () => {
  await using outage = new Outage(LOAD_BARELY_FITS);
  await outage.begin();
  await outage.killDuringLoad(5);
  const files = outage.disks[3].list("data");
  const repair = { applied: outage.machines[3].stored.index, isStateLost: false, hasPeers: () => false };
  assertGreater(repair.applied, 0);
  assertMatch(left(await outage.cluster.waitFor(outage.storage(3).open(repair))).message, /no other node has a copy/);
  assertEquals(outage.disks[3].list("data"), files);
});

Deno.test("a state that is ahead of everything that the log has lost is not taken for an outdated one", async () => {
  await using outage = new Outage(LOAD_BARELY_FITS);
  await outage.begin();
  await outage.killDuringLoad(5);
  await outage.start(3);
  await outage.cluster.stop(3);
  await assertRejects(() => outage.start(3, { ...outage.machines[3].stored, index: 1_000 }), Error, "ahead of the log");
});

import { assertEquals, assertGreater, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { ABILITIES } from "../../../../effects/base/abilities.ts";
import { StoreFailure } from "../../../../effects/kv/store/store.ts";
import {
  machineAbilities,
  type Obstacle,
  PLAIN_MACHINE,
  PLAIN_STATE,
  stateAbilities,
} from "../../../../effects/machine/abilities.ts";
import { openBackup } from "../../../../effects/runtime/backup/backup_file.ts";
import { type MemoryDisk, memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { nextSteps } from "../../../../effects/runtime/findings/next_steps.ts";
import { DISK_USES } from "../../../../core/disk/writes.ts";
import type { Restored } from "../../../../effects/machine/state_machine.ts";
import { copyOnWriteSystem, spaceOf } from "../../../../effects/base/disk/volume.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { left, right } from "../../../support/either.ts";
import { alarmsOf, Cluster } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { LANDING } from "../../../support/tiers.ts";
import { afterEach, describe, it } from "../../../support/bdd.ts";

const CAPACITY = 1_000_000;
const PIECE = 50_000;

/** A durable counter whose state takes one piece of its disk per unit. Negative commands free space. */
class StoredCounter extends Counter {
  // Copies, because tests change them.
  readonly [ABILITIES] = { ...PLAIN_MACHINE };
  readonly durability = {
    [ABILITIES]: { ...PLAIN_STATE },
    index: 0,
    records: [],
    durable: () => this.#index,
    sync: () => Promise.resolve(this.#index),
  };
  openSnapshots = 0;
  #index = 0;

  constructor(readonly disk: MemoryDisk) {
    super();
  }

  mayGrow(command: number): boolean {
    return command > 0;
  }

  override apply(batch: { readonly commands: readonly number[]; readonly index?: number }) {
    const replies = super.apply(batch);
    this.#store(this.value);
    this.#index = batch.index ?? 0;
    return replies;
  }

  override async *snapshot(): AsyncGenerator<Uint8Array> {
    this.openSnapshots++;
    try {
      for (let left = this.value; left > 0; left--) yield new Uint8Array(PIECE).fill(left);
    } finally {
      this.openSnapshots--;
    }
  }

  override async restore(chunks: AsyncIterable<Uint8Array>, at?: Restored): Promise<void> {
    this.value = 0;
    for await (const _ of chunks) this.#store(++this.value);
    this.#index = at?.index ?? 0;
  }

  discard(): Promise<void> {
    this.#store(this.value = this.#index = 0);
    return Promise.resolve();
  }

  #store(pieces: number): void {
    const file = this.disk.open("state", { create: true });
    const size = file.size();
    if (size > pieces * PIECE) file.truncate(pieces * PIECE);
    else file.write(new Uint8Array(pieces * PIECE - size), size);
  }
}

describe("a cluster on small disks", LANDING, () => {
  let cluster: Cluster;
  let disks: MemoryDisk[];
  let machines: StoredCounter[];
  afterEach(() => cluster.close());

  async function start(id: number, capacity = CAPACITY, wasCorrupt = false, limits = {}): Promise<void> {
    const disk = disks[id] ??= memoryDisk({ capacity });
    const stateMachine = machines[id] = new StoredCounter(disk);
    Object.assign(stateMachine.durability, { wasCorrupt });
    const storage = fileStorage("data", { disk, clock: cluster.clock, segmentBytes: 2048 });
    const join = id > cluster.members.size;
    await cluster.start(id, { storage, stateMachine, compaction: { keep: 0 }, join, ...limits });
    cluster.counters.set(id, stateMachine);
  }

  async function setUp(...capacities: readonly number[]): Promise<void> {
    [cluster, disks, machines] = [new Cluster(capacities.length), [], []];
    for (const [i, capacity] of capacities.entries()) await start(i + 1, capacity);
    right(await add(0));
    await cluster.waitFor(cluster.node(1).transferLeadership(1));
  }

  async function setUpLarge(freeBytes: () => number): Promise<void> {
    const disk = { ...memoryDisk(), space: () => ({ freeBytes: freeBytes(), totalBytes: 2 ** 38 }) };
    [cluster, disks, machines] = [new Cluster(1), [disk, disk], []];
    await start(1);
    right(await add(0));
  }

  const add = (by: number, id = 1) => cluster.waitFor(cluster.node(id).propose(by));
  const files = (id: number) => disks[id].list("data").filter((name) => /snap|part/.test(name));

  const fill = (id: number, share: number) => disks[id].open("other", { create: true }).truncate(share * CAPACITY);

  async function addLearner(capacity: number): Promise<void> {
    await cluster.waitFor(cluster.node(1).compact());
    await start(2, capacity);
    right(await cluster.waitFor(cluster.node(1).changeMembers({ learners: new Map([[2, "node-2"]]) })));
  }

  function obstruct(obstacle: Partial<Obstacle> | null): Promise<void> {
    const usual = { cause: "connection", blocksWrites: false, walPath: "kv/pairs-1.db-wal", walBytes: 0 };
    Object.assign(stateAbilities(machines[1].durability), { obstacle: () => obstacle && { ...usual, ...obstacle } });
    return cluster.clock.advance(15_000);
  }

  const alerts = (): string =>
    cluster.node(1).journal.observations().map((one) => one.type === "Alert" && one.to === null ? one.what : "").join();

  it("names a WAL once it fills the volume, and the program that holds it", async () => {
    await setUp(CAPACITY);
    await obstruct({ walBytes: CAPACITY / 10 });
    assertEquals(alarmsOf(cluster.node(1)), []);
    fill(1, 0.85);
    await obstruct({ walBytes: CAPACITY / 10 });
    assertEquals(alarmsOf(cluster.node(1)), ["DatabaseInUse"]);
    assertMatch(alerts(), /its WAL kv\/pairs-1.db-wal is filling the disk, because another program/);
    await obstruct(null);
    assertEquals(alarmsOf(cluster.node(1)), []);
  });

  it("says how much space a blocked state machine needs, and does not advise deleting data", async () => {
    await setUp(CAPACITY);
    await obstruct({ cause: "volume", blocksWrites: true, neededBytes: 2.5 * 2 ** 20 });
    assertEquals(alarmsOf(cluster.node(1)), ["DiskFull", "NoRoomToApply"]);
    assertMatch(alerts(), /it needs at least 3 MiB of free space on its volume/);
    const findings = cluster.node(1).journal.alarms().map(({ code, what }) => ({
      cause: { type: "Alert", node: 1, code, what },
      to: null,
    }));
    const steps = nextSteps(findings as never, { voters: [1], hasLeader: true });
    assertEquals(steps.map((step) => step.split(",")[0]), ["Enlarge the volume of node 1"]);
  });

  it("rejects growing writes at a quota that the free space does not show, and names it", async () => {
    await setUp(CAPACITY);
    await obstruct({ cause: "quota", blocksWrites: true });
    assertMatch(JSON.stringify(left(await add(1))), /DiskFull/);
    assertMatch(alerts(), /the disk quota is exceeded/);
    await obstruct(null);
    right(await add(1));
  });

  for (
    const error of [
      new StoreFailure("disk I/O error"),
      Object.assign(new Error("EIO: i/o error, write"), { code: "EIO" }),
      Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" }),
    ]
  ) {
    it(`does not advise skipping an entry after "${error.message}"`, async () => {
      await setUp(CAPACITY);
      machines[1].apply = () => {
        throw error;
      };
      left(await add(1));
      const stopped = JSON.stringify(await cluster.waitFor(cluster.node(1).stopped));
      assertMatch(stopped, /The disk or the store has failed/);
      assertNotMatch(stopped, /skip/);
    });
  }

  it(
    "rejects growing writes on every node before the smallest disk is full, and recovers by itself",
    LANDING,
    async () => {
      await setUp(1.05 * CAPACITY, 1.05 * CAPACITY, CAPACITY);
      while (E.isRight(await add(1, 2))) await cluster.clock.advance(1500);
      const { value } = machines[1];
      assertEquals([value, cluster.node(1).status().diskFull], [18, [3]]);
      assertMatch(JSON.stringify(left(await add(1))), /"DiskFull".*Node 3 has only 0.1 MiB/);
      const session = right(await cluster.waitFor(cluster.node(1).openSession()));
      assertMatch(JSON.stringify(left(await cluster.waitFor(session.propose(1)))), /DiskFull/);
      await cluster.stop(1);
      assertEquals(await cluster.waitFor(cluster.node(3).read(null)), E.right(value));
      right(await add(-2, 3));
      await cluster.clock.advance(1500);
      assertEquals([await add(1, 2), cluster.node(2).status().diskFull], [E.right(value - 1), undefined]);
    },
  );

  it("accepts writes again once the voter with the full disk is down", async () => {
    await setUp(CAPACITY, CAPACITY, CAPACITY);
    for (const [id, share] of [[1, 0.82], [2, 0.82], [3, 0.92]]) fill(id, share);
    await cluster.clock.advance(1500);
    left(await add(1));
    await cluster.stop(3);
    await cluster.clock.advance(6000);
    right(await add(1));
  });

  for (const [role, id] of [["follower", 3], ["leader", 1]] as const) {
    it(`a ${role} whose disk another program fills falls behind with an alarm, and catches up later`, async () => {
      await setUp(CAPACITY, CAPACITY, CAPACITY);
      fill(id, 0.98);
      await cluster.clock.advance(3_000);
      for (let i = 0; i < 5; i++) right(await add(1, 2));
      const { diskFull } = cluster.node(2).status();
      assertEquals([diskFull, machines[id].value, alarmsOf(cluster.node(2))], [undefined, 0, ["DiskFull"]]);
      assertMatch(JSON.stringify(left(await add(1, id))), /"DiskFull".*Use another node/);
      disks[id].remove("other");
      await cluster.counts(id, 5);
      await cluster.clock.advance(3_000);
      assertEquals([await add(1, id), alarmsOf(cluster.node(2))], [E.right(6), []]);
    });
  }

  /** The state takes over half of each volume, and node 3 misses a compaction while its volume is full. */
  async function missCompaction(canDiscard: boolean, compacting = [1, 2]): Promise<void> {
    await setUp(CAPACITY, CAPACITY, CAPACITY);
    for (const machine of machines.slice(1)) {
      const discard = canDiscard ? () => machine.discard() : null;
      Object.assign(machine.durability, { size: () => machine.value * PIECE });
      Object.assign(stateAbilities(machine.durability), { discard });
    }
    right(await add(11));
    await cluster.counts(3, 11);
    fill(3, 0.43);
    await cluster.clock.advance(1_500);
    await cluster.counts(2, right(await add(canDiscard ? -2 : -1)));
    for (const id of compacting) await cluster.waitFor(cluster.node(id).compact());
  }

  async function freeUntilDiscarded(): Promise<void> {
    disks[3].remove("other");
    await cluster.clock.runUntil(() => machines[3].value === 0, 10_000);
    assertEquals(machines[3].value, 0);
  }

  it("keeps the log for a full voter that could never take a snapshot", async () => {
    await missCompaction(false);
    disks[3].remove("other");
    await cluster.counts(3, 10);
    right(await add(0, 3));
  });

  it("a follower deletes its outdated state for a snapshot, and serves no read from the empty one", async () => {
    await missCompaction(true);
    await freeUntilDiscarded();
    const read = cluster.node(3).read(null, { consistency: "stale", timeoutMs: 10_000 });
    await cluster.clock.advance(300);
    assertEquals([cluster.node(3).status().integrity, await cluster.waitFor(read)], [undefined, E.right(9)]);
    assertEquals(await add(1, 3), E.right(10));
  });

  it("a follower keeps its outdated state while only the leader is known to have a newer one", async () => {
    await missCompaction(true);
    cluster.network.cut(2, 3);
    cluster.network.cut(3, 2);
    await cluster.clock.advance(5_000);
    disks[3].remove("other");
    await cluster.clock.advance(3_000);
    assertEquals([machines[3].value, cluster.node(1).status().counters.snapshotsFailed > 0], [11, true]);
  });

  it("a follower that has deleted its state recovers under a new leader that sends entries", async () => {
    await missCompaction(true, [1]);
    await freeUntilDiscarded();
    await cluster.stop(1);
    await cluster.counts(3, 9);
    assertEquals(await add(1, 3), E.right(10));
  });

  it("a follower that has deleted its state recovers from a crash", async () => {
    await missCompaction(true, [1, 2, 3]);
    await freeUntilDiscarded();
    disks[3] = disks[3].crash(seededRandom(1));
    await cluster.stop(3);
    await start(3, CAPACITY, true);
    await cluster.counts(3, 9);
    assertEquals(await add(1, 3), E.right(10));
  });

  it("a failed transfer does not keep the log from being compacted", async () => {
    await setUp(CAPACITY);
    right(await add(4));
    await addLearner(CAPACITY / 10);
    await cluster.clock.runUntil(() => cluster.node(1).status().counters.snapshotsFailed > 0, 5_000);
    await cluster.stop(2);
    await cluster.clock.advance(3_000);
    for (let i = 0; i < 3; i++) right(await add(0));
    await cluster.waitFor(cluster.node(1).compact());
    const { applied, counters, first } = cluster.node(1).status();
    assertEquals([counters.snapshotsFailed > 0, first], [true, applied + 1]);
  });

  it("a stalled voter does not count toward the majority that can do without a full one", async () => {
    await setUp(CAPACITY, CAPACITY, CAPACITY);
    const hang = Promise.withResolvers<void>();
    Object.assign(machines[2], { apply: ({ commands }: { commands: number[] }) => hang.promise.then(() => commands) });
    right(await add(0));
    fill(3, 0.92);
    await cluster.clock.advance(5_000);
    const { diskFull } = cluster.node(1).status();
    hang.resolve();
    assertEquals(diskFull, [3]);
  });

  it("a voter that has no room for a large entry rejects writes instead of losing their results", async () => {
    await setUp(CAPACITY, CAPACITY, CAPACITY);
    fill(3, 0.92); // More than a quarter of the reserve is left.
    await cluster.clock.advance(3_000);
    right(await add(0, 3));
    machines[1].codec.command.encode = (command) => new TextEncoder().encode(`${command}`.padEnd(PIECE));
    right(await add(0));
    await cluster.clock.advance(200);
    assertMatch(JSON.stringify(left(await add(1, 3))), /"DiskFull".*Use another node/);
    disks[3].remove("other");
    await cluster.clock.advance(3_000);
    assertEquals(await add(1, 3), E.right(1));
  });

  it("no node writes an entry that its log has no room for", async () => {
    await setUp(CAPACITY, CAPACITY, CAPACITY);
    machines[2].codec.command.encode = (command) => new TextEncoder().encode(`${command}`.padEnd(PIECE));
    fill(1, 0.98); // The write reaches the leader before anyone has measured that.
    right(await add(0, 2));
    await cluster.stop(3);
    await cluster.clock.advance(7_000);
    left(await add(0, 2));
    assertEquals(await Promise.race([cluster.node(1).stopped, "runs"]), "runs");
  });

  /** Takes all free space of the leader, which its only peer cannot replace, and lets both nodes learn of that. */
  async function exhaustLeader(borrowedBytes: () => number): Promise<void> {
    await setUp(CAPACITY, CAPACITY);
    await cluster.counts(2, right(await add(3)));
    Object.assign(stateAbilities(machines[1].durability), { borrowedBytes });
    disks[1].open("other", { create: true }).truncate(disks[1].space!("data")!.freeBytes);
    await cluster.clock.advance(1_500);
  }

  const NO_ROOM = /"DiskFull".*The leader's log has no room/;

  it("deletes wait in order for the space that the leader's state machine has borrowed", async () => {
    await exhaustLeader(() => PIECE);
    const first = cluster.node(1).propose(-1);
    await cluster.clock.advance(300);
    const second = cluster.node(1).propose(-2);
    await cluster.clock.advance(300);
    assertEquals(machines[1].value, 3);
    disks[1].remove("other");
    assertEquals(await cluster.waitFor(Promise.all([first, second])), [E.right(2), E.right(0)]);
  });

  it("a delete is rejected with its cause if the space does not come back", async () => {
    let borrowed = PIECE;
    await exhaustLeader(() => borrowed);
    const result = cluster.node(1).propose(-1, { timeoutMs: 600_000 });
    await cluster.clock.advance(300);
    borrowed = 100; // too little
    await cluster.clock.advance(300);
    assertMatch(JSON.stringify(await Promise.race([result, "waits"])), NO_ROOM);
  });

  /** Proposes a delete whose entry is as large as the whole volume, and lets it reach the leader. */
  async function proposeOversized(id: number) {
    machines[id].codec.command.encode = (by) => new TextEncoder().encode(`${by}`.padEnd(by === -2 ? CAPACITY : 0));
    const result = cluster.node(id).propose(-2);
    await cluster.clock.advance(300);
    return { result };
  }

  it("a waiting delete does not fail with larger ones before or after it", async () => {
    let borrowed = Infinity;
    await exhaustLeader(() => borrowed);
    const before = await proposeOversized(1);
    const small = cluster.node(1).propose(-1);
    await cluster.clock.advance(300);
    const after = await proposeOversized(1);
    disks[1].remove("other");
    borrowed = 0;
    assertEquals(await cluster.waitFor(small), E.right(2));
    for (const { result } of [before, after]) assertMatch(JSON.stringify(await cluster.waitFor(result)), NO_ROOM);
  });

  it("a burst that does not fit leaves the remaining room to later deletes", async () => {
    await exhaustLeader(() => Infinity);
    disks[1].remove("other");
    machines[1].codec.command.encode = (by) => new TextEncoder().encode(`${by}`.padEnd(CAPACITY / 16));
    const burst = Array.from({ length: 16 }, () => cluster.node(1).propose(-2));
    await cluster.clock.advance(300);
    assertEquals(await add(-1), E.right(2));
    for (const result of await Promise.all(burst)) assertMatch(JSON.stringify(result), NO_ROOM);
  });

  it("waiting deletes do not make the node reject another write as overloaded", async () => {
    [cluster, disks, machines] = [new Cluster(1), [], []];
    await start(1, CAPACITY, false, { maxWaiting: 1 });
    right(await add(3));
    Object.assign(stateAbilities(machines[1].durability), { borrowedBytes: () => Infinity });
    const large = await proposeOversized(1);
    assertEquals(await add(-1), E.right(2));
    assertMatch(JSON.stringify(await large.result), NO_ROOM);
  });

  it("a follower repeats a delete only when the leader reports room for it", async () => {
    await exhaustLeader(() => PIECE);
    let attempts = 0;
    Object.assign(stateAbilities(machines[1].durability), { borrowedBytes: () => ++attempts * PIECE });
    const result = cluster.node(2).propose(-1);
    await cluster.clock.advance(1_000);
    assertEquals([machines[1].value, attempts], [3, 1]);
    disks[1].remove("other");
    assertEquals(await cluster.waitFor(result), E.right(2));
  });

  it("a follower gives up on a delete long before a distant deadline", async () => {
    await exhaustLeader(() => 0);
    const result = cluster.node(2).propose(-1, { timeoutMs: 600_000 });
    await cluster.clock.advance(11_000);
    assertMatch(JSON.stringify(await Promise.race([result, "waits"])), NO_ROOM);
  });

  for (const id of [1, 2]) {
    it(`a delete on node ${id} that gets no space names the disk, and is never executed`, async () => {
      await exhaustLeader(() => PIECE);
      assertMatch(JSON.stringify(left(await add(-1, id))), NO_ROOM);
      disks[1].remove("other");
      assertEquals(await add(0), E.right(3));
    });

    for (const other of [1, 2]) {
      it(`a delete without room on node ${id} does not delay a write that fits on node ${other}`, async () => {
        await exhaustLeader(() => Infinity);
        disks[1].remove("other");
        await cluster.clock.advance(1_500);
        const large = await proposeOversized(id);
        const small = cluster.node(other).propose(1);
        await cluster.clock.advance(50);
        assertEquals(await Promise.race([small, "waits"]), E.right(4));
        assertMatch(JSON.stringify(await cluster.waitFor(large.result)), NO_ROOM);
      });
    }
  }

  it("rejects no delete because of an outdated measurement", async () => {
    await exhaustLeader(() => 0);
    disks[1].remove("other");
    assertEquals(await add(-1), E.right(2));
  });

  for (const pieces of [6, 7]) {
    it(
      `a full voter that the majority needs survives a backlog that leaves ${pieces - 4} pieces free`,
      LANDING,
      async () => {
        [cluster, disks] = [new Cluster(3), []];
        for (const id of [1, 2, 3]) {
          const disk = disks[id] = memoryDisk({ capacity: 20 * CAPACITY });
          const stateMachine = new Counter();
          stateMachine.codec.command.encode = (command) => new TextEncoder().encode(`${command}`.padEnd(PIECE / 2));
          await cluster.start(id, { storage: fileStorage("data", { disk, clock: cluster.clock }), stateMachine });
        }
        await cluster.leader();
        await cluster.waitFor(cluster.node(1).transferLeadership(1));
        fill(2, (disks[2].space!("data")!.freeBytes - pieces * PIECE) / CAPACITY);
        await cluster.clock.advance(3_000);
        for (let i = 0; i < 8; i++) right(await add(1));
        await cluster.stop(3);
        for (let i = 0; i < 8; i++) {
          cluster.node(1).propose(1);
          await cluster.clock.advance(1_000);
        }
        assertEquals(await Promise.race([cluster.node(2).stopped, "runs"]), "runs");
        disks[2].remove("other");
        await cluster.clock.advance(3_000);
        right(await add(1));
      },
    );
  }

  it("a full voter that the majority needs blocks writes, and takes deletes", async () => {
    await setUp(CAPACITY, CAPACITY, CAPACITY);
    right(await add(2));
    await cluster.stop(2);
    fill(3, 0.88);
    await cluster.clock.advance(7_000);
    assertMatch(JSON.stringify(left(await add(1))), /"DiskFull".*Node 3 has only/);
    right(await add(-2));
    await cluster.counts(3, 0);
  });

  it("when the majority fills up too, deletes unblock it although one voter has fallen behind", LANDING, async () => {
    await setUp(CAPACITY, CAPACITY, CAPACITY);
    fill(3, 0.98);
    await cluster.clock.advance(3_000);
    while (E.isRight(await add(1))) await cluster.clock.advance(1_500);
    assertEquals([machines[1].value, cluster.node(1).status().diskFull], [18, [1, 2]]);
    right(await add(-2));
    await cluster.clock.advance(1_500);
    right(await add(1));
  });

  it("accepts commands further into the reserve the less they need", async () => {
    let freeBytes = 2 ** 36;
    await setUpLarge(() => freeBytes);
    // A command names its use by its value, and its size by its sign.
    Object.assign(machines[1], {
      mayGrow: () => false,
      apply: ({ commands }: { commands: readonly number[] }) => commands,
    });
    Object.assign(machineAbilities(machines[1]), {
      diskUseOf: (command: number) => DISK_USES.filter((use) => use !== "keys")[Math.abs(command) - 1],
    });
    machines[1].codec.command.encode = (command) =>
      new TextEncoder().encode(`${command}`.padEnd(command < 0 ? 4e4 : 0));
    const accepted = async (mib: number): Promise<readonly number[]> => {
      freeBytes = mib * 2 ** 20;
      await cluster.clock.advance(6_000);
      const commands = [3, 2, -2, -1];
      const results = await Array.fromAsync(commands, (command) => add(command));
      return commands.filter((_, i) => E.isRight(results[i]));
    };
    assertEquals([await accepted(20), await accepted(9), await accepted(0.1)], [[3, 2, -2, -1], [2, -2, -1], [2, -1]]);
  });

  it("a voter without room to catch up waits for space, and blocks no writes", async () => {
    await setUp(CAPACITY, CAPACITY, CAPACITY);
    await cluster.stop(3);
    right(await add(3));
    await cluster.clock.advance(200);
    fill(3, 0.98);
    await start(3);
    await cluster.clock.advance(4000);
    assertEquals([await add(1), machines[3].value], [E.right(4), 0]);
    disks[3].remove("other");
    await cluster.counts(3, 4);
  });

  it("rejects a burst that would use up the reserve before the next measurement", async () => {
    await setUp(CAPACITY);
    right(await add(17));
    await cluster.clock.advance(200);
    machines[1].codec.command.encode = () => new TextEncoder().encode("1".padEnd(PIECE / 2));
    const results = await cluster.waitFor(Promise.all(Array.from({ length: 5 }, () => cluster.node(1).propose(1))));
    assertEquals(results.map(E.isRight), [true, false, false, false, false]);
  });

  it("compacts the log while it is full, so that deletes can continue", LANDING, async () => {
    await setUp(CAPACITY / 10);
    disks[1].open("other", { create: true }).truncate(0.087 * CAPACITY);
    for (let i = 0; i < 400; i++) {
      right(await add(0));
      await cluster.clock.advance(20);
    }
    assertGreater(cluster.node(1).status().first, 300);
  });

  it("streams a backup for which the disk has no room", async () => {
    await setUp(CAPACITY);
    right(await add(16));
    const file = right(await cluster.waitFor(cluster.node(1).backup()));
    right(await add(-1));
    const elsewhere = memoryDisk();
    const [copy, buffer] = [elsewhere.open("copy", { create: true }), new Uint8Array(30_000)];
    for (let at = 0; at < file.size; at = copy.size()) {
      await file.prefetch?.(at);
      copy.write(buffer.subarray(0, file.read(buffer, at)), at);
    }
    file.close();
    const chunks = await Array.fromAsync(right(openBackup(elsewhere, "copy", cluster.clock)).chunks());
    assertEquals([chunks.filter(({ length }) => length === PIECE).length, files(1), machines[1].openSnapshots], [
      16,
      [],
      0,
    ]);
  });

  it("writes a backup file whenever it fits, so that a program can read it without prefetch", async () => {
    await setUp(CAPACITY);
    right(await add(9));
    const file = right(await cluster.waitFor(cluster.node(1).backup()));
    await cluster.clock.advance(500);
    assertEquals([file.read(new Uint8Array(10), file.size - 10), file.read(new Uint8Array(10), 0)], [10, 10]);
    file.close();
  });

  it("sizes the reserve by the state, so that a small program works with 100 MiB free on a large volume", async () => {
    await setUpLarge(() => 100 << 20);
    right(await add(1));
    assertEquals(cluster.node(1).status().disk?.reserveBytes, 40 << 20);
    Object.assign(machines[1].durability, { size: () => 400 << 20 });
    await cluster.clock.advance(500);
    assertEquals([cluster.node(1).status().disk?.reserveBytes, E.isLeft(await add(1))], [140 << 20, true]);
  });

  it("sizes the reserve of a state in memory by its latest snapshot", async () => {
    const disk = { ...memoryDisk(), space: () => ({ freeBytes: 2 ** 36, totalBytes: 2 ** 38 }) };
    cluster = new Cluster(1);
    const stateMachine = Object.assign(new Counter(), {
      async *snapshot(): AsyncGenerator<Uint8Array> {
        yield new Uint8Array(4 << 20);
      },
    });
    const node = await cluster.start(1, { storage: fileStorage("data", { disk, clock: cluster.clock }), stateMachine });
    const reserveMib = async (): Promise<number> => {
      right(await add(1));
      await cluster.clock.advance(500);
      return Math.round(node.status().disk!.reserveBytes / 2 ** 20);
    };
    assertEquals(await reserveMib(), 40);
    await cluster.waitFor(node.compact());
    assertEquals(await reserveMib(), 41);
  });

  it("rarely measures an idle volume, but does so after each write", async () => {
    let [measurements, freeBytes] = [0, 2 ** 36];
    await setUpLarge(() => (measurements++, freeBytes));
    await cluster.clock.advance(500);
    measurements = 0;
    await cluster.clock.advance(10_500);
    assertEquals(measurements, 2);
    freeBytes = 1 << 20;
    right(await add(0));
    await cluster.clock.advance(200);
    assertEquals(cluster.node(1).status().diskFull, [1]);
  });

  it("closes a stream that nobody reads", async () => {
    await setUp(CAPACITY);
    right(await add(16));
    const file = right(await cluster.waitFor(cluster.node(1).backup()));
    await cluster.clock.advance(61_000);
    assertEquals(machines[1].openSnapshots, 0);
    await assertRejects(() => Array.fromAsync(file.chunks()), Error, "closed");
  });

  it("deletes a snapshot file when its space is needed", async () => {
    await setUp(CAPACITY);
    right(await add(5));
    right(await cluster.waitFor(cluster.node(1).backup())).close();
    await cluster.clock.advance(500);
    assertEquals(files(1).length, 1);
    right(await add(7));
    await cluster.clock.advance(500);
    assertEquals(files(1), []);
  });

  it("sends a snapshot that fills 80 % of both disks", LANDING, async () => {
    await setUp(10 * CAPACITY);
    right(await add(160));
    await addLearner(10 * CAPACITY);
    await cluster.counts(2, 160);
    await cluster.clock.advance(500);
    assertEquals([files(1), files(2), machines[1].openSnapshots], [[], [], 0]);
  });

  it("fetches the snapshot again after a crash while its file was being consumed", LANDING, async () => {
    await setUp(10 * CAPACITY);
    right(await add(110));
    await addLearner(10 * CAPACITY);
    await cluster.clock.runUntil(() => machines[2].value > 0, 20_000);
    disks[2] = disks[2].crash(seededRandom(1));
    await cluster.stop(2);
    await start(2);
    await cluster.counts(2, 110);
  });

  it("declines a snapshot until it fits, and keeps running", async () => {
    await setUp(CAPACITY);
    right(await add(16));
    await addLearner(CAPACITY / 2);
    await cluster.clock.advance(8000);
    assertEquals([machines[2].value, disks[2].used() < 10_000], [0, true]);
    disks[2].resize(3 * CAPACITY);
    await cluster.counts(2, 16);
  });
});

Deno.test("statfs figures are counted in blocks, and ignored if they are impossible", () => {
  const virtiofs = { type: 0x65735546, blocks: 100, bavail: 10, bsize: 1 << 20, frsize: 1 << 20 };
  const real = { freeBytes: 40_960, totalBytes: 409_600 };
  assertEquals([spaceOf({ ...virtiofs, type: 1, frsize: 4_096 }), spaceOf(virtiofs)], [real, real]);
  assertEquals(spaceOf({ ...virtiofs, type: 0x6969 })?.freeBytes, 10 << 20);
  assertEquals(spaceOf({ ...virtiofs, bavail: 2 ** 64 - 4_096 })?.freeBytes, 0);
  assertEquals([spaceOf({ ...virtiofs, bavail: 101 }), spaceOf({ ...virtiofs, blocks: 0, bavail: 0 })], [null, null]);
});

Deno.test("btrfs and ZFS are known to copy on write, and ext4 is not", () => {
  const types = [0x9123683e, 0x9123683e | 0, 0x2fc12fc1, 0xef53];
  assertEquals(types.map((type) => copyOnWriteSystem("", type)), ["btrfs", "btrfs", "ZFS", undefined]);
});

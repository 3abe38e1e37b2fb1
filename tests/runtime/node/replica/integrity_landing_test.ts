import { assertEquals, assertGreater, assertMatch, assertNotEquals, assertRejects, assertThrows } from "@std/assert";
import { afterEach, describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import { ABILITIES } from "../../../../effects/base/abilities.ts";
import { type MachineAbilities, PLAIN_MACHINE } from "../../../../effects/machine/abilities.ts";
import { openBackup } from "../../../../effects/runtime/backup/backup_file.ts";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { type MemoryDisk, memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { StateCorruption } from "../../../../effects/machine/state_machine.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { StorageFailure } from "../../../../effects/runtime/storage/storage.ts";
import { left, right } from "../../../support/either.ts";
import { contentOf, FOLDER } from "../../storage/opening.ts";
import { Cluster } from "../cluster.ts";
import { Counter } from "../counter.ts";

/** A value that is easy to find in a file. */
const MARKER = 7654321;

/** Like RaftKV, it has no marks, and is repaired by a majority. */
class VerifyingCounter extends Counter {
  readonly [ABILITIES]: MachineAbilities = { ...PLAIN_MACHINE, hasFixedRules: true };
  isCorrupt = false;
  digest(): string {
    return String(this.query());
  }
  override query(): number {
    if (this.isCorrupt) throw new StateCorruption("Bad checksum.");
    return super.query();
  }
  override apply(batch: { readonly commands: readonly number[] }) {
    this.query();
    return super.apply(batch);
  }
  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await super.restore(chunks);
    this.isCorrupt = false;
  }
}

describe("integrity of a running cluster", () => {
  let cluster: Cluster;
  let warnings: string;
  let integrityCheckMs: number;
  let machine: () => Counter;
  const disks: MemoryDisk[] = [];
  afterEach(() => cluster.close());

  async function start(id: number, join = false): Promise<void> {
    const stateMachine = machine();
    await cluster.start(id, {
      stateMachine,
      join,
      storage: fileStorage(FOLDER, { disk: disks[id] ??= memoryDisk(), clock: cluster.clock }),
      compaction: { keep: 0 },
      integrityCheckMs,
      logger: { log: (level, message) => void (/warn|error/.test(level) && (warnings += `${id}: ${message}\n`)) },
    });
    cluster.counters.set(id, stateMachine);
  }

  /** Starts a cluster that node 1 leads, with a sum of 1. */
  async function setUp(create: () => Counter = () => new VerifyingCounter(), size = 3, checkMs = 2400): Promise<void> {
    integrityCheckMs = checkMs;
    [cluster, warnings, machine, disks.length] = [new Cluster(size), "", create, 0];
    for (const id of cluster.members.keys()) await start(id);
    await add(1);
    await cluster.waitFor(cluster.node(1).transferLeadership(1));
    await cluster.clock.advance(300);
  }

  const add = async (by: number, id = 1) =>
    right(await cluster.waitFor(cluster.node(id).propose(by, { timeoutMs: 20_000 })));
  const read = (id: number, timeoutMs = 20_000) => cluster.waitFor(cluster.node(id).read(null, { timeoutMs }));
  const corrupt = (id: number) => Object.assign(cluster.counter(id), { isCorrupt: true });

  async function kill(id: number): Promise<void> {
    await disks[id].open(`${FOLDER}/synced`).sync();
    disks[id] = disks[id].crash(seededRandom(1));
    await cluster.stop(id);
  }

  function flipMarker(id: number, extension: string, marker = MARKER): void {
    const [name] = disks[id].list(FOLDER).filter((name) => name.endsWith(extension));
    const at = new TextDecoder("latin1").decode(contentOf(disks[id], name)).indexOf(String(marker));
    assertGreater(at, 0);
    disks[id].flip(`${FOLDER}/${name}`, at);
  }

  it("a backup throws instead of returning a byte that was damaged after it was opened", async () => {
    await setUp();
    await add(MARKER);
    const file = right(await cluster.waitFor(cluster.node(1).backup()));
    flipMarker(1, ".snapshot");
    assertThrows(() => file.read(new Uint8Array(1), 0), StorageFailure, "the file has changed");
    file.close();
  });

  it("a backup is written again if the disk has damaged the new file", async () => {
    await setUp();
    await add(MARKER);
    void (async () => {
      for await (const { type } of cluster.node(1).events()) {
        if (type === "SnapshotMade") return flipMarker(1, ".snapshot");
      }
    })();
    const file = right(await cluster.waitFor(cluster.node(1).backup()));
    const bytes = new Uint8Array(file.size);
    for (let at = 0; at < file.size;) at += file.read(bytes.subarray(at, at + 7), at);
    file.close();
    assertMatch(new TextDecoder("latin1").decode(bytes), new RegExp(`${MARKER}`));
    assertMatch(warnings, /A snapshot file is corrupt and will be rebuilt/);
  });

  for (const [role, id] of [["leader", 1], ["follower", 3]] as const) {
    it(`a read that hits corruption on a ${role} is answered after the repair`, async () => {
      await setUp();
      corrupt(id).value = 99;
      const answer = cluster.node(id).read(null, { consistency: "stale" });
      assertEquals(cluster.node(id).status().stalled, "stateMachine");
      assertEquals(await cluster.waitFor(answer), E.right(1));
      assertMatch(warnings, /state was repaired/);
    });

    it(`a ${role} that hits corruption in apply catches up, including membership changes`, async () => {
      await setUp();
      cluster.network.set({ snapshotBytesPerMs: 1 }, { to: id });
      corrupt(id);
      await add(1, 2);
      await start(4, true);
      await cluster.waitFor(cluster.node(2).changeMembers({ learners: new Map([[4, "node-4"]]) }));
      await cluster.clock.advance(2000);
      await add(1, 2);
      assertEquals(await read(id), E.right(3));
      assertEquals(cluster.node(id).status().configuration, cluster.node(2).status().configuration);
    });
  }

  it("a node with corrupt state ignores a leadership transfer", async () => {
    await setUp();
    cluster.network.set({ snapshotBytesPerMs: 0.01 }, { to: 3 });
    corrupt(3);
    await add(1);
    await cluster.clock.advance(200);
    const { term } = cluster.node(1).status();
    left(await cluster.waitFor(cluster.node(1).transferLeadership(3)));
    assertEquals(cluster.node(3).status().term, term);
  });

  it("a node that was repaired at a membership change can lead without a further write", async () => {
    const durability = { index: 0, records: [], durable: () => 0, sync: () => Promise.resolve(0) };
    await setUp(() => Object.assign(new VerifyingCounter(), { durability }), 3, 0);
    corrupt(3);
    right(await cluster.waitFor(cluster.node(1).changeMembers({ learners: new Map([[4, "node-4"]]) })));
    await cluster.clock.advance(2000);
    assertMatch(warnings, /state was repaired/);
    assertEquals(await cluster.waitFor(cluster.node(1).transferLeadership(3)), E.right(3));
  });

  for (const isBusy of [false, true]) {
    it(`a diverged replica in ${isBusy ? "a busy" : "an idle"} cluster is named and durably repaired`, async () => {
      await setUp();
      cluster.counter(3).apply({ commands: [1000] });
      await cluster.waitFor(cluster.node(3).compact());
      for (let i = 0; i < 100; i++) {
        if (isBusy) await add(1);
        await cluster.clock.advance(100);
      }
      assertMatch(warnings, /[Nn]ode 3.*state differs from that of nodes 1, 2/);
      assertEquals(await read(3), await read(1));
      await kill(3);
      await start(3);
      assertEquals(await read(3), await read(1));
    });
  }

  it("keeps the outvoted state as a backup, and logs the digests", async () => {
    await setUp();
    cluster.counter(3).apply({ commands: [MARKER] });
    await cluster.clock.advance(10_000);
    assertEquals([await read(3), cluster.node(3).status().integrity], [E.right(1), undefined]);
    assertMatch(warnings, /3: A majority of independent voters/);
    const [name] = disks[3].list(FOLDER).filter((name) => name.endsWith(".backup"));
    const chunks = await Array.fromAsync(right(openBackup(disks[3], `${FOLDER}/${name}`, cluster.clock)).chunks());
    assertEquals(new TextDecoder().decode(chunks.at(-1)), `[1,${MARKER}]`);
  });

  /** Node 1 diverges while node 3 is down, and node 3 then catches up from its snapshot. */
  async function copyDivergedLeader(): Promise<void> {
    await kill(3);
    cluster.counter(1).apply({ commands: [1000] });
    await add(1);
    await cluster.waitFor(cluster.node(1).compact());
    await start(3);
    await cluster.counts(3, 1002);
  }

  for (const restarts of [false, true]) {
    it(`a copy of a diverged replica is no second witness${restarts ? ", even after a crash" : ""}`, async () => {
      await setUp();
      await copyDivergedLeader();
      if (restarts) await kill(3).then(() => start(3));
      await cluster.clock.advance(20_000);
      assertEquals([cluster.counter(2).value, left(await read(2)).type], [2, "Rejected"]);
      assertMatch(
        JSON.stringify(cluster.node(2).status().integrity),
        /replicasDiffer.*1, 3 \(a copy.*node 2.*repairFrom/,
      );
    });
  }

  it("the operator resolves a difference, after which the copies are witnesses again", async () => {
    await setUp();
    await copyDivergedLeader();
    for (const id of [1, 3]) right(await cluster.waitFor(cluster.node(id).repairFrom!(2)));
    await cluster.clock.advance(10_000);
    assertEquals([await read(1), await read(3), cluster.node(2).status().integrity], [
      E.right(2),
      E.right(2),
      undefined,
    ]);
    cluster.counter(2).apply({ commands: [50] });
    await add(1);
    await cluster.clock.advance(10_000);
    assertEquals(await read(2), E.right(3));
  });

  it("refuses a repair from a node that is no peer or is down", async () => {
    await setUp();
    await kill(3);
    for (const donor of [1, 3, 9]) left(await cluster.waitFor(cluster.node(1).repairFrom!(donor)));
    assertEquals(await read(1), E.right(1));
  });

  it("diverged learners do not outvote a voter", async () => {
    await setUp();
    for (const id of [4, 5]) {
      await start(id, true);
      right(await cluster.waitFor(cluster.node(1).changeMembers({ learners: new Map([[id, `node-${id}`]]) })));
      await cluster.counts(id, 1);
    }
    await cluster.clock.advance(10_000);
    await kill(3);
    for (const id of [1, 4, 5]) cluster.counter(id).apply({ commands: [1000] });
    await add(1);
    await cluster.clock.advance(20_000);
    assertEquals(cluster.node(2).status().integrity?.problem, "replicasDiffer");
    left(await read(2)); // Only the third voter can say which side is right.
    await start(3);
    await cluster.clock.advance(30_000);
    assertEquals([await read(1), await read(2)], [E.right(2), E.right(2)]);
  });

  it("nodes that have each lost a different entry fill each other's gaps without a leader", async () => {
    await setUp();
    for (const id of [1, 2, 3]) await add(MARKER + id);
    await add(1);
    await cluster.clock.advance(500);
    for (const id of [1, 2, 3]) await kill(id);
    for (const id of [1, 2, 3]) flipMarker(id, ".seg", MARKER + id);
    await start(1);
    await cluster.clock.advance(2000);
    assertEquals(cluster.node(1).status().integrity?.problem, "logLost");
    await kill(1);
    for (const id of [1, 2]) await start(id);
    assertEquals(await read(1), E.right(3 * MARKER + 8));
  });

  it("a sole voter gets its lost entries from a learner", async () => {
    await setUp(undefined, 1);
    await start(2, true);
    right(await cluster.waitFor(cluster.node(1).changeMembers({ learners: new Map([[2, "node-2"]]) })));
    await add(MARKER);
    await cluster.counts(2, MARKER + 1);
    await kill(1);
    flipMarker(1, ".seg");
    await start(1);
    assertEquals(await read(1), E.right(MARKER + 1));
  });

  it("without a digest, differing replies are reported but nothing is overwritten", async () => {
    await setUp(() => new Counter());
    cluster.counter(3).value = 1000;
    await add(1);
    await cluster.clock.advance(15_000);
    assertMatch(warnings, /1: .*[Nn]ode 3.*reply differs/);
    assertEquals(await read(3), E.right(1001));
  });

  it("healthy replicas raise no alarm across restarts and snapshots", async () => {
    await setUp();
    for (let i = 0; i < 20; i++) {
      await add(1);
      await cluster.clock.advance(400);
      if (i === 5) await kill(3);
      if (i === 8) await cluster.waitFor(cluster.node(1).compact());
      if (i === 10) await start(3);
    }
    assertEquals(warnings.match(/differs|not the same|repair/), null);
  });

  it("a single node with corrupt state stops and says why", async () => {
    await setUp(undefined, 1);
    corrupt(1);
    assertMatch(JSON.stringify(await cluster.waitFor(cluster.node(1).stopped)), /Bad checksum.*Restore a backup/);
  });

  it("a single node with a corrupt log refuses to start", async () => {
    await setUp(undefined, 1);
    await add(MARKER);
    await kill(1);
    flipMarker(1, ".seg");
    await assertRejects(() => start(1), Error, "no other node has a copy");
  });

  it("a node with a corrupt log tail helps elect no leader that lacks the entry", async () => {
    await setUp();
    await kill(2);
    await add(MARKER);
    await Promise.all([kill(1), kill(3)]);
    flipMarker(3, ".seg");
    for (const id of [2, 3]) await start(id);
    left(await read(2, 10_000));
    await start(1);
    assertEquals(await read(3), E.right(MARKER + 1));
    await kill(1);
    assertEquals(await read(2), E.right(MARKER + 1));
  });

  for (const extension of [".seg", ".snapshot"]) {
    it(`a follower with a corrupt ${extension} file recovers while its leader keeps running`, async () => {
      await setUp();
      await add(MARKER, 3);
      if (extension === ".snapshot") await cluster.waitFor(cluster.node(3).compact());
      await add(1, 3);
      await kill(3);
      flipMarker(3, extension);
      await start(3);
      assertEquals(await read(3), E.right(MARKER + 2));
    });
  }

  it("the founder of a grown cluster does not elect itself after losing its log", async () => {
    await setUp(undefined, 1);
    await add(MARKER);
    for (const id of [2, 3]) {
      await start(id, true);
      right(await cluster.waitFor(cluster.node(1).changeMembers({ add: new Map([[id, `node-${id}`]]) })));
    }
    await cluster.clock.advance(500);
    await kill(1);
    flipMarker(1, ".seg");
    cluster.isolate(1);
    await start(1);
    await cluster.clock.advance(5000);
    assertNotEquals(cluster.node(1).status().role, "leader");
    cluster.network.healAll();
    assertEquals(await read(1), E.right(MARKER + 1));
  });

  it("a leader rebuilds its corrupt snapshot for a backup and for a follower", async () => {
    await setUp(undefined, 3, 0); // The periodic check would also rebuild it.
    await kill(3);
    await add(MARKER);
    await cluster.waitFor(cluster.node(1).compact());
    flipMarker(1, ".snapshot");
    const backup = right(await cluster.waitFor(cluster.node(1).backup()));
    await Array.fromAsync(backup.chunks());
    backup.close();
    flipMarker(1, ".snapshot");
    await start(3);
    assertEquals(await read(3), E.right(MARKER + 1));
  });

  it("asynchronous queries and applies never overlap, and neither starves", async () => {
    await setUp(() => {
      let [a, b] = [0, 0];
      return Object.assign(new Counter(), {
        async apply({ commands }: { readonly commands: readonly number[] }) {
          a++;
          await wait(3, cluster.clock);
          b++;
          return commands;
        },
        query: async () => a - await wait(2, cluster.clock).then(() => b),
      });
    });
    const repeat = async (work: () => Promise<void>) => {
      for (let i = 0; i < 50; i++) await work();
    };
    await cluster.waitFor(Promise.all(
      [1, 2, 3].map((id) => cluster.node(id)).flatMap((node) => [
        repeat(async () => void right(await node.propose(1))),
        repeat(async () => assertEquals(await node.read(null), E.right(0))),
        repeat(async () => assertEquals(await node.read(null, { consistency: "stale" }), E.right(0))),
      ]),
    ));
  });

  it("a query that hangs blocks writes only until it times out", async () => {
    await setUp(() => Object.assign(new Counter(), { query: () => new Promise(() => {}) }), 1);
    const hung = cluster.node(1).read(null, { consistency: "stale", timeoutMs: 200 });
    assertEquals(await add(1), 2);
    assertEquals(left(await hung).type, "Timeout");
  });
});

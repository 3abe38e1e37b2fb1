import { assertArrayIncludes, assertEquals, assertGreater, assertMatch, assertNotEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Backup, openBackup } from "../../../../effects/runtime/backup/backup_file.ts";
import { knownConfiguration, planRecovery, runRecovery } from "../../../../effects/kv/operations/recover.ts";
import { restoreBackup } from "../../../../effects/runtime/backup/restore.ts";
import { adviseCollected, diagnoseCollected } from "../../../../effects/runtime/diagnosis/fetch_reports.ts";
import { reportOf } from "../../../../effects/runtime/diagnosis/node_report.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { loadMetadata, saveMetadata } from "../../../../effects/runtime/node/state/metadata.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import type { Transport } from "../../../../effects/runtime/transport/transport.ts";
import { right } from "../../../support/either.ts";
import { alarmsOf } from "../cluster.ts";
import { foundingByMajority } from "./by_majority.ts";
import { Fleet } from "./fleet.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

async function backUp(fleet: Fleet): Promise<Backup> {
  const file = right(await fleet.waitFor(fleet.node(1).backup()));
  const [bytes, disk] = [new Uint8Array(file.size), memoryDisk()];
  file.read(bytes, 0);
  file.close();
  disk.open("backup", { create: true }).write(bytes, 0);
  return right(openBackup(disk, "backup", fleet.clock));
}

async function restore(fleet: Fleet, backup: Backup, ids: number[]): Promise<void> {
  await fleet.wipe(...ids);
  for (const id of ids) {
    const random = seededRandom(Math.floor(fleet.clock.now()) * 10 + id);
    right(await fleet.waitFor(restoreBackup(backup, fleet.storage(id), { id, members: fleet.members, random })()));
    await fleet.start(id);
  }
}

describe("the cluster id", LANDING, () => {
  it("is shared by all members and survives compaction and restarts", async () => {
    await using fleet = await Fleet.running();
    const { clusterId = "" } = fleet.node(1).status();
    assertMatch(clusterId, /^[0-9a-f]{16}$/);
    await fleet.waitFor(fleet.node(1).compact());
    for (const id of [1, 2, 3]) await fleet.restart(id);
    await fleet.leader();
    await fleet.lead(1);
    for (const node of fleet.nodes.values()) assertEquals(node.status().clusterId, clusterId);
  });

  /** Nodes 2 and 3 have bootstrapped again while node 1, the only member of the first cluster, was down. */
  async function forked(): Promise<Fleet> {
    const fleet = await Fleet.running();
    right(await fleet.change(1, { remove: [2, 3] }));
    await fleet.stop(1);
    await fleet.wipe(2, 3);
    for (const id of [2, 3]) {
      await fleet.start(id, { transport: foundingByMajority(fleet.network.transport(`node-${id}`)) });
    }
    await fleet.leader();
    return fleet;
  }

  it("stops a second cluster without writes, after the minute in which DNS may be stale", LANDING, async () => {
    await using fleet = await forked();
    await fleet.start(1);
    await fleet.clock.advance(55_000);
    assertEquals(alarmsOf(fleet.node(2)), ["OtherCluster"]);
    for (const id of [2, 3]) assertMatch(JSON.stringify(await fleet.waitFor(fleet.node(id).stopped)), /no writes/);
    assertEquals(await fleet.add(1, 0), 1);
  });

  it("keeps a second cluster with writes running, and logs the next step once", async () => {
    await using fleet = await forked();
    await fleet.add(2, 100);
    const errors: string[] = [];
    await fleet.start(1, { logger: { log: (level, message) => level === "error" && errors.push(message) } });
    await fleet.clock.advance(8_000);
    assertEquals([await fleet.add(1, 0), await fleet.add(2, 0)], [1, 100]);
    for (const node of fleet.nodes.values()) assertEquals(alarmsOf(node), ["OtherCluster"]);
    assertEquals(errors.length, 1);
    assertMatch(errors[0], /a different cluster .* keep the one with the right data/);
  });

  it("raises the alarm from refused handshakes if the nodes cannot be probed", async () => {
    await using fleet = await forked();
    await fleet.add(2, 100);
    const transport: Transport = {
      open: async (local, handler) => {
        const opened = right(await fleet.network.transport("node-1").open(local, handler));
        return E.right(Object.assign(opened, { probe: undefined }));
      },
    };
    await fleet.start(1, { transport });
    await fleet.clock.advance(5_000);
    assertEquals(alarmsOf(fleet.node(1)), ["OtherCluster"]);
  });

  it("starts a node that an older release stopped for another cluster", async () => {
    await using fleet = await Fleet.running(1);
    const { clusterId } = fleet.node(1).status();
    await fleet.stop(1);
    const storage = right(await fleet.waitFor(fleet.storage(1).open()));
    const stopped = { ...loadMetadata(storage.found), superseded: { clusterId, message: "that one is older" } };
    saveMetadata(storage, stopped);
    await fleet.waitFor(storage.close());
    await fleet.start(1);
    assertEquals(await fleet.add(1, 1), 2);
  });
});

describe("the diagnosis", LANDING, () => {
  function diagnosisOf(fleet: Fleet): { readonly ongoing: readonly string[]; readonly steps: readonly string[] } {
    const reports = { reports: [1, 2].map((id) => reportOf(fleet.node(id))), unanswered: [] };
    const findings = diagnoseCollected(reports);
    const ongoing = findings.filter(({ to }) => to === null).map(({ cause }) => cause.type);
    return { ongoing, steps: adviseCollected(findings, reports) };
  }

  it("ends a lockout when the refused node has been stopped, and gives the next step", async () => {
    await using fleet = await Fleet.running();
    await fleet.wipe(3);
    await fleet.start(3, { cluster: new Map([[3, "node-3"]]) });
    await fleet.clock.advance(15_000);
    assertArrayIncludes(diagnosisOf(fleet).ongoing, ["LockedOut"]);
    await fleet.stop(3);
    await fleet.clock.advance(15_000);
    assertEquals(diagnosisOf(fleet).ongoing, ["Unheard"]);
    assertMatch(diagnosisOf(fleet).steps.join(), /Check the process and the network of node 3/);
  });

  it("gives a new member time to catch up", async () => {
    await using fleet = await Fleet.running();
    await fleet.clock.advance(12_000);
    await fleet.start(4);
    const lags = (): boolean => reportOf(fleet.node(1)).observations.some(({ type }) => type === "Behind");
    const joining = fleet.node(1).changeMembers({ add: new Map([[4, "node-4"]]) });
    // The member answers, but does not receive the log.
    fleet.network.setFilter((_from, to, parcel) =>
      to !== 4 || parcel.type !== "Message" || parcel.message.type !== "Append"
    );
    await fleet.clock.advance(5_000);
    assertEquals(lags(), false);
    await fleet.clock.advance(7_000);
    assertEquals(lags(), true);
    await fleet.waitFor(joining);
  });
});

describe("a dead voter", LANDING, () => {
  it("is not needed for a quorum after a power failure in an idle cluster that has grown", async () => {
    await using fleet = await Fleet.running(1);
    await fleet.start(2);
    right(await fleet.change(1, { add: new Map([[2, "node-2"]]) }));
    // The call times out, so no confirmation follows the promotion and makes node 2 sync its commit index.
    assertEquals(await fleet.change(1, { add: new Map([[3, "node-3"]]) }), E.left({ type: "Timeout" }));
    await fleet.start(3);
    await fleet.clock.runUntil(() => fleet.node(1).status().configuration.voters.length === 3, 10_000);
    assertEquals(fleet.node(1).status().configuration.voters, [1, 2, 3]);
    await fleet.clock.advance(500);
    for (let seed = 1; seed <= 8; seed++) {
      const { found } = right(await fleet.waitFor(fileStorage("data", { disk: fleet.image(2, seed) }).open()));
      assertEquals(O.toUndefined(found.hardState)?.commit, fleet.node(1).status().commit);
    }
  });

  it("raises an alarm only while its removal would let the cluster survive another failure", async () => {
    await using fleet = await Fleet.running();
    await fleet.stop(3);
    await fleet.clock.advance(12_000);
    assertEquals(alarmsOf(fleet.node(1)), []);
    await fleet.start(4);
    right(await fleet.change(1, { add: new Map([[4, "node-4"]]) }));
    await fleet.clock.advance(1_000);
    assertEquals(alarmsOf(fleet.node(1)), ["DeadVoter"]);
    const reports = { reports: [reportOf(fleet.node(1))], unanswered: [] };
    assertMatch(adviseCollected(diagnoseCollected(reports), reports)[0], /replace another node.*RAFT MEMBER REMOVE 3/);
    right(await fleet.change(1, { remove: [3] }));
    await fleet.clock.advance(3_000);
    assertEquals(alarmsOf(fleet.node(1)), []);
  });
});

describe("empty nodes", () => {
  for (const removed of [true, false]) {
    it(`do not bootstrap after meeting a survivor that has ${removed ? "" : "not "}removed them`, LANDING, async () => {
      await using fleet = await Fleet.running();
      if (removed) right(await fleet.change(1, { remove: [2, 3] }));
      await fleet.wipe(2, 3);
      for (const id of [2, 3]) await fleet.start(id);
      assertEquals(await fleet.leaders(), removed ? [1] : []);
      await fleet.stop(1);
      for (const id of [2, 3]) await fleet.restart(id);
      assertEquals(await fleet.leaders(), []);
    });
  }

  it("do not bootstrap beside a listed node that has other initial members", async () => {
    await using fleet = await Fleet.running(1);
    for (const id of [2, 3]) await fleet.start(id, { join: false, cluster: { 1: "node-1", 2: "node-2", 3: "node-3" } });
    assertEquals(await fleet.leaders(), [1]);
  });

  it("do not believe another cluster that has removed a member with their id", async () => {
    await using fleet = await Fleet.running();
    await fleet.start(4);
    right(await fleet.change(1, { add: new Map([[4, "node-4"]]) }));
    right(await fleet.change(1, { remove: [4] }));
    await fleet.wipe(4);
    const stranger = await fleet.start(4, { cluster: { 1: "node-1", 2: "other-2", 3: "other-3" } });
    await fleet.clock.advance(3_000);
    assertEquals(stranger.status().removed, []);
    await fleet.wipe(4);
    const former = await fleet.start(4);
    await fleet.clock.advance(3_000);
    assertEquals(former.status().removed, [4]);
  });

  it("stop instead of electing themselves as the only initial member", async () => {
    await using fleet = await Fleet.running(1);
    await fleet.start(2);
    right(await fleet.change(1, { add: new Map([[2, "node-2"]]) }));
    await fleet.wipe(1);
    const { stopped } = await fleet.start(1);
    assertMatch(JSON.stringify(await fleet.waitFor(stopped)), /lost its data, but its cluster still exists/);
  });

  it("can complete a quorum as initial members that have missed the first election", async () => {
    await using fleet = new Fleet(3);
    for (const id of [1, 2, 3]) await fleet.start(id);
    await fleet.met();
    await fleet.stop(3);
    await fleet.add(1, 1);
    await fleet.stop(1);
    await fleet.start(3);
    assertEquals(await fleet.add(3, 1), 2);
  });
});

describe("a new epoch", LANDING, () => {
  it("has a higher term and a new id each time the same backup is restored", LANDING, async () => {
    await using fleet = await Fleet.running();
    const backup = await backUp(fleet);
    for (let round = 0; round < 2; round++) {
      for (const id of [2, 3, 1]) await fleet.lead(id);
      const before = fleet.node(1).status();
      await restore(fleet, backup, [1, 2, 3]);
      assertEquals(await fleet.add(1, 1), 2);
      const after = fleet.node(1).status();
      assertGreater(after.term, before.term);
      assertGreater(after.epoch ?? 0, before.epoch ?? 0);
      assertNotEquals(after.clusterId, before.clusterId);
    }
  });

  it("keeps its first leader although the members were restored at different times", LANDING, async () => {
    await using fleet = await Fleet.running();
    const backup = await backUp(fleet);
    for (let round = 0; round < 10; round++) {
      await fleet.wipe(1, 2, 3);
      fleet.network.set({ minDelayMs: 10, maxDelayMs: 10 }, { from: 3 });
      for (const id of [1, 2, 3]) {
        await fleet.clock.advance(20);
        await restore(fleet, backup, [id]);
      }
      const { term } = (await fleet.leader()).status();
      await fleet.clock.advance(500);
      assertEquals((await fleet.leader()).status().term, term);
    }
  });

  it("gives a gap to a watcher that resumes at an old index", async () => {
    await using fleet = await Fleet.running();
    const backup = await backUp(fleet);
    await fleet.add(1, 100);
    const after = fleet.node(1).status().applied;
    await restore(fleet, backup, [1, 2, 3]);
    for (let i = 0; i < 5; i++) await fleet.add(1, 1);
    const events = fleet.node(1).watch({ after, snapshot: false })[Symbol.asyncIterator]();
    assertEquals((await fleet.waitFor(events.next())).value.type, "Missed");
  });

  it("excludes a member that was restored from another backup", async () => {
    await using fleet = await Fleet.running();
    const first = await backUp(fleet);
    await fleet.add(1, 100);
    const second = await backUp(fleet);
    await fleet.wipe(1, 2, 3);
    await restore(fleet, first, [1, 2]);
    await restore(fleet, second, [3]);
    assertEquals(await fleet.add(1, 1), 2);
    assertEquals([fleet.node(3).status().lead, fleet.counter(3).value], [O.none, 101]);
  });

  it("of a recovered copy does not make the running members believe that they were removed", async () => {
    await using fleet = await Fleet.running();
    await fleet.stop(3);
    const storage = right(await fleet.waitFor(fleet.storage(3).open()));
    const plan = right(planRecovery(storage, knownConfiguration(storage.found, O.none)));
    await fleet.waitFor(runRecovery(storage, plan, seededRandom(7), fleet.clock).then(() => storage.close()));
    await fleet.start(3);
    await fleet.clock.advance(8_000);
    assertEquals([fleet.node(1).status().removed, alarmsOf(fleet.node(1))], [[], ["OtherCluster"]]);
  });

  it("after recovery outranks and excludes the lost members, and accepts new ones", async () => {
    await using fleet = await Fleet.running();
    await fleet.stop(3);
    for (const id of [2, 1, 2, 1]) await fleet.lead(id);
    await fleet.add(1, 100);
    const storage = right(await fleet.waitFor(fleet.storage(3).open()));
    const plan = right(planRecovery(storage, knownConfiguration(storage.found, O.none)));
    await fleet.waitFor(runRecovery(storage, plan, seededRandom(7), fleet.clock).then(() => storage.close()));
    for (const id of [3, 4]) await fleet.start(id);
    right(await fleet.waitFor(fleet.node(3).changeMembers({ add: new Map([[4, "node-4"]]) }, { timeoutMs: 30_000 })));
    assertEquals([await fleet.add(4, 1), await fleet.add(1, 0)], [2, 101]);
    const [lost, recovered, joined] = [1, 3, 4].map((id) => fleet.node(id).status());
    assertGreater(recovered.term, lost.term);
    assertEquals([joined.clusterId, joined.epoch, joined.removed], [recovered.clusterId, recovered.epoch, [1, 2]]);
  });
});

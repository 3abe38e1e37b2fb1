/** `explain` says nothing untrue about lost volumes, second clusters, crashes, full disks and unusual elections. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { readRecording } from "../../../effects/recording/reader.ts";
import { buildTimeline } from "../../../effects/debugger/timeline/build_timeline.ts";
import { eventsOf } from "../../../effects/debugger/viewer/events.ts";
import { reportOf } from "../../../effects/runtime/diagnosis/node_report.ts";
import { diagnoseReports } from "../../../effects/runtime/diagnosis/report_evidence.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import { orThrow } from "../../../effects/base/problem.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { Cluster } from "../../runtime/node/cluster.ts";
import { explained, RecordedCluster, standInFor } from "./recorded.ts";
import { releaseTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

/** The output about each cluster. */
const byCluster = (text: string): readonly string[] => text.split(/^Cluster \d$/m).slice(1);

test("the recordings of a node from before and after it lost its volume are one story", async () => {
  const cluster = await new RecordedCluster(3).led();
  await cluster.crash(3);
  cluster.storages.delete(3);
  cluster.names.set(3, "new-3"); // sorts before the older recording
  await cluster.clock.advance(1_000);
  await cluster.start(3);
  await cluster.clock.advance(5_000);
  const text = await explained([await cluster.finish()]);
  assertMatch(text, /^An empty node has run in place of node 3 since/m);
  assertMatch(text, /^Next: If the current data of node 3 is gone for good/m);
  assertEquals(byCluster(text), []);
  assertNotMatch(text, /Cause unknown/);
  assertMatch(await explained([cluster], { args: ["--step", "3:1"] }), /\(at 00:00:0[2-9].* in run [2-9] of node 3/);
});

for (const pruned of [false, true]) {
  releaseTest(
    `two clusters with the same ids are explained apart, ${pruned ? "without" : "with"} their beginnings`,
    async () => {
      const [a, b] = [await new RecordedCluster(3, 1).led(), await new RecordedCluster(3, 2).led()];
      await b.waitFor(b.node(1).transferLeadership(2));
      for (let i = 0; i < 100; i++) for (const one of [a, b]) await one.waitFor(one.node(3).propose(1));
      for (const one of [a, b]) await one.clock.advance(2_000), await one.finish();
      const text = await explained([a, b], { pruned });
      assertMatch(text, /^The recordings belong to 2 different clusters/);
      assertEquals(byCluster(text).map((part) => /At the end node (\d) leads/.exec(part)?.[1]).sort(), ["1", "2"]);
      assertNotMatch(text, /empty node|never arrived|absent|missing/);
    },
  );
}

for (const isRecordingKept of [true, false]) {
  test(`the terms of a second cluster stay apart, ${isRecordingKept ? "in the same" : "in new"} recordings`, async () => {
    const cluster = await new RecordedCluster(3).led();
    for (const id of [1, 2, 3]) await cluster.stop(id);
    for (const id of [2, 3]) {
      cluster.storages.delete(id);
      if (!isRecordingKept) cluster.recordings.delete(`node-${id}`);
      await cluster.start(id);
    }
    await standInFor(cluster, 1);
    await cluster.clock.advance(4_000);
    await cluster.start(1);
    await cluster.clock.advance(5_000);
    const [first, second] = byCluster(await explained([await cluster.finish()]));
    for (const id of [2, 3]) assertMatch(first, new RegExp(`in place of node ${id} .*second cluster`));
    assertMatch(first, /Next: If both clusters/);
    assertNotMatch(first, /At the end node \d leads|Start node|MEMBER REMOVE|recover/);
    assertMatch(second, /nodes 2 and 3.*: 1 leader was elected.*\n.*At the end node [23] leads, in term 1/);
  });
}

test("a node is not called down before its first run or after its last, when it may wait in discovery", async () => {
  const cluster = new RecordedCluster(3);
  for (const id of [1, 2]) await cluster.start(id);
  await Cluster.prototype.start.call(cluster, 3); // without a recording
  await cluster.met();
  await cluster.stop(3);
  await cluster.leader();
  await cluster.start(3);
  await cluster.clock.advance(2_000);
  await cluster.stop(3);
  await cluster.clock.advance(5_000);
  const text = await explained([await cluster.finish()]);
  assertMatch(text, /Node 3 had not joined yet when asked/);
  assertMatch(text, /^Node 3 has been absent since .*waits in discovery/m);
  assertNotMatch(text, /was down|been down/);
});

test("a crashed leader does not lead at the end, but one whose recording merely ends does", async () => {
  const crashed = await new RecordedCluster(3).led();
  for (const id of [2, 1]) await crashed.crash(id);
  await crashed.clock.advance(2_500);
  const text = await explained([await crashed.finish()]);
  assertMatch(text, /At the end nobody leads/);
  assertNotMatch(text, /still leads|At the end leader/);

  const running = await new RecordedCluster(3).led();
  running.stopRecording(1);
  await running.clock.advance(5_000);
  const other = await explained([await running.finish()]);
  assertMatch(other, /At the end node 1 leads/);
  assertNotMatch(other, /absent|down|no leader since \d\d:/);
});

releaseTest("a disk that is still nearly full has a next step", async () => {
  for (const isFreed of [false, true]) {
    const [cluster, disk] = [new RecordedCluster(3), memoryDisk({ capacity: 1_000_000 })];
    const storage = fileStorage("data", { disk, clock: cluster.clock, segmentBytes: 2_048 });
    await cluster.led((id) => id === 2 ? { storage } : {});
    const filler = disk.open("filler", { create: true });
    filler.write(new Uint8Array(920_000), 0);
    await cluster.clock.advance(3_000);
    if (isFreed) filler.truncate(0);
    await cluster.clock.advance(3_000);
    const text = await explained([await cluster.finish()], { args: ["--logs", "LOGS"] });
    assertMatch(text, /^Node 2 .*its disk is nearly full/m);
    assertEquals(/^Next: Free some space on node 2/m.test(text), !isFreed);
    assertNotMatch(text, /No problem/);
  }
});

test("a promise that holds back a campaign is named", async () => {
  for (
    const [waitMs, expected] of [[2_500, /does not campaign.*promised/], [6_500, /had expired.*promised/]] as const
  ) {
    const cluster = await new RecordedCluster(3).led((id) => id === 2 ? { electionMs: 5_000 } : {});
    for (const id of [3, 2, 1]) await cluster.stop(id);
    await cluster.start(2); // It inherits the promise of the longer timeout.
    await cluster.clock.advance(waitMs);
    assertMatch(await explained([await cluster.finish()]), expected);
  }
});

test("messages in flight when the recordings end are not called lost", async () => {
  const cluster = await new RecordedCluster(3).led();
  cluster.network.set({ minDelayMs: 80, maxDelayMs: 80 });
  for (let i = 0; i < 50; i++) void cluster.node(1).propose(1), await cluster.clock.advance(5);
  assertNotMatch(await explained([await cluster.finish()]), /never arrived|were lost/);
});

test("a leader that loses its quorum nominates a successor, which is no transfer", async () => {
  const cluster = new RecordedCluster(3);
  for (const id of [1, 2, 3]) await cluster.start(id);
  const { id: leader } = await cluster.leader();
  await cluster.clock.advance(1_000);
  for (const id of [1, 2, 3]) if (id !== leader) cluster.network.cut(id, leader);
  await cluster.clock.advance(5_000);
  const findings = diagnoseReports([...cluster.nodes.values()].map(reportOf)).map(describeFinding);
  const recorded = await cluster.finish();
  const text = await explained([recorded]);
  assertMatch(text, new RegExp(`leader ${leader} lost its quorum and nominated it`));
  const sources = [...recorded.recordings].map(([name, disk]) => ({
    name,
    records: () => readRecording(diskFiles(disk)),
  }));
  const timeline = orThrow(await buildTimeline(sources));
  const requests = eventsOf(timeline).filter(({ kind }) => kind === "handovers").map(({ text }) => text).join("\n");
  assertMatch(requests, new RegExp(`^Leader ${leader} lost its quorum and nominates node \\d$`));
  assertNotMatch([text, ...findings].join("\n"), /transfer/);
});

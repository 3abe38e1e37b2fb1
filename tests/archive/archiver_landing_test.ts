// The option `archive`, in simulated time.
import { assert, assertEquals, assertGreater, assertLess, assertLessOrEqual, assertMatch } from "@std/assert";
import { assertRejects, assertStringIncludes } from "@std/assert";
import fs from "node:fs";
import { basename, dirname, join } from "node:path";
import process from "node:process";
import { DAY_MS } from "../../core/archive/plan.ts";
import * as raft from "../../effects/mod.ts";
import { nodeMetrics } from "../../effects/runtime/monitor/node_metrics.ts";
import { alarmsOf } from "../runtime/node/cluster.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { whileAdvancing } from "../support/time.ts";
import { releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { ArchivingCluster, commandsIn, filesIn, replay, type Settings, summing } from "./cluster.ts";

const ownDirectory = (id: number, cluster: ArchivingCluster): Settings => ({
  archive: { directory: cluster.directoryOf(id) },
});

/** Few ticks, for tests that last hours. */
const SLOW: Settings = { heartbeatMs: 4_000, electionMs: 12_000, integrityCheckMs: 0 };

async function assertHasAllCommands(cluster: ArchivingCluster, path: string): Promise<void> {
  const replies = (await commandsIn(path)).map(({ reply }) => reply);
  assertEquals(replies, cluster.acknowledged.map(({ sum }) => `total ${sum}`));
}

Deno.test("each node's archive has every command, and lacks less than two seconds while it runs", async () => {
  await using cluster = await ArchivingCluster.started(3, ownDirectory);
  for (let round = 0; round < 5; round++) {
    await cluster.add(13, 70);
    const due = cluster.acknowledged.findLast(({ date }) => date < cluster.clock.date() - 1_200)?.sum ?? 0;
    for (const id of [1, 2, 3]) assertLessOrEqual(due, (await replay(cluster.directoryOf(id))).sum);
    assertLess(cluster.status().lagMs, 1_200);
  }
  await cluster.clock.advance(1_200);
  assertEquals([cluster.status().index, cluster.status().lagMs], [cluster.node().status().applied, 0]);
  for (const id of [1, 2, 3]) await assertHasAllCommands(cluster, cluster.directoryOf(id));
});

Deno.test("a close writes the rest with a mark, and the files are private", async () => {
  await using cluster = await ArchivingCluster.started(1);
  await cluster.add(3);
  const { directory } = cluster.status();
  await cluster.stopAll();
  const { index, sum, verifiedIndex } = await replay(cluster.volume.root);
  assertEquals([sum, verifiedIndex], [3, index]);
  if (process.platform === "win32") return;
  assertEquals(fs.statSync(directory).mode & 0o777, 0o700);
  for (const name of fs.readdirSync(directory)) assertEquals(fs.statSync(join(directory, name)).mode & 0o777, 0o600);
});

Deno.test("an idle cluster writes nothing more, after one merge and one base", async () => {
  await using cluster = await ArchivingCluster.started(1, (_, { volume }) => ({
    ...SLOW,
    archive: { directory: volume.root, keepDays: 0.02 },
  }));
  await cluster.add(3, 2_000);
  await cluster.clock.advance(0.05 * DAY_MS);
  const { length } = cluster.volume.changes;
  await cluster.clock.advance(0.05 * DAY_MS);
  assertEquals(cluster.volume.changes.slice(length), []);
  assertEquals((await replay(cluster.volume.root)).sum, 3);
});

Deno.test("the log fills what a node could not write before it stopped", async () => {
  await using cluster = await ArchivingCluster.started(1);
  await cluster.add(3, 700);
  cluster.volume.fail("EIO");
  await cluster.add(3, 700);
  await cluster.stop(1);
  assertStringIncludes(cluster.lines.text, "The archive lacks the last entries");
  cluster.volume.heal();
  await cluster.start(1);
  await cluster.add(1, 1_200);
  await assertHasAllCommands(cluster, cluster.volume.root);
  assertEquals(filesIn(cluster.status().directory).bases.length, 1);
});

const FAULTS: Readonly<Record<string, readonly [begin: (cluster: ArchivingCluster) => void, problem: RegExp]>> = {
  full: [({ volume }) => volume.fail("ENOSPC"), /full|space/],
  hung: [({ volume }) => volume.hang(), /too slow, or hangs/],
  missing: [({ volume }) => fs.rmSync(volume.root, { recursive: true }), /no such file or directory/],
};

for (const [name, [begin, problem]] of Object.entries(FAULTS)) {
  Deno.test(`a ${name} volume is an alarm, delays no write, and is filled when it is back`, async () => {
    await using cluster = await ArchivingCluster.started(1);
    await cluster.add(3, 1_000);
    const { index } = cluster.status();
    begin(cluster);
    const began = cluster.clock.now();
    await cluster.add(13, 1_000);
    assertLess(cluster.clock.now() - began, 13_100);
    assertLessOrEqual(cluster.volume.inFlight, 2);
    assertEquals(alarmsOf(cluster.node()), ["ArchiveFailed"]);
    assertMatch(cluster.status().problem ?? "", problem);
    assertEquals(cluster.status().index, index);
    assertGreater(cluster.status().lagMs, 12_000);
    const metrics = nodeMetrics(cluster.node().status(), true, []).filter(({ name }) => name.includes("archive"));
    assertEquals(metrics.map((metric) => "samples" in metric && metric.samples[0].value), [
      index,
      cluster.status().lagMs / 1_000,
      1,
    ]);

    cluster.volume.heal();
    fs.mkdirSync(cluster.volume.root, { recursive: true });
    await cluster.clock.advance(25_000);
    assertEquals([alarmsOf(cluster.node()), cluster.status().problem, cluster.status().lagMs], [[], undefined, 0]);
    assertEquals((await replay(cluster.volume.root)).sum, 16);
    if (name !== "missing") await assertHasAllCommands(cluster, cluster.volume.root);
  });
}

Deno.test("a node starts without its directory, raises an alarm, and does not create it", async () => {
  await using cluster = await ArchivingCluster.started(1, (_, { volume }) => ({
    archive: { directory: `${volume.root}/unmounted` },
  }));
  await cluster.add(1, 1_000);
  assertEquals([alarmsOf(cluster.node()), fs.readdirSync(cluster.volume.root)], [["ArchiveFailed"], []]);
});

Deno.test("a hung volume delays a close by two seconds at most", async () => {
  await using cluster = await ArchivingCluster.started(1);
  cluster.volume.hang();
  await cluster.add(2, 1_000);
  const began = cluster.clock.now();
  await cluster.stop(1);
  assertLess(cluster.clock.now() - began, 2_100);
  cluster.volume.heal();
  await cluster.clock.advance(100);
});

releaseTest("a backlog that overflows leaves a gap, which a replay names, and a new base follows", async () => {
  const large = (): raft.StateMachine<number, string, null | undefined, number> => {
    const machine = summing();
    const { decode, encode } = machine.codec.command;
    const huge = (n: number): Uint8Array => {
      const bytes = new Uint8Array(7 << 20).fill(32);
      bytes.set(encode(n));
      return bytes;
    };
    const command = { encode: huge, decode: (bytes: Uint8Array) => decode(bytes.subarray(0, 8)) };
    return { ...machine, codec: { ...machine.codec, command } };
  };
  await using cluster = await ArchivingCluster.started(1, () => ({
    stateMachine: large(),
    compaction: { entries: 2, keep: 0 },
  }));
  await cluster.add(1, 1_200);
  const { index } = cluster.status();
  cluster.volume.fail("ENOSPC");
  await cluster.add(12, 100);
  cluster.volume.heal();
  await cluster.clock.advance(12_000);
  assertStringIncludes(cluster.lines.text, "has a gap");
  assertEquals((await replay(cluster.volume.root, {}, large())).sum, 13);
  const whole = replay(cluster.volume.root, { onCommand: () => {} }, large());
  await assertRejects(() => whole, raft.BadInput, `lacks the entries ${index + 1} to`);
});

Deno.test("a node that catches up by a snapshot has a gap, which the files of its peers fill", async () => {
  await using cluster = await ArchivingCluster.started(3, (id, cluster) => ({
    ...ownDirectory(id, cluster),
    compaction: { entries: 10, keep: 0 },
  }));
  await cluster.add(2, 1_200);
  await cluster.stop(3);
  await cluster.add(60, 20);
  await cluster.start(3);
  await cluster.clock.advance(3_000);
  await cluster.add(2, 1_200);
  assertEquals((await replay(cluster.directoryOf(3))).sum, 64);
  await assertRejects(() => commandsIn(cluster.directoryOf(3)), raft.BadInput, "lacks the entries");
  fs.cpSync(cluster.directoryOf(1), cluster.directoryOf(3), { recursive: true });
  await assertHasAllCommands(cluster, cluster.directoryOf(3));
});

releaseTest("nodes that share a directory restart, merge and expire files without losing a moment", async () => {
  const keepDays = 0.01;
  await using cluster = await ArchivingCluster.started(3, (_, { volume }) => ({
    heartbeatMs: 1_000,
    electionMs: 10_000,
    archive: { directory: volume.root, keepDays },
  }));
  await cluster.add(1);
  const folder = cluster.status().directory;
  const foreign = [
    join(folder, "notes.txt"),
    join(cluster.volume.root, "0-00/0000000000000001-0000000000000002-1.recent"),
  ];
  fs.mkdirSync(dirname(foreign[1]));
  for (const path of [...foreign, join(folder, "writing-1-0-recent.part")]) fs.writeFileSync(path, "");
  for (let round = 0; round < 6; round++) {
    await cluster.add(15, 30_000);
    await cluster.stop(2 + round % 2);
    await cluster.clock.advance(60_000);
    await cluster.start(2 + round % 2);
  }
  await cluster.add(1, 2_000);

  const keptSince = cluster.clock.date() - keepDays * DAY_MS;
  const kept = cluster.acknowledged.filter(({ date }) => date >= keptSince).slice(0, -1);
  assertGreater(kept.length, 20);
  for (const { date, sum } of kept) assertEquals((await replay(folder, { until: new Date(date) })).sum, sum);
  await assertRejects(() => replay(folder, { until: new Date(cluster.acknowledged[1].date) }), Error, "begins with");
  const { bases, spans } = filesIn(folder);
  assertEquals(new Set(bases.filter(({ time }) => time < keptSince - 40_000).map(({ index }) => index)).size, 1);
  assertLess(spans.filter(({ isMerged }) => !isMerged).length, 20);
  assertEquals(foreign.filter((path) => fs.existsSync(path)), foreign);
  assertEquals(fs.readdirSync(folder).filter((name) => name.endsWith(".part")), []);
});

Deno.test("a power failure at any call leaves an archive without a hole, which has all that its status has claimed", async () => {
  const random = raft.seededRandom(7);
  await using cluster = await ArchivingCluster.started(1, (_, { volume }) => ({
    archive: { directory: volume.root, keepDays: 0.0005 }, // so that bases, merges and deletions happen too
  }));
  await cluster.add(1, 100);
  const copies: { readonly path: string; readonly claimed: number }[] = [];
  cluster.volume.before = () => {
    if (random.next() > 1 / times(1, 30)) return;
    copies.push({ path: cluster.volume.afterPowerFailure(random), claimed: cluster.status().index });
  };
  await cluster.add(40, 2_500);
  cluster.volume.heal();
  assertGreater(filesIn(cluster.status().directory).bases[0].index, 10);
  assertGreater(copies.length, 20);
  for (const { claimed, path } of copies) {
    let sum: number | undefined;
    const onCommand = ({ reply }: { readonly reply?: string }): void => {
      sum = sum === undefined ? Number(reply?.split(" ")[1]) : sum + 1;
      assertEquals(reply, `total ${sum}`);
    };
    const { index, log } = await replay(path, { onCommand });
    assertLessOrEqual(claimed, index);
    assert(!log.includes("warn"), log);
  }
});

Deno.test("a file that was damaged or deleted on the volume is noticed, and a new base follows", async () => {
  for (const harm of [(path: string) => fs.writeFileSync(path, "damage"), (path: string) => fs.rmSync(path)]) {
    await using cluster = await ArchivingCluster.started(1, () => SLOW);
    await cluster.add(4, 2_000);
    const folder = cluster.status().directory;
    harm(join(folder, filesIn(folder).spans[1].name));
    await assertRejects(() => replay(folder), raft.BadInput);
    await cluster.clock.advance(3_700_000);
    assertMatch(cluster.lines.text, /A file of the archive is damaged|Files of the archive were deleted/);
    assertEquals([(await replay(folder)).sum, cluster.status().problem], [4, undefined]);
  }
});

Deno.test("a node with edited code archives no result that its peers have outvoted", async () => {
  await using cluster = await ArchivingCluster.started(3, ownDirectory);
  await cluster.add(3, 1_000);
  await cluster.stop(3);
  // The replies stay the same, so that only a mark shows the difference.
  const edited = raft.stateMachineOf({
    initial: 0,
    apply: (sum: number, n: number) => [sum < 3 ? sum + n : sum + n + 0.25, `total ${Math.floor(sum) + n}`],
  });
  await cluster.start(3, { stateMachine: edited });
  await cluster.add(2, 1_000);
  assertEquals((await cluster.clock.waitFor(cluster.node(3).stopped)).type, "StateMachineFailed");
  const { log, sum } = await replay(cluster.directoryOf(3)); // It would refuse the mark of the edited code.
  assertEquals([sum, log.includes("warn")], [5, false]);
});

Deno.test("an entry that the cluster has skipped is archived without its command", async () => {
  const throwing = (): ReturnType<typeof summing> =>
    summing((sum, n) => {
      if (n < 0) throw new Error("negative");
      return sum + n;
    });
  await using cluster = await ArchivingCluster.started(1, () => ({ stateMachine: throwing() }));
  await cluster.add(2, 1_200);
  const skipped = cluster.node().status().last + 1;
  await cluster.clock.waitFor(Promise.all([cluster.node().propose(-1), cluster.node().stopped]));
  await cluster.start(1, { skipEntries: [skipped] });
  await cluster.add(1, 1_200);
  assertEquals((await replay(cluster.volume.root, { onCommand: () => {} }, throwing())).sum, 3);
  await assertHasAllCommands(cluster, cluster.volume.root);
});

Deno.test("a release gets a base, so that only a point before it needs the old code", async () => {
  const commandCodec = summing().codec.command;
  const first = raft.defineMachine({
    version: 1,
    initial: 0,
    commandCodec,
    apply: (sum: number, n: number) => [sum + n, `total ${sum + n}`],
  });
  const rules = { commandCodec, apply: (sum: number, n: number): [number, string] => [sum + 10 * n, "total 0"] };
  const second = raft.defineMachine({ version: 2, previous: first, migrate: (sum: number) => 100 * sum, ...rules });
  const alone = raft.defineMachine({ version: 2, initial: 0, ...rules });
  await using cluster = await ArchivingCluster.started(1, () => ({ stateMachine: raft.stateMachineOf(first) }));
  await cluster.add(2, 1_000);
  const until = cluster.node().status().applied;
  await cluster.stop(1);
  await cluster.start(1, { stateMachine: raft.stateMachineOf(second) });
  await cluster.clock.runUntil(() => cluster.node().status().machine?.version === 2, 30_000);
  await cluster.add(1, 1_500);
  await cluster.stop(1);

  const { root } = cluster.volume;
  assertEquals((await replay(root, {}, raft.stateMachineOf(alone))).sum, 210);
  assertEquals((await replay(root, { onCommand: () => {} }, raft.stateMachineOf(second))).sum, 210);
  assertEquals((await replay(root, { until }, raft.stateMachineOf(first))).sum, 2);
  await assertRejects(() => replay(root, { until }, raft.stateMachineOf(alone)), raft.BadInput, "version 1");
});

Deno.test("a restore of a restore loses nothing, and each epoch has its own folder", async () => {
  await using cluster = await ArchivingCluster.started(3);
  const folders: string[] = [];
  for (let epoch = 0; epoch < 3; epoch++) {
    await cluster.add(4, 400);
    await cluster.clock.advance(1_200);
    folders.push(cluster.status().directory);
    assertEquals((await commandsIn(folders[epoch])).length, 4);
    const path = join(tempDirectory(), "restored.backup");
    assertEquals((await replay(folders[epoch], { backup: path })).sum, 4 * (epoch + 1));
    await cluster.stopAll();
    const backup = right(raft.openBackup(raft.systemDisk(dirname(path)), basename(path), cluster.clock));
    for (const id of cluster.members.keys()) {
      const storage = raft.memoryStorage();
      const options = { id, members: cluster.members, random: raft.seededRandom(100 * epoch + id) };
      right(await cluster.clock.waitFor(raft.restoreBackup(backup, storage, options)()));
      cluster.storages.set(id, storage);
    }
    backup.close();
    for (const id of cluster.members.keys()) await cluster.start(id);
  }
  const error = await assertRejects(() => replay(cluster.volume.root), raft.BadInput, "several clusters");
  for (const folder of folders) assertStringIncludes(error.message, folder);
});

Deno.test("an erasure names the archive and its old epochs, and a replay passes it", async () => {
  await using cluster = await ArchivingCluster.started(3, ownDirectory);
  const old = join(cluster.directoryOf(2), "0-ab");
  fs.mkdirSync(old);
  await cluster.add(2, 500);
  const erasing = cluster.node().erase({ timeoutMs: 300_000 });
  const { copies } = right(await cluster.clock.waitFor(erasing, 300_000));
  assertEquals(copies.map(({ member, place }) => [member, /^the archive ([^ ,]*)/.exec(place)?.[1]]), [
    [1, cluster.status(1).directory],
    [2, cluster.status(2).directory],
    [2, old],
    [3, cluster.status(3).directory],
  ]);
  await cluster.add(2, 1_200);
  await assertHasAllCommands(cluster, cluster.directoryOf(1));
});

releaseTest("a cluster whose data was set back adds nothing to its later history, and says so", async () => {
  const data = tempDirectory();
  const onDisk = (name: string): Settings => ({ storage: raft.fileStorage(join(data, name)) });
  await using cluster = new ArchivingCluster(1);
  const run = (work: () => Promise<unknown>): Promise<unknown> => whileAdvancing(cluster.clock, work);
  const add = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) right(await cluster.node().propose(1, { timeoutMs: 60_000 }));
  };
  await run(() => cluster.start(1, onDisk("live")).then(() => add(1)).then(() => cluster.node().close()));
  fs.cpSync(join(data, "live"), join(data, "old"), { recursive: true });
  await run(() => cluster.start(1, onDisk("live")).then(() => add(8)).then(() => cluster.node().close()));

  await run(() => cluster.start(1, onDisk("old")).then(() => add(1)));
  await cluster.clock.advance(2_000);
  await run(() => add(20));
  await cluster.clock.advance(2_000);
  assertStringIncludes(cluster.status().problem ?? "", "replaced by older copies");
  assertEquals((await replay(cluster.volume.root)).sum, 9);

  fs.renameSync(cluster.status().directory, join(tempDirectory(), "moved"));
  await cluster.clock.advance(12_000);
  assertEquals([cluster.status().problem, (await replay(cluster.volume.root)).sum], [undefined, 22]);
  await run(() => cluster.node().close());
});

import { assertGreater } from "@std/assert";
import * as raft from "../../../../effects/mod.ts";
import { simulatedWorld } from "../../../embedded/replicate/world.ts";
import { right } from "../../../support/either.ts";

Deno.test("the fence of whileLeader grows from its first call on, also in a recreated cluster", async () => {
  const clock = new raft.SimulatedClock();
  const network = raft.memoryNetwork(clock, raft.seededRandom(1));
  const firstFence = async (disk: raft.Disk): Promise<number> => {
    const node = await raft.startNode({
      id: 1,
      cluster: { 1: "n1" },
      clock,
      logger: raft.silentLogger,
      storage: raft.fileStorage("raft", { clock, disk }),
      transport: network.transport("n1"),
      stateMachine: raft.stateMachineOf({ initial: 0, apply: (state) => [state, null] }),
    });
    const fence = right(await node.whileLeader((_, fence) => Promise.resolve(fence)));
    await node.compact();
    await node.close();
    return fence;
  };
  const disk = raft.memoryDisk();
  const founded = await clock.waitFor(firstFence(disk));
  const restarted = await clock.waitFor(firstFence(disk));
  assertGreater(restarted, founded);
  await clock.advance(1_000);
  assertGreater(await clock.waitFor(firstFence(raft.memoryDisk())), restarted);
});

// A cluster that is founded without a date has no base, like one that 0.17.0 has restored.
const FOUNDING_DATES = {
  "a base": (date: number) => date,
  "no base": () => 0,
  "the base of a fast clock": (date: number) => date + 3_600_000,
};

for (const [name, dateAt] of Object.entries(FOUNDING_DATES)) {
  Deno.test(`a restored cluster counts its fences from twice the date, if the backup has ${name}`, async () => {
    const clock = new raft.SimulatedClock();
    const start = (storage: raft.Storage, own: raft.Clock) =>
      raft.startNode({
        id: 1,
        cluster: { 1: "n1" },
        clock: own,
        logger: raft.silentLogger,
        storage,
        transport: raft.memoryNetwork(clock, raft.seededRandom(1)).transport("n1"),
        stateMachine: raft.stateMachineOf({ initial: 0, apply: (state) => [state, null] }),
      });
    const founding: raft.Clock = {
      now: () => clock.now(),
      after: (ms, call) => clock.after(ms, call),
      soon: (call) => clock.soon(call),
      date: () => dateAt(clock.date()),
    };
    const first = await clock.waitFor(start(raft.memoryStorage(), founding));
    right(await clock.waitFor(first.propose(1)));
    const before = right(await clock.waitFor(first.whileLeader((_, fence) => Promise.resolve(fence))));
    const file = right(await clock.waitFor(first.backup()));
    const [bytes, disk] = [new Uint8Array(file.size), raft.memoryDisk()];
    file.read(bytes, 0);
    file.close();
    disk.open("backup", { create: true }).write(bytes, 0);
    await clock.waitFor(first.close());

    await clock.advance(1_000);
    const restoredAt = clock.date();
    const storage = raft.memoryStorage();
    const options = { id: 1, members: new Map([[1, "n1"]]), random: raft.seededRandom(2) };
    right(await clock.waitFor(raft.restoreBackup(right(raft.openBackup(disk, "backup", clock)), storage, options)()));
    const second = await clock.waitFor(start(storage, clock));
    const after = right(await clock.waitFor(second.whileLeader((_, fence) => Promise.resolve(fence))));
    assertGreater(after, Math.max(before, 2 * restoredAt));
    await clock.waitFor(second.close());
  });
}

Deno.test("a job's fence grows although all members get older directories", async () => {
  const world = simulatedWorld(3);
  const fences: number[] = [];
  const runOn = async (disks: readonly raft.MemoryDisk[]): Promise<void> => {
    const jobs = await world.run(Promise.all(world.ids.map((id) => {
      const storage = raft.fileStorage("raft", { clock: world.clock, disk: disks[id - 1] });
      return raft.runOnLeader({ ...world.options(id), storage }, (_, fence) => void fences.push(fence));
    })));
    await world.clock.advance(5_000);
    await world.run(Promise.all(jobs.map((job) => job.close())));
  };
  const disks = world.ids.map(() => raft.memoryDisk());
  await runOn(disks);
  const older = disks.map((disk) => disk.crash(raft.seededRandom(1)));
  for (const some of [disks, disks, older]) await runOn(some);
  assertGreater(fences.length, 3);
  for (let i = 1; i < fences.length; i++) assertGreater(fences[i], fences[i - 1]);
});

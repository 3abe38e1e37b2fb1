import { assertEquals, assertGreater } from "@std/assert";
import * as raft from "../../../../effects/mod.ts";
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
  assertEquals(restarted, founded + 1);
  await clock.advance(1_000);
  assertGreater(await clock.waitFor(firstFence(raft.memoryDisk())), restarted);
});

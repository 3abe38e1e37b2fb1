/** Processes of `runOnLeader` on simulated time, each with a real monitoring port. */
import {
  memoryDisk,
  memoryStorage,
  openBackup,
  restoreBackup,
  runOnLeader,
  seededRandom,
} from "../../../effects/mod.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { right } from "../../support/either.ts";
import { freeAddresses } from "../../support/ports.ts";
import { whileAdvancing } from "../../support/time.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";

export async function servedJob(size = 3, running = size) {
  const { clock, ids, network, options, run } = simulatedWorld(size);
  const addresses = freeAddresses(size);
  // With other peer hosts, the nodes would look for a stopped monitor there too.
  const cluster = ids.map((id) => `127.0.0.1:${id}`);
  let failure: Error | undefined;
  const job = async (signal: AbortSignal): Promise<void> => {
    for (; !signal.aborted; await wait(100, clock, signal)) if (failure) throw failure;
  };
  let storages = ids.map((id) => options(id).storage);
  const start = async (count: number) => {
    const started = await whileAdvancing(
      clock,
      () =>
        Promise.all(
          ids.slice(0, count).map((id) =>
            runOnLeader({
              ...options(id),
              cluster,
              storage: storages[id - 1],
              transport: network.transport(cluster[id - 1]),
              monitor: { listen: addresses[id - 1], advertise: addresses[id - 1] },
            }, job)
          ),
        ),
    );
    await clock.advance(5_000);
    return started;
  };
  let members = await start(running);
  const stopAll = async () => void await whileAdvancing(clock, () => Promise.all(members.map(({ close }) => close())));
  return {
    addresses,
    async failWith(error: Error): Promise<void> {
      failure = error;
      await clock.advance(6_000);
    },
    async stop(id: number): Promise<void> {
      await whileAdvancing(clock, members[id - 1].close);
      await clock.advance(15_000);
    },
    /** Restores a backup for all members, and starts the first `count` of them. */
    async restore(count: number): Promise<void> {
      const file = right(await run(members[0].node.backup()));
      const [bytes, disk] = [new Uint8Array(file.size), memoryDisk()];
      file.read(bytes, 0);
      file.close();
      disk.open("backup", { create: true }).write(bytes, 0);
      await stopAll();
      storages = ids.map(() => memoryStorage());
      const listed = new Map(ids.map((id) => [id, cluster[id - 1]]));
      for (const id of ids) {
        const backup = right(openBackup(disk, "backup", clock));
        right(await run(restoreBackup(backup, storages[id - 1], { id, members: listed, random: seededRandom(id) })()));
      }
      members = await start(count);
    },
    [Symbol.asyncDispose]: stopAll,
  };
}

/** Processes of `runOnLeader` on simulated time, each with a real monitoring port. */
import { runOnLeader } from "../../../effects/mod.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { freeAddresses } from "../../support/ports.ts";
import { whileAdvancing } from "../../support/time.ts";
import { simulatedWorld } from "../replicate/world.ts";

export async function servedJob(size = 3, running = size) {
  const { clock, ids, network, options } = simulatedWorld(size);
  const addresses = freeAddresses(size);
  // With other peer hosts, the nodes would look for a stopped monitor there too.
  const cluster = ids.map((id) => `127.0.0.1:${id}`);
  let failure: Error | undefined;
  const job = async (signal: AbortSignal): Promise<void> => {
    for (; !signal.aborted; await wait(100, clock, signal)) if (failure) throw failure;
  };
  const members = await whileAdvancing(
    clock,
    () =>
      Promise.all(
        ids.slice(0, running).map((id) =>
          runOnLeader({
            ...options(id),
            cluster,
            transport: network.transport(cluster[id - 1]),
            monitor: { listen: addresses[id - 1], advertise: addresses[id - 1] },
          }, job)
        ),
      ),
  );
  await clock.advance(5_000);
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
    [Symbol.asyncDispose]: async () =>
      void await whileAdvancing(clock, () => Promise.all(members.map(({ close }) => close()))),
  };
}

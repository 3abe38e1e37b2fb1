// Starts the workers of each job in `./expected.json`, which find their directories by their options alone. Prints the
// voters that they become, and the fence of the first run. The network is in memory, because the data has fixed ports.
import { memoryNetwork, seededRandom, SimulatedClock, startJob, type StartJobOptions } from "../../mod.ts";
import { systemClock, wait } from "../../effects/base/clock/clock.ts";

type StoredOptions = StartJobOptions & { readonly address?: string; readonly cluster?: readonly string[] };

const clock = new SimulatedClock();
await clock.advance(Date.UTC(2027, 0) - clock.date()); // after the data
const network = memoryNetwork(clock, seededRandom(1));
const { jobs }: { jobs: { options: StoredOptions[] }[] } = JSON.parse(Deno.readTextFileSync("expected.json"));
// The steps are long, because an election over a custom transport waits for the whole timeout.
let isDone = false;
void (async () => {
  for (; !isDone; await wait(1, systemClock)) await clock.advance(100);
})();

const results = await Promise.all(jobs.map(async ({ options }) => {
  const fence = Promise.withResolvers<number>();
  const handles = options.map((given) => {
    const address = given.address ?? given.cluster?.[0];
    const transport = address === undefined ? {} : { transport: network.transport(address) };
    return startJob({ ...given, ...transport, clock } as StartJobOptions, (_, value) => fence.resolve(value));
  });
  const voters = await Promise.all(handles.map(async (handle) => {
    while (!handle.node?.status().configuration.voters.includes(handle.node.id)) await wait(50, clock);
    await handle.node.barrier({ timeoutMs: 120_000 });
    return { id: handle.node.id, clusterId: handle.node.status().clusterId };
  }));
  const result = { voters, fence: await fence.promise };
  await Promise.all(handles.map((handle) => handle.close()));
  return result;
}));
isDone = true;
console.log(JSON.stringify(results));

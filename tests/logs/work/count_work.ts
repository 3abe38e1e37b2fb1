// Prints, as JSON, how often the blocks of raftfold's source run while it checks each growing log at each given size.
// V8 counts the blocks only of code that it compiles after the counting has begun, so this is a process of its own.
import { Session } from "node:inspector/promises";

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
const { replayLogs } = await import("../../../effects/logs/read_log.ts");
const { GROWING_LOGS } = await import("./growing_logs.ts");

/** The blocks that have run since the previous call, and the function that has run the most. */
async function takeCount(): Promise<{ readonly blocks: number; readonly busiest: string }> {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const counts = result.filter(({ url }) => /\/(?:core|effects)\//.test(url)).flatMap(({ functions, url }) =>
    functions.map(({ functionName, ranges }) => ({
      name: `${url.split("/").at(-1)} ${functionName || ranges[0].startOffset}`,
      blocks: ranges.reduce((sum, { count }) => sum + count, 0),
    }))
  );
  const busiest = counts.reduce((a, b) => b.blocks > a.blocks ? b : a, { name: "", blocks: 0 }).name;
  return { blocks: counts.reduce((sum, { blocks }) => sum + blocks, 0), busiest };
}

const counts: Record<string, unknown[]> = {};
for (const [name, logsOf] of Object.entries(GROWING_LOGS)) {
  counts[name] = [];
  for (const size of Deno.args.map(Number)) {
    const sources = [...logsOf(size)].map(([name, lines]) => ({ name, open: () => [lines] }));
    const chars = sources.reduce((sum, { open }) => sum + open()[0].join().length, 0);
    await takeCount();
    await replayLogs(sources, undefined, { maxPayloadBytes: 2 ** 20 });
    counts[name].push({ chars, ...await takeCount() });
  }
}
console.log(JSON.stringify(counts));

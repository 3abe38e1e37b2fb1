// Runs a detector on the source tree that contains this file. As a program, it prints the result as JSON.
import type { Exploration, Found, Simulation } from "./detector.ts";

export async function runDetector(detector: Simulation | Exploration): Promise<Found> {
  return detector.by === "simulator"
    ? await (await import("./simulator_detector.ts")).runDetector(detector)
    : await (await import("./explorer_detector.ts")).runDetector(detector);
}

if (import.meta.main) console.log(JSON.stringify(await runDetector(JSON.parse(Deno.args[0]))));

// Runs a detector on the source tree that contains this file and prints the result as JSON.
import type { Exploration, Found, Simulation } from "./detector.ts";

const detector: Simulation | Exploration = JSON.parse(Deno.args[0] ?? "{}");
const found: Found = detector.by === "simulator"
  ? await (await import("./simulator_detector.ts")).runDetector(detector)
  : await (await import("./explorer_detector.ts")).runDetector(detector);
console.log(JSON.stringify(found));

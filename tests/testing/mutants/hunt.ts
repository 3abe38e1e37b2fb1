/**
 * Runs a detector on the source tree that contains this file and prints the result as JSON.
 *
 * @module
 */
import type { Detector, Found } from "./detector.ts";

const detector: Detector = JSON.parse(Deno.args[0] ?? "{}");
const found: Found = detector.by === "simulator"
  ? await (await import("./hunt_simulator.ts")).runDetector(detector)
  : await (await import("./hunt_explorer.ts")).runDetector(detector);
console.log(JSON.stringify(found));

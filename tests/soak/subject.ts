// The soaked process. It repeats one scenario, and prints its resource use after each round as a JSON array.
import process from "node:process";
import { growing, MAX_ROUNDS, type Usage } from "./growth.ts";
import "./iterator_helpers.ts";
import { SCENARIOS } from "./scenarios/mod.ts";
import { measure } from "./usage.ts";
import { World } from "./world.ts";

/** Ends a run that hangs. It is longer than the timeout of `waitFor`, whose message is more precise. */
const STUCK_MS = 100_000;

const world = new World(JSON.parse(process.argv[2]));

function fail(error: unknown): never {
  console.error(error, `\n${world.logText}`);
  process.exit(1);
}

process.on("warning", (warning) => warning.name === "MaxListenersExceededWarning" && fail(warning));
let progressAt = performance.now();
setInterval(() => performance.now() - progressAt > STUCK_MS && fail("A repetition did not finish."), 1_000);

try {
  const repeat = await SCENARIOS[world.setup.scenario].start(world);
  const samples: Usage[] = [];
  while (growing(samples).length > 0 && samples.length < MAX_ROUNDS) {
    for (let i = 0; i < world.setup.repetitions; i++, progressAt = performance.now()) await repeat();
    samples.push(await measure(world));
  }
  process.stdout.write(JSON.stringify(samples), () => process.exit(0));
} catch (error) {
  fail(error);
}

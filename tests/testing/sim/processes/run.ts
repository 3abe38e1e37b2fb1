// Runs seeds of a scenario of whole processes, and prints each failure. A single seed also prints its story.
//
//   deno run -A tests/testing/sim/processes/run.ts incidents 1..2000
//   deno run -A tests/testing/sim/processes/run.ts incidents 17 '{"program":"job"}'
import { runIncidents } from "./incidents.ts";

const [scenario, seeds = "", fixed = "{}"] = Deno.args;
const run = new Map([["incidents", runIncidents]]).get(scenario);
if (run === undefined || !/^\d+(\.\.\d+)?$/.test(seeds)) {
  console.error("Usage: run.ts incidents FIRST[..LAST] [PLAN_AS_JSON]");
  Deno.exit(2);
}
const [first, last = first] = seeds.split("..").map(Number);
let failed = 0;
for (let seed = first; seed <= last; seed++) {
  const failure = await run(seed, JSON.parse(fixed));
  if (failure === null) continue;
  failed++;
  if (first === last) console.log(failure.story.join("\n"));
  console.log(`seed ${seed}, at ${Math.round(failure.at)} ms: ${failure.check}: ${failure.sentence}`);
}
console.log(`${failed} of ${last - first + 1} seeds failed.`);
Deno.exit(failed === 0 ? 0 : 1);

// Runs seeds of a scenario of whole processes, and prints each failure. A single seed that fails also prints its story.
//
//   deno run -A tests/testing/sim/processes/run.ts incidents 1..2000
//   deno run -A tests/testing/sim/processes/run.ts deploys 17 '{"program":"job"}'
import { runDeploys } from "./deploys.ts";
import { runIncidents } from "./incidents.ts";

const [scenario, seeds = "", fixed = "{}"] = Deno.args;
if (!["incidents", "deploys"].includes(scenario) || !/^\d+(\.\.\d+)?$/.test(seeds)) {
  console.error("Usage: run.ts incidents|deploys FIRST[..LAST] [PLAN_AS_JSON]");
  Deno.exit(2);
}
const [first, last = first] = seeds.split("..").map(Number);
let [failed, beyond] = [0, 0];
for (let seed = first; seed <= last; seed++) {
  const { failure, hasLostMajority } = scenario === "deploys"
    ? await runDeploys(seed, JSON.parse(fixed))
    : { failure: await runIncidents(seed, JSON.parse(fixed)), hasLostMajority: false };
  if (hasLostMajority) beyond++;
  if (failure === null) continue;
  failed++;
  if (first === last) console.log(failure.story.join("\n"));
  console.log(`seed ${seed}, at ${Math.round(failure.at)} ms: ${failure.check}: ${failure.sentence}`);
}
console.log(`${failed} of ${last - first + 1} seeds failed.`);
if (beyond > 0) console.log(`${beyond} lost the data of a majority, and started afresh.`);
Deno.exit(failed === 0 ? 0 : 1);

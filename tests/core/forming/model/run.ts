// Runs the exhaustive check of `stepForming`. Exits with 1 if an invariant is violated.
//
// `deno task explore:forming` checks the guarantees (docs/reference/forming.md#guarantees) in every state of
// `stepForming`, with two to six processes. It is a violation if a committed entry is lost. It is also one if the
// processes can loop forever without recovering, although each of them keeps getting its turn.
//
// Processes are killed, isolated or discarded, and disks are lost or replaced by old copies. The comment of `world.ts`
// says what the model simplifies. Excuses are limited and counted as for the simulation of whole processes. The command
// injects up to four faults, `deno task ci --all` up to three, and `deno task ci explore-forming` up to two.
import { explore } from "./explore.ts";
import { type Limit, LIMITS } from "./limits.ts";
import { SCENARIOS } from "./scenarios.ts";
import type { Schedule } from "./world.ts";

const USAGE = `Usage: deno task explore:forming [--fewer=N] [--json] [SCENARIO...]

Explores each scenario with its own number of faults, or with N fewer. Some have a minimum.
Example: deno task explore:forming --fewer=2 growth
Scenarios: ${SCENARIOS.map(({ name }) => name).join(", ")}`;

const fewer = Number(Deno.args.map((arg) => /^--fewer=(\d)$/.exec(arg)?.[1]).find(Boolean) ?? 0);
const names = Deno.args.filter((arg) => !/^--(fewer=\d|json)$/.test(arg));
const chosen = SCENARIOS.filter(({ name }) => names.length === 0 || names.includes(name));
if (chosen.length < names.length) {
  console.log(USAGE);
  Deno.exit(names.includes("--help") ? 0 : 2);
}
for (const scenario of chosen) {
  for (const [schedule, count] of Object.entries(scenario.maxFaults) as [Schedule, number][]) {
    const { minFaults = -1, name } = scenario;
    const maxFaults = Math.max(count - fewer, Math.min(count, minFaults));
    if (maxFaults < 0) continue;
    const progress = (faults: number, states: number): void =>
      console.error(`${name}, ${schedule} schedule, ${faults} faults: ${states} states`);
    const result = explore(scenario, schedule, maxFaults, progress);
    const { excused, violation } = result;
    for (const [limit, count] of Object.entries(excused)) {
      console.error(`  ${count} excused: ${LIMITS[limit as Limit]}`);
    }
    if (Deno.args.includes("--json")) console.log(JSON.stringify({ name, schedule, maxFaults, ...result }));
    else if (violation) console.log(`${name} violates "${violation.invariant}": ${violation.story}`);
    if (violation) Deno.exitCode = 1;
  }
}

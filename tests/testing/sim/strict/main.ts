// `deno task lasting`: runs seeds of the strict check of lasting faults.
import { seedsIn } from "../../../../effects/testing/sim/plan/seeds.ts";
import { runStrict, strictPlan } from "./run.ts";
import { describeStrictScenario } from "./scenario.ts";

const HELP = `Usage: deno task lasting [--json] [--story] SEEDS...

Checks the availability guarantee under faults that stay, and prints each seed that fails. --story adds its last events.
Exit code: 0 if all seeds pass, 1 if one fails, 2 for wrong arguments.

Examples:
  deno task lasting 1..2000
  deno task lasting --story 17 52`;

const [isJson, hasStory, wantsHelp] = ["--json", "--story", "--help"].map((flag) => Deno.args.includes(flag));
const ranges = Deno.args.filter((arg) => arg !== "--json" && arg !== "--story").map((arg) => {
  const [, from, to = from] = /^(\d{1,9})(?:\.\.(\d{1,9}))?$/.exec(arg) ?? [];
  return { from: Number(from), to: Number(to) };
});
if (ranges.length === 0 || !ranges.every(({ from, to }) => from <= to)) {
  (wantsHelp ? console.log : console.error)(HELP);
  Deno.exit(wantsHelp ? 0 : 2);
}

let [runs, failed] = [0, 0];
for (const seed of seedsIn(ranges)) {
  const plan = strictPlan(seed);
  const { failure } = await runStrict(plan);
  if (++runs % 100 === 0) console.error(`${runs} seeds have run`);
  if (failure === null) continue;
  failed++;
  const lines = [
    ...hasStory ? failure.story : [],
    `Seed ${seed}, at ${Math.round(failure.at)} ms. ${failure.check}: ${failure.sentence}`,
    `  ${plan.nodes} nodes, electionMs ${plan.electionMs}; ${describeStrictScenario(plan.scenario)}`,
  ];
  console.log(isJson ? JSON.stringify({ plan, failure }) : lines.join("\n"));
}
console.log(isJson ? JSON.stringify({ runs, failed }) : `${failed} of ${runs} seeds failed`);
Deno.exitCode = failed === 0 ? 0 : 1;

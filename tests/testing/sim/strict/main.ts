// `deno task lasting`: runs seeds of the strict check of lasting faults.
//
// To the lasting phase, it adds jobs, priorities, periodic pauses and full disks, but wall clocks do not step. A job
// must run for five election timeouts without an abort, and a preferred node must not keep taking leadership back. A
// failure is excused only if the injected faults fall under one of the manual's limits
// (docs/reference/leadership.md#limits). The command prints every excuse and every rerun, and a test limits their
// number.
import { seedsIn } from "../../../../effects/testing/sim/plan/seeds.ts";
import { type Excuse, EXCUSES } from "./limits.ts";
import { runStrict, strictPlan } from "./run.ts";
import { describeStrictScenario } from "./scenario.ts";

const HELP = `Usage: deno task lasting [--json] [--story] SEEDS...

Checks the availability guarantee under faults that stay, and prints each seed that fails. --story adds its last events.
The summary lists the seeds that each limit of the guarantee has excused, and how often.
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

let runs = 0;
let failed = 0;
const uses: { readonly seed: number; readonly excuse: Excuse }[] = [];
for (const seed of seedsIn(ranges)) {
  const plan = strictPlan(seed);
  const { excuses, failure } = await runStrict(plan);
  uses.push(...excuses.map((excuse) => ({ seed, excuse })));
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
const seedsOf = (some: typeof uses): readonly number[] => [...new Set(some.map(({ seed }) => seed))];
const excused = seedsOf(uses).length;
const excuses = [...Map.groupBy(uses, ({ excuse }) => excuse)]
  .map(([excuse, some]) => ({ excuse, times: some.length, seeds: seedsOf(some) }));
const summary = [
  `${failed} of ${runs} seeds failed, and ${excused} had an excuse`,
  ...excuses.map(({ excuse, seeds, times }) => `  ${times} × ${EXCUSES[excuse]} (seeds ${seeds.join(" ")})`),
];
console.log(isJson ? JSON.stringify({ runs, failed, excused, excuses }) : summary.join("\n"));
Deno.exitCode = failed === 0 ? 0 : 1;

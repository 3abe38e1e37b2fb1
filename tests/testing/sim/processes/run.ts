// Runs seeds of a scenario of whole processes.
//
// `effects/testing/sim/deployment` simulates whole processes, which go through their real start-up code. Two scenarios
// check the guarantees in docs/reference/forming.md:
// - `incidents` chooses from every way to start a cluster. The faults are emptied disks, old copies, partitions, and
//   kills during file operations.
// - `deploys` has ephemeral members beside permanent ones. The events are rollouts, bad releases, scaling to 20
//   processes, evictions, stale DNS, faulty links and slow CPUs.
//
// Both run a store, a job or RaftKV (in memory, without client ports), with heartbeats 250 ms apart. A run is excused
// if, and only if, its injected faults go beyond a limit (docs/reference/forming.md#limits). Its outcome plays no part
// in that. The runner counts the excused seeds, and the tests limit their number. Signals, TLS and older releases are
// not simulated.
//
// `busy` blocks, kills and closes processes with an `electionMs` of 10 to 60 s, on the TCP transport with simulated
// sockets. No run is excused.
//
// For a long series of replacements:
//
// REPLACEMENTS=500 RAFTFOLD_LONG=1 deno test -A tests/testing/sim/processes/deploys_test.ts --filter replacements
import { runBusy } from "../busy/busy.ts";
import { runDeploys } from "./deploys.ts";
import { runIncidents } from "./incidents.ts";
import { Sweep } from "./sweep.ts";

const USAGE = `Usage: deno task simulate:processes incidents|deploys|busy FIRST[..LAST] [PLAN_AS_JSON]

Prints each failure, and counts the seeds whose faults were beyond a limit. A single seed that fails also prints its
story. The fields of the plan replace what a seed draws.

  deno task simulate:processes incidents 1..2000
  deno task simulate:processes deploys 17 '{"program":"job","episodes":["badRelease"]}'`;

const [scenario, seeds = "", fixed = "{}"] = Deno.args;
const [first, last = first] = seeds.split("..").map(Number);
if (Deno.args.includes("--help")) {
  console.log(USAGE);
  Deno.exit(0);
}
if (!["incidents", "deploys", "busy"].includes(scenario) || !/^\d+(\.\.\d+)?$/.test(seeds) || last < first) {
  console.error(USAGE);
  Deno.exit(2);
}
const run = scenario === "busy" ? runBusy : scenario === "deploys" ? runDeploys : runIncidents;
const sweep = new Sweep();
for (let seed = first; seed <= last; seed++) {
  const outcome = await run(seed, JSON.parse(fixed));
  sweep.add(seed, outcome);
  if (sweep.seeds % 50 === 0) console.error(`${sweep.seeds} of ${last - first + 1} seeds have run.`);
  if (outcome.failure === null) continue;
  if (first === last) console.log(outcome.failure.story.join("\n"));
  console.log(sweep.failures.at(-1));
}
console.log(sweep.summary);
Deno.exit(sweep.failures.length === 0 ? 0 : 1);

// `deno task soak`: checks that real processes keep nothing from a fault that repeats.
//
// It repeats each fault that `--help` lists in a real Deno, Node and Bun process, with and without TLS, and collects
// garbage after each round. A run passes once a round adds no descriptor, timer or listener, and next to no memory or
// disk space. `tests/soak/growth.ts` has the limits.
import { exitWithUsage, readArguments } from "./arguments.ts";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { growing, growthPerRound, RESOURCES, type Usage } from "./growth.ts";
import { launcher, type Run, RUNTIMES } from "./launch.ts";
import { SCENARIOS } from "./scenarios/mod.ts";

/** How much longer a round of the long form is. */
const LONG_FACTOR = 20;

const CHOICES = [Object.keys(SCENARIOS), Object.keys(RUNTIMES), ["plain", "tls"]];

const HELP = `Usage: deno task soak [--long | --scale=N] [--json] [SCENARIO...] [deno|node|bun...] [plain|tls]

Repeats each fault in a real process, and checks that memory, disk use, descriptors, timers and listeners stay flat.
Runs every scenario and runtime unless you name some. Needs Linux, and node and bun in the PATH.

  --scale=N  N times as many repetitions, which finds leaks that are N times smaller
  --long     thousands of each fault, and hundreds of elections, replacements and starts
  --json     one line for each run, with its resource use after each round

Exit code: 0 if all runs pass, 1 if one fails, 2 for wrong arguments.

Scenarios:
  ${Object.keys(SCENARIOS).join("\n  ")}

Examples:
  deno task soak
  deno task soak --long refused-dial deno tls`;

const { positionals, values } = readArguments({
  long: { type: "boolean" },
  json: { type: "boolean" },
  scale: { type: "string" },
}, HELP);
const { json: isJson = false, long: isLong = false } = values;
const unknown = positionals.find((name) => !CHOICES.flat().includes(name));
if (unknown !== undefined) exitWithUsage(`Unknown argument ${unknown}.`, HELP);
const scale = Number(values.scale ?? (isLong ? LONG_FACTOR : 1));
if (!Number.isInteger(scale) || scale < 1) {
  exitWithUsage(`--scale must be a positive integer, got ${values.scale}.`, HELP);
}

const [scenarios, runtimes, transports] = CHOICES.map((all) => {
  const named = all.filter((name) => positionals.includes(name));
  return named.length > 0 ? named : all;
});
// This order mixes the runs that mostly wait with those that mostly compute.
const runs = runtimes.flatMap((runtime) =>
  transports.flatMap((transport) =>
    scenarios.flatMap((scenario): readonly Run[] => {
      const { isAboveTransport, longRepetitions, repetitions } = SCENARIOS[scenario];
      if (isAboveTransport && scale === 1 && transport !== transports.at(-1)) return [];
      const count = (values.scale === undefined && isLong ? longRepetitions : undefined) ?? scale * repetitions;
      return [{ scenario, runtime, tls: transport === "tls", repetitions: count }];
    })
  )
);

/** Prints the result of a run, and returns whether it has passed. */
function report(run: Run, result: Either<string, readonly Usage[]>): boolean {
  const name = `${run.scenario.padEnd(18)} ${run.runtime.padEnd(4)} ${run.tls ? "tls  " : "plain"}`;
  if (E.isLeft(result)) {
    console.log(isJson ? JSON.stringify({ ...run, error: result.left }) : `FAIL ${name} ${result.left}`);
    return false;
  }
  const samples = result.right;
  const leaks = growing(samples);
  const kept = Object.fromEntries(
    RESOURCES.map((resource) => [resource, growthPerRound(samples, resource) / run.repetitions]),
  );
  const line = `${leaks.length === 0 ? "ok  " : "FAIL"} ${name} ${samples.length} × ${run.repetitions} repetitions, ` +
    `${Math.round(kept.heap)} heap bytes kept by each` +
    leaks.map((resource) => `; leaks ${resource}: ${kept[resource].toFixed(2)} each`).join("");
  console.log(isJson ? JSON.stringify({ ...run, leaks, kept, samples }) : line);
  return leaks.length === 0;
}

const root = await Deno.makeTempDir({ prefix: "raftfold-soak-" });
let failed = 0;
try {
  const launch = await launcher(root);
  const queue = runs.values();
  // A process waits for timers about half of the time.
  await Promise.all(Array.from({ length: 2 * navigator.hardwareConcurrency }, async () => {
    for (const run of queue) if (!report(run, await launch(run))) failed++;
  }));
} finally {
  await Deno.remove(root, { recursive: true });
}
console.error(`${failed} of ${runs.length} runs failed`);
Deno.exitCode = failed === 0 ? 0 : 1;

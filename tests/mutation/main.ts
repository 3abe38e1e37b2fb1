// `deno task mutate`: measures the tests of pure code with Stryker's mutants.
import { parseArgs } from "node:util";
import { instrument, type Mutant } from "./instrument.ts";
import { Runner } from "./runner.ts";
import { defaultGroups, filesAt, isTest, mirroredTests } from "./targets.ts";

const MIN_PERCENT = 95;

const HELP = `Usage: deno task mutate [--json] [PATH...]

Mutates the named source files, or those in a named directory, and lists the mutants that survive. The default is the
election files and every directory of core/. The tests are those in the mirrored directory of tests/, unless you name
test files. Mark a mutant that cannot change behavior with a comment above its statement:

  // Stryker disable next-line EqualityOperator: both branches return the same for equal values

Exit code: 0 if ${MIN_PERCENT} % are killed or marked, 1 if fewer are, 2 if nothing could be measured.

Examples:
  deno task mutate core/vote.ts
  deno task mutate core/early_election.ts tests/core/early_election_test.ts`;

interface Score {
  readonly files: readonly string[];
  readonly killed: number;
  readonly equivalent: number;
  readonly survivors: readonly Mutant[];
  readonly percent: number;
}

async function measure(paths: readonly string[]): Promise<Score> {
  const files = paths.filter((path) => !isTest(path));
  const tests = paths.some(isTest) ? paths.filter(isTest) : mirroredTests(files);
  if (tests.length === 0) throw new Error(`No tests mirror ${files.join(", ")}. Name the test files too.`);
  const directory = Deno.makeTempDirSync({ prefix: "raftfold-mutation-" });
  try {
    const mutants = await instrument(files, directory);
    if (mutants.length === 0) throw new Error("There is nothing to mutate. Name a source file that contains code.");
    using runner = new Runner(directory, tests);
    await runner.measureCoverage();
    const alive: Mutant[] = [];
    for (const [i, mutant] of mutants.entries()) {
      if (i % 200 === 0) console.error(`${i} of ${mutants.length} mutants`);
      if (!await runner.kills(mutant.id)) alive.push(mutant);
    }
    const survivors = alive.filter(({ isMarked }) => !isMarked);
    const [killed, equivalent] = [mutants.length - alive.length, alive.length - survivors.length];
    return { files, killed, equivalent, survivors, percent: 100 * (killed + equivalent) / mutants.length };
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

function describe({ equivalent, files, killed, percent, survivors }: Score): string {
  const brief = (code: string): string => code.replace(/\s+/g, " ").replace(/(?<=^.{90}).+/, "…");
  return [
    ...survivors.map(({ file, line, mutator, original, replacement }) =>
      `${file}:${line} ${mutator}: ${brief(original)} → ${brief(replacement)}`
    ),
    `${percent.toFixed(1)} %: ${killed} killed, ${equivalent} equivalent, ${survivors.length} survived in ${
      files.join(", ")
    }`,
  ].join("\n");
}

try {
  const options = { help: { type: "boolean" }, json: { type: "boolean" } } as const;
  const { positionals, values } = parseArgs({ args: Deno.args, options, allowPositionals: true });
  if (values.help) {
    console.log(HELP);
    Deno.exit(0);
  }
  for (const group of positionals.length > 0 ? [positionals.flatMap(filesAt)] : defaultGroups()) {
    const score = await measure(group);
    console.log(values.json ? JSON.stringify(score) : describe(score));
    if (score.percent < MIN_PERCENT) Deno.exitCode = 1;
  }
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  Deno.exitCode = 2;
}

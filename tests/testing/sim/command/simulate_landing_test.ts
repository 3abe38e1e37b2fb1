/** The options, output and exit codes of `simulate`. */
import { assert, assertEquals, assertGreater, assertMatch, assertNotEquals, assertStringIncludes } from "@std/assert";
import { main } from "../../../../effects/cli.ts";
import { decodeHistory } from "../../history/decode.ts";
import { simulate } from "../../../../effects/cli/testing/simulate.ts";
import { exitCode } from "../../../../effects/cli/exit_code.ts";
import { simulateCommand } from "../../../../effects/cli/testing/testing_commands.ts";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { RunRecording } from "../../../../effects/testing/sim/batch/recording.ts";
import { loadSubject } from "../../../../effects/testing/sim/batch/run_seed.ts";
import { makePlan } from "../../../../effects/testing/sim/plan/make_plan.ts";
import { PROFILES } from "../../../../effects/testing/sim/plan/profiles.ts";
import { CapturedOutput } from "../../../cli/captured_output.ts";
import { right } from "../../../support/either.ts";
import { testsThatNeed } from "../../../support/permissions.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { inFolder } from "../../../support/directory.ts";

const test = testsThatNeed("read", "write");

type Given = Parameters<typeof simulateCommand.parse>[0];

/** Options for short runs. */
const QUICK: Given = { seconds: "3", nodes: "3", clients: "4", profile: "crash", workers: "1" };
/** An application with a planted bug. */
const PLANTED = { subject: new URL("./planted_subject.ts", import.meta.url).href };

async function run(flags: Given, overrides = {}): Promise<{ code: number; text: string; errors: string }> {
  const output = new CapturedOutput();
  const options = TE.fromEither(simulateCommand.parse(flags));
  const code = await exitCode(output)(pipe(options, TE.flatMap((options) => simulate(options, output, overrides))));
  return { code, text: output.lines.join("\n"), errors: output.errors.join("\n") };
}

for (
  const [flags, message] of [
    [
      ["--seeds", "ten"],
      'Cannot use --seeds: expected comma-separated numbers or ranges such as 1..1000, got "ten".',
    ],
    [["--seeds", "9..3"], 'Cannot use --seeds: "9..3" ends before it begins. Write 3..9.'],
    [["--seeds", "4294967296"], "Cannot use --seeds: a seed must be at most 4294967295, got 4294967296."],
    [
      ["--seeds", "0..4294967295"],
      "Cannot use --seeds: at most 100,000,000 seeds are allowed. Use --minutes for a long run.",
    ],
    [["--minutes", "0"], 'Cannot use --minutes: "0" is not a number from 0.001 to 100000.'],
    [["--profile", "mild"], 'Cannot use --profile: "mild" is not one of calm, network, disk, crash, members, chaos.'],
    [["--nodes", "0"], 'Cannot use --nodes: "0" is not an integer from 1 to 9.'],
    [["--clients", "0"], 'Cannot use --clients: "0" is not an integer from 1 to 100.'],
    [["--seconds", "-1"], 'Cannot use --seconds: "-1" is not a number from 0.1 to 86400.'],
    [["--workers", "none"], 'Cannot use --workers: "none" is not an integer from 1 to 256.'],
    [["--export", "edn"], 'Cannot use --export: expected porcupine, got "edn".'],
    [
      ["--history", "h"],
      "--history requires a format: add --export porcupine.",
    ],
    [
      ["--export", "porcupine"],
      "Exporting several runs requires a directory: pass one with --history.",
    ],
    [
      ["--export", "porcupine", "--seeds", "1", "--minutes", "1"],
      "Exporting several runs requires a directory: pass one with --history.",
    ],
    [
      ["--export", "porcupine", "--seeds", "1", "--json"],
      "Cannot write a history and --json to the same output: specify a file with --history.",
    ],
  ] as const
) {
  Deno.test(`simulate ${flags.join(" ")} is a usage error`, async () => {
    const output = new CapturedOutput();
    assertEquals(await main(["simulate", ...flags], output), 2);
    assertEquals(output.errors, [`error: ${message}`]);
    assertEquals(output.lines.length, flags.some((flag) => flag === "--json") ? 1 : 0);
  });
}

Deno.test("simulate --help shows examples", async () => {
  const output = new CapturedOutput();
  assertEquals(await main(["simulate", "--help"], output), 0);
  assertStringIncludes(output.lines.join("\n"), "deno task simulate --seeds 1..1000");
});

releaseTest("passing runs exit with 0 and print their counters", async () => {
  const { code, text } = await run({ ...QUICK, seeds: "1..2,7", profile: "chaos", workers: "2" });
  assertEquals(code, 0, text);
  assertMatch(text, /^runs +3: seeds 1\.\.2,7, profile chaos, 2 at a time$/m);
  assertMatch(text, /^simulated +0\.\d\d hours in [\d.]+ s: [\d,]+ times real time$/m);
  assertMatch(text, /^faults +loss: [1-9]/m);
  assertMatch(text, /^ +crashes: \d/m);
  assertMatch(text, /^elections +[1-9]/m);
  assertMatch(text, /^requests +[1-9][\d,]* answered, [\d,]+ rejected, [\d,]+ unknown$/m);
  assertMatch(text, /^failures +none$/m);
  assertMatch(text, /^Append +[1-9].* +\d/m);
  assertMatch(text, /^ReadIndex +\d+ +\d+ +- +\d/m);
  assertMatch(text, /^Not seen: .* at a .*\.$/m);
  assertMatch(text, /^Rare pairs not seen: .*InstallSnapshot at a .*\.$/m);
  assertMatch(text, /^This is not a failure: full coverage/m);
});

landingTest(
  "missing coverage is a failure only from a hundred default-size runs",
  async () => {
    const overrides = { subject: new URL("./blind_subject.ts", import.meta.url).href };
    const enough = await run({}, overrides);
    assertEquals(enough.code, 1);
    assertMatch(enough.text, /^Not seen: Append at a follower, preCandidate, candidate, leader; AppendResponse at a /m);
    assertMatch(
      enough.text,
      /^A batch of this size must cover these pairs, so something prevents them from occurring\.$/m,
    );
    assertEquals(JSON.parse((await run({ json: true }, overrides)).text).good, false);
    for (const flags of [{ seeds: "1..99" }, { profile: "calm" }, { seconds: "30" }, { nodes: "3" }]) {
      const { code, text } = await run(flags, overrides);
      assertEquals(code, 0, text);
      assertMatch(text, /^This is not a failure/m);
    }
  },
);

test("an unreachable (message, role) pair fails even a single run", async () => {
  const overrides = { subject: new URL("./impossible_subject.ts", import.meta.url).href };
  const { code, text } = await run({ seeds: "1" }, overrides);
  assertEquals(code, 1);
  assertMatch(text, /^Seen, but listed as unreachable: CheckQuorum at a leader\. This is a bug/m);
  assertMatch(text, /^CheckQuorum +- +- +- +3$/m);
  const lines = await run({ seeds: "1", export: "porcupine" }, overrides);
  assertEquals(lines.code, 1);
  assertMatch(lines.errors, /^Seen, but listed as unreachable: CheckQuorum at a leader\./m);
  const { good, unexpected } = JSON.parse((await run({ seeds: "1", json: true }, overrides)).text);
  assertEquals([good, unexpected], [false, ["CheckQuorum leader"]]);
});

releaseTest(
  "a failure that is not reproducible is reported without a repeat command or schedule",
  () =>
    inFolder(async (folder) => {
      const overrides = { subject: new URL("./random_subject.ts", import.meta.url).href };
      const flags = { ...QUICK, profile: "calm", seeds: "1", shrink: true, record: folder };
      const { code, text } = await run(flags, overrides);
      assertEquals(code, 1);
      assertMatch(text, /^ +The run is not reproducible: /m);
      assertEquals([text.includes("To repeat it"), text.includes("The smallest failing schedule")], [false, false]);
    }),
);

releaseTest("the result does not depend on the number of workers", async () => {
  const [one, two] = await Promise.all(["1", "2"].map(async (workers) => {
    const { text } = await run({ ...QUICK, seeds: "1..6", workers, json: true }, PLANTED);
    const { tally, failures } = JSON.parse(text);
    return {
      tally,
      failures: failures.map(({ seed, hash, failure }: Record<string, unknown>) => [seed, hash, failure]),
    };
  }));
  assertEquals(one, two);
  assertEquals(one.tally.runs, 6);
});

releaseTest(
  "a failure reports its seed, repeat command, recording and shrunk schedule",
  () =>
    inFolder(async (folder) => {
      const flags = { ...QUICK, seeds: "1,2", shrink: true, record: `${folder}/failures` };
      const { code, text } = await run(flags, PLANTED);
      assertEquals(code, 1);
      assertMatch(text, /^failures +\d of 2 runs$/m);
      const [, seed, words] =
        /^Seed (\d+): At .* was violated: .*\n +To repeat it: deno task simulate (.*)$/m.exec(text) ?? [];
      assertEquals(words, `--seeds ${seed} --profile crash --nodes 3 --clients 4 --seconds 3`);
      assertMatch(text, /^ +The smallest failing schedule found in \d+ runs:$/m);
      const output = new CapturedOutput();
      assertEquals(
        await main(["replay", "--unfinished", `${folder}/failures/seed-${seed}`], output),
        0,
        output.errors.join("\n"),
      );
      const replayed = output.lines.join("\n");
      assertMatch(replayed, /seed-\d+\/node-1: node 1, .* steps, as recorded/);
      assertMatch(replayed, /seed-\d+\/node-3: node 3, .* steps, as recorded/);
    }),
);

releaseTest("the repeat command reproduces the same check, time and hash", async () => {
  const all = JSON.parse((await run({ ...QUICK, seeds: "1..8", json: true }, PLANTED)).text);
  const [first] = all.failures;
  const { code, text } = await run({ ...QUICK, seeds: String(first.seed), json: true }, PLANTED);
  assertEquals(code, 1);
  const [again] = JSON.parse(text).failures;
  assertEquals([again.hash, again.failure], [first.hash, first.failure]);
});

releaseTest("recording does not change a run", () =>
  inFolder(async (folder) => {
    const { run } = await loadSubject(null);
    const plan = makePlan(5, { faults: PROFILES.chaos, seconds: 10 });
    const recording = new RunRecording();
    const recorded = await run(plan, recording);
    assertEquals(recorded.outcome.hash, (await run(plan)).outcome.hash);
    await recording.copyTo(folder);
    const output = new CapturedOutput();
    assertEquals(await main(["replay", "--json", "--unfinished", folder], output), 0);
    const { total, differences } = JSON.parse(output.lines[0]);
    assertEquals([differences, total.steps], [0, recorded.outcome.tally.steps]);
  }));

releaseTest("--minutes runs consecutive seeds until the time is up", async () => {
  let now = 0;
  const clock = { now: () => now += 100, after: () => () => {}, soon: () => {} };
  const { text } = await run({ ...QUICK, seeds: "5,6", seconds: "1", minutes: "0.02", json: true }, { clock });
  const { seeds, tally } = JSON.parse(text);
  assertMatch(seeds, /^5\.\.\d+$/);
  assert(tally.runs > 2 && tally.runs < 12, seeds);
});

releaseTest("--export porcupine prints the history instead of the table", async () => {
  const { code, text } = await run({ ...QUICK, seeds: "1", seconds: "8", export: "porcupine" });
  assertEquals(code, 0);
  const history = right(decodeHistory(text));
  assertGreater(history.length, 20);
  assertEquals(history.filter(({ op }) => op === "incr"), []);
});

releaseTest("--history names the file for one run, and the directory for several", () =>
  inFolder(async (folder) => {
    const flags = { ...QUICK, export: "porcupine" };
    assertEquals((await run({ ...flags, seeds: "1", history: `${folder}/one.jsonl` })).code, 0);
    assertEquals((await run({ ...flags, seeds: "1,2", history: `${folder}/some` })).code, 0);
    const one = await Deno.readTextFile(`${folder}/one.jsonl`);
    assertEquals(await Deno.readTextFile(`${folder}/some/seed-1.jsonl`), one);
    assertNotEquals(await Deno.readTextFile(`${folder}/some/seed-2.jsonl`), "");
  }));

releaseTest("an unwritable directory is a usage error", () =>
  inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/file`, "");
    const flags = { ...QUICK, seeds: "1", seconds: "1", export: "porcupine", history: `${folder}/file/h` };
    const { code, errors } = await run(flags);
    assertEquals(code, 2);
    assertMatch(errors, /^error: Cannot write: .* Choose another path\.$/);
  }));

test("a module without a subject export is an error", async () => {
  const subject = new URL("../../../support/permissions.ts", import.meta.url).href;
  let message = "";
  await run({ ...QUICK, seeds: "1" }, { subject }).catch((error) => message = String(error));
  assertMatch(message, /Cannot run seed 1: Error: Cannot simulate .*permissions\.ts: it exports no subject/);
});

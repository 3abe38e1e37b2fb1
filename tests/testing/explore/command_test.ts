import { assert, assertEquals, assertGreater, assertMatch } from "@std/assert";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { exploreCommand } from "../../../effects/cli/testing/testing_commands.ts";
import { Command } from "commander";
import { landingTest } from "../../support/tiers.ts";
// The command loads this module lazily, which would need read access under --no-check.
import "../../../effects/cli/testing/explore.ts";

async function run(...args: readonly string[]): Promise<{ readonly code: number; readonly output: CapturedOutput }> {
  const output = new CapturedOutput();
  let code = -1;
  const program = new Command().exitOverride().configureOutput({
    writeOut: (text) => output.out(text),
    writeErr: (text) => output.err(text),
    getOutHasColors: () => false,
    getErrHasColors: () => false,
  });
  exploreCommand.addTo(program, output, (result) => code = result);
  await program.parseAsync(["explore", ...args], { from: "user" });
  return { code, output };
}

/** The text of the table row called `name`. */
function lineOf({ lines }: CapturedOutput, name: string): string {
  return lines.find((line) => line.startsWith(name))?.slice(12).trim() ?? "";
}

landingTest("explore prints a table and exits with 0", async () => {
  const { code, output } = await run("--terms", "1", "--proposals", "1", "--in-flight", "1");
  assertEquals([code, output.errors], [0, []]);
  const names = output.lines.map((line) => line.slice(0, 12).trim()).filter((name) => name !== "");
  assertEquals(names, [
    ...[
      "states",
      "transitions",
      "machines",
      "symmetries",
      "depth",
      "speed",
      "memory",
      "collision",
      "invariants",
      "goals",
    ],
  ]);
  assert(output.lines[0].endsWith("(complete)"), output.lines[0]);
});

landingTest("explore --preset checks the number of states", async () => {
  const { code, output } = await run("--preset", "small");
  assertEquals([code, lineOf(output, "recorded")], [0, "14,835 states for the preset small"]);
});

landingTest("explore skips the state count check when options override the preset", async () => {
  const changed: readonly (readonly [args: readonly string[], names: string])[] = [
    [["--terms", "1"], "--terms"],
    [["--nodes", "2", "--in-flight", "1"], "--nodes, --in-flight"],
    [["--no-symmetry"], "--no-symmetry"],
    [["--max-states", "10"], "--max-states"],
  ];
  for (const [args, names] of changed) {
    const { code, output } = await run("--preset", "small", ...args);
    const sentence = `not compared: ${names} changes the preset small`;
    assertEquals([code, lineOf(output, "recorded")], [0, sentence]);
  }
  const { output } = await run("--preset", "small", "--terms", "1", "--json");
  assertEquals(JSON.parse(output.lines[0]).preset, { name: "small", states: 14_835, changedBy: ["--terms"] });
});

Deno.test("explore --json writes one object", async () => {
  const { code, output } = await run("--terms", "1", "--proposals", "0", "--json");
  assertEquals([code, output.lines.length], [0, 1]);
  const { good, why, states, exhausted, bounds, counterexample } = JSON.parse(output.lines[0]);
  assertEquals([good, why, exhausted, bounds.terms, counterexample], [true, null, true, 1, null]);
  assertGreater(states, 100);
});

Deno.test("explore --max-states stops early without failing", async () => {
  const { code, output } = await run("--proposals", "2", "--max-states", "100");
  assertEquals([code, lineOf(output, "states")], [0, "100 (incomplete)"]);
  assertMatch(lineOf(output, "invariants"), /hold in the visited states$/);
  assertMatch(lineOf(output, "proven"), /^nothing: the search stopped early/);
  assertMatch(output.lines.join("\n"), /: not so far$/m);
});

Deno.test("explore rejects invalid options with exit code 2", async () => {
  const bad: readonly (readonly [args: readonly string[], sentence: string])[] = [
    [["--preset", "none"], '--preset: "none"'],
    [["--crashes", "many"], '--crashes: "many"'],
    [["--in-flight", "0"], "`inFlight` must be at least 1"],
    [["--nodes", "0"], "from 1 to 9"],
    [["--max-states", "-1"], "--max-states"],
    [["--max-states", "1.5"], "--max-states"],
  ];
  for (const [args, sentence] of bad) {
    const { code, output } = await run(...args);
    assertEquals([code, output.lines], [2, []]);
    assert(output.errors[0].startsWith("error: ") && output.errors[0].includes(sentence), output.errors[0]);
  }
});

Deno.test("explore fails if a goal is never reached", async () => {
  const output = new CapturedOutput();
  assertEquals(await exploreCommand.run({ terms: "1", proposals: "1", timeouts: "0" }, output), 1);
  assertMatch(output.lines.at(-1) ?? "", /^Goals not reached: a leader is elected in term 1/);
});

landingTest("explore --recovery reports the number of host combinations checked", async () => {
  const { code, output } = await run("--terms", "1", "--proposals", "0", "--recovery", "--no-symmetry");
  assertEquals(code, 0);
  assert(
    output.lines.some((line) => /^recoveries +\d+ combinations of host states checked$/.test(line)),
    output.lines.join("\n"),
  );
});

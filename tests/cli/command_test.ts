/** Help, parsing and validation that are derived from a command definition. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { Command as Program, CommanderError } from "commander";
import * as TE from "fp-ts/lib/TaskEither.js";
import { command } from "../../effects/cli/command.ts";
import type { ExitCode } from "../../effects/cli/exit_code.ts";
import {
  argument,
  argumentList,
  flag,
  json,
  negatedFlag,
  optional,
  repeated,
  required,
  withDefault,
} from "../../effects/cli/parameter.ts";
import { listOf, milliseconds, oneOf, positive, text } from "../../effects/cli/option_parsers.ts";
import { CapturedOutput } from "./captured_output.ts";

/** Prints its parsed parameters. */
const echo = command({
  name: "echo",
  summary: "say it again",
  description: "Says what it was given.",
  examples: ["raftfold echo a --id 1"],
  parameters: {
    first: argument("<first>", "the first word", text),
    others: argumentList("[others...]", "more words"),
    id: required("<n>", "who says it", positive),
    electionMs: withDefault("<ms>", "a duration", milliseconds, "1000"),
    store: optional("<kind>", "sqlite or memory", oneOf(["sqlite", "memory"])),
    at: repeated("<steps>", "some steps", listOf(positive)),
    leaseReads: flag("a switch"),
    view: negatedFlag("no view"),
    json,
  },
  load: () =>
    Promise.resolve((given, output) => {
      output.out(JSON.stringify(given));
      return TE.right<never, ExitCode>(0);
    }),
});

/** Runs `echo` through commander. */
async function run(...words: string[]): Promise<readonly [code: ExitCode | null, output: CapturedOutput]> {
  const output = new CapturedOutput();
  let code: ExitCode | null = null;
  const program = new Program().exitOverride().configureOutput({ writeOut: output.out, writeErr: output.err });
  echo.addTo(program, output, (ended) => void (code = ended));
  try {
    await program.parseAsync(["echo", ...words], { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
  }
  return [code, output];
}

const USUAL = { others: [], id: 1, electionMs: 1_000, at: [], leaseReads: false, view: true, json: false };

Deno.test("omitted parameters get their defaults", async () => {
  const [code, { lines }] = await run("a", "--id", "1");
  assertEquals([code, JSON.parse(lines[0])], [0, { first: "a", ...USUAL }]);
});

Deno.test("every kind of parameter is parsed", async () => {
  const words = "a b c --id 7 --election-ms 50 --store memory --at 1,2 --at 3 --lease-reads --no-view --json";
  const [, { lines }] = await run(...words.split(" "));
  assertEquals(JSON.parse(lines[0]), {
    first: "a",
    others: ["b", "c"],
    id: 7,
    electionMs: 50,
    store: "memory",
    at: [[1, 2], [3]],
    leaseReads: true,
    view: false,
    json: true,
  });
});

Deno.test("an invalid value names its option and the handler does not run", async () => {
  const wrong: Record<string, string> = {
    "--id x": 'Cannot use --id: "x" is not an integer above 0.',
    "--id 1 --election-ms 86400001": 'Cannot use --election-ms: "86400001" is longer than the maximum of one day.',
    "--id 1 --store redis": 'Cannot use --store: "redis" is not one of sqlite, memory.',
    "--id 1 --at 1,b": 'Cannot use --at: "b" is not an integer above 0.',
  };
  for (const [words, why] of Object.entries(wrong)) {
    const [code, { errors, lines }] = await run("a", ...words.split(" "));
    assertEquals([code, errors, lines], [2, [`error: ${why}`], []]);
  }
  const [, { lines }] = await run("a", "--id", "x", "--json");
  assertEquals(JSON.parse(lines[0]), { error: { kind: "BadInput", message: wrong["--id x"] } });
});

Deno.test("help lists the parameters and examples", async () => {
  const [code, { lines }] = await run("--help");
  const help = lines.join("\n").replace(/ +/g, " ");
  assertEquals(code, null);
  for (
    const line of [
      "Usage: program echo [options] <first> [others...]",
      "--id <n> who says it",
      '--election-ms <ms> a duration (default: "1000")',
      "--lease-reads a switch",
      "--no-view no view",
      "Example:\n raftfold echo a --id 1",
    ]
  ) assertStringIncludes(help, line);
});

Deno.test("run() executes a command without commander", async () => {
  const output = new CapturedOutput();
  assertEquals(await echo.run({ first: "a", id: "1" }, output), 0);
  assertEquals(JSON.parse(output.lines[0]), { first: "a", ...USUAL });
  assertEquals(await echo.run({ first: "a" }, output), 2);
});

// Compares the output that the README and the reference pages show with the real one. `jsr_test.ts` does that for the
// numbered pages.
import { assert, assertEquals, assertGreater, assertLessOrEqual } from "@std/assert";
import { symlinkSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { tempDirectory } from "../support/directory.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { runDeno } from "../support/process.ts";
import { landingTest } from "../support/tiers.ts";
import { commandsIn, readLessons, type ShownCommand } from "./lessons.ts";
import { ARCHIVE_GUIDE, readExamples, readPages, ROOT, SQLITE_GUIDE } from "./manual.ts";
import { showsOutput } from "./terminal.ts";

const test = testsThatNeed("read");

/** A comment after a `console.log` at the top level of a program shows what that call prints. */
const SHOWN_IN_COMMENT = /^console\.log\(.*\); \/\/ (.*)$/gm;

/** How a page starts the `raftfold` command, in the clone or in a project. */
const RAFTFOLD = /^deno (?:task|run -R @raftfold\/raftfold\/cli) /;

/** The start of each `text` block, and the test that compares it, or why it is no output. */
const TEXT_BLOCKS: Readonly<Record<string, string>> = {
  "id: 17": "tests/kv/http/watch_test.ts",
  "The machine fails at": "tests/examples/service_release_test.ts",
  "Seed 1: ": "tests/examples/counter_test.ts",
  '{"nodes":': "input",
  '{"from":': "input",
  "raftfold: voters": "input",
  "* * * * * ": "input",
  "┌─": "a diagram",
};

const readManual = () => readPages().filter(({ path }) => !path.startsWith("docs/maintainers/"));
const shownIn = (code: string): string[] => Array.from(code.matchAll(SHOWN_IN_COMMENT), ([, shown]) => shown);

/** Runs Deno as in a project that has linked the clone, and returns what it prints. */
async function run(cwd: string, command: "run" | "test", ...args: readonly string[]): Promise<string> {
  const config = fileURLToPath(new URL("deno.json", ROOT));
  const { code, stderr, stdout } = await runDeno([command, "-A", "--no-check", "--config", config, ...args], { cwd });
  assertEquals(code, /^Verdict: failed/m.test(stdout) ? 1 : 0, stdout + stderr);
  return stdout;
}

async function checkProgram(
  cwd: string,
  { code, kind, place }: ReturnType<typeof readExamples>[number],
): Promise<void> {
  const standIn = new URL("tests/std/assert/mod.ts", ROOT);
  Deno.writeTextFileSync(`${cwd}/main.ts`, code.replace('"@std/assert"', `"${standIn}"`));
  const printed = await run(cwd, kind === "test" ? "test" : "run", "main.ts");
  assert(showsOutput(shownIn(code), printed), `${place} prints:\n${printed}`);
}

async function checkCommand(cwd: string, { command, shown }: ShownCommand): Promise<void> {
  assert(RAFTFOLD.test(command), `this test cannot run: ${command}`);
  const printed = await run(cwd, "run", "@raftfold/raftfold/cli", ...command.replace(RAFTFOLD, "").split(" "));
  assert(showsOutput(shown, printed), `${command} prints:\n${printed}`);
}

landingTest("the README's programs and commands, in their order, print what it shows", async () => {
  const cwd = tempDirectory();
  const programs = readExamples().filter(({ place }) => place.startsWith("README.md"));
  const commands = commandsIn(Deno.readTextFileSync(new URL("README.md", ROOT)).replaceAll("\r", ""));
  assertGreater(programs.length * commands.length, 0);
  for (const program of programs) await checkProgram(cwd, program);
  for (const command of commands) await checkCommand(cwd, command);
});

landingTest("the other programs print what their comments show", async () => {
  const programs = readExamples().filter(({ code, place }) => !place.startsWith("README") && shownIn(code).length > 0);
  assertGreater(programs.length, 0);
  for (const program of programs) await checkProgram(tempDirectory(), program);
});

landingTest("the commands of the reference pages print what they show", async () => {
  const cwd = tempDirectory();
  for (const name of ["docs", "tests"]) symlinkSync(new URL(name, ROOT), `${cwd}/${name}`, "junction");
  const checkedElsewhere = [
    "README.md",
    ARCHIVE_GUIDE,
    SQLITE_GUIDE,
    ...readLessons().map(({ name }) => `docs/guides/${name}`),
  ];
  const commands = readManual().filter(({ path }) => !checkedElsewhere.includes(path))
    .flatMap(({ text }) => commandsIn(text.replaceAll("\r", "")));
  assertGreater(commands.length, 0);
  for (const command of commands) await checkCommand(cwd, command);
});

test("no page shows output where no test looks for it", () => {
  const programs = readExamples();
  for (const { path, text } of readManual()) {
    const compared = programs.filter(({ place }) => place.startsWith(`${path}:`)).flatMap(({ code }) => shownIn(code));
    assertEquals(shownIn(text), compared, `${path} has such a comment in a fragment or on a numbered page`);
    for (const [, start] of text.matchAll(/^```text\s+(.*)/gm)) {
      assert(
        Object.keys(TEXT_BLOCKS).some((known) => start.startsWith(known)),
        `${path} has the unlisted block ${start}`,
      );
    }
  }
});

test("the README has at most 165 lines", () => {
  assertLessOrEqual(Deno.readTextFileSync(new URL("README.md", ROOT)).trimEnd().split("\n").length, 165);
});

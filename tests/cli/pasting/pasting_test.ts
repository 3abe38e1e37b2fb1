/** Every command in the manual, the entry points' doc comments and `--help` can be pasted into zsh and bash. */
import { assertEquals, assertGreater, assertNotEquals } from "@std/assert";
import { dirname } from "node:path";
import { isInstalled } from "../../kv/redis/real_clients.ts";
import { tempDirectory } from "../../support/directory.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { runProcess } from "../../support/process.ts";
import { landingTest, RELEASE, runsReleaseTests, testsIf } from "../../support/tiers.ts";
import { type Command, readBlocks, readDocumentedCommands, readHelpExamples } from "./commands.ts";
import { FILE_PATTERNS, hazardsOf } from "./hazards.ts";

/** At least one of the two shells does not run these as a script of bash would. */
const DIFFERENT = [
  "deno task test # the tests",
  "curl http://localhost/watch?after=0",
  "redis-cli KEYS user:*",
  "raftfold doctor [--token-file F]",
  'curl -d "hello!world"',
  "redis-cli SET a =b",
  'flags="-R -W"; deno run $flags',
  'host=a; curl "$host:http"',
  'size="$(curl localhost/size?key=a)"',
  "status=1; curl localhost",
];

/** These are wrong in a script too. */
const INVALID = [
  "raftfold replay <file>",
  "curl -d {a:1,b:2}",
  "redis-cli EVAL f(1) 0",
  "curl -d 'a",
  "deno test || exit 1",
];

const CORRECT = [
  "curl 'http://localhost/watch?after=0#end' -d '{\"a\":[1,2]}!'",
  'curl -H "Authorization: Bearer $TOKEN" -d "it\'s #1?"',
  'size="$(cut -d " " -f 1 file)"; [ "$size" = 1 ] && echo \\*',
  "raftfold serve --cluster 1=a:7001,2=b:7001 \\\n  --data data > node.log 2>&1",
];

Deno.test("the check of pasted commands finds each hazard, unless it is quoted", () => {
  for (const command of [...DIFFERENT, ...INVALID]) assertEquals(hazardsOf(command).length, 1, command);
  for (const command of CORRECT) assertEquals(hazardsOf(command), [], command);
});

testsThatNeed("read")("every code block names a known language, so that no command is overlooked", () => {
  const known = /^(?:sh|console|text|ts|ts ignore|js|json|yaml|go|python|diff|sql)$/;
  assertEquals(readBlocks().filter(({ language }) => !known.test(language)).map(({ place }) => place), []);
});

function assertNoHazards(commands: readonly Command[]): void {
  assertGreater(commands.length, 50);
  const problems = commands.flatMap(({ isInline, place, text }) =>
    [...hazardsOf(text), ...!isInline && text.includes("…") ? ["an ellipsis becomes an argument"] : []]
      .map((why) => `${place}: ${why}`)
  );
  assertEquals(problems, []);
}

testsThatNeed("read")("every documented command can be pasted into zsh and bash", () => {
  assertNoHazards(readDocumentedCommands());
});

landingTest("every example of --help can be pasted into zsh and bash", async () => {
  assertNoHazards(await readHelpExamples());
});

/** No program runs, because `PATH` is empty. A stand-in prints its arguments instead, and answers with 1. */
const STAND_INS = `PATH=/nonexistent PS1= PS2= HISTFILE=
exec 3>&1
stand_in() { printf '%s\\n' "$(printf '<%s>' "$@")" >&3; echo 1; }
command_not_found_handle() { stand_in "$@"; }
command_not_found_handler() { stand_in "$@"; }
cd() { stand_in cd "$@"; }
kill() { stand_in kill "$@"; }
`;

/** A directory with the files that the commands read or match. */
function prepareDirectory(): string {
  const cwd = `${tempDirectory()}/a/b/c`;
  for (const file of [...Object.values(FILE_PATTERNS), "monday.backup", "secrets/token"]) {
    Deno.mkdirSync(dirname(`${cwd}/${file}`), { recursive: true });
    Deno.writeTextFileSync(`${cwd}/${file}`, "");
  }
  return cwd;
}

/** What goes wrong when the command is typed into each interactive shell, compared with a script of bash. */
async function problemsInShells(command: string, cwd: string): Promise<string[]> {
  // An interactive shell would take over the terminal of the test, unless it is detached.
  const options = { cwd, detached: true, input: `${STAND_INS}${command}\n` };
  const script = await runProcess("bash", ["--norc", "-s"], options);
  const problems = script.stderr === "" ? [] : [script.stderr];
  // Jobs in the background and the stages of a pipeline run in any order.
  const callsIn = (output: string) => / [&|](\s|$)/.test(command) ? output.split("\n").sort().join("\n") : output;
  for (const [shell, noStartupFiles] of [["bash", "--norc"], ["zsh", "-f"]]) {
    const { stdout } = await runProcess(shell, [noStartupFiles, "-i", "-s"], options);
    if (callsIn(stdout) !== callsIn(script.stdout)) {
      problems.push(`${shell} runs ${stdout} instead of ${script.stdout}`);
    }
  }
  return problems;
}

const testWithZsh = testsIf(runsReleaseTests && await isInstalled("zsh"), RELEASE);

testWithZsh("interactive zsh and bash pass the same arguments for every documented command", async () => {
  const cwd = prepareDirectory();
  for (const command of DIFFERENT) assertNotEquals(await problemsInShells(command, cwd), [], command);
  for (const command of CORRECT) assertEquals(await problemsInShells(command, cwd), [], command);
  const problems: string[] = [];
  const commands = [...readDocumentedCommands(), ...await readHelpExamples()];
  for (const [text, place] of new Map(commands.map(({ place, text }) => [text, place]))) {
    problems.push(...(await problemsInShells(text, cwd)).map((problem) => `${place}: ${problem}`));
  }
  assertEquals(problems, []);
});

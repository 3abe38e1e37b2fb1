// The last line of `deno task test`, which counts the tests that its report omits.
//
// Each suite has its own isolate, so it appends its counts to a file that `tests/deps/run_tests.ts` adds up.
import { omittedTests, tierOfFile } from "./selection.ts";

/** Names a directory. Its file has the launcher's process id, so the test runs that tests start are not counted. */
const COUNTS_VARIABLE = "RAFTFOLD_COUNTS";

const COMMANDS = { landing: "deno task ci", release: "deno task ci --all" } as const;

/** Writes a line with the tier of each test that this isolate has omitted. */
export function saveOmittedTests(): void {
  const directory = Deno.env.get(COUNTS_VARIABLE);
  if (!directory || Deno.permissions.querySync({ name: "write" }).state !== "granted") return;
  const lines = omittedTests.map((tier) => `${tier}\n`);
  Deno.writeTextFileSync(`${directory}/${Deno.ppid}`, lines.join(""), { append: true });
}

/** The suites do not load the files of later tiers, so those are counted as files. */
export function describeLaterTiers(omitted: readonly string[], testFiles: readonly string[]): string {
  const parts = Object.entries(COMMANDS).map(([tier, command]) => {
    const count = (tiers: readonly string[]): number => tiers.filter((one) => one === tier).length;
    return `${count(omitted)} tests and ${count(testFiles.map(tierOfFile))} files of the ${tier} tier (\`${command}\`)`;
  });
  return `Not run here: ${parts.join(", and ")}.`;
}

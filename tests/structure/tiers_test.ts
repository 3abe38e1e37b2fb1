// Each test runs from its tier on, however it is marked.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import { tempDirectory } from "../support/directory.ts";
import { type ProcessResult, runDeno } from "../support/process.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import type { ListedTest } from "./list_tests.ts";
import { secondsByFile } from "./slowest_files.ts";

const ROOT = new URL("../../", import.meta.url);

const MIXED = `
  import { describe, it } from "${ROOT}tests/support/bdd.ts";
  import { LANDING, landingTest, RELEASE, releaseTest, tieredTest } from "${ROOT}tests/support/tiers.ts";
  const ran = (name) => () => console.log("ran " + name);
  Deno.test("a", ran("quick test"));
  landingTest("b", ran("landing test"));
  releaseTest("c", ran("release test"));
  tieredTest("d", { ...RELEASE, ignore: false }, ran("release options"));
  describe("e", () => {
    it("f", LANDING, ran("landing step"));
    it("g", ran("quick step"));
  });
  describe("h", LANDING, () => {
    it("i", ran("landing suite"));
    it("j", RELEASE, ran("release step"));
  });`;

/** Runs `code` as a test file. */
async function runTests(code: string, env: Readonly<Record<string, string>> = {}): Promise<ProcessResult> {
  const file = `${tempDirectory()}/sample_test.ts`;
  Deno.writeTextFileSync(file, code);
  return await runDeno(["test", "-A", "--no-check", file], { cwd: ROOT, env });
}

landingTest("a run has the tests up to its last tier, and no others", async () => {
  const run = async (tiers: string, depth = ""): Promise<string[]> =>
    (await runTests(MIXED, { RAFTFOLD_TIERS: tiers, RAFTFOLD_LONG: depth })).stdout.match(/(?<=^ran ).*/gm) ?? [];
  const all = await run("", "few");
  assertEquals(all.length, 8);
  assertEquals(await run("landing", "few"), all.filter((name) => !name.startsWith("release")));
  assertEquals(await run(""), ["quick test", "quick step"]);
});

landingTest("the stand-ins and the helpers replace no global of Deno", async () => {
  const modules = ["std/assert/mod", "std/testing/bdd", "std/testing/mock", "support/bdd", "support/process"];
  const { code, stdout } = await runTests(`
    const globals = () => [...Object.values(Deno), Deno.Command.prototype.spawn];
    const before = globals();
    for (const name of ${JSON.stringify(modules)}) await import("${ROOT}tests/" + name + ".ts");
    Deno.test("same", () => {
      if (!globals().every((value, i) => value === before[i] || typeof value !== "function")) throw new Error();
    });`);
  assertEquals(code, 0, stdout);
});

landingTest("a test that hangs fails, and leaves no process behind", async () => {
  const { code, stdout } = await runTests(`
    import { spawnProcess } from "${ROOT}tests/support/process.ts";
    import { tieredTest } from "${ROOT}tests/support/tiers.ts";
    tieredTest("hangs", { timeout: 200 }, async () => {
      const child = spawnProcess(Deno.execPath(), ["eval", "setTimeout(() => {}, 600_000)"]);
      await child.status;
    });`);
  // The child shares the output of that run, which therefore ends only with it.
  assertEquals(code, 1);
  assertMatch(stdout, /has not ended within 0\.2 s/);
});

landingTest("the task omits the later tiers from its report, and counts them in its last line", async () => {
  const directory = `${tempDirectory()}/suites`;
  Deno.mkdirSync(directory);
  Deno.writeTextFileSync(`${directory}/mixed.ts`, MIXED);
  const env = { RAFTFOLD_TIERS: "", RAFTFOLD_LONG: "", RAFTFOLD_STD: "stand-ins", NO_COLOR: "1" };
  const args = ["run", "-A", "tests/deps/run_tests.ts", "-A", "--no-check", `${directory}/mixed.ts`];
  const { stderr, stdout } = await runDeno(args, { cwd: ROOT, env });
  assertMatch(stdout, /2 passed \(1 step\) \| 0 failed \(/);
  assertMatch(stderr, /Not run here: 3 tests and \d+ files of the landing tier .* 2 tests .*ci --all`\)\.\n$/);
});

/** The tests that would run with these variables. */
async function listTests(tiers: string, depth: string): Promise<readonly ListedTest[]> {
  const env = { RAFTFOLD_TIERS: tiers, RAFTFOLD_LONG: depth, RAFTFOLD_AREAS: "" };
  const { code, stderr, stdout } = await runDeno(["run", "-A", "tests/structure/list_tests.ts"], { cwd: ROOT, env });
  assertEquals(code, 0, stderr);
  return JSON.parse(stdout.trimEnd().split("\n").at(-1)!);
}

// That happens if a tier's options go to `Deno.test` with an `ignore` of their own.
releaseTest("no test runs before its tier", async () => {
  const listed = await listTests("landing", "few");
  assertGreater(listed.length, 4_000);
  assertEquals(listed.filter(({ tier }) => tier === "release"), []);
  assertEquals((await listTests("quick", "")).filter(({ tier = "quick" }) => tier !== "quick"), []);
});

Deno.test("the list of the slowest files counts the time of a step once", () => {
  const report = [["a", "one", 1], ["b", "two", 2], ["b &gt; step", "bdd", 2], ["c &gt; 0", "one", 3]]
    .map(([name, file, time]) => `<testcase name="${name}" classname="./${file}.ts" time="${time}" line="1">`);
  assertEquals(secondsByFile(report.join("\n")), [["one.ts", 4], ["two.ts", 2]]);
});

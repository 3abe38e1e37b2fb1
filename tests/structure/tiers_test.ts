// Each test runs in exactly one tier, however it is marked.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import { pathToFileURL } from "node:url";
import { tempDirectory } from "../support/directory.ts";
import { runDeno } from "../support/process.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { secondsByFile } from "./slowest_files.ts";

const ROOT = new URL("../../", import.meta.url);

const IMPORTS = `
  import "${ROOT}tests/support/guard.ts";
  import { describe, it } from "${ROOT}tests/std/testing/bdd.ts";
  import { importTests, LANDING, landingTest, RELEASE, releaseTest } from "${ROOT}tests/support/tiers.ts";
  const ran = (name) => () => console.log("ran " + name);`;

const FILES = {
  "mixed_test.ts": `
    Deno.test("a", ran("quick test"));
    landingTest("b", ran("landing test"));
    releaseTest("c", ran("release test"));
    Deno.test("d", { ...RELEASE, ignore: false }, ran("release options"));
    describe("e", () => {
      it("f", LANDING, ran("landing step"));
      it("g", ran("quick step"));
    });
    describe("h", LANDING, () => {
      it("i", ran("landing suite"));
      it("j", RELEASE, ran("release step"));
    });`,
  "named_landing_test.ts": `
    Deno.test("k", ran("landing file"));
    describe("l", () => it("m", ran("landing file's step")));
    releaseTest("n", ran("release test of a landing file"));`,
  "named_release_test.ts": `landingTest("o", ran("release file"));`,
};

landingTest("a run of one tier runs the tests of that tier, and no others", async () => {
  const directory = tempDirectory();
  const write = (name: string, code: string) => Deno.writeTextFileSync(`${directory}/${name}`, IMPORTS + code);
  for (const [name, code] of Object.entries(FILES)) write(name, code);
  const urls = Object.keys(FILES).map((name) => pathToFileURL(`${directory}/${name}`));
  write("batch_test.ts", `await importTests(${JSON.stringify(urls)});`);
  const run = async (file: string, tiers: string, depth = ""): Promise<string[]> => {
    const env = { RAFTFOLD_TIERS: tiers, RAFTFOLD_LONG: depth };
    const { stdout } = await runDeno(["test", "-A", "--no-check", `${directory}/${file}`], { cwd: ROOT, env });
    return stdout.match(/(?<=^ran ).*/gm) ?? [];
  };

  const all = await run("batch_test.ts", "", "few");
  assertEquals(all.length, 12);
  for (const tier of ["quick", "landing", "release"]) {
    assertEquals(await run("batch_test.ts", tier), all.filter((name) => name.startsWith(tier)));
  }
  assertEquals(await run("mixed_test.ts", ""), ["quick test", "quick step"]);
  assertEquals(await run("named_release_test.ts", "quick,landing"), []);
});

landingTest("the task omits the later tiers from its report, and counts them in its last line", async () => {
  const directory = `${tempDirectory()}/suites`;
  Deno.mkdirSync(directory);
  Deno.writeTextFileSync(`${directory}/mixed.ts`, IMPORTS + FILES["mixed_test.ts"]);
  const env = { RAFTFOLD_TIERS: "", RAFTFOLD_LONG: "", RAFTFOLD_STD: "stand-ins", NO_COLOR: "1" };
  const args = ["run", "-A", "tests/deps/run_tests.ts", "-A", "--no-check", `${directory}/mixed.ts`];
  const { stderr, stdout } = await runDeno(args, { cwd: ROOT, env });
  assertMatch(stdout, /2 passed \(1 step\) \| 0 failed \(/);
  assertMatch(stderr, /Not run here: 3 tests and \d+ files of the landing tier .* 3 tests .*ci --all`\)\.\n$/);
});

/** The tests that would run with these variables. */
async function listTests(tiers: string, depth: string): Promise<readonly string[]> {
  const env = { RAFTFOLD_TIERS: tiers, RAFTFOLD_LONG: depth, RAFTFOLD_AREAS: "" };
  const { code, stderr, stdout } = await runDeno(["run", "-A", "tests/structure/list_tests.ts"], { cwd: ROOT, env });
  assertEquals(code, 0, stderr);
  return JSON.parse(stdout.trimEnd().split("\n").at(-1)!);
}

// For example, a quick test that is ignored unless the run has a later tier would never run.
releaseTest("every test that this machine can run belongs to a tier in which it does run", async () => {
  const all = await listTests("quick,landing,release", "1");
  assertGreater(all.length, 4_000);
  // The two selections of `.ci/run --all`.
  const selected = new Set([...await listTests("quick", "1"), ...await listTests("landing,release", "1")]);
  assertEquals(all.filter((name) => !selected.has(name)), []);
});

Deno.test("the list of the slowest files counts the time of a step once", () => {
  const report = [["a", "one", 1], ["b", "two", 2], ["b &gt; step", "bdd", 2], ["c &gt; 0", "one", 3]]
    .map(([name, file, time]) => `<testcase name="${name}" classname="./${file}.ts" time="${time}" line="1">`);
  assertEquals(secondsByFile(report.join("\n")), [["one.ts", 4], ["two.ts", 2]]);
});

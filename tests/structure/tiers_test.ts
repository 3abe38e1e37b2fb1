// Each test runs in exactly one tier, however it is marked.
import { assertEquals } from "@std/assert";
import { pathToFileURL } from "node:url";
import { tempDirectory } from "../support/directory.ts";
import { runDeno } from "../support/process.ts";
import { landingTest } from "../support/tiers.ts";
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

Deno.test("the list of the slowest files counts the time of a step once", () => {
  const report = [["a", "one", 1], ["b", "two", 2], ["b &gt; step", "bdd", 2], ["c &gt; 0", "one", 3]]
    .map(([name, file, time]) => `<testcase name="${name}" classname="./${file}.ts" time="${time}" line="1">`);
  assertEquals(secondsByFile(report.join("\n")), [["one.ts", 4], ["two.ts", 2]]);
});

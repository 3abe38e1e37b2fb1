/** The `--data`, `--with` and `--json` options of `explain`. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder, ROOT, run } from "./command_line.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

landingTest("explain --data describes commands with a module, and reports invalid modules", async () => {
  await inFolder(async (folder) => {
    const module = async (name: string, text: string): Promise<string> => {
      await Deno.writeTextFile(`${folder}/${name}`, text);
      return `${folder}/${name}`;
    };
    const cut = `${folder}/cut`;
    const good = await module(
      "good.js",
      "export default (data) => data.length === 4 ? `four: ${data.join(' ')}` : null;",
    );
    const index = await run("explain", cut, "--index", "3", "--data", good);
    assertStringIncludes(index.out, "Entry 3 of term 1: four: 0 2 7 7.");
    assertStringIncludes(
      (await run("explain", cut, "--step", "38", "--data", good)).out,
      "The proposal contains four: 0 2 7 7.",
    );
    assertStringIncludes((await run("explain", cut, "--index", "2", "--data", good)).out, "a command of 3 bytes");
    const wrong: readonly (readonly [string, string])[] = [
      [await module("none.js", "export const step = 1;"), "the default export must be a function"],
      [
        await module("bad.js", "export default () => { throw new Error('no'); };"),
        "the default export threw on a command (no)",
      ],
      [`${folder}/nowhere.js`, "this module cannot be loaded"],
    ];
    for (const [path, error] of wrong) {
      const { code, err } = await run("explain", cut, "--index", "3", "--data", path);
      assertEquals(code, 2);
      assertStringIncludes(err, error);
    }
  });
});

test("explain --with replays with another reducer and flags the divergence", async () => {
  await inFolder(async (folder) => {
    const same = await run("explain", `${folder}/cut`, "--term", "2", "--with", `${ROOT}/core/mod.ts`);
    assertEquals(same, await run("explain", `${folder}/cut`, "--term", "2"));
    const other = await run("explain", `${folder}/cut/3.jsonl`, "--step", "3:2", "--with", `${folder}/second_vote.js`);
    assertEquals(other.code, 0);
    assert(
      /^Another version\n {2}Replayed with .*second_vote\.js, which diverges/.test(other.out),
      other.out,
    );
    assertStringIncludes(other.out, "run 1 of node 3, step ");
  });
});

test("explain --json includes the steps of each sentence", async () => {
  await inFolder(async (folder) => {
    const { out } = await run("explain", `${folder}/cut`, "--index", "3", "--json");
    const { chapters, nodes, steps } = JSON.parse(out);
    assertEquals([nodes, steps, chapters.length, chapters[0].title], [[1, 2, 3], 170, 1, "Index 3"]);
    assertEquals(chapters[0].sentences[0], { depth: 0, text: "Entry 3 of term 1: a command of 4 bytes.", steps: [] });
    assertEquals(chapters[0].sentences[1].steps, [38, 39]);
    const help = (await run("explain", "--help")).out.replace(/\s+/g, " ");
    assertStringIncludes(help, "violations and chapters; sentences have text, depth and steps");
  });
});

// The README's election needs nothing of Deno.
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { find } from "../examples/programs.ts";
import { tempDirectory } from "../support/directory.ts";
import { runProcess } from "../support/process.ts";
import { releaseTest } from "../support/tiers.ts";
import { bundleSource, codeBlocksOf } from "./manual_programs.ts";

releaseTest("the README's election runs in Node and Bun", async () => {
  const program = await bundleSource(codeBlocksOf("README.md", "Elect a leader")[0]);
  for (const runtime of [await find(["node"]), await find(["bun"])].filter((name) => name !== undefined)) {
    const cwd = tempDirectory();
    Deno.writeTextFileSync(`${cwd}/main.mjs`, program);
    const { code, stderr, stdout } = await runProcess(runtime, ["main.mjs"], { cwd });
    assertEquals([code, stderr], [0, ""], runtime);
    assertMatch(stdout, /leader.*follower.*follower/s);
    assertStringIncludes(Deno.readTextFileSync(`${cwd}/election.jsonl`), "RequestVote");
  }
});

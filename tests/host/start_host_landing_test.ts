// `startHost` stays small, passes the fuzzer, and reports its failure by itself.
import { assertEquals, assertLessOrEqual, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { gzipSync } from "node:zlib";
import { createNode } from "../../docs/examples/host/fuzz.ts";
import { bundle } from "../../effects/debugger/viewer/bundle.ts";
import { fuzzRaft } from "../../effects/testing/sim/mod.ts";
import { find } from "../examples/programs.ts";
import { tempDirectory } from "../support/directory.ts";
import { runProcess } from "../support/process.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";

releaseTest("startHost passes the whole check of fuzzRaft, with restarts and snapshots", async () => {
  const { coverage, unchecked } = await fuzzRaft(createNode, { seeds: times(1_000, 10), exerciseSnapshots: true });
  assertEquals(unchecked, []);
  assertMatch(coverage ?? "", /restarts, snapshots \([1-9]/);
});

landingTest(
  "all of /host has at most 112 kB, runs in each runtime without permissions, and does not stop silently",
  async () => {
    const bundled = (...flags: string[]) =>
      bundle(new URL("../../effects/host/", import.meta.url), "mod.ts", "--platform=browser", ...flags);
    assertLessOrEqual(gzipSync(await bundled("--minify")).length, 112_000);
    const code = await bundled(); // Node would quote the whole minified line before an error
    assertNotMatch(code, /(?<!getBuiltinModule(\?\.)?\()"node:/); // that lookup is optional, and no import
    // Each import of fp-ts that bypasses core/fp_ts.ts costs a copy of the module when the bundle loads.
    assertEquals(code.match(/__toESM\(require_(Either|Option|function)\(/g)?.length, 3);
    const cwd = tempDirectory();
    Deno.writeTextFileSync(`${cwd}/host.mjs`, code);
    Deno.writeTextFileSync(
      `${cwd}/main.mjs`,
      `import { memoryHostStorage, startHost } from "./host.mjs";
     const machine = { initial: 0, apply: (_, text) => [0, JSON.parse(text)] };
     const host = await startHost({ id: 1, voters: [1], storage: memoryHostStorage(), send() {}, machine, tickMs: 1 });
     await host.waitForLeader({ timeoutMs: Infinity });
     console.log((await host.propose('"applied"')).right);
     host.propose("{");`,
    );
    for (const runtime of [Deno.execPath(), await find(["node"]), await find(["bun"])]) {
      if (runtime === undefined) continue;
      const { code, stderr, stdout } = await runProcess(runtime, ["main.mjs"], { cwd });
      assertEquals([code, stdout], [1, "applied\n"], runtime);
      assertStringIncludes(stderr, "Node 1 has stopped. The machine failed at entry 3");
    }
  },
);

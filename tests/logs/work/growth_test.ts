// The work of `replay` grows in proportion to the log.
//
// The test counts the blocks of source code that run while `replay` checks a log, with V8's precise coverage. Its logs
// grow in one respect each: elections, restarts, files, rotations, violations, unreadable lines or the length of a
// line. Each is counted at one size and at ten times that, and the count for each character may grow by half. Sorting,
// and the searches that are bounded at 1,000 entries, account for that growth. The count omits the time within built-in
// functions such as `indexOf`.
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { fileURLToPath } from "node:url";
import { runProcess } from "../../support/process.ts";
import { releaseTest } from "../../support/tiers.ts";
import { GROWING_LOGS } from "./growing_logs.ts";

interface Count {
  readonly chars: number;
  readonly blocks: number;
  readonly busiest: string;
}

const MAX_GROWTH_PER_CHAR = 1.5;

releaseTest("ten times as many elections, restarts, files or violations take about ten times the work", async () => {
  const script = fileURLToPath(new URL("count_work.ts", import.meta.url));
  const { code, stderr, stdout } = await runProcess(Deno.execPath(), ["run", "-A", script, "100", "1000"]);
  assertEquals(code, 0, stderr);
  const counts: Record<string, readonly Count[]> = JSON.parse(stdout);
  for (const name of Object.keys(GROWING_LOGS)) {
    const [small, large] = counts[name];
    assertGreater(small.blocks, 0, name);
    const growth = (large.blocks / large.chars) / (small.blocks / small.chars);
    assertLess(growth, MAX_GROWTH_PER_CHAR, `${name}: ${growth.toFixed(1)} times the work, most in ${large.busiest}`);
  }
});

// The memory budget has room for one request at a time, so a request must not keep its memory until a later one.
import { assert, assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { releaseTest } from "../../support/tiers.ts";
import { runProcess } from "../../support/process.ts";

const PROGRAM = fileURLToPath(new URL("retention.ts", import.meta.url));
// An optimizing compiler on another thread would hold objects for an unknown time.
const FLAGS = "--v8-flags=--expose-gc,--single-threaded";

releaseTest("a request that has ended keeps less than 1 MiB", async () => {
  const { stderr, stdout, success } = await runProcess(Deno.execPath(), ["run", "-A", FLAGS, PROGRAM]);
  assert(success, stderr);
  const rows: { name: string; reply: string; keptBytes: number }[] = JSON.parse(stdout);
  const failed = rows.filter(({ reply }) => reply.startsWith("ERR")).map(({ name }) => name);
  assertEquals(failed, ["a script that fails", "a script that is aborted"]);
  assertEquals(rows.filter(({ keptBytes }) => keptBytes >= 2 ** 20), []);
});

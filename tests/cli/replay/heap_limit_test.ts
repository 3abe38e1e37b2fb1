/** A log that would exhaust the heap is refused, and `replay` needs no heap for the lines of `recordLog`. */
import { assertEquals, assertMatch } from "@std/assert";
import { tempDirectory } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";
import { runProcess } from "../../support/process.ts";
import { ROOT } from "./command_line.ts";

releaseTest("in a small heap, replay checks a long log, and explain says what to do", async () => {
  const file = `${tempDirectory()}/long.jsonl`;
  // A node outside the configuration never campaigns, so its host has nothing to write or send.
  const header = '{"nodes":[2,3],"disk":"logged"}\n{"node":1,"state":{}}\n';
  const tick = '{"node":1,"message":{"type":"Tick","random":0.5}}\n';
  await Deno.writeTextFile(file, header + tick.repeat(250_000));
  const run = (command: string, flag = "--max-old-space-size=48"): ReturnType<typeof runProcess> =>
    runProcess(Deno.execPath(), [
      "run",
      "-R",
      `--v8-flags=${flag}`,
      `${ROOT}/effects/cli.ts`,
      command,
      file,
    ]);
  const explained = await run("explain");
  assertEquals(explained.code, 2, explained.stderr);
  assertMatch(explained.stderr, /does not fit into the JavaScript heap of 48 MiB.*--max-old-space-size=96/);
  const [, section, page] = /"(.+)" in (docs\S+)/.exec(explained.stderr) ?? [];
  assertMatch(await Deno.readTextFile(`${ROOT}/${page}`), new RegExp(`^## ${section}$`, "m"));
  const replayed = await run("replay");
  assertEquals(replayed.code, 0, replayed.stderr);
  // This is how a small container limits the heap. Little of it is then reserved for new objects.
  await Deno.writeTextFile(file, header + tick.repeat(50_000));
  const inContainer = await run("explain", "--max-heap-size=128");
  assertEquals(inContainer.code, 0, inContainer.stderr);
});

releaseTest("in a small heap, shrink finds a mistake at either end of a long log", async () => {
  const directory = tempDirectory();
  const mistake = '{"node":1,"message":{"type":"Applied","index":5}}\n';
  const others = '{"node":1,"message":{"type":"Unreachable","peer":2}}\n'.repeat(300_000);
  for (const steps of [mistake + others, others + mistake]) {
    await Deno.writeTextFile(`${directory}/long.jsonl`, `{"version":"1.7","nodes":[1,2,3],"disk":"logged"}\n${steps}`);
    const { code, stderr, stdout } = await runProcess(Deno.execPath(), [
      ...["run", "-RW", "--v8-flags=--max-old-space-size=64", `${ROOT}/effects/cli.ts`],
      ...["shrink", `${directory}/long.jsonl`, "--json", "--out", `${directory}/small`],
    ]);
    assertEquals(code, 0, stderr);
    assertEquals(JSON.parse(stdout).lines, 2);
  }
});

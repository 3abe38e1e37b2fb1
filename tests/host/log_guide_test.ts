/** The commands of the guide "From a log to a test" print what it shows, in a project that has copied the example. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { cpSync } from "node:fs";
import { ROOT } from "../cli/replay/command_line.ts";
import { exampleModule, TimedCluster } from "../replay/message_log/timed_runs.ts";
import { assertShows } from "../replay/shown_output.ts";
import { tempDirectory } from "../support/directory.ts";
import { releaseTest } from "../support/tiers.ts";
import { runDeno } from "../support/process.ts";

/** What the guide asks of its reader, on simulated time. */
async function recordNodes(logic: string, directory: string): Promise<void> {
  const cluster = new TimedCluster(1);
  cluster.hostClass = (await import(exampleModule(logic))).Host;
  for (const id of [1, 2, 3]) cluster.start(id);
  await cluster.work(10_000);
  cluster.start(4);
  cluster.change("addNode", 4);
  await cluster.work(5_000);
  Deno.mkdirSync(directory);
  for (const [name, text] of cluster.filePerNode) Deno.writeTextFileSync(`${directory}/${name}`, text);
}

releaseTest("the commands of docs/guides/replay.md lead from a log to a test that fails until the fix", async () => {
  const page = Deno.readTextFileSync(`${ROOT}/docs/guides/replay.md`);
  const cwd = tempDirectory();
  const { imports } = JSON.parse(Deno.readTextFileSync(`${ROOT}/import_map.json`));
  const packages = Object.entries(imports).filter(([, target]) => String(target).startsWith("npm:"));
  const config = { links: [ROOT], lock: false, imports: Object.fromEntries(packages) };
  Deno.writeTextFileSync(`${cwd}/deno.json`, JSON.stringify(config));
  cpSync(`${ROOT}/docs/examples/host`, `${cwd}/host`, { recursive: true });
  const run = async (command: string) => {
    const { code, stdout } = await runDeno(command.split(" ").slice(1), { cwd, env: { NO_COLOR: "1" } });
    return { code, lines: stdout.trimEnd().replace(/ \(\d+m?s\)$/gm, "").split("\n") };
  };

  const correct = Deno.readTextFileSync(`${cwd}/host/logic.ts`);
  const [, removed, added] = /^```diff\n-(.*)\n\+(.*)$/m.exec(page)!;
  assertStringIncludes(correct, removed);
  Deno.writeTextFileSync(`${cwd}/host/logic.ts`, correct.replace(removed, added));
  await recordNodes(correct.replace(removed, added), `${cwd}/logs`);

  const blocks = [...page.matchAll(/^```console\n\$ (.*)\n([\s\S]*?)\n```$/gm)];
  const [summary, wholeLog] = Array.from(page.matchAll(/^```sh\n([\s\S]*?)\n```$/gm), ([, code]) => code.split("\n"));
  assertEquals(summary, blocks.map(([, command]) => command));
  for (const [i, [, command, shown]] of blocks.entries()) {
    const { code, lines } = await run(command);
    assertShows(shown.split("\n"), lines);
    assertEquals(code, [1, 0, 1][i], command);
  }
  assertEquals((await run(wholeLog[0])).code, 0);
  assertEquals((await run(wholeLog[1])).code, 1);

  Deno.writeTextFileSync(`${cwd}/host/logic.ts`, correct);
  for (const command of [summary[2], wholeLog[1]]) assertEquals((await run(command)).code, 0, command);
});

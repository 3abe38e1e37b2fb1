// However a run of `.ci/run` is divided, no step may get lost.
import { assert, assertEquals } from "@std/assert";
import { longTest } from "../support/long.ts";
import { runProcess } from "../support/process.ts";

async function ci(...args: string[]): Promise<string> {
  const { code, stdout } = await runProcess("bash", [".ci/run", ...args], { cwd: new URL("../../", import.meta.url) });
  assertEquals(code, 0, stdout);
  return stdout;
}

/** The steps that the lists of arguments select. A sharded step counts once, provided that every shard is there. */
function selectedSteps(help: string, parts: string[]): string[] {
  const shards = parts.flatMap((part) => /--shard=(\S+)/.exec(part)?.[1] ?? []);
  assertEquals(shards, shards.map((_, i) => `${i + 1}/${shards.length}`));
  const words = parts.filter((part) => !/--shard=(?!1\/)/.test(part)).flatMap((part) => part.split(" "));
  return stepsIn(help).flatMap(({ group, name }) =>
    words.filter((word) => [group, name, name.split("-")[0]].includes(word)).map(() => name)
  );
}

function stepsIn(help: string): { group: string; name: string }[] {
  const tables = help.slice(help.indexOf("\nfirst (")).trim().split(/\n\n+/).map((table) => table.split("\n"));
  const firstWord = (line: string) => line.split(/[ :]/)[0];
  return tables.flatMap(([title, ...rows]) => rows.map((row) => ({ group: firstWord(title), name: firstWord(row) })));
}

longTest("the parts of --all, and the jobs, select each step once; only --all has the mutants", async () => {
  const help = await ci("--help");
  const steps = stepsIn(help).map(({ name }) => name);
  assert(["format", "mutants", "explore-forming"].every((name) => steps.includes(name)), steps.join());
  const listed = help.slice(help.indexOf("These parts"));
  const parts = [...listed.matchAll(/^ {2}bash \.ci\/run --all (.+)$/gm)].map(([, part]) => part);
  assertEquals(selectedSteps(help, parts), steps);
  assertEquals(selectedSteps(help, JSON.parse(await ci("--jobs", "--all"))), steps);
  assertEquals(selectedSteps(help, JSON.parse(await ci("--jobs"))), steps.filter((name) => name !== "mutants"));
});

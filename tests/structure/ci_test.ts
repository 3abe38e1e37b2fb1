// However a run of `.ci/run` is divided, no step may get lost.
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { AREAS } from "../support/areas.ts";
import { runProcess } from "../support/process.ts";
import { releaseTest } from "../support/tiers.ts";

async function ci(...args: string[]): Promise<string> {
  const { code, stdout } = await runProcess("bash", [".ci/run", ...args], { cwd: new URL("../../", import.meta.url) });
  assertEquals(code, 0, stdout);
  return stdout;
}

interface Step {
  readonly group: string;
  readonly name: string;
  readonly tier: string;
  readonly area: string;
}

function stepsIn(help: string): Step[] {
  const tables = help.slice(help.indexOf("\nfirst (")).trim().split(/\n\n+/).map((table) => table.split("\n"));
  return tables.flatMap(([title, ...rows]) =>
    rows.map((row) => {
      const [name, tier, area] = row.split(/ +/);
      return { group: title.split(/[ :]/)[0], name, tier, area };
    })
  );
}

/** The steps that the jobs of a run select. A sharded step counts once, provided that every shard is there. */
async function selectedSteps(steps: Step[], ...args: string[]): Promise<Step[]> {
  const jobs: string[] = JSON.parse(await ci("--jobs", ...args));
  const shards = jobs.flatMap((job) => /--shard=(\S+)/.exec(job)?.[1] ?? []);
  assertEquals(shards, shards.map((_, i) => `${i + 1}/${shards.length}`));
  const words = jobs.filter((job) => !/--shard=(?!1\/)/.test(job)).flatMap((job) => job.split(" "));
  return steps.flatMap((step) =>
    words.filter((word) => [step.group, step.name, step.name.split("-")[0]].includes(word)).map(() => step)
  );
}

releaseTest("the areas of --all, and the jobs, select each step once; only --all has the mutants", async () => {
  const help = await ci("--help");
  const steps = stepsIn(help);
  const names = steps.map(({ name }) => name);
  assert(["format", "mutants", "explore-forming"].every((name) => names.includes(name)), names.join());
  assertEquals(await selectedSteps(steps, "--all"), steps);

  const landing = await selectedSteps(steps);
  assertEquals(landing, steps.filter(({ tier }) => tier !== "release"));
  assertEquals(landing.filter(({ name }) => name === "mutants"), []);

  assertStringIncludes(help, AREAS.join(" "));
  assertEquals(steps.filter(({ area }) => ![...AREAS, "each"].includes(area)), []);
  for (const area of AREAS) {
    const expected = steps.filter((step) => [area, "each"].includes(step.area));
    assertEquals(await selectedSteps(steps, "--all", `--area=${area}`), expected);
  }
});

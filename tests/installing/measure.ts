// Measures what importing the installed package costs, beside two job queues. See `deno task bench:import --help`.
import { readFileSync, writeFileSync } from "node:fs";
import { basename, resolve } from "node:path";
import { Command } from "commander";
import project from "../../deno.json" with { type: "json" };
import { median } from "../tools/trials/failover.ts";
import { pack, runIn } from "../frameworks/install.ts";
import { sharedDirectory } from "../support/directory.ts";

const PEERS = { bullmq: "6.9.0", "pg-boss": "10.4.2" };
const RUNTIMES: Readonly<Record<string, readonly string[]>> = {
  deno: [Deno.execPath(), "run", "--quiet", "--allow-all", "--no-lock"],
  node: ["node"],
  bun: ["bun"],
};

/** The totals of a process, from its start until it reports. */
interface Cost {
  readonly cpuMs: number;
  readonly wallMs: number;
  readonly mib: number;
}

interface Program {
  readonly name: string;
  /** Calls `report()` when it is done. */
  readonly source: string;
  /** The configuration of a clone, whose TypeScript only Deno runs. */
  readonly config?: string;
}

const REPORT = `function report() {
  const { system, user } = process.cpuUsage();
  const mib = process.memoryUsage.rss() / 2 ** 20;
  console.log(JSON.stringify({ cpuMs: (system + user) / 1000, wallMs: performance.now(), mib }));
  process.exit(0);
}`;

const command = new Command("deno task bench:import")
  .description("Measures what an import adds to an empty program, as medians of alternating rounds.")
  .argument("[packages...]", "results of `npm pack`, or clones for Deno (default: this clone, in both forms)")
  .option("--rounds <n>", "the number of rounds", "9")
  .option("--runtimes <names>", "the runtimes, separated by commas", Object.keys(RUNTIMES).join())
  .option("--json", "print JSON instead of a table")
  .addHelpText("after", "\nExample:\n  deno task bench:import --runtimes node old.tgz new.tgz")
  .exitOverride(({ exitCode }) => Deno.exit(exitCode === 0 ? 0 : 2));

if (import.meta.main) {
  const { args } = command.parse(Deno.args, { from: "user" });
  const options = command.opts();
  const [rounds, runtimes] = [Number(options.rounds), options.runtimes.split(",")];
  if (!Number.isInteger(rounds) || rounds < 1) command.error(`--rounds must be 1 or more, got ${options.rounds}`);
  if (!runtimes.every((name: string) => Object.hasOwn(RUNTIMES, name))) {
    command.error(`--runtimes must list deno, node or bun, got ${options.runtimes}`);
  }
  const directory = sharedDirectory();
  const programs = await install(directory, args.length > 0 ? args : [await pack(), "."]);
  const rows = [];
  for (const runtime of runtimes) rows.push(...await measure(directory, runtime, programs, rounds));
  if (options.json) console.log(JSON.stringify(rows));
  else console.table(rows);
}

/** Installs the packages side by side, and returns the programs that use them. The first program is empty. */
async function install(directory: string, packages: readonly string[]): Promise<readonly Program[]> {
  const aliases = packages.flatMap((path, i) => isTarball(path) ? [[`raftfold-${i}`, `file:${resolve(path)}`]] : []);
  const dependencies = { ...PEERS, ...Object.fromEntries(aliases) };
  writeFileSync(`${directory}/package.json`, JSON.stringify({ dependencies }));
  const flags = ["--ignore-scripts", "--prefer-offline", `--before=${project.minimumDependencyAge}`];
  await runIn(directory, ["npm", "install", ...flags]);
  const programs = packages.flatMap((path, i) => {
    if (isTarball(path)) {
      return programsOf(path, `raftfold-${i}`, `${directory}/node_modules/raftfold-${i}/package.json`);
    }
    const config = resolve(path, "deno.json");
    return programsOf(path, project.name, config).map((program) => ({ ...program, config }));
  });
  const peers = Object.keys(PEERS).map((name) => ({ name, source: `import "${name}"; report();` }));
  return [{ name: "empty", source: "report();" }, ...programs, ...peers];
}

function isTarball(path: string): boolean {
  return path.endsWith(".tgz");
}

function programsOf(path: string, specifier: string, manifest: string): Program[] {
  const { exports } = JSON.parse(readFileSync(manifest, "utf8"));
  // An older release may lack an entry point.
  const imports = ["", "/core", "/host"].filter((entry) => `.${entry}` in exports).map((entry) => ({
    name: `${basename(path)} ${entry || "root"}`,
    source: `import "${specifier}${entry}"; report();`,
  }));
  const job = `import { startJob } from "${specifier}"; startJob({ local: crypto.randomUUID() }, report);`;
  return [...imports, { name: `${basename(path)} local job`, source: job }];
}

async function measure(directory: string, runtime: string, all: readonly Program[], rounds: number): Promise<object[]> {
  const programs = all.filter(({ config }) => config === undefined || runtime === "deno");
  const costs = programs.map((): Cost[] => []);
  programs.forEach(({ source }, i) => writeFileSync(`${directory}/${i}.mjs`, `${source}\n${REPORT}`));
  // Round 0 fills the caches of files and compiled code.
  for (let round = 0; round <= rounds; round++) {
    for (const [i, { config }] of programs.entries()) {
      const flags = config === undefined ? [] : ["--config", config];
      const cost = JSON.parse(await runIn(directory, [...RUNTIMES[runtime], ...flags, `${i}.mjs`]));
      if (round > 0) costs[i].push(cost);
    }
  }
  const added = (i: number, field: keyof Cost): number =>
    Math.round(median(costs[i].map((cost, round) => cost[field] - costs[0][round][field])));
  return programs.map(({ name }, i) => {
    return { runtime, name, cpuMs: added(i, "cpuMs"), wallMs: added(i, "wallMs"), mib: added(i, "mib") };
  }).slice(1);
}

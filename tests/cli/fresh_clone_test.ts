/** The first commands in a fresh clone: what they download, and that they do not wait for each other. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { fileURLToPath } from "node:url";
import project from "../../deno.json" with { type: "json" };
import importMap from "../../import_map.json" with { type: "json" };
import { NodeProcess } from "../tools/processes/node_process.ts";
import { releaseTest } from "../support/tiers.ts";
import { runDeno } from "../support/process.ts";
import { inFolder } from "../support/directory.ts";

const ROOT = new URL("../../", import.meta.url);
/** The dependencies in `import_map.json`, each with its own. None of the development dependencies is among them. */
const NEEDED = [
  ...["@opentelemetry", "commander", "fp-ts", "io-ts"],
  ...["cli-progress", "ansi-regex", "emoji-regex", "is-fullwidth-code-point", "string-width", "strip-ansi"],
  ...["fengari", "readline-sync", "sprintf-js", "tmp"],
];

releaseTest(
  "in a fresh clone, a node starts beside another command, with only its own dependencies",
  () =>
    inFolder(async (clone) => {
      for (const name of ["core", "effects", "mod.ts"]) Deno.symlinkSync(new URL(name, ROOT), `${clone}/${name}`);
      for (const name of ["deno.json", "deno.lock", "import_map.json", "package.json"]) {
        Deno.copyFileSync(new URL(name, ROOT), `${clone}/${name}`);
      }
      await cacheDependencies();
      const registry = "npm/registry.npmjs.org";
      for (const name of NEEDED) {
        copyAll(`${denoFolder()}/${registry}/${name}`, `${clone}/cache/${registry}/${name}`);
      }

      // Any other package would have to come from the network, which the node may not use.
      const run = (command: string, ...args: readonly string[]): NodeProcess =>
        new NodeProcess({
          command: ["env", "-C", clone, `DENO_DIR=${clone}/cache`, Deno.execPath(), ...cachedOnly(command), ...args],
          log: `${clone}/${args[0]}.log`,
        });
      const serve = [
        "serve",
        "--id",
        "1",
        "--cluster",
        "1=127.0.0.1:0",
        "--resp",
        "127.0.0.1:0",
        "--http",
        "127.0.0.1:0",
      ];
      const node = run(project.tasks.start.replace(/ start$/, ""), ...serve, "--data", `${clone}/1`);
      const beside = run("task explain", "--help");
      try {
        assertEquals(await beside.exited, { code: 0, signal: null });
        assertEquals(E.isRight(await node.ready), true, Deno.readTextFileSync(`${clone}/serve.log`));
        assertEquals(exists(`${clone}/node_modules`), false, "commands would wait for each other to fill it");
        const cached = [...Deno.readDirSync(`${clone}/cache/${registry}`)].map(({ name }) => name);
        assertEquals(cached.sort(), NEEDED.toSorted(), "the task downloaded packages that it does not need");
      } finally {
        await node.kill();
      }
    }),
);

releaseTest("deno bundle builds the command without further flags", () =>
  inFolder(async (folder) => {
    const run = (...args: string[]) => runDeno(args, { cwd: fileURLToPath(ROOT) });
    const bundled = await run("bundle", "-o", `${folder}/raftfold.js`, "effects/cli.ts");
    assertEquals(bundled.code, 0, bundled.stderr);
    const { stdout } = await run("run", "--no-config", "-A", `${folder}/raftfold.js`, "--version");
    assertEquals(stdout.trim(), project.version);
  }));

function exists(path: string): boolean {
  try {
    return Deno.lstatSync(path) !== null;
  } catch {
    return false;
  }
}

function cachedOnly(command: string): readonly string[] {
  return command.replace("deno run ", "run --cached-only ").split(" ");
}

/** Deno downloads only what a program imports, so the cache may lack some of the product's dependencies. */
async function cacheDependencies(): Promise<void> {
  const args = ["cache", "--lock", "--frozen", ...Object.values(importMap.imports)];
  const { code, stderr } = await runDeno(args, { cwd: fileURLToPath(ROOT) });
  assertEquals(code, 0, stderr);
}

/** Where this Deno keeps what it has downloaded. */
function denoFolder(): string {
  const { stdout } = new Deno.Command(Deno.execPath(), { args: ["info", "--json"] }).outputSync();
  return JSON.parse(new TextDecoder().decode(stdout)).denoDir;
}

function copyAll(from: string, to: string): void {
  Deno.mkdirSync(to, { recursive: true });
  for (const { isDirectory, name } of Deno.readDirSync(from)) {
    if (isDirectory) copyAll(`${from}/${name}`, `${to}/${name}`);
    else Deno.copyFileSync(`${from}/${name}`, `${to}/${name}`);
  }
}

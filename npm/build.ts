/**
 * Builds the npm package in `dist/`: the library as JavaScript with types, and the command line in one file, so that whoever
 * installs the library gets none of its packages. Does nothing if no source has changed since: npm asks twice when it installs
 * from git.
 *
 * @module
 */
import { withPlainImports } from "../effects/replay/viewer/bundle.ts";

const ROOT = new URL("../", import.meta.url);
const DIST = new URL("dist/", ROOT);
const SOURCES = ["core/", "effects/", "npm/", "deno.json", "import_map.json", "mod.ts"];
/** What runs in a process or thread of its own. */
const PROGRAMS = {
  cli: "effects/cli.ts",
  sqlite_worker: "effects/kv/store/sqlite/sqlite_worker.ts",
  seed_worker: "effects/testing/sim/batch/seed_worker.ts",
};
const LAST = new URL("command/seed_worker.js", DIST);

if (import.meta.main) {
  const changed = await Promise.all(SOURCES.map((name) => lastChange(new URL(name, ROOT))));
  if (Math.max(...changed) > await lastChange(LAST)) await build();
}

async function build(): Promise<void> {
  await Deno.remove(DIST, { recursive: true }).catch(() => {}); // there may be none
  await Deno.mkdir(DIST);
  await run(Deno.execPath(), "pack", "--quiet", "--allow-dirty", "--no-source-maps", "--output", "dist/package.tgz");
  // Without the command line, which is built below with all that it needs.
  const parts = ["core", "effects", "mod.d.ts", "mod.js"].map((name) => `package/${name}`);
  await run("tar", "-xzf", "dist/package.tgz", "-C", "dist", "--strip-components=1", ...parts);
  const unwanted = ["package.tgz", "effects/cli", "effects/cli.d.ts", "effects/cli.js"];
  for (const name of unwanted) await Deno.remove(new URL(name, DIST), { recursive: true });
  await rewrite(DIST, (text) => text.replace(/(new URL\("[^"]+)\.ts(", import\.meta\.url\))/g, "$1.js$2"));

  for (const [name, source] of Object.entries(PROGRAMS)) {
    await run(Deno.execPath(), "bundle", "--quiet", "--output", `dist/command/${name}.js`, source);
  }
  // Where they looked for each other in their folders, they lie side by side.
  await rewrite(
    new URL("command/", DIST),
    (text) =>
      withPlainImports(text)
        .replace(/new URL\("[./]+(\w+)\.ts", import\.meta\.url\)/g, 'new URL("./$1.js", import.meta.url)'),
  );
  // What messages tell people to run is for clones.
  await rewrite(DIST, (text) =>
    text
      .replaceAll("deno task bench:cluster", "raftfold bench-cluster")
      .replaceAll(/deno (task|run -A effects\/cli\.ts)/g, "raftfold"));
  // The library runs it, too; what nobody imports is not in the package that Deno makes.
  await Deno.copyFile(
    new URL("command/sqlite_worker.js", DIST),
    new URL("effects/kv/store/sqlite/sqlite_worker.js", DIST),
  );
  // The interpreter of scripts is in the module that loads it, and not in anybody's `node_modules`.
  const lua = "effects/kv/redis/scripts/fengari";
  await run(Deno.execPath(), "bundle", "--quiet", "--output", `dist/${lua}.js`, `${lua}.ts`);
}

async function run(program: string, ...args: readonly string[]): Promise<void> {
  const { success } = await new Deno.Command(program, { args: [...args], cwd: ROOT }).spawn().status;
  if (!success) throw new Error(`Cannot build the package: ${program} ${args.join(" ")} has failed`);
}

/** When a file, or the newest one in a folder, was written: milliseconds; 0 if there is none. */
async function lastChange(path: URL): Promise<number> {
  if (!path.href.endsWith("/")) return (await Deno.stat(path).catch(() => null))?.mtime?.getTime() ?? 0;
  const names = await Array.fromAsync(Deno.readDir(path), ({ isDirectory, name }) => isDirectory ? `${name}/` : name);
  return Math.max(...await Promise.all(names.map((name) => lastChange(new URL(name, path)))));
}

/** Changes the text of all modules in a folder. */
async function rewrite(folder: URL, change: (text: string) => string): Promise<void> {
  for await (const { isDirectory, name } of Deno.readDir(folder)) {
    const path = new URL(name, folder);
    if (isDirectory) await rewrite(new URL(`${name}/`, folder), change);
    else if (name.endsWith(".js")) await Deno.writeTextFile(path, change(await Deno.readTextFile(path)));
  }
}

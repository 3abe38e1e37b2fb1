// Builds the npm package in `dist/`: the library as JavaScript with types, and the CLI as a bundle, so that users do
// not install the CLI's dependencies. Skips the build if it is current, because npm runs it twice when installing from
// git.
import { withPlainImports } from "../effects/replay/viewer/bundle.ts";
import { addCommonJs } from "./commonjs.ts";

const ROOT = new URL("../", import.meta.url);
const DIST = new URL("dist/", ROOT);
const SOURCES = ["core/", "effects/", "npm/", "deno.json", "deno.lock", "import_map.json", "mod.ts"];
/** The entry points of processes and workers. */
const PROGRAMS = {
  cli: "effects/cli.ts",
  sqlite_worker: "effects/kv/store/sqlite/sqlite_worker.ts",
  seed_worker: "effects/testing/sim/batch/seed_worker.ts",
};
const BUNDLE = ["bundle", "--lock", "--frozen", "--quiet", "--output"];
/** Written last, so that a failed or interrupted build is never mistaken for a current one. */
const STAMP = new URL(".built", DIST);

if (import.meta.main) {
  const changed = await Promise.all(SOURCES.map((name) => lastChange(new URL(name, ROOT))));
  if (Math.max(...changed) > await lastChange(STAMP)) await build();
}

async function build(): Promise<void> {
  await Deno.remove(DIST, { recursive: true }).catch(() => {}); // there may be none
  await Deno.mkdir(DIST);
  await run(Deno.execPath(), "pack", "--quiet", "--allow-dirty", "--no-source-maps", "--output", "dist/package.tgz");
  // The CLI is removed here and bundled below.
  const parts = ["core", "effects", "mod.d.ts", "mod.js"].map((name) => `package/${name}`);
  await run("tar", "-xzf", "dist/package.tgz", "-C", "dist", "--strip-components=1", ...parts);
  const unwanted = ["package.tgz", "effects/cli", "effects/cli.d.ts", "effects/cli.js"];
  for (const name of unwanted) await Deno.remove(new URL(name, DIST), { recursive: true });
  await rewrite(DIST, (text) => text.replace(/(new URL\("[^"]+)\.ts(", import\.meta\.url\))/g, "$1.js$2"));

  // The bundler finds a package behind a lazy import only if it is cached and in the lock file.
  await run(Deno.execPath(), "cache", "--lock", "--frozen", "--quiet", ...Object.values(PROGRAMS));
  for (const [name, source] of Object.entries(PROGRAMS)) {
    await run(Deno.execPath(), ...BUNDLE, `dist/command/${name}.js`, source);
  }
  // The bundles share one directory, so their relative URLs change.
  await rewrite(
    new URL("command/", DIST),
    (text) =>
      withPlainImports(text)
        .replace(/new URL\("[./]+(\w+)\.ts", import\.meta\.url\)/g, 'new URL("./$1.js", import.meta.url)'),
  );
  // Help and errors suggest `deno task`, which works only in a clone.
  await rewrite(DIST, (text) =>
    text
      .replaceAll("deno task bench:cluster", "raftfold bench-cluster")
      .replaceAll(/deno (task|run -A effects\/cli\.ts)/g, "raftfold"));
  // Bundling pins the Lua interpreter, whose behavior is part of the log format.
  const lua = "effects/kv/lua/fengari_modules";
  await run(Deno.execPath(), ...BUNDLE, `dist/${lua}.js`, `${lua}.ts`);
  await addCommonJs(DIST, (...args) => run(Deno.execPath(), ...args));
  await Deno.writeTextFile(STAMP, "");
}

async function run(program: string, ...args: readonly string[]): Promise<void> {
  const { success } = await new Deno.Command(program, { args: [...args], cwd: ROOT }).spawn().status;
  if (!success) throw new Error(`Cannot build the package: ${program} ${args.join(" ")} has failed`);
}

/** The modification time of a file, or of the newest file in a directory. 0 if it does not exist. */
async function lastChange(path: URL): Promise<number> {
  if (!path.href.endsWith("/")) return (await Deno.stat(path).catch(() => null))?.mtime?.getTime() ?? 0;
  const names = await Array.fromAsync(Deno.readDir(path), ({ isDirectory, name }) => isDirectory ? `${name}/` : name);
  return Math.max(...await Promise.all(names.map((name) => lastChange(new URL(name, path)))));
}

/** Applies `change` to every JavaScript file below a directory. */
async function rewrite(folder: URL, change: (text: string) => string): Promise<void> {
  for await (const { isDirectory, name } of Deno.readDir(folder)) {
    const path = new URL(name, folder);
    if (isDirectory) await rewrite(new URL(`${name}/`, folder), change);
    else if (name.endsWith(".js")) await Deno.writeTextFile(path, change(await Deno.readTextFile(path)));
  }
}

// Builds the npm package in `dist/`: the library as chunks of JavaScript with types, and the CLI as a bundle, so that
// users do not install the CLI's dependencies. Skips the build if it is current, because npm runs it twice when
// installing from git.
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { posix } from "node:path";
import process from "node:process";
import { runInNewContext } from "node:vm";
import { gzipSync } from "node:zlib";
import { withPlainImports } from "../effects/debugger/viewer/bundle.ts";
import manifest from "../package.json" with { type: "json" };
import { licenseNotices } from "./notices.ts";

const SOURCES = ["core", "effects", "npm", "deno.json", "deno.lock", "import_map.json", "mod.ts", "package.json"];
/** One JavaScript file and one declaration file for each module. Only the build needs this directory. */
const MODULES = "dist/package";
const COMMAND = "npm/command.ts";
/** The command contains the viewer's page, which is a bundle with packages of its own. */
const BUNDLED = [COMMAND, "effects/debugger/viewer/page/main.tsx"];
const LOCKED = ["--lock", "--frozen", "--quiet"];
/** A pinned command, and not an import, which would add its binaries for all platforms to the lock file. */
const ROLLDOWN = ["run", "--quiet", "--allow-all", "--no-config", "npm:rolldown@1.5.1"];
const MIN_COMPRESSED_CHARS = 100_000;
/** Written last, so that a failed or interrupted build is never mistaken for a current one. */
const STAMP = "dist/.built";

if (import.meta.main) {
  process.chdir(`${import.meta.dirname}/..`);
  if (Math.max(...SOURCES.map(lastChange)) > lastChange(STAMP)) build();
}

function build(): void {
  rmSync("dist", { recursive: true, force: true });
  mkdirSync("dist");
  deno("pack", "--quiet", "--allow-dirty", "--no-source-maps", "--output", `${MODULES}.tgz`);
  run("tar", "-xzf", `${MODULES}.tgz`, "-C", "dist");
  bundleDependencies();
  // A user's CommonJS bundle has no URL. Without one, the library suggests the command `raftfold`, which npm installs.
  edit(`${MODULES}/effects/base/platform/suggested_command.js`, (text) => text.replace("import.meta.url", "void 0"));
  deno(...ROLLDOWN, "--config", "npm/rolldown.config.js");
  writeFileSync("dist/cjs/package.json", '{ "type": "commonjs" }\n');
  writeFileSync("dist/command/seed_worker.js", 'import "./cli.js";\n');
  removeBundlerComments();
  removeIndentation();
  edit("dist/command/cli.js", withCompressedViewer);
  addDeclarations();
  for (const path of [MODULES, `${MODULES}.tgz`]) rmSync(path, { recursive: true });
  const graphs = BUNDLED.map((path) => deno("info", ...LOCKED, "--json", path));
  writeFileSync("dist/THIRD_PARTY_NOTICES.txt", licenseNotices(graphs.map((graph) => JSON.parse(graph))));
  writeFileSync(STAMP, "");
}

/** Bundles the code that imports packages which users do not install, in the versions of the lock file. */
function bundleDependencies(): void {
  // The bundler finds a package behind a lazy import only if it is cached and in the lock file.
  deno("cache", ...LOCKED, ...BUNDLED);
  // Bundling pins the Lua interpreter, whose behavior is part of the log format.
  const lua = `${MODULES}/effects/kv/lua/fengari_modules.js`;
  bundle("effects/kv/lua/fengari_modules.ts", lua);
  edit(lua, withoutRequire);
  // The command shares no code with the library. It must start wherever it is installed, without resolving a package,
  // and it is one file, so that a running node needs nothing that a deploy may have deleted.
  const programs = { cli: COMMAND, sqlite_worker: "effects/kv/store/sqlite/sqlite_worker.ts" };
  for (const [name, source] of Object.entries(programs)) {
    const target = `${MODULES}/command/${name}.js`;
    bundle(source, target);
    edit(target, (text) => withPlainImports(text).replace('"./seed_worker.ts"', '"./seed_worker.js"'));
  }
}

/** Imports the built-in modules that a bundle requires. Its `require` would crash a user's CommonJS bundle, which has no URL. */
function withoutRequire(text: string): string {
  const call = /\b__require\("node:(\w+)"\)/g;
  const names = new Set([...text.matchAll(call)].map(([, name]) => name));
  const imports = [...names].map((name) => `import node_${name} from "node:${name}";\n`).join("");
  return imports + text.replace(/^.*_createRequire\b.*\n/gm, "").replace(call, "node_$1");
}

/** The ES modules keep the name of each source file. Hints for tree shaking are useless in the other formats. */
function removeBundlerComments(): void {
  for (const path of listFiles("dist/cjs", ".js")) edit(path, (text) => text.replaceAll(/^\/\/ [\w/]+\.js\n/gm, ""));
  for (const path of ["dist/cjs", "dist/command"].flatMap((directory) => listFiles(directory, ".js"))) {
    edit(path, (text) => text.replaceAll("/* @__PURE__ */ ", ""));
  }
}

/** Stack traces need the lines and the names, but not the tabs with which Rolldown indents. The reducer keeps them. */
function removeIndentation(): void {
  // Its input is indented with spaces, so a tab there may belong to a template literal.
  const withTab = listFiles(MODULES, ".js").find((path) => /^\t/m.test(readFileSync(path, "utf8")));
  if (withTab !== undefined) throw new Error(`A line of ${withTab} begins with a tab.`);
  for (const path of ["dist/cjs", "dist/command", "dist/effects"].flatMap((directory) => listFiles(directory, ".js"))) {
    edit(path, (text) => text.replaceAll(/^\t+/gm, ""));
  }
}

/** The viewer's scripts are a fifth of the command. Each is a string in a module that runs only when it is served. */
function withCompressedViewer(command: string): string {
  const compressed = command.replaceAll(/^module\.exports = (".*");$/gm, (line, literal: string) => {
    if (literal.length < MIN_COMPRESSED_CHARS) return line;
    const base64 = gzipSync(runInNewContext(literal), { level: 9 }).toString("base64");
    return `module.exports = gunzipViewer(Uint8Array.fromBase64("${base64}")).toString();`;
  });
  if (compressed === command) throw new Error("Cannot find the viewer's scripts in the command.");
  return `${compressed}import { gunzipSync as gunzipViewer } from "node:zlib";\n`;
}

/** Two declarations of a class with private fields are incompatible, so both formats share the CommonJS ones. */
function addDeclarations(): void {
  for (const path of listFiles(MODULES, ".d.ts")) {
    // `deno pack` puts a member on the last line of its doc comment, but a directive there applies to the next line.
    edit(path, (text) => text.replaceAll(/(@ts-ignore.*?\*\/) /g, "$1\n  "));
    if (!/\/effects\/cli[./]/.test(path)) cpSync(path, path.replace(MODULES, "dist/cjs"));
  }
  for (const entry of Object.values(manifest.exports)) {
    if (typeof entry === "string") continue;
    const declarations = posix.relative(posix.dirname(entry.default), entry.require);
    writeFileSync(entry.default.replace(/js$/, "d.ts"), `export * from "./${declarations}";\n`);
  }
}

function bundle(source: string, target: string): void {
  deno("bundle", ...LOCKED, "--output", target, source);
  // The bundler names each module of a package by its path in this machine's cache.
  edit(target, (text) => text.replaceAll(/^(\s*"|\/\/ )[^"\n]*\/npm\/[^/"\n]+\/(?=[^"\n]+\/\d+\.\d+\.)/gm, "$1"));
}

function deno(...args: readonly string[]): string {
  return run(Deno.execPath(), ...args);
}

/** Runs a program, and returns its standard output. */
function run(program: string, ...args: readonly string[]): string {
  const { stdout, success } = new Deno.Command(program, { args: [...args], stderr: "inherit" }).outputSync();
  const output = new TextDecoder().decode(stdout);
  if (!success) throw new Error(`Cannot build the package: ${program} ${args.join(" ")} has failed\n${output}`);
  return output;
}

/** The modification time of a file, or of the newest file in a directory. 0 if it does not exist. */
function lastChange(path: string): number {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (!stats?.isDirectory()) return stats?.mtimeMs ?? 0;
  return Math.max(...readdirSync(path).map((name) => lastChange(`${path}/${name}`)));
}

function listFiles(directory: string, ending: string): string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return paths.filter((path) => path.endsWith(ending)).map((path) => `${directory}/${path.replaceAll("\\", "/")}`);
}

function edit(path: string, change: (text: string) => string): void {
  writeFileSync(path, change(readFileSync(path, "utf8")));
}

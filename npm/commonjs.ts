// Adds a CommonJS copy of the library, for loaders that cannot `require` an ES module: Jest, and Node before 20.19.
// All others match an earlier condition in package.json, so that `require` and `import` share one copy there.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { posix } from "node:path";
import manifest from "../package.json" with { type: "json" };

/** A pinned command, and not an import, which would add its binaries for all platforms to the lock file. */
const ESBUILD = ["run", "--quiet", "--allow-all", "--no-config", "npm:esbuild@0.28.2"];
const MODULE_URL = "__esModuleUrl";

/** Converts the library in `dist` into `dist/cjs`. `runDeno` runs in the parent of `dist`. */
export async function addCommonJs(dist: URL, runDeno: (...args: string[]) => Promise<void>): Promise<void> {
  const cjs = new URL("cjs/", dist);
  const declarations = listFiles(dist, ".d.ts");
  await runDeno(
    ...ESBUILD,
    ...["dist/mod.js", "dist/core/**/*.js", "dist/effects/**/*.js", "--outdir=dist/cjs", "--log-level=warning"],
    '--banner:js="use strict";',
    ...["--format=cjs", "--platform=node", "--supported:dynamic-import=false"],
    `--define:import.meta.url=${MODULE_URL}`,
  );
  writeFileSync(new URL("package.json", cjs), '{ "type": "commonjs" }\n');

  const used = findRequired(new URL("../", dist));
  for (const path of listFiles(cjs, ".js")) {
    if (!used.has(new URL(path, cjs).href)) {
      rmSync(new URL(path, cjs));
      continue;
    }
    // Workers start outside the loader, so they run the ES modules.
    const url = `new URL("${relative(`cjs/${path}`, path)}", require("node:url").pathToFileURL(__filename)).href`;
    writeFileSync(new URL(path, cjs), readFileSync(new URL(path, cjs), "utf8").replaceAll(MODULE_URL, url));
  }

  // Two declarations of a class with private fields are incompatible, so both formats share the CommonJS ones.
  for (const path of declarations) {
    mkdirSync(new URL(posix.dirname(path), cjs), { recursive: true });
    renameSync(new URL(path, dist), new URL(path, cjs));
    writeFileSync(new URL(path, dist), `export * from "${relative(path, `cjs/${path}`).replace(/d\.ts$/, "js")}";\n`);
  }
}

/** The URLs of the files that the CommonJS entry points load. Only the command needs the others. */
function findRequired(root: URL): Set<string> {
  const entries = Object.values(manifest.exports).filter((entry) => typeof entry !== "string");
  const urls = new Set(entries.map((entry) => new URL(entry.require, root).href));
  for (const url of urls) {
    const source = readFileSync(new URL(url), "utf8");
    for (const [, path] of source.matchAll(/\brequire\("(\.[^"]+)"\)/g)) urls.add(new URL(path, url).href);
  }
  return urls;
}

function listFiles(directory: URL, ending: string): string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return paths.filter((path) => path.endsWith(ending)).map((path) => path.replaceAll("\\", "/"));
}

/** The specifier by which the file `from` imports the file `to`. */
function relative(from: string, to: string): string {
  return posix.relative(posix.dirname(`/${from}`), `/${to}`).replace(/^(?!\.)/, "./");
}

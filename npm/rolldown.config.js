// Merges the library's modules into a few chunks, because a runtime spends more time on finding and linking a small
// module than on running it. Each module is in exactly one chunk, so entry points share their classes.
import { readFileSync } from "node:fs";
import { posix, relative, resolve } from "node:path";

/** Where `build.ts` has put the modules, as JavaScript. */
const MODULES = "dist/package";
/** These modules start a worker from their own URL, which must therefore end in their name. */
const WORKERS = ["effects/kv/store/sqlite/sqlite_worker", "effects/machine/sqlite/file/machine_worker"];

/**
 * The entry points that need only a part of the root. Modules of the root share a chunk if the same rows import them.
 * So the entry points of one row may load each other's modules, and an unlisted one loads most of the root.
 */
const PARTIAL_ENTRIES = {
  core: ["./core"],
  client: ["./client"],
  fold: ["./fold"],
  host: ["./host"],
  file: ["./host/file", "./kv/worker", "./sqlite/worker"],
  portable: ["./invariants", "./log", "./recording", "./testing"], // they need no `node:` module
  tools: ["./debugger", "./explore"],
};

/** The size, with comments, up to which a module without imports goes into the chunk that all entry points share. */
const MAX_LEAF_CHARS = 5000;

const { dependencies, exports } = JSON.parse(readFileSync("package.json", "utf8"));
const ENTRY_PATHS = Object.keys(exports).filter((name) => name !== "./package.json").map(pathOf);

const common = {
  cwd: resolve(MODULES),
  platform: "node",
  external: (name) => name.startsWith("node:") || name.split("/")[0] in dependencies,
  onwarn({ code, message }) {
    if (code === "UNRESOLVED_IMPORT") throw new Error(message); // users would not have that package
    console.warn(message);
  },
};

/** Keeps stack traces readable. Editors take the documentation from the declarations. */
const readable = { minify: false, comments: { legal: true, annotation: true, jsdoc: false } };

const library = {
  ...readable,
  chunkFileNames,
  codeSplitting: { groups: [{ name: groupOf, debugName: "root" }], includeDependenciesRecursively: false },
  // Renaming a function or class to avoid a collision must not change its `name`.
  keepNames: true,
  minifyInternalExports: false,
};

export default [
  {
    ...common,
    preserveEntrySignatures: "allow-extension", // `includeDependenciesRecursively` requires it
    plugins: [{ name: "entry points", buildStart: emitEntries }],
    output: [
      { ...library, dir: "..", format: "esm" },
      // For loaders that cannot `require` an ES module: Jest, and Node before 20.19. All others match an earlier
      // condition in package.json, so that `require` and `import` share one copy there.
      { ...library, dir: "../cjs", format: "cjs", strict: true, dynamicImportInCjs: false, intro: moduleMark },
    ],
  },
  // These are bundles already. Printing them again drops their comments and unused code.
  ...["cli", "sqlite_worker"].map((name) => ({
    ...common,
    input: `./command/${name}.js`,
    output: { ...readable, dir: "../command" },
  })),
];

/** Unlike `input`, this keeps internal names out of the entry points' exports. */
function emitEntries() {
  for (const path of ENTRY_PATHS) {
    this.emitFile({ type: "chunk", id: `./${path}`, fileName: path, preserveSignature: "strict" });
  }
}

/**
 * Without `__esModule`, a compiler's `import * as` copies the exports, so a test that replaces one has no effect on the
 * program. Rolldown's option `esModule` skips the entry points that are emitted as chunks.
 *
 * With the mark, a compiled default import reads `default`. It was the whole module in 0.9.0, which had no mark.
 */
function moduleMark({ fileName }) {
  if (!ENTRY_PATHS.includes(fileName)) return "";
  return [
    'Object.defineProperty(exports, "__esModule", { value: true });',
    'Object.defineProperty(exports, "default", { value: exports, configurable: true, writable: true });',
  ].join("\n");
}

/** The path of an entry point below `dist`. */
function pathOf(name) {
  return exports[name].default.slice("./dist/".length);
}

const loadedModules = new Map();

/** The ids of the modules that an entry point imports statically. */
function loadedBy(name, graph) {
  if (!loadedModules.has(name)) {
    const ids = new Set([resolve(MODULES, pathOf(name))]);
    for (const id of ids) for (const imported of graph.getModuleInfo(id)?.importedIds ?? []) ids.add(imported);
    loadedModules.set(name, ids);
  }
  return loadedModules.get(name);
}

/** Names the chunk of a module of the root. Rolldown splits the others by the entry points that import them. */
function groupOf(id, graph) {
  if (!loadedBy(".", graph).has(id)) return null;
  const rows = Object.entries(PARTIAL_ENTRIES).filter(([, names]) => names.some((one) => loadedBy(one, graph).has(id)));
  const names = rows.map(([row]) => row);
  if (names.length > 1 && !names.includes("core") && isSmallLeaf(graph.getModuleInfo(id))) return "shared";
  return names.join("-") || "root";
}

/** Such a module takes less time to run needlessly than a chunk of its own takes to load, and it loads nothing else. */
function isSmallLeaf({ code, importedIds }) {
  return importedIds.length === 0 && code.length <= MAX_LEAF_CHARS;
}

/** Puts a chunk into the part that most of its modules are from, by which `fuzzRaft` filters stack traces. */
function chunkFileNames({ moduleIds }) {
  const paths = moduleIds.map((id) => relative(MODULES, id).replaceAll("\\", "/"));
  const worker = WORKERS.find((one) => paths.includes(`${one}.js`));
  if (worker !== undefined) return `${posix.dirname(worker)}/chunk/${posix.basename(worker)}.js`;
  const parts = Map.groupBy(paths, (path) => /^(core|effects\/\w+)\//.exec(path)?.[0] ?? "");
  const [[largest] = [""]] = [...parts].sort(([, a], [, b]) => b.length - a.length);
  return `${largest}[name].chunk.js`;
}

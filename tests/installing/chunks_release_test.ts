// Merging the modules into chunks must change nothing that a program can see. Like the tests of frameworks, a run with
// few iterations needs `TARBALL`, the result of `npm pack`.
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import project from "../../deno.json" with { type: "json" };
import manifest from "../../package.json" with { type: "json" };
import { install, runIn } from "../frameworks/install.ts";
import { importsOf } from "../structure/cycles.ts";
import { runDeno } from "../support/process.ts";
import { isFullRun } from "../support/times.ts";
import { spawnChild } from "../support/children.ts";

const ROOT = new URL("../../", import.meta.url);
const ENTRIES = Object.entries(project.exports).filter(([name]) => name !== "./cli");
const MAX_ROOT_FILES = 30;
const MAX_PACKAGE_MIB = 20;

type Format = "esm" | "cjs";

Deno.test("the chunks of the npm package", {
  ignore: !(isFullRun || Deno.env.has("TARBALL")),
}, async (t) => {
  const directory = await install("deno");
  const base = pathToFileURL(`${directory}/node_modules/${manifest.name}/`);
  const built = (path: string, format: Format = "esm"): URL =>
    new URL(`dist/${format === "cjs" ? "cjs/" : ""}${path.replace(/ts$/, "js")}`, base);

  /** Runs a program that prints JSON and no warning. */
  async function evaluate(source: string, ...flags: string[]): Promise<unknown> {
    writeFileSync(`${directory}/program.mjs`, source);
    const { stderr, stdout } = await runDeno(["run", "-qA", ...flags, "program.mjs"], { cwd: directory });
    assertEquals(stderr, "");
    return JSON.parse(stdout);
  }

  await t.step("exports have the names of the source, and entry points share them as in the source", async () => {
    const describe = (urls: readonly URL[]): string => `
      const values = [], lines = [];
      for (const url of ${JSON.stringify(urls)}) {
        const module = await import(url);
        for (const [key, value] of Object.entries(module.default ?? module).sort(([a], [b]) => a < b ? -1 : 1)) {
          if (!values.includes(value)) values.push(value);
          lines.push([key, typeof value, typeof value === "function" && value.name, values.indexOf(value)].join());
        }
      }
      console.log(JSON.stringify(lines));`;
    const config = fileURLToPath(new URL("deno.json", ROOT));
    const source = await evaluate(describe(ENTRIES.map(([, path]) => new URL(path, ROOT))), "--config", config);
    assertStringIncludes(String(source), "StoreError,function,StoreError");
    for (const format of ["esm", "cjs"] as const) {
      assertEquals(await evaluate(describe(ENTRIES.map(([, path]) => built(path, format)))), source, format);
    }
  });

  await t.step("a compiler's `import * as` and its default import both get the CommonJS module itself", async () => {
    const source = `
      import { createRequire } from "node:module";
      const isMarked = (module) => module.__esModule === true && module.default === module;
      const paths = ${JSON.stringify(ENTRIES.map(([, path]) => fileURLToPath(built(path, "cjs"))))};
      console.log(JSON.stringify(paths.filter((path) => !isMarked(createRequire(import.meta.url)(path)))));`;
    assertEquals(await evaluate(source), []);
  });

  await t.step(
    "a Deno project with stricter compiler options passes deno check, unlike with a linked clone",
    async () => {
      const compilerOptions = { exactOptionalPropertyTypes: true, noUncheckedIndexedAccess: true };
      writeFileSync(`${directory}/strict.json`, JSON.stringify({ compilerOptions, nodeModulesDir: "manual" }));
      writeFileSync(
        `${directory}/strict.ts`,
        `import { DEFAULT_OPTIONS } from "${manifest.name}";
      export const ticks: number = DEFAULT_OPTIONS.electionTick;
      // @ts-expect-error The package has types.
      export const text: string = DEFAULT_OPTIONS.electionTick;`,
      );
      await runIn(directory, [Deno.execPath(), "check", "--config=strict.json", "strict.ts"]);
    },
  );

  // Browsers have no `node:` modules, and Node 20 has no SQLite.
  for (const specifier of ["node:", "node:sqlite"]) {
    await t.step(`an entry point imports ${specifier} only if its source does`, () => {
      const pattern = new RegExp(`^import (?:[^;"]* from )?"${specifier}`, "m");
      const imports = (entry: URL): boolean => [...loadedBy(entry).values()].some((source) => pattern.test(source));
      const inSource = ENTRIES.filter(([, path]) => imports(new URL(path, ROOT)));
      assert(inSource.length > 0, "The pattern must match an import.");
      assertEquals(ENTRIES.filter(([, path]) => imports(built(path))), inSource);
    });
  }

  await t.step("the root loads few files, and only the monitor and the archive load later", () => {
    const files = loadedBy(built("mod.ts")).size;
    assert(files <= MAX_ROOT_FILES, `The root loads ${files} files.`);
    const sources = ENTRIES.flatMap(([, path]) => [...loadedBy(built(path)).values()]);
    const lazy = sources.flatMap((source) => [...source.matchAll(/\bimport\("\.[^"]*?(\w+)[.a-z]*"\)/g)]);
    assertEquals(new Set(lazy.map(([, name]) => name)), new Set(["archiver", "convert_database", "monitor"]));
  });

  await t.step("only SQLite's workers, which can do without it, ask for the URL that a CommonJS bundle lacks", () => {
    const files = new Map(ENTRIES.flatMap(([, path]) => [...loadedBy(built(path))]));
    const asking = [...files].filter(([, source]) => source.includes("import.meta.url"));
    assertEquals(asking.map(([url]) => basename(url)), ["sqlite_worker.js", "machine_worker.js"]);
  });

  await t.step("bundled modules are named without a path of the machine that built them", () => {
    for (const entry of [built(project.exports["./kv"]), new URL("dist/command/cli.js", base)]) {
      const source = [...loadedBy(entry).values()].join("\n");
      assertEquals(/"([^"\n]*)fengari\/[\d.]+\/src\/lvm\.js"/.exec(source)?.[1], "");
    }
  });

  await t.step("SQLite finds its worker in both formats", async () => {
    for (const format of ["esm", "cjs"] as const) {
      const tag = await evaluate(`
        const { sqliteStore } = await import("${built(project.exports["./kv"], format)}");
        const store = await sqliteStore({ folder: "${format}" });
        await store.right.close();
        console.log(JSON.stringify(store._tag));`);
      assertEquals(tag, "Right");
    }
  });

  await t.step("the command simulates deployments in a worker", async () => {
    const bundle = new URL("dist/command/cli.js", base);
    // Without that file, the command would silently run all seeds on one thread.
    const [, worker] = /new URL\("([^"]*seed_worker[^"]*)"/.exec(readFileSync(bundle, "utf8")) ?? [];
    assert(existsSync(new URL(worker, bundle)), `The package lacks ${worker}.`);
    const cli = [Deno.execPath(), "run", "-qA", bundle.href];
    assertMatch(await runIn(directory, [...cli, "simulate", "--deployments", "--seeds=2..2", "--workers=1"]), /\b1 /);
  });

  await t.step("the command serves the viewer's scripts, which it holds compressed", async () => {
    writeFileSync(`${directory}/run.jsonl`, '{"nodes":[1]}\n{"type":"Campaign"}\n');
    const args = ["run", "-qA", new URL("dist/command/cli.js", base).href, "view", "--json", "--port=0", "run.jsonl"];
    await using viewer = spawnChild(new Deno.Command(Deno.execPath(), { args, cwd: directory, stdout: "piped" }));
    const output = viewer.stdout.pipeThrough(new TextDecoderStream()).getReader();
    const { url } = JSON.parse((await output.read()).value ?? "");
    for (const name of ["page.js", "worker.js"]) {
      const served = await (await fetch(new URL(name, url))).text();
      assert(served === readFileSync(new URL(`effects/debugger/viewer/built/${name}`, ROOT), "utf8"), name);
    }
    await output.cancel();
  });

  await t.step("the package is small, and has the licenses of the code that it bundles", () => {
    const paths = readdirSync(base, { recursive: true, encoding: "utf8" });
    // The size of a directory depends on the file system, and is not part of the package.
    const files = paths.map((path) => statSync(new URL(path, base))).filter((entry) => entry.isFile());
    const mib = files.reduce((sum, { size }) => sum + size, 0) / 2 ** 20;
    assert(mib <= MAX_PACKAGE_MIB, `The package has ${mib} MiB.`);
    const notices = readFileSync(new URL("dist/THIRD_PARTY_NOTICES.txt", base), "utf8");
    for (const name of ["commander", "fengari", "fp-ts", "preact", "string-width"]) {
      assertMatch(notices, new RegExp(`===== ${name}@[^=]+Copyright`));
    }
  });
});

/** The URL and the source of each file that importing `entry` evaluates. */
function loadedBy(entry: URL): ReadonlyMap<string, string> {
  const files = new Map([[entry.href, ""]]);
  for (const file of files.keys()) {
    const source = readFileSync(new URL(file), "utf8").replace(/^(import|export) type [^;=]*;/gm, "");
    files.set(file, source);
    const imports = importsOf(source.replace(/\bimport\(/g, ""), file);
    for (const imported of imports) if (!files.has(imported)) files.set(imported, "");
  }
  return files;
}

/** The npm and JSR packages must match. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { landingTest } from "../support/tiers.ts";
import imports from "../../import_map.json" with { type: "json" };
import project from "../../deno.json" with { type: "json" };
import npm from "../../package.json" with { type: "json" };
import { listFiles } from "./cycles.ts";
import { tempDirectory } from "../support/directory.ts";
import { runDeno } from "../support/process.ts";

Deno.test("package.json has the name, version and entry points of deno.json, but for the command line", () => {
  const { "./cli": _, ...exports } = project.exports;
  const built = Object.entries(exports).map(([name, path]) => {
    const [esm, cjs] = ["./dist/", "./dist/cjs/"].map((dist) => path.replace("./", dist).replace(".ts", ".js"));
    return [name, { "module-sync": esm, module: esm, bun: esm, deno: esm, require: cjs, default: esm }];
  });
  // `moduleResolution: node10`, the default of `module: commonjs`, ignores `exports`.
  const types = Object.entries(exports).filter(([name]) => name !== ".")
    .map(([name, path]) => [name.slice(2), [path.replace("./", "./dist/cjs/").replace(".ts", ".d.ts")]]);
  assertEquals(npm.typesVersions["*"], Object.fromEntries(types));
  const { description, license, name, version } = project;
  const expected = { ...Object.fromEntries(built), "./package.json": "./package.json" };
  assertEquals(npm, { ...npm, description, license, name, version, exports: expected });
});

Deno.test("package.json depends on the tested versions of fp-ts and io-ts", () => {
  const { "fp-ts/": fpTs, "io-ts/": ioTs } = imports.imports;
  assertEquals(Object.entries(npm.dependencies).map(([name, range]) => `npm:/${name}@${range.replace("^", "")}/`), [
    fpTs,
    ioTs,
  ]);
});

landingTest("the output of an interrupted npm build is not kept", async () => {
  const root = tempDirectory();
  const write = async (path: string, text = ""): Promise<void> => {
    await Deno.mkdir(`${root}/${path}`.replace(/[^/]+$/, ""), { recursive: true });
    await Deno.writeTextFile(`${root}/${path}`, text);
  };
  await write("npm/build.ts", await Deno.readTextFile(new URL("../../npm/build.ts", import.meta.url)));
  await write("effects/debugger/viewer/bundle.ts", "export const withPlainImports = String;");
  await write("npm/notices.ts", "export const licenseNotices = String;");
  await write("package.json", "{}");
  await write("core/mod.ts");
  // The bundles exist and are newer than the sources, but the steps after bundling have not run.
  const bundles = ["cli", "sqlite_worker", "seed_worker"].map((name) => `dist/command/${name}.js`);
  for (const path of bundles) {
    await write(path);
    await Deno.utime(`${root}/${path}`, new Date(), new Date(Date.now() + 60_000));
  }
  // The new build stops at its first command, because this directory is not a package.
  const args = ["run", "--allow-all", "--no-config", "npm/build.ts"];
  const { stderr } = await runDeno(args, { cwd: root });
  assertStringIncludes(stderr, "Cannot build the package");
  assertEquals(await Array.fromAsync(Deno.readDir(`${root}/dist`)), []);
});

// `deno task` downloads every package of a lock file that deno.json names, including those of the tests.
Deno.test("each task names the frozen lock file itself, and other commands resolve versions as of a fixed date", () => {
  assertEquals(project.lock, false);
  assertEquals(Object.values(project.tasks).filter((task) => /\bdeno (?!task |\w+ --lock --frozen )/.test(task)), []);
  assertMatch(project.minimumDependencyAge, /^\d{4}-\d\d-\d\d$/);
});

// A project that links a clone installs every package that the import map names, in its scopes too.
Deno.test("the import map names only the packages that users need", () => {
  const targets = [imports.imports, ...Object.values(imports.scopes)].flatMap(Object.values);
  const packages = targets.filter((target) => !target.startsWith("./")).map((target) =>
    /^\w+:\/?(.[^@]+)/.exec(target)?.[1]
  );
  assertEquals(
    new Set(packages),
    new Set(["@opentelemetry/api", "cli-progress", "commander", "fengari", "fp-ts", "io-ts"]),
  );
});

// `deno publish --dry-run` accepts a static text import, but JSR then rejects the package.
landingTest("published modules import text only dynamically", async () => {
  const isStatic = /^\s*(import|export)\b[^;(]*\bwith\s*\{\s*type:\s*"(text|bytes)"/m;
  assert(
    isStatic.test('import page from "./page.html" with { type: "text" };'),
    "The pattern must match a static import.",
  );
  for (const file of await listFiles(new URL("../../effects/", import.meta.url))) {
    assert(!isStatic.test(await Deno.readTextFile(new URL(file))), `${file} imports text statically.`);
  }
});

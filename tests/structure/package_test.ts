/** The npm and JSR packages must match. */
import { assertEquals } from "@std/assert";
import imports from "../../import_map.json" with { type: "json" };
import project from "../../deno.json" with { type: "json" };
import npm from "../../package.json" with { type: "json" };

Deno.test("package.json has the name, version and entry points of deno.json, but for the command line", () => {
  const { "./cli": _, ...exports } = project.exports;
  const built = Object.entries(exports).map((
    [name, path],
  ) => [name, path.replace("./", "./dist/").replace(".ts", ".js")]);
  const { description, license, name, version } = project;
  assertEquals(npm, { ...npm, description, license, name, version, exports: Object.fromEntries(built) });
});

Deno.test("package.json depends on the tested versions of fp-ts and io-ts", () => {
  const { "fp-ts/": fpTs, "io-ts/": ioTs } = imports.imports;
  assertEquals(Object.entries(npm.dependencies).map(([name, range]) => `npm:/${name}@${range.replace("^", "")}/`), [
    fpTs,
    ioTs,
  ]);
});

Deno.test("every command uses the frozen lock file", () => {
  assertEquals(project.lock, { frozen: true });
  assertEquals(Object.values(project.tasks).filter((task) => /--(no-)?lock/.test(task)), []);
});

/** The released types and programs still compile. One run of the compiler checks them all, because it is slow to start. */
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import project from "../../deno.json" with { type: "json" };
import { listFiles } from "../structure/cycles.ts";
import { inFolder } from "../support/directory.ts";
import { landingTest } from "../support/tiers.ts";
import { runDeno } from "../support/process.ts";
import { firstExports, names } from "./released_names.ts";

const ROOT = new URL("../../", import.meta.url);
const EXPORTS: Readonly<Record<string, string>> = project.exports;

const specifierOf = (entry: string): string => `"${new URL(EXPORTS[entry], ROOT)}"`;

/** A line is an entry point, a type, and optionally one of its fields. */
function useOf(line: string, i: number): string {
  const [entry, type, field] = line.split(" ");
  return field
    ? `export type T${i} = import(${specifierOf(entry)}).${type}["${field}"];`
    : `export type { ${type} as T${i} } from ${specifierOf(entry)};`;
}

/** A line is an entry point and a type expression, in which `$` marks an export. A union would fail all three uses. */
function extensionOf(line: string, i: number): string {
  const [entry, ...words] = line.split(" ");
  const type = words.join(" ").replace("$", `import(${specifierOf(entry)}).`);
  return `type Base${i} = ${type}; interface Own${i} extends Base${i} { own: string } ` +
    `declare class Own${i} implements Base${i} {}`;
}

landingTest(
  "the released types exist, options can be extended and implemented, and the programs compile",
  () =>
    inFolder(async (folder) => {
      const types = [...await firstExports("interface", "typeAlias", "class"), ...await names("types")];
      const uses = [...types, ...await names("members")].map(useOf);
      await Deno.writeTextFile(
        `${folder}/uses.ts`,
        [...uses, ...(await names("extensible")).map(extensionOf)].join("\n"),
      );
      const programs = (await listFiles(new URL("programs/", import.meta.url))).map((url) => fileURLToPath(url));
      const args = ["check", "--quiet", "--config=deno.json", `${folder}/uses.ts`, ...programs];
      const { code, stderr } = await runDeno(args, { cwd: ROOT });
      assertEquals(code, 0, stderr);
    }),
);

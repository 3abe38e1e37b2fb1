// The package exports what the manual shows: those values, error classes, and the types that their signatures need.
import { assertEquals, assertGreater } from "@std/assert";
import { ROOT } from "../examples/manual.ts";
import { ENTRY_POINTS, exportsOf, readManual, readSignatures } from "./exports.ts";

Deno.test("every name that the manual imports is exported by that entry point", () => {
  const { imports } = readManual();
  assertGreater(imports.length, 100);
  const isExported = ({ entry, name }: typeof imports[0]): boolean =>
    ENTRY_POINTS.has(entry) && exportsOf(new URL(ENTRY_POINTS.get(entry)!, ROOT)).includes(name);
  assertEquals(imports.filter((one) => !isExported(one)), []);
});

Deno.test("every export is shown in the manual, is an error class, or is a type that these need", async () => {
  const { shown } = readManual();
  const typesNeededBy = await readSignatures();
  const extra: string[] = [];
  for (const [entry, path] of ENTRY_POINTS) {
    const file = new URL(path, ROOT);
    const values: Record<string, { prototype?: unknown }> = await import(file.href);
    const names = exportsOf(file);
    assertEquals(Object.keys(values).filter((name) => !names.includes(name)), [], "The test must find every export.");
    const documented = names.filter((name) => shown.has(name) || values[name]?.prototype instanceof Error);
    const needed = typesNeededBy(file, documented);
    const isJustified = (name: string) => documented.includes(name) || (!(name in values) && needed.has(name));
    extra.push(...names.filter((name) => !isJustified(name)).map((name) => `${entry} ${name}`));
  }
  assertEquals(extra, []);
});

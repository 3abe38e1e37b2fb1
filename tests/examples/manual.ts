/**
 * Reads the pages of the manual and their code blocks.
 *
 * @module
 */
import { readdirSync } from "node:fs";

export const ROOT = new URL("../../", import.meta.url);

/** The README and every page below `docs/`, with paths relative to the root. */
export function readPages(): { path: string; text: string }[] {
  const docs = readdirSync(new URL("docs", ROOT), { recursive: true }).map((name) => `docs/${name}`).sort();
  return ["README.md", ...docs.filter((path) => path.endsWith(".md"))]
    .map((path) => ({ path, text: Deno.readTextFileSync(new URL(path, ROOT)) }));
}

type Kind = "test" | "cluster" | "workers" | "program";

/** A `cluster` runs as three processes with their ids as arguments. `workers` take no arguments, and never exit. */
function kindOf(code: string): Kind {
  if (/^Deno\.test\(/m.test(code)) return "test";
  if (/Deno\.args|process\.argv/.test(code)) return "cluster";
  return /\bstartJob\(/.test(code) ? "workers" : "program";
}

/** The numbered pages have their own test, which also compares their output. */
const NUMBERED_PAGE = /^# \d+\. /;

/** Its files import each other, and `tests/machine/sqlite/` runs them. */
export const SQLITE_GUIDE = "docs/guides/sqlite.md";

/** It continues the SQLite guide, and `tests/archive/` runs it. */
export const ARCHIVE_GUIDE = "docs/guides/archive.md";

const RECIPES = "docs/examples/recipes/";

/** Every `ts` block that is a whole program, and the recipes. */
export function readExamples(): { place: string; code: string; kind: Kind }[] {
  const blocks = readPages().filter(({ path, text }) =>
    !NUMBERED_PAGE.test(text) && ![ARCHIVE_GUIDE, SQLITE_GUIDE].includes(path)
  ).flatMap((
    { path, text },
  ) =>
    Array.from(text.matchAll(/^```ts\n(.*?)^```$/gms), ({ 1: code, index }) => ({
      place: `${path}:${text.slice(0, index).split("\n").length}`,
      code,
    }))
  );
  const recipes = readdirSync(new URL(RECIPES, ROOT)).sort()
    .map((name) => ({ place: RECIPES + name, code: Deno.readTextFileSync(new URL(RECIPES + name, ROOT)) }));
  return [...blocks, ...recipes].map((example) => ({ ...example, kind: kindOf(example.code) }));
}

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

/** Every `ts` block. An example that takes its node id from its arguments is meant to run as three processes. */
export function readExamples(): { place: string; code: string; kind: "test" | "cluster" | "program" }[] {
  return readPages().flatMap(({ path, text }) =>
    Array.from(text.matchAll(/^```ts\n(.*?)^```$/gms), ({ 1: code, index }) => ({
      place: `${path}:${text.slice(0, index).split("\n").length}`,
      code,
      kind: /^Deno\.test\(/m.test(code) ? "test" : /Deno\.args|process\.argv/.test(code) ? "cluster" : "program",
    }))
  );
}

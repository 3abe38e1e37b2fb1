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

/** Its blocks are the files of one project, which `service_landing_test.ts` compiles and runs. */
const SERVICE_GUIDE = "docs/guides/service.md";

/** Every `ts` block that is a whole program. */
export function readExamples(): { place: string; code: string; kind: Kind }[] {
  return readPages().filter(({ path }) => path !== SERVICE_GUIDE).flatMap(({ path, text }) =>
    Array.from(text.matchAll(/^```ts\n(.*?)^```$/gms), ({ 1: code, index }) => ({
      place: `${path}:${text.slice(0, index).split("\n").length}`,
      code,
      kind: kindOf(code),
    }))
  );
}

// Writes copies of source files that contain all of Stryker's mutants, each behind a switch, and an import map that puts
// the copies in place of the originals. The source tree stays untouched.
import { pathToFileURL } from "node:url";
import { Instrumenter } from "@stryker-mutator/instrumenter";

export interface Mutant {
  readonly id: string;
  readonly file: string;
  readonly line: number;
  readonly mutator: string;
  readonly original: string;
  readonly replacement: string;
  /** Whether a comment gives a reason why the mutant changes nothing. */
  readonly isMarked: boolean;
}

const IMPORT_MAP = new URL("../../import_map.json", import.meta.url);

/** Stryker's reason for a comment that gives none. */
const NO_REASON = "Ignored using a comment";

/** Writes the copies and `import_map.json` to `directory`. */
export async function instrument(files: readonly string[], directory: string): Promise<readonly Mutant[]> {
  const sources = new Map(files.map((file) => [file, Deno.readTextFileSync(file)]));
  const marked = await runStryker(sources, (source) => source);
  // A comment disables all mutants of one kind in its line. They run anyway, so that only survivors count as equivalent.
  const all = await runStryker(sources, (source) => source.replaceAll("// Stryker disable", "//"));
  const map = JSON.parse(withAbsolutePaths(Deno.readTextFileSync(IMPORT_MAP), IMPORT_MAP));
  for (const [i, { content, name }] of all.files.entries()) {
    const [original, copy] = [pathToFileURL(name), pathToFileURL(`${directory}/${i}.ts`)];
    // Counting coverage takes most of the time of instrumented code, and is of no use while a mutant is active.
    const code = content.replace("function cover() {", "$& if (ns.activeMutant !== undefined) return;");
    Deno.writeTextFileSync(copy, withAbsolutePaths(code, original));
    map.imports[original.href] = copy.href;
  }
  Deno.writeTextFileSync(`${directory}/import_map.json`, JSON.stringify(map));
  return marked.mutants.map(({ fileName, id, location: { start, end }, mutatorName, replacement, statusReason }) => {
    const lines = sources.get(fileName)!.split("\n").slice(start.line, end.line + 1);
    const original = lines.with(-1, lines.at(-1)!.slice(0, end.column)).join("\n").slice(start.column);
    const isMarked = statusReason !== undefined && statusReason !== NO_REASON;
    return { id, file: fileName, line: start.line + 1, mutator: mutatorName, original, replacement, isMarked };
  });
}

function runStryker(
  sources: ReadonlyMap<string, string>,
  edit: (source: string) => string,
): ReturnType<Instrumenter["instrument"]> {
  const logger = { debug: () => {}, info: () => {}, warn: console.warn, isDebugEnabled: () => false };
  const files = [...sources].map(([name, source]) => ({ name, content: edit(source), mutate: true }));
  return new Instrumenter(logger as never).instrument(files, { plugins: null, excludedMutations: [], ignorers: [] });
}

function withAbsolutePaths(text: string, base: URL): string {
  return text.replace(/"(\.\.?\/[^"]*)"/g, (_, path) => JSON.stringify(new URL(path, base).href));
}

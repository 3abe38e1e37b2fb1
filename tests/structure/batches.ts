// Writes the test modules of the step `long` of `.ci/run`. The arguments are the directory, and test files to leave out.
//
// `deno test` gives each module a new isolate, which loads and warms up the source again. A module therefore imports a
// batch of neighboring test files. The quick suites do the same, but are too large to keep all cores busy to the end.
import { areaOf, AREAS, isInSelectedArea } from "../support/areas.ts";
import { isFullRun, runsReleaseTests, tierInName, tierOfFile } from "../support/selection.ts";
import { listFiles } from "./cycles.ts";

const ROOT = new URL("../../", import.meta.url).href;

/** With all iterations, the tests take much longer than loading them does. */
const MAX_BATCH_FILES = isFullRun ? 10 : 40;

/** The paths of all test files from the project's root. */
export async function listTestFiles(): Promise<readonly string[]> {
  return (await listFiles(new URL("tests/", ROOT))).map((url) => url.slice(ROOT.length))
    .filter((path) => /_test\.tsx?$/.test(path));
}

/** A file with a tier in its name is slow by itself, and may not tolerate other files in its isolate. */
export function batchesOf(files: readonly string[]): readonly (readonly string[])[] {
  return AREAS.flatMap((area) => {
    const inArea = files.filter((path) => areaOf(path) === area);
    const shared = inArea.filter((path) => tierInName(path) === undefined);
    const batches: string[][] = [];
    for (let i = 0; i < shared.length; i += MAX_BATCH_FILES) batches.push(shared.slice(i, i + MAX_BATCH_FILES));
    return [...batches, ...inArea.filter((path) => !shared.includes(path)).map((path) => [path])];
  });
}

/** Writes one module for each batch. It is named after its position and its first file. */
export function writeBatches(batches: readonly (readonly string[])[], directory: string): void {
  Deno.mkdirSync(directory, { recursive: true });
  for (const [i, batch] of batches.entries()) {
    const name = `${String(i).padStart(3, "0")}_${batch[0].replace("tests/", "").replaceAll("/", "_")}`;
    const lines = ["tests/support/guard.ts", ...batch].map((path) => `await import(${JSON.stringify(ROOT + path)});`);
    Deno.writeTextFileSync(`${directory}/${name}`, `${lines.join("\n")}\n`);
  }
}

if (import.meta.main) {
  const [directory, ...omitted] = Deno.args;
  const files = (await listTestFiles()).filter((path) =>
    isInSelectedArea(path) && !omitted.includes(path) && (runsReleaseTests || tierOfFile(path) !== "release")
  );
  writeBatches(batchesOf(files), directory);
}

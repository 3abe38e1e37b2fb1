// Writes the test modules of the step `long` of `.ci/run` into the directory that is given as the argument.
//
// `deno test` gives each module a new isolate, which loads and warms up the source again. A module therefore imports a
// batch of neighboring test files. The quick suites do the same, but are too large to keep all cores busy to the end.
import { isFullRun } from "../support/guard.ts";
import { isInQuickSuite } from "../support/long.ts";
import { listFiles, reachedFrom } from "./cycles.ts";

const TESTS = new URL("../", import.meta.url).href;
const MAX_BATCH_FILES = 5;

/** The slowest areas start first, so that no long batch runs alone at the end. */
const SLOW_AREAS = ["compat", "testing", "kv"];

/** The URLs of the files with long tests, in batches. A full run adds the files that scale their iterations. */
export async function longBatches(isFull: boolean): Promise<readonly (readonly string[])[]> {
  const markers = ["long.ts", ...isFull ? ["times.ts"] : []].map((name) => `${TESTS}support/${name}`);
  const files = (await listFiles(new URL(TESTS)))
    // One test file beside the frozen manuals loads them all.
    .filter((url) => /_test\.tsx?$/.test(url) && !url.startsWith(`${TESTS}compat/manual/`))
    .filter((url) => !reachedFrom(url, [TESTS]).isDisjointFrom(new Set(markers)));
  const byArea = Map.groupBy(files, (url) => url.slice(TESTS.length).split("/")[0]);
  return [...new Set([...SLOW_AREAS, ...byArea.keys()])].flatMap((area) => batchesOf(byArea.get(area) ?? []));
}

/** A file that no quick suite loads is slow by itself, and may not tolerate other files in its isolate. */
function batchesOf(files: readonly string[]): readonly (readonly string[])[] {
  const shared = files.filter(isInQuickSuite);
  const batches = files.filter((url) => !shared.includes(url)).map((url) => [url]);
  for (let i = 0; i < shared.length; i += MAX_BATCH_FILES) batches.push(shared.slice(i, i + MAX_BATCH_FILES));
  return batches;
}

/** Writes one module for each batch. It is named after its position and its first file. */
export function writeBatches(batches: readonly (readonly string[])[], directory: string): void {
  Deno.mkdirSync(directory, { recursive: true });
  for (const [i, batch] of batches.entries()) {
    const name = `${String(i).padStart(3, "0")}_${batch[0].slice(TESTS.length).replaceAll("/", "_")}`;
    const lines = [
      `import { importLongTests } from ${JSON.stringify(`${TESTS}support/long.ts`)};`,
      `await importLongTests(${JSON.stringify(batch)});`,
    ];
    Deno.writeTextFileSync(`${directory}/${name}`, `${lines.join("\n")}\n`);
  }
}

if (import.meta.main) writeBatches(await longBatches(isFullRun), Deno.args[0]);

// Loads the frozen manuals. They cannot be edited or renamed, so the file that loads them determines their tier.
import { listFiles } from "../structure/cycles.ts";
import { runsLongTests } from "../support/tiers.ts";

const MANUALS = new URL("manual/", import.meta.url);

/** Registers the tests of the releases whose commit satisfies `isWanted`. */
export async function importManuals(isWanted: (commit: string) => boolean): Promise<void> {
  if (!runsLongTests) return;
  for (const url of await listFiles(MANUALS)) {
    const [commit] = url.slice(MANUALS.href.length).split("/");
    if (url.endsWith("_test.ts") && isWanted(commit)) await import(url);
  }
}

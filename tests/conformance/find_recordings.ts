// Finds the conformance recordings that are used when no file is named.
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { BadInput } from "../../effects/base/input/bad_input.ts";

/** The recordings in the repository. */
export function shippedRecordings(): Promise<readonly string[]> {
  return recordingsIn(relative(".", fileURLToPath(new URL("../recordings", import.meta.url))) || ".");
}

/** The recordings below `folder`, if one is given. */
export async function allRecordings(folder: string | undefined): Promise<readonly string[]> {
  if (folder === undefined) return [];
  const files = await recordingsIn(folder);
  if (files.length > 0) return files;
  throw new BadInput(`${folder}: there are no recordings here. Name a directory with .jsonl or .jsonl.gz files.`);
}

async function recordingsIn(folder: string): Promise<readonly string[]> {
  const found: string[] = [];
  await collect(folder.replace(/\/$/, ""), found);
  return found.sort();
}

async function collect(folder: string, found: string[]): Promise<void> {
  try {
    for await (const entry of Deno.readDir(folder)) {
      const path = `${folder}/${entry.name}`;
      if (entry.isDirectory) await collect(path, found);
      else if (/\.jsonl(\.gz)?$/.test(entry.name)) found.push(path);
    }
  } catch (error) {
    if (error instanceof Deno.errors.NotADirectory) {
      throw new BadInput(`${folder}: not a directory. Name the directory that holds the recordings.`);
    }
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

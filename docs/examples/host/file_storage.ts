// Stores a node's writes in a file, one per line. A line counts only with its line break, which makes a write atomic
// (rule 2 of the contract for hosts).
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import type { Storage } from "./logic.ts";

const LINE_BREAK = 0x0a;

/**
 * Opens the file, or creates it for a new node. A missing file does not count as an empty one, because a node that has
 * lost its votes must not come back under its old id (rule 10).
 */
export async function openFile(path: string, { isNew }: { readonly isNew: boolean }): Promise<Storage> {
  if (isNew && existsSync(path)) throw new Error(`${path} exists, so this node is not new. Omit --new.`);
  if (!isNew && !existsSync(path)) {
    throw new Error(`${path} is missing. Pass --new at a node's first start. If its file is lost, it needs a new id.`);
  }
  // The file starts with a line break, so that one without any is known to be damaged.
  if (isNew) await Deno.writeTextFile(path, "\n", { createNew: true });
  const stored = await recoverWrites(path);
  return {
    stored,
    async write(json, replacesAll) {
      const line = `${JSON.stringify(json)}\n`;
      if (replacesAll) await replaceFile(path, line);
      else await writeDurably(path, line, { append: true });
    },
  };
}

async function recoverWrites(path: string): Promise<unknown[]> {
  const bytes = await Deno.readFile(path);
  const end = bytes.lastIndexOf(LINE_BREAK) + 1;
  if (end === 0) throw new Error(`${path} is damaged. Replace this node by one with a new id.`);
  const writes: unknown[] = [];
  const lines = new TextDecoder().decode(bytes.subarray(0, end)).split("\n");
  for (const [i, line] of lines.entries()) {
    try {
      if (line !== "") writes.push(JSON.parse(line));
    } catch {
      throw new Error(`Line ${i + 1} of ${path} is damaged. Replace this node by one with a new id.`);
    }
  }

  using file = await Deno.open(path, { write: true });
  await file.truncate(end); // drops a torn last write, on which no message depends
  await file.sync(); // a killed process may have left its last write in the page cache
  await syncDirectoryOf(path);
  return writes;
}

/** A crash leaves either the old content or the new one. */
async function replaceFile(path: string, text: string): Promise<void> {
  await writeDurably(`${path}.new`, text, { write: true, create: true, truncate: true });
  await Deno.rename(`${path}.new`, path);
  await syncDirectoryOf(path);
}

async function writeDurably(path: string, text: string, options: Deno.OpenOptions): Promise<void> {
  using file = await Deno.open(path, options);
  let rest = new TextEncoder().encode(text);
  while (rest.length > 0) {
    const written = await file.write(rest);
    rest = rest.subarray(written);
  }
  await file.sync();
}

/** Makes the creation or renaming of a file durable. */
async function syncDirectoryOf(path: string): Promise<void> {
  if (Deno.build.os === "windows") return; // Windows cannot open a directory
  using directory = await Deno.open(dirname(path));
  await directory.sync();
}

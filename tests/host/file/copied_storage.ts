// The example's file storage as users have copied it from 0.12.0. Do not change it.
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import type { HostStorage } from "@raftfold/raftfold/host";

const LINE_BREAK = 0x0a;

/**
 * Opens the file, or creates it for a new node. A missing file does not count as an empty one, because a node that has
 * lost its votes must not come back under its old id.
 */
export async function openFile(path: string, { isNew }: { readonly isNew: boolean }): Promise<HostStorage> {
  if (isNew && existsSync(path)) throw new Error(`${path} exists, so this node is not new. Omit --new.`);
  if (!isNew && !existsSync(path)) {
    throw new Error(`${path} is missing. Pass --new at a node's first start. If its file is lost, it needs a new id.`);
  }
  // The file starts with a line break, so that one without any is known to be damaged.
  if (isNew) await Deno.writeTextFile(path, "\n", { createNew: true });
  let file: Deno.FsFile | undefined;
  const close = (): void => {
    file?.close();
    file = undefined;
  };
  return {
    read: () => recoverWrites(path),
    async write(write) {
      const line = `${JSON.stringify(write)}\n`;
      if (write.snapshot === null) {
        file ??= await Deno.open(path, { append: true });
        await writeDurably(file, line);
      } else {
        close();
        await replaceFile(path, line);
      }
    },
    close,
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
  using file = await Deno.create(`${path}.new`);
  await writeDurably(file, text);
  await Deno.rename(`${path}.new`, path);
  await syncDirectoryOf(path);
}

async function writeDurably(file: Deno.FsFile, text: string): Promise<void> {
  let rest = new TextEncoder().encode(text);
  // The write only fills the page cache. The sync waits for the disk, so it must not block the heartbeats.
  while (rest.length > 0) rest = rest.subarray(file.writeSync(rest));
  await file.sync();
}

/** Makes the creation or renaming of a file durable. */
async function syncDirectoryOf(path: string): Promise<void> {
  if (Deno.build.os === "windows") return; // Windows cannot open a directory
  using directory = await Deno.open(dirname(path));
  await directory.sync();
}

// Temporary directories that remove themselves.
import { readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { afterTest } from "./guard.ts";

const existing = new Set<string>();

globalThis.addEventListener("unload", () => existing.forEach(remove));

/** Creates an empty directory, which is removed when the current top-level test ends. */
export function tempDirectory(): string {
  const path = sharedDirectory();
  afterTest(() => remove(path));
  return path;
}

/** Creates an empty directory for several tests or for a script. It is removed when the test file or script ends. */
export function sharedDirectory(): string {
  const path = Deno.makeTempDirSync({ prefix: "raftfold-test-" });
  existing.add(path);
  return path;
}

/** Runs `work` in an empty directory. After a failure the directory is kept, because the message may refer to it. */
export async function inFolder(work: (folder: string) => Promise<void> | void): Promise<void> {
  const path = sharedDirectory();
  try {
    await work(path);
  } finally {
    existing.delete(path);
  }
  remove(path);
}

function remove(path: string): void {
  existing.delete(path);
  // A process that was just killed may still create a file.
  rmSync(path, { recursive: true, force: true, maxRetries: 3 });
}

/** The files below `directory` whose bytes match. No database in it may be open: closing the file would release its locks. */
export function filesWith(directory: string, pattern: RegExp): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) => {
    const path = `${directory}/${name}`;
    return statSync(path).isFile() && pattern.test(readFileSync(path, "latin1"));
  });
}

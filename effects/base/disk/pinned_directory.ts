// Finds an open storage's directory again when its path no longer leads there. A deploy may delete a link to it with an old
// release, and a program's working directory may be changed, renamed or deleted. None of that loses any data.
import fs from "node:fs";
import { resolve } from "node:path";
import { O } from "../../../core/fp_ts.ts";
import { mayRead, mayWrite } from "../platform/permissions.ts";

/**
 * Returns a function that finds the directory which is now at `path`. That returns the first of `path`, its real path and
 * `alternatives` that still leads to the same directory, or else `path`.
 */
export function pinDirectory(path: string, alternatives: readonly string[] = []): () => string {
  const id = idOf(path);
  if (id === null) return () => path;
  const paths = [...new Set([path, realPathOf(path), ...alternatives])];
  return () => paths.find((candidate) => idOf(candidate) === id) ?? path;
}

/**
 * For a directory whose files are opened by one fixed path, as those of SQLite are. Returns its real path if `path` leads
 * through a link. Any other path stays as it is, because a relative one outlasts the renaming of the working directory.
 */
export function withoutLinks(path: string): string {
  const real = realPathOf(path);
  return real !== resolve(path) && idOf(real) !== null ? real : path;
}

function realPathOf(path: string): string {
  return O.toNullable(O.tryCatch(() => fs.realpathSync(resolve(path)))) ?? path;
}

/** The device and inode, or null if the directory is missing or Deno would prompt for it. */
function idOf(path: string): string | null {
  try {
    if (!mayRead(path) || !mayWrite(path)) return null;
    const { dev, ino } = fs.statSync(path, { bigint: true });
    return `${dev}:${ino}`;
  } catch {
    return null; // the operation on the directory reports the problem
  }
}

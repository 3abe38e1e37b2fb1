// Deletes large files in the background. A file system frees their blocks inside the call, which takes about half a second
// for each GB. That would block the event loop, and cost a leader its leadership whenever it drops a large snapshot.
import fs from "node:fs";
import { join } from "node:path";

const MIN_BACKGROUND_BYTES = 512 * 2 ** 20;

/** Marks a file that counts as deleted. */
const SUFFIX = ".raftfold-deleted";

/** The name is gone when this returns. The space of a large file becomes free a little later. */
export function removeFile(path: string): void {
  if (fs.lstatSync(path).size < MIN_BACKGROUND_BYTES) return fs.unlinkSync(path);
  fs.renameSync(path, path + SUFFIX);
  removeInBackground(path + SUFFIX);
}

/** Hides the files that count as deleted, and deletes them, because a process may have ended before it did. */
export function withoutRemoved(directory: string, names: readonly string[]): readonly string[] {
  for (const name of names) if (name.endsWith(SUFFIX)) removeInBackground(join(directory, name));
  return names.filter((name) => !name.endsWith(SUFFIX));
}

function removeInBackground(path: string): void {
  // Another call may have been faster. After any other failure, the next listing tries again.
  fs.promises.unlink(path).catch(() => {});
}

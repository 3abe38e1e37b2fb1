// Creates a data directory that lies in a project's working tree, so that Git does not stage it.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { systemDisk } from "../../base/disk/system_disk.ts";
import type { Storage } from "../../runtime/storage/storage.ts";

export function createDirectory(directory: string): void {
  systemDisk(directory).makeFolder("");
  // A directory with other files may be the program's own, which Git must still see.
  if (fs.readdirSync(directory).length === 0) fs.writeFileSync(`${directory}/.gitignore`, "*\n");
}

/** Creates `directory` when `storage` is opened. The storage itself reports why that is impossible. */
export function ignoredByGit(storage: Storage, directory: string): Storage {
  return {
    ...storage,
    open(repair) {
      O.tryCatch(() => createDirectory(directory));
      return storage.open(repair);
    },
  };
}

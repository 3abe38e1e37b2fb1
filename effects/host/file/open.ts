// Opens the file storage on the real file system.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { basename, dirname, resolve } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { diskError, systemDisk } from "../../runtime/disk/system_disk.ts";
import { withSpareFiles } from "../../runtime/platform/spare_files.ts";
import type { HostStorage } from "../storage/storage.ts";
import { definedOptions, refuse } from "../validate.ts";
import { openStorage } from "./file_storage.ts";

/** As in Linux, which then reports a loop. */
const MAX_LINKS = 40;

/**
 * Opens the storage of one node in the file `path`, whose directory must exist. The storage holds a lock on `PATH.lock`
 * until it is closed or its process ends. In Deno, it needs permission to read and write the directory.
 *
 * ```ts ignore
 * import { startHost } from "@raftfold/raftfold/host";
 * import { openFileStorage } from "@raftfold/raftfold/host/file";
 *
 * const storage = await openFileStorage("node-1.jsonl", { isNew: process.argv.includes("--new") });
 * await using host = await startHost({ id: 1, voters: [1], storage, send() {} });
 * ```
 *
 * @param path The file, or a symbolic link to it. A snapshot is first written to `PATH.new`.
 * @param options `isNew` creates the file, and must be true only at the node's first start. Do not derive it from whether
 * the file exists: a node that has lost its file has forgotten its votes, and must not return under its old id.
 * @throws If the file is in use, exists although `isNew` is true, or is missing although it is false. If the file is
 * damaged, `read` rejects, and so does `startHost`.
 */
export async function openFileStorage(
  path: string,
  options: { readonly isNew: boolean },
): Promise<Required<HostStorage>> {
  if (typeof path !== "string" || path === "") refuse("The path", "the name of a file", path);
  const { isNew } = definedOptions(options, ["isNew"]);
  if (typeof isNew !== "boolean") refuse("isNew", "true at a node's first start, and false later", isNew);
  // An absolute path still finds the file after the program has changed its working directory.
  const absolute = followLinks(resolve(path));
  const directory = dirname(absolute);
  const disk = { ...systemDisk(directory), syncFolder: () => syncDirectory(directory) };
  return await openStorage({ disk, name: basename(absolute), path }, isNew);
}

/**
 * The file to which a symbolic link leads, even if that does not exist yet. Otherwise the link would have a lock of its own,
 * and a snapshot would replace the link and leave its target outdated.
 */
function followLinks(path: string, followed = 0): string {
  const target = O.tryCatch(() => fs.readlinkSync(path)); // opening the file reports any real problem
  if (O.isNone(target) || followed === MAX_LINKS) return path;
  return followLinks(resolve(fs.realpathSync(dirname(path)), target.value), followed + 1);
}

/** Unlike `syncFolder` of `systemDisk`, this does not block the host's heartbeats while it waits for the disk. */
async function syncDirectory(path: string): Promise<void> {
  if (process.platform === "win32") return; // Windows cannot open a directory, and relies on the NTFS journal
  try {
    const directory = withSpareFiles(() => fs.openSync(path, fs.constants.O_RDONLY));
    await promisify(fs.fsync)(directory).finally(() => fs.closeSync(directory));
  } catch (error) {
    throw diskError(path, error);
  }
}

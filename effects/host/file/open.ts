// Opens the file storage on the real file system.
import type { HostStorage } from "../storage/storage.ts";
import { definedOptions, refuse } from "../../machine/validate.ts";
import { openStorage } from "./file_storage.ts";
import { systemLocation } from "./location.ts";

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
  return await openStorage(systemLocation(path), isNew);
}

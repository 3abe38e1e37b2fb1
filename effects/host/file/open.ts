// Opens the file storage on the real file system.
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, PATH, required } from "../../base/options/types.ts";
import type { HostStorage } from "../storage/storage.ts";
import { openStorage } from "./file_storage.ts";
import { systemLocation } from "./location.ts";

const OPTIONS: OptionTable = { isNew: required({ ...BOOLEAN, name: "true at a node's first start, and false later" }) };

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
  decodeOrThrow({ path }, { path: required(PATH) });
  const { isNew } = decodeOrThrow(options, OPTIONS);
  return await openStorage(systemLocation(path), isNew);
}

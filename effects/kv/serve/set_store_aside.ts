// Moves RaftKV's store aside when its node starts over under a new id. `runtime/storage/set_aside.ts` moves the log.
import { existsSync, renameSync } from "node:fs";
import * as O from "fp-ts/lib/Option.js";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { Folder } from "../../runtime/storage/folder.ts";
import { REMOVED_SUFFIX, removedSuffixes } from "../../runtime/storage/set_aside.ts";
import { removeStore } from "../store/sqlite/database_files.ts";
import { findDatabase } from "../store/sqlite/find_database.ts";

/** Call before the log is set aside, whose former files show which stores belonged to removed members. */
export function setStoreAside(data: string, suffix: string): void {
  const store = `${data}/kv`;
  if (!existsSync(store)) return;
  const isRemoved = REMOVED_SUFFIX.test(suffix);
  // After a kill, the name may be taken by the member's real store, and this one is new.
  renameSync(store, isRemoved && !existsSync(store + suffix) ? store + suffix : `${store}${suffix}-${Date.now()}`);
  const disk = systemDisk(data);
  for (const former of isRemoved ? removedSuffixes(new Folder(disk, "raft")) : []) {
    // A store that is missing, or whose database is in doubt, is left alone.
    if (former !== suffix) O.tryCatch(() => removeStore(store + former, findDatabase(store + former)));
  }
  disk.syncFolder("");
}

// Moves RaftKV's store aside when its node starts over under a new id. `runtime/storage/set_aside.ts` moves the log.
import { existsSync, renameSync } from "node:fs";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { Folder } from "../../runtime/storage/folder.ts";
import { REMOVED_SUFFIX, removedSuffixes } from "../../runtime/storage/set_aside.ts";
import { removeStore } from "../store/sqlite/database_files.ts";
import { findDatabase } from "../store/sqlite/find_database.ts";

/**
 * Renames the store in the data directory by appending `suffix`. If the node was removed from its cluster, the stores
 * that earlier removals have set aside are deleted. Call this before the log is moved, because the log's old
 * directories identify those stores.
 */
export function setStoreAside(data: string, suffix: string): void {
  const store = `${data}/kv`;
  if (!existsSync(store)) return;
  const isRemoved = REMOVED_SUFFIX.test(suffix);
  // If the process was killed after an earlier rename, the name is taken by the real store, and must not be reused.
  const mayUsePlainName = isRemoved && !existsSync(store + suffix);
  renameSync(store, mayUsePlainName ? store + suffix : `${store}${suffix}-${Date.now()}`);

  const disk = systemDisk(data);
  const olderSuffixes = isRemoved ? removedSuffixes(new Folder(disk, "raft")).filter((old) => old !== suffix) : [];
  for (const olderSuffix of olderSuffixes) {
    try {
      removeStore(store + olderSuffix, findDatabase(store + olderSuffix));
    } catch {
      // A store that is missing, or whose database cannot be identified, is left alone.
    }
  }
  disk.syncFolder("");
}

// Keeps a store from starting empty after its port was changed. The name of a store's default directory contains its
// port, so after such a change, the store would miss its own data and found a new cluster. A sibling directory with
// another port counts as that data, unless a running store has locked it.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { basename, dirname } from "node:path";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { mayRead, mayWrite } from "../../base/platform/permissions.ts";
import { logDirectory } from "../../runtime/backup/restored_directory.ts";
import { Folder } from "../../runtime/storage/folder.ts";
import { recoverLog } from "../../runtime/storage/log/recover_log.ts";
import { readSyncPoint } from "../../runtime/storage/log/sync_point.ts";
import { LOCK } from "../../runtime/storage/open_folder.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { invalidSetting } from "./member_options.ts";

const PORT = /\d+$/;

/** Throws a `StartFailure` if a store would found a cluster in the default `directory`, beside the data of another port. */
export function refuseDataOfOtherPort(directory: string, cluster: readonly Address[]): void {
  const port = PORT.exec(directory)?.[0];
  // A process on a port that `cluster` does not have can only join.
  if (!cluster.some((address) => address.endsWith(`:${port}`))) return;
  const unused = otherPortsOf(directory).filter(hasUnusedData);
  if (unused.length === 0) return;
  throw invalidSetting(
    `This store would start empty in ${directory}, but the data of another port is in ${unused.join(" and ")}. ` +
      `To use that data, keep its port in cluster. To move it to the new port, also set dataDir to "${unused[0]}" ` +
      `and address to the new address. To start empty, delete it, or set dataDir to "${directory}".`,
  );
}

/** The directories that differ from a new `directory` only in the port. It is empty if `directory` has data. */
function otherPortsOf(directory: string): readonly string[] {
  const parent = dirname(directory);
  const ownName = basename(directory);
  if (!mayRead(parent) || !mayWrite(parent)) return [];
  const names = O.toNullable(O.tryCatch(() => systemDisk(parent).list(""))) ?? []; // the storage reports the failure
  const others = names.filter((name) => name !== ownName && name.replace(PORT, "") === ownName.replace(PORT, ""));
  return others.length === 0 || hasEntries(logFolder(directory)) ? [] : others.map((name) => `${parent}/${name}`);
}

/** Whether `directory` has log entries and no running store. One that cannot be opened belongs to another program. */
function hasUnusedData(directory: string): boolean {
  const folder = logFolder(directory);
  return isUnlocked(folder) && hasEntries(folder);
}

function isUnlocked(folder: Folder): boolean {
  try {
    if (folder.list().length === 0) return false; // locking would create a file
    const unlock = O.toUndefined(folder.lock(LOCK));
    unlock?.();
    return unlock !== undefined;
  } catch {
    return false;
  }
}

/** A start that has failed, as on a busy port, leaves a log without entries. A damaged log counts as data. */
function hasEntries(folder: Folder): boolean {
  if ((readSyncPoint(folder)?.metadata.position.last.index ?? 0) > 0) return true;
  const recovered = recoverLog(folder);
  return E.isLeft(recovered) || (O.isSome(recovered.right) && recovered.right.value.log.last.index > 0);
}

function logFolder(directory: string): Folder {
  return new Folder(systemDisk(logDirectory(directory)), "");
}

// Loads a node's snapshot into its state machine at startup.
//
// A state machine on disk needs room for both the snapshot file and the loaded state, because the file may be the last
// copy of the data. A node that was just restored is an exception, as long as its backup still exists. If space is
// short, it deletes the snapshot file while loading it. If it is killed meanwhile, its next start writes the file again
// from the backup.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { basename, dirname } from "node:path";
import { missingRoom } from "../../../core/disk/snapshots.ts";
import type { EntryId } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { stateAbilities } from "../../machine/abilities.ts";
import { diskOf } from "../node/contract/disk_reserve.ts";
import { type LoadParts, type LoadResult, loadSnapshot, storedBytes } from "../node/replica/load_snapshot.ts";
import { loadMetadata } from "../node/state/metadata.ts";
import { mayRead, mayWrite } from "../../base/platform/permissions.ts";
import { Problem, reasonOf } from "../../base/problem.ts";
import type { OpenStorage } from "../storage/storage.ts";
import { type Backup, openBackup } from "./backup_file.ts";
import { fingerprint, writeSnapshot } from "./restore.ts";

const UNUSABLE = "which is missing, inaccessible, changed or damaged";

type Parts<Command, Reply, Query, Answer> = LoadParts<Command, Reply, Query, Answer> & {
  readonly clock: Clock;
  readonly logger: Logger;
};

export function loadAtStart<Command, Reply, Query, Answer>(
  parts: Parts<Command, Reply, Query, Answer>,
  snapshot: Snapshot,
): Promise<LoadResult> {
  const { machine, storage: { found } } = parts;
  const { backupPath } = loadMetadata(found);
  // Restoring the backup again would lose any later entry.
  const mayUseBackup = backupPath !== undefined && machine.durability !== undefined &&
    found.log.last.index === snapshot.index;
  return mayUseBackup ? loadRestored(parts, snapshot, backupPath) : loadSnapshot(parts, snapshot);
}

/** Whether a node that has neither a snapshot nor a state was restored from a backup, and has stored no entry since. */
export function hasLostRestoredSnapshot({ storage: { found } }: { readonly storage: OpenStorage }): boolean {
  const { backupPath, lineage } = loadMetadata(found);
  return backupPath !== undefined && found.log.last.term < lineage.epoch;
}

/** Writes the lost snapshot of a restored node again from its backup. Throws if the backup is unusable. */
export async function rewriteSnapshot(
  { clock, storage }: { readonly clock: Clock; readonly storage: OpenStorage },
): Promise<Snapshot> {
  const { identity, log } = storage.found;
  const { backupPath = "" } = loadMetadata(storage.found);
  const backup = await openOrigin(backupPath, storage, log.snapshot, clock);
  try {
    if (backup !== null && O.isSome(identity)) {
      return (await writeSnapshot(storage, backup, identity.value.members, log.snapshot.index)).snapshot;
    }
  } finally {
    backup?.close();
  }
  throw new Problem(
    `Cannot start: this node has not finished its first load after a restore, and needs its backup ${backupPath}, ` +
      `${UNUSABLE}. Put it back, or restore the backup again into an empty directory.`,
  );
}

/**
 * Tries a normal load first, because that survives a crash. Without room for that, it relies on the backup at `path`.
 */
async function loadRestored<Command, Reply, Query, Answer>(
  parts: Parts<Command, Reply, Query, Answer>,
  snapshot: Snapshot,
  path: string,
): Promise<LoadResult> {
  const { clock, logger, machine, storage } = parts;
  const size = storedBytes(storage, snapshot);
  const mayFit = missingRoom(diskOf(storage, size), size, 0, true) <= 0;
  const firstAttempt = mayFit ? await loadSnapshot(parts, snapshot) : null;
  // A user's state machine may rely on never being called again after it has thrown.
  if (
    firstAttempt !== null && (firstAttempt.type !== "NoRoom" || stateAbilities(machine.durability).discard === null)
  ) {
    return firstAttempt;
  }

  const backup = await openOrigin(path, storage, snapshot, clock);
  if (backup === null) {
    const kept = firstAttempt ?? await loadSnapshot(parts, snapshot);
    const hint = `It needs less if it can open its backup ${path}, ${UNUSABLE}.`;
    return kept.type === "NoRoom" ? { ...kept, message: `${kept.message} ${hint}` } : kept;
  }

  logger.log(
    "warn",
    `To save space, the restored snapshot is deleted as it is loaded. Keep ${path} until the node runs`,
  );
  let result: LoadResult | undefined;
  try {
    result = await loadAndDelete(parts, snapshot);
    if (result.type === "Loaded") await machine.durability?.sync(); // the operator may delete the backup after the start
    return result;
  } finally {
    if (result?.type !== "Loaded") await writeSnapshotBack(parts, backup, snapshot.index, path);
    backup.close();
  }
}

/** After a failed load, restores the deleted snapshot file, so that the next start does not depend on the backup. */
async function writeSnapshotBack(
  { logger, storage }: { readonly logger: Logger; readonly storage: OpenStorage },
  backup: Backup,
  index: number,
  path: string,
): Promise<void> {
  const { identity } = storage.found;
  if (O.isNone(identity)) return;
  try {
    await writeSnapshot(storage, backup, identity.value.members, index);
  } catch (error) {
    logger.log("error", `The snapshot cannot be written back. The next start needs ${path}`, {
      error: reasonOf(error),
    });
  }
}

async function loadAndDelete<Command, Reply, Query, Answer>(
  parts: Parts<Command, Reply, Query, Answer>,
  snapshot: Snapshot,
): Promise<LoadResult> {
  const { storage } = parts;
  // The load takes the file at once. The log must then stop naming it, or the next start would call the directory corrupt.
  const loading = loadSnapshot(parts, snapshot, { hasBackup: true, hasFailedBefore: true });
  const dropping = storage.takeSnapshot && storage.dropSnapshots?.(snapshot.index);
  await Promise.allSettled([loading, dropping]);
  await dropping;
  return await loading;
}

/** Opens the backup at `path`, if it is intact and `snapshot` was restored from it. */
async function openOrigin(
  path: string,
  storage: OpenStorage,
  snapshot: EntryId,
  clock: Clock,
): Promise<Backup | null> {
  if (!isAccessibleFile(path)) return null;
  const backup = O.toNullable(O.fromEither(openBackup(systemDisk(dirname(path)), basename(path), clock)));
  if (backup === null) return null;
  // Every later snapshot has a term of the new epoch.
  const isOrigin = backup.snapshot.term === snapshot.term &&
    await fingerprint(backup).catch(() => null) === loadMetadata(storage.found).lineage.origin;
  if (isOrigin) return backup;
  backup.close();
  return null;
}

function isAccessibleFile(path: string): boolean {
  try {
    return mayRead(path) && mayWrite(path) && fs.statSync(path).isFile();
  } catch {
    return false;
  }
}

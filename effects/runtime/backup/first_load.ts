// Loads the snapshot at a node's start. Its file may be the last copy of the data, so it normally stays beside the loaded
// state. A restored node has a second copy for as long as its backup exists, and then does not need room for both.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { basename, dirname } from "node:path";
import { missingRoom } from "../../../core/disk/snapshots.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Clock } from "../clock/clock.ts";
import { systemDisk } from "../disk/system_disk.ts";
import type { Logger } from "../logging/logger.ts";
import { discardOf, diskOf } from "../node/contract/disk_reserve.ts";
import { type LoadParts, type LoadResult, loadSnapshot, storedBytes } from "../node/replica/load_snapshot.ts";
import { loadMetadata } from "../node/state/metadata.ts";
import { mayRead, mayWrite } from "../platform/permissions.ts";
import { reasonOf } from "../problem.ts";
import type { OpenStorage } from "../storage/storage.ts";
import { type Backup, openBackup } from "./backup_file.ts";
import { fingerprint, INDEX_GAP, writeSnapshot } from "./restore.ts";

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

/** A load that keeps the file survives a crash, so it is tried first, unless it is hopeless. */
async function loadRestored<Command, Reply, Query, Answer>(
  parts: Parts<Command, Reply, Query, Answer>,
  snapshot: Snapshot,
  path: string,
): Promise<LoadResult> {
  const { clock, logger, machine, storage } = parts;
  const size = storedBytes(storage, snapshot);
  const first = missingRoom(diskOf(storage, size), size, 0, true) > 0 ? null : await loadSnapshot(parts, snapshot);
  // A user's state machine may rely on never being called again after it has thrown.
  if (first !== null && (first.type !== "NoRoom" || discardOf(machine.durability) === undefined)) return first;
  const backup = await openOrigin(path, storage, snapshot, clock);
  if (backup === null) {
    const kept = first ?? await loadSnapshot(parts, snapshot);
    const hint = `It needs less if it can open its backup ${path}, which is missing, inaccessible, changed or damaged.`;
    return kept.type === "NoRoom" ? { ...kept, message: `${kept.message} ${hint}` } : kept;
  }

  const advice = `empty the data directory, and restore ${path} again`;
  logger.log(
    "warn",
    `To save space, the restored snapshot is deleted as it is loaded. If the node is stopped meanwhile, ${advice}`,
  );
  let result: LoadResult | undefined;
  try {
    result = await loadSnapshot(parts, snapshot, { hasBackup: true, hasFailedBefore: true });
    // Otherwise a start before the first tick would find the log without its snapshot, and call it corrupt.
    const durable = result.type === "Loaded" ? await machine.durability?.sync() ?? 0 : 0;
    if (durable >= snapshot.index) await storage.dropSnapshots?.(snapshot.index);
    return result;
  } finally {
    if (result?.type !== "Loaded" && O.isSome(storage.found.identity)) {
      await writeSnapshot(storage, backup, storage.found.identity.value.members).catch((error) =>
        logger.log("error", `The snapshot cannot be written back. To start the node, ${advice}`, {
          error: reasonOf(error),
        })
      );
    }
    backup.close();
  }
}

/** Opens the backup at `path`, if it is intact and `snapshot` was restored from it. */
async function openOrigin(
  path: string,
  storage: OpenStorage,
  snapshot: Snapshot,
  clock: Clock,
): Promise<Backup | null> {
  const isFile = mayRead(path) && mayWrite(path) && O.toNullable(O.tryCatch(() => fs.statSync(path).isFile()));
  const backup = isFile
    ? O.toNullable(O.fromEither(openBackup(systemDisk(dirname(path)), basename(path), clock)))
    : null;
  if (backup === null) return null;
  const isOrigin = backup.snapshot.index + INDEX_GAP === snapshot.index &&
    await fingerprint(backup).catch(() => null) === loadMetadata(storage.found).lineage.origin;
  if (isOrigin) return backup;
  backup.close();
  return null;
}

// Opens and verifies backups. A backup has the format of a node's snapshot file: the system records, followed by the
// state machine's chunks. `restore.ts` starts a new cluster from one.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { type Disk, DiskError, type DiskFile } from "../../base/disk/disk.ts";
import { SYSTEM_PATHS } from "../../base/disk/system_paths.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { compressionOf } from "../../base/input/gzip.ts";
import { attempt, attemptNow, type Problem } from "../../base/problem.ts";
import { readRecords } from "../node/state/snapshot_contents.ts";
import { hasMagic } from "../storage/file_header.ts";
import { readChunks, readEnds, type SnapshotEnds, verifyChunks } from "../storage/snapshots/snapshot_format.ts";

/** "RFKV": the first bytes of RaftKV's state in a snapshot. */
export const RAFTKV_MAGIC: readonly number[] = [0x52, 0x46, 0x4b, 0x56];

/** This many bytes identify the format of a file. */
const HEAD_BYTES = 16;

/** An open backup file. */
export interface Backup {
  /** The log position and cluster configuration at which the backup was taken. */
  readonly snapshot: Snapshot;
  /** The size of the file in bytes. */
  readonly size: number;
  /** Yields the chunks, verifying each checksum. Throws a `StorageFailure` on corruption. */
  chunks(): AsyncIterable<Bytes>;
  /** Verifies the whole file, returning any corruption on the left. */
  readonly verify: TaskEither<Problem, void>;
  /** Closes the file. */
  close(): void;
  /** The clock that dates a restore from this backup. Defaults to the system clock. */
  readonly clock?: Clock;
}

/**
 * Opens the backup at `path`, or returns the error on the left.
 *
 * @example
 * ```ts ignore
 * import * as E from "fp-ts/lib/Either.js";
 * import { openBackup, systemClock, systemDisk } from "@raftfold/raftfold";
 *
 * const backup = openBackup(systemDisk("backups"), "monday.backup", systemClock);
 * if (E.isLeft(backup)) throw backup.left;
 * console.log(await backup.right.verify());
 * backup.right.close();
 * ```
 *
 * @category Backups
 */
export function openBackup(disk: Disk, path: string, clock: Clock): Either<Problem, Backup> {
  return attemptNow(() => openBackupFile(disk, path, clock));
}

/** Like `openBackup`, but throws `BadInput`. Errors call the file `name`. */
export function openBackupFile(disk: Pick<Disk, "open">, path: string, clock: Clock, name: string = path): Backup {
  let file: DiskFile | undefined;
  try {
    file = disk.open(path);
    const ends = readEnds(file, name);
    if (E.isLeft(ends)) throw new BadInput(whyNoBackup(file, name) ?? ends.left.message);
    return backupIn(file, ends.right, name, clock);
  } catch (error) {
    file?.close();
    throw error instanceof DiskError ? new BadInput(`Cannot open ${name}: ${error.message}`) : error;
  }
}

/** Whether the state in a backup is RaftKV's, and not that of a program. */
export async function isRaftKvBackup(backup: Backup): Promise<boolean> {
  const chunks = backup.chunks()[Symbol.asyncIterator]();
  await readRecords(chunks).catch(() => {}); // a restore reports malformed records
  const { done, value } = await chunks.next();
  return !done && RAFTKV_MAGIC.every((byte, i) => value[i] === byte);
}

/** Explains why a file is not a backup at all. Returns null if it begins like one, and so is a damaged backup. */
function whyNoBackup(file: DiskFile, name: string): string | null {
  if (file.size() === 0) return `Cannot open ${name}: it is empty, or not a regular file.`;
  const head = new Uint8Array(Math.min(HEAD_BYTES, file.size()));
  file.read(head, 0);
  if (hasMagic(head, "snapshot")) return null;
  const compression = compressionOf(head);
  if (compression !== null) return `Cannot open ${name}: it is compressed with ${compression}. Decompress it first.`;
  return `Cannot open ${name}: it is not a backup, or its first bytes are damaged.`;
}

function backupIn(file: DiskFile, ends: SnapshotEnds, name: string, clock: Clock): Backup {
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  const chunks = (isTransient = false): AsyncIterable<Bytes> =>
    readChunks(file, ends, { isTransient, path: name, pause });
  const { snapshot, size } = ends;
  const systemPath = SYSTEM_PATHS.get(file);
  if (systemPath !== undefined) SYSTEM_PATHS.set(snapshot, systemPath);
  return { snapshot, size, chunks, verify: attempt(() => verifyChunks({ chunks })), clock, close: () => file.close() };
}

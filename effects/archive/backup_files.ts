// Opens and creates backups by their paths, for work without a node.
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { dirname, resolve } from "node:path";
import type { Bytes } from "../../core/entry.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import { systemClock } from "../base/clock/clock.ts";
import { openReadOnly } from "../base/disk/read_only_file.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { codeOf, describeFileError } from "../base/input/file_error.ts";
import { backupBytes } from "../runtime/archive/format.ts";
import { publish } from "../runtime/archive/volume.ts";
import { type Backup, openBackupFile } from "../runtime/backup/backup_file.ts";
import { readRecords, snapshotContents } from "../runtime/node/state/snapshot_contents.ts";
import { SystemState } from "../runtime/node/state/system_state.ts";

/** Needs only the permission to read, because an archive may be mounted that way. Throws a `BadInput`. */
export function openBackupAt(path: string): Backup {
  try {
    return openBackupFile({ open: openReadOnly }, path, systemClock);
  } catch (error) {
    throw codeOf(error) === undefined ? error : new BadInput(`Cannot open ${path}: ${describeFileError(error)}.`);
  }
}

export async function systemStateOf(backup: Backup): Promise<SystemState> {
  const system = new SystemState();
  system.restore(await readRecords(backup.chunks()[Symbol.asyncIterator]()));
  return system;
}

/** Call before any long work whose result goes to `path`. */
export function requireNewFile(path: string): void {
  if (fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined) {
    throw new BadInput(`Cannot write ${path}: it exists. Choose another name, or delete it.`);
  }
  if (!fs.existsSync(dirname(resolve(path)))) throw new BadInput(`Cannot write ${path}: its directory does not exist.`);
}

/** A name beside `path` that no other file has. */
export function temporaryBeside(path: string): string {
  return `${path}.${randomUUID().slice(0, 8)}.part`;
}

/** `chunks` are those of the machine's `snapshot`. */
export async function writeBackup(
  path: string,
  snapshot: Snapshot,
  system: SystemState,
  chunks: AsyncIterable<Bytes>,
): Promise<void> {
  const contents = snapshotContents(system.copy(), chunks, new AbortController().signal);
  try {
    await publish(path, temporaryBeside(path), backupBytes(snapshot, contents));
  } catch (error) {
    throw codeOf(error) === undefined ? error : new BadInput(`Cannot write ${path}: ${describeFileError(error)}.`);
  } finally {
    await contents.return?.();
  }
}

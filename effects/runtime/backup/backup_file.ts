// Reads backups. A backup is a node's snapshot file.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Disk, DiskFile } from "../../base/disk/disk.ts";
import { SYSTEM_PATHS } from "../../base/disk/system_paths.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attempt, attemptNow, type Problem } from "../../base/problem.ts";
import { readChunks, readEnds, type SnapshotEnds } from "../storage/snapshots/snapshot_format.ts";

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
  const cannotOpen = ({ message }: Problem): Problem => new BadInput(`Cannot open ${path}: ${message}`);
  return pipe(
    attemptNow(() => disk.open(path)),
    E.mapLeft(cannotOpen),
    E.flatMap((file) =>
      pipe(
        attemptNow(() => readEnds(file, path)),
        E.mapLeft(cannotOpen),
        E.flatMap(E.mapLeft(({ message }) => new BadInput(message))),
        E.map((ends) => backupIn(file, ends, { path, clock })),
        E.mapLeft((problem) => {
          file.close();
          return problem;
        }),
      )
    ),
  );
}

function backupIn(
  file: DiskFile,
  ends: SnapshotEnds,
  { path, clock }: { readonly path: string; readonly clock: Clock },
): Backup {
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  const chunks = (): AsyncIterable<Bytes> => readChunks(file, ends, { path, pause });
  const verify = attempt(async () => {
    for await (const _chunk of chunks()); // reading verifies the checksums
  });
  const { snapshot, size } = ends;
  const systemPath = SYSTEM_PATHS.get(file);
  if (systemPath !== undefined) SYSTEM_PATHS.set(snapshot, systemPath);
  return { snapshot, size, chunks, verify, clock, close: () => file.close() };
}

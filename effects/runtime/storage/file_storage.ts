// The public entry to file-backed storage for the Raft log and snapshots. It checks the options. `open_folder.ts` does
// the work of opening the directory.
import * as O from "fp-ts/lib/Option.js";
import { ABILITIES } from "../../base/abilities.ts";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import type { Disk } from "../../base/disk/disk.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { implementing, NON_NEGATIVE } from "../../base/options/types.ts";
import type { DirectoryAbilities } from "./abilities.ts";
import { Folder } from "./folder.ts";
import { readSyncPoint } from "./log/sync_point.ts";
import { LOCK, openFolder } from "./open_folder.ts";
import { isBeingSetAside, planSetAside } from "./set_aside.ts";
import type { Identity, Storage } from "./storage.ts";

const MIN_SEGMENT_BYTES = 1 << 10;
const DEFAULT_SEGMENT_BYTES = 1 << 24;
const DEFAULT_RECORD_BYTES = 1 << 20;

/** Options for {@linkcode fileStorage}. */
export interface FileStorageOptions {
  /** The disk that holds the directory. Default: the real file system. */
  readonly disk?: Disk;
  /** The size of a log segment in bytes; the first few are smaller. Default: 16 MiB. Minimum: 1 KiB. */
  readonly segmentBytes?: number;
  /** The size in bytes at which a buffered record is written without waiting for a sync. Default: 1 MiB. */
  readonly recordBytes?: number;
  /** Used to yield to the event loop while reading a snapshot. Default: the system clock. */
  readonly clock?: Clock;
}

const OPTION_TABLE: OptionTable<FileStorageOptions> = {
  disk: implementing("a Disk, such as memoryDisk()", "open"),
  segmentBytes: NON_NEGATIVE,
  recordBytes: NON_NEGATIVE,
  clock: implementing("a Clock, such as new SimulatedClock()", "soon"),
};

/**
 * Returns a storage in the directory `folder`, which is created on first open.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import * as O from "fp-ts/lib/Option.js";
 * import { fileStorage, memoryDisk } from "@raftfold/raftfold";
 *
 * const storage = fileStorage("data/1", { disk: memoryDisk() });
 * const first = await storage.open();
 * if (E.isRight(first)) {
 *   const hardState = O.some({ term: 1, vote: O.some(1), commit: 0 });
 *   first.right.write([{ type: "Persist", hardState, entries: [], snapshot: O.none, sync: true, then: [] }]);
 *   await first.right.sync();
 *   await first.right.close();
 * }
 * const second = await storage.open();
 * assertEquals(E.isRight(second) && O.isSome(second.right.found.hardState), true);
 * ```
 *
 * @category Running a node
 */
export function fileStorage(folder: string, options: FileStorageOptions = {}): Storage {
  const decoded = decodeOrThrow(options, OPTION_TABLE);
  const { disk, segmentBytes = DEFAULT_SEGMENT_BYTES, recordBytes = DEFAULT_RECORD_BYTES, clock = systemClock } =
    decoded;
  const dataFolder = disk === undefined ? new Folder(systemDisk(folder), "", folder) : new Folder(disk, folder);
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  const storage: Storage & { readonly [ABILITIES]: DirectoryAbilities } = {
    open: (repair) =>
      openFolder(dataFolder, { segmentBytes: Math.max(segmentBytes, MIN_SEGMENT_BYTES), recordBytes, pause, repair })(),
    peekIdentity: () => peekIdentity(dataFolder),
    [ABILITIES]: { of: "directory", setAside: (plan) => planSetAside(dataFolder, LOCK, plan) },
  };
  return storage;
}

/** Reads the owner from the sync point. None if it cannot be read, or belongs to a log that is being replaced. */
function peekIdentity(folder: Folder): O.Option<Identity> {
  try {
    return isBeingSetAside(folder) ? O.none : readSyncPoint(folder)?.metadata.owner ?? O.none;
  } catch {
    return O.none;
  }
}

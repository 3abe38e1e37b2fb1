// What a storage offers its node beyond `Storage` and `OpenStorage` (`base/abilities.ts`). Only `fileStorage` declares any.
import type { EntryId } from "../../../core/entry.ts";
import { declaredBy } from "../../base/abilities.ts";
import type { AsidePlan } from "./set_aside.ts";
import type { OpenStorage, SnapshotWriter, Storage } from "./storage.ts";

/** Those of an open storage. */
export interface StorageAbilities {
  readonly of: "storage";
  /** Whether the next start is known not to find the log. With `isQuick`, a copy in its place passes. */
  isUnlinked(isQuick?: boolean): boolean;
  /**
   * The names of the deleted files that the next start would need. Throws a `StorageFailure` if another process has written
   * to the log.
   */
  missingFiles(): readonly string[];
  /** The bytes that are preallocated for the log, which a full volume does not show as free. */
  logHeadroom(): number;
  /**
   * Deletes the snapshot at `at` if it came from a leader, and no `write` has installed it. `keepSnapshots` cannot do that,
   * because the storage does not know whether the snapshot is about to be installed.
   */
  deleteUninstalled(at: EntryId): void;
  /** Null unless the disk is far behind `writer`. Writing on would then delay the log's fsyncs. */
  backlogOf(writer: SnapshotWriter): Promise<void> | null;
  /** Whether `writer` is done with a chunk when `write` returns. */
  acceptsTransientChunks(writer: SnapshotWriter): boolean;
  /** Null if the storage cannot promise to remove compacted entries from its files. */
  readonly eraser: LogEraser | null;
}

export interface LogEraser {
  /** Continues the log in a new file. Resolves with the index through which it must be compacted to delete the earlier ones. */
  closeSegment(): Promise<number>;
  /** Durably deletes all files that compaction has made obsolete. */
  removeCompacted(): Promise<void>;
  /** The paths of the logs and snapshots that were set aside for the operator. */
  keptFiles(): readonly string[];
}

const PLAIN_STORAGE: StorageAbilities = {
  of: "storage",
  isUnlinked: () => false,
  missingFiles: () => [],
  logHeadroom: () => Infinity,
  deleteUninstalled: () => {},
  backlogOf: () => null,
  acceptsTransientChunks: () => false,
  eraser: null,
};

export function storageAbilities(storage: OpenStorage): StorageAbilities {
  return declaredBy(storage, PLAIN_STORAGE);
}

/** Those of a storage while it is closed. */
export interface DirectoryAbilities {
  readonly of: "directory";
  /** Replaces the log by a new one, and keeps the former files. Null if the storage cannot start over. */
  readonly setAside: ((plan: AsidePlan) => Promise<void>) | null;
}

export function directoryAbilities(storage: Storage): DirectoryAbilities {
  return declaredBy<DirectoryAbilities>(storage, { of: "directory", setAside: null });
}

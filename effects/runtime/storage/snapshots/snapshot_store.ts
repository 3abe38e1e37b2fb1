/**
 * The interface between snapshot writers or receivers and the storage that owns them.
 *
 * @module
 */
import type { Folder } from "../folder.ts";
import type { Health } from "../health.ts";
import type { Pause, SnapshotEnds } from "./snapshot_reader.ts";

/** A snapshot that is being made or received. */
export interface ActiveSnapshot {
  readonly name: string;
  /** Stops using the file, because another transfer is taking it over. */
  relinquish(): void;
  close(): void;
}

export interface CompleteSnapshot extends SnapshotEnds {
  readonly name: string;
}

/** The directory and services that all snapshots of a storage share. */
export interface SnapshotContext {
  readonly folder: Folder;
  readonly health: Health;
  readonly pause: Pause;
}

export interface SnapshotStore extends SnapshotContext {
  /** Snapshots that are being written or received. */
  readonly active: Set<ActiveSnapshot>;
  /** Delays closing the storage until `operation` settles. */
  track<A>(operation: Promise<A>): Promise<A>;
  /** Renames a synced temporary file into place and registers it as a complete snapshot. */
  complete(type: "Made" | "Received", file: CompleteSnapshot): void;
}

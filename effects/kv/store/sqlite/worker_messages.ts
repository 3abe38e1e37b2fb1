// The protocol between the main thread and the SQLite worker. Each request gets one reply, in order.
import type { Bytes } from "../../../../core/entry.ts";
import type { ObstacleCause, StartPhase } from "../../../machine/abilities.ts";
import type { Restored, SystemRecord } from "../../../machine/state_machine.ts";

/** Locks a directory and opens its database. */
export interface Open {
  readonly type: "Open";
  readonly folder: string;
  readonly cacheBytes: number;
  readonly quarantine: boolean;
}

/** Commits the staged blocks atomically. On a full disk, their rows may remain pending. */
export interface Commit {
  readonly type: "Commit";
  /** The families to clear first, as indexes into `STORED_FAMILIES`. */
  readonly cleared: readonly number[];
  /** The log index of the last batch in the blocks. */
  readonly index: number;
  readonly records: readonly SystemRecord[];
}

export type WorkerRequest =
  | Open
  /** Stages one memtable block for the next `Commit` or `Count`. */
  | { readonly type: "Stage"; readonly block: Uint8Array<ArrayBuffer> }
  | Commit
  /** Takes the next step of a commit that was too large for one transaction. */
  | { readonly type: "WritePending" }
  /** Counts a family's keys as if the staged blocks were committed, and discards the blocks. */
  | { readonly type: "Count"; readonly family: number; readonly isCleared: boolean }
  /** With `complete`, all commits become durable even if a snapshot reader blocks the checkpoint. */
  | { readonly type: "Checkpoint"; readonly complete: boolean }
  | { readonly type: "Vacuum" }
  | { readonly type: "TruncateWal" }
  /** Starts a snapshot of the committed state under the given id. */
  | { readonly type: "Pin"; readonly snapshot: number }
  | { readonly type: "NextChunk"; readonly snapshot: number }
  | { readonly type: "Unpin"; readonly snapshot: number }
  /** Writes a snapshot chunk to a new database, which the first chunk creates. */
  | { readonly type: "Load"; readonly chunk: Bytes }
  /** Replaces the current database with the new one. */
  | { readonly type: "EndLoad"; readonly at: Restored }
  | { readonly type: "AbandonLoad" }
  /** Records that the next database replaces a state that was deleted to make room. */
  | { readonly type: "MarkDiscarded" }
  | { readonly type: "Start"; readonly phase: StartPhase }
  /** Deletes replaced databases. Windows cannot do so until their last connection is closed. */
  | { readonly type: "RemoveReplaced" }
  /** With `checkpoint`, the mark records a last checkpoint. SQLite makes one in any case, if it can. */
  | { readonly type: "Close"; readonly checkpoint: boolean };

interface Results {
  Open: Opened;
  /** Null if the disk is full or the database is locked. Nothing was written then. */
  Commit: DatabaseStatus | null;
  /** Null if not even the smallest step was possible. */
  WritePending: DatabaseStatus | null;
  Count: number;
  Checkpoint: DatabaseStatus;
  TruncateWal: DatabaseStatus;
  /** False if a reader or a full disk prevents vacuuming for now. */
  Vacuum: boolean;
  /** Null after the last chunk. */
  NextChunk: Uint8Array<ArrayBuffer> | null;
  /** False if the volume is full. The load is then abandoned, and the current database stays usable. */
  Load: boolean;
  /** Null in the same case. */
  EndLoad: Opened | null;
}

/** The result of a successful request of type `T`. */
export type ResultOf<T extends WorkerRequest["type"]> = T extends keyof Results ? Results[T] : void;

export interface DatabaseStatus {
  /** The log index of the last batch in the database. */
  readonly applied: number;
  /** The highest log index that would survive a power failure. */
  readonly durable: number;
  /** Keys per family, in the order of `STORED_FAMILIES`. */
  readonly counts: readonly number[];
  /** The used size of the WAL. */
  readonly logBytes: number;
  readonly fileBytes: number;
  /** The part of `fileBytes` that vacuuming can release. */
  readonly freeBytes: number;
  /** The disk space that one flush or the WAL may take. It shrinks as the volume fills. */
  readonly scratchBytes: number;
  /** Whether the last commit needs further steps until its rows are in their tables. */
  readonly hasPending: boolean;
  /** The free space that the last commit is waiting for, or 0. */
  readonly neededBytes: number;
  /** What has prevented the last transaction, or null. */
  readonly commitObstacle: ObstacleCause | null;
  /** What has prevented the last attempt to checkpoint or to truncate the WAL, or null. */
  readonly checkpointObstacle: ObstacleCause | null;
}

export interface Opened {
  readonly path: string;
  readonly records: readonly SystemRecord[];
  readonly status: DatabaseStatus;
  /** Whether the database is the still empty replacement of a corrupt or deleted one. */
  readonly wasCorrupt: boolean;
  /** The damage that was found, and what was done about it. */
  readonly notices: readonly string[];
}

/** `Failed` is permanent. After `Corrupt` the worker can still load a snapshot. */
export type WorkerReply =
  | { readonly type: "Done"; readonly result: ResultOf<WorkerRequest["type"]> }
  | { readonly type: "Failed" | "Corrupt"; readonly message: string };

// The interface to a node's persistent state (Raft paper, Figure 2; thesis §3.8).
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, Entry, EntryId, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { HardState, Persist } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { DiskSpace } from "../../base/disk/disk.ts";
import { Problem, recognizeAcrossCopies } from "../../base/problem.ts";

/** The random id of a data directory, as 16 hexadecimal digits. It changes when a node's directory is recreated. */
export type Incarnation = string;

/** A node's peer address, as `host:port`. */
export type Address = string;

/** The node and cluster that a data directory belongs to. Written once, on first use. */
export interface Identity {
  /** A hash of the cluster's initial member list, as 16 hexadecimal digits. */
  readonly cluster: string;
  /** The node's id. */
  readonly id: NodeId;
  /** The id of this data directory. */
  readonly incarnation: Incarnation;
  /** The cluster's initial members and their peer addresses. */
  readonly members: ReadonlyMap<NodeId, Address>;
}

/** The state recovered when a storage is opened. */
export interface Found {
  /** The directory's owner, or none in a new storage. */
  readonly identity: Option<Identity>;
  /** The last term, vote and commit index, or none if they were never written. */
  readonly hardState: Option<HardState>;
  /** The log entries that have not been compacted. */
  readonly log: Log;
  /** The latest complete snapshot that this node created or installed. */
  readonly snapshot: Option<Snapshot>;
  /** The last known incarnation of every peer. */
  readonly peers: ReadonlyMap<NodeId, Incarnation>;
  /** The last text of `writeTrail` that has survived. */
  readonly trail?: string;
  /** Whether the storage was closed cleanly last time. Undefined if it is new or does not track this. */
  readonly wasClosed?: boolean;
  /**
   * The log's former last entry, if entries were lost to corruption and have not been replicated again. The node may
   * have acknowledged them, so it must vote as if it still had them.
   */
  readonly lost?: EntryId;
  /** What is known about the lost entries. Without it, only a leader can replace them. */
  readonly former?: FormerLog;
  /** Warnings for the operator about recovery, such as a truncated torn write or a removed leftover file. */
  readonly notices: readonly string[];
  /** The notices that report corrupt data which was repaired. `doctor` shows them too. */
  readonly corruption?: readonly string[];
}

/** The log as it was before entries were lost to corruption. */
export interface FormerLog {
  /** Returns the term of the entry at `index`, if it is known. */
  termAt(index: number): number | undefined;
  /** The commit index. */
  readonly commit: number;
  /** The entries that are still intact, by index. */
  readonly entries: ReadonlyMap<number, Entry>;
}

/** Why a storage cannot be opened. */
export type StorageError =
  | { readonly type: "Locked"; readonly path: string; readonly message: string }
  | { readonly type: "Damaged"; readonly path: string; readonly offset: number; readonly message: string }
  | { readonly type: "UnknownVersion"; readonly path: string; readonly message: string }
  | { readonly type: "DiskFull"; readonly path: string; readonly message: string }
  | { readonly type: "Failed"; readonly path: string; readonly message: string };

/** Allows a storage to set corrupt files aside and continue from the data that is intact. */
export interface RepairOptions {
  /** The index up to which the state machine has the log in its own storage, or 0. */
  readonly applied: number;
  /** Whether the state machine has lost its own storage to corruption. */
  readonly isStateLost: boolean;
  /** Whether a state that is missing, or too old for the log, counts as lost too. Default: false. */
  readonly isStateReplaceable?: boolean;
  /** Whether other nodes could supply lost entries. If not, a repair that would lose entries is refused. */
  hasPeers(found: Pick<Found, "identity" | "peers">): boolean;
}

/**
 * Persistent storage for a node's log, hard state and snapshots.
 *
 * @category Custom components
 */
export interface Storage {
  /** Opens the storage and locks it against other processes. Without `repair`, any corruption is an error. */
  open(repair?: RepairOptions): Promise<Either<StorageError, OpenStorage>>;
  /** Returns the identity without opening the storage, even if its log is corrupt. None if only `open` can tell. */
  peekIdentity?(): Option<Identity>;
}

/**
 * An open storage. A failed operation throws or rejects with a {@linkcode StorageFailure}. After an I/O error every
 * later operation fails too and the node must stop, because retrying a failed write or fsync is unsafe. The exception
 * is a snapshot that does not fit on the disk: its file is deleted, and the storage remains usable.
 */
export interface OpenStorage {
  /** The state recovered on open. The entries of its log may be released once they are all compacted. */
  readonly found: Found;
  /** Durably records the storage's owner. May be called only once. */
  identify(identity: Identity): Promise<void>;
  /**
   * Appends `persists` in order, each atomically and with its hard state's `commit`. They are durable after the next
   * `sync`. A `Persist` with a snapshot replaces the whole log, and its file must already be complete (see
   * `receiveSnapshot`).
   */
  write(persists: readonly Persist[]): void;
  /** Resolves when all earlier writes are durable. Writes may continue meanwhile, but only one sync runs at a time. */
  sync(): Promise<void>;
  /** Records a peer's incarnation, or forgets it if none is given. Durable after the next `sync`. */
  rememberPeer(peer: NodeId, incarnation: Option<Incarnation>): void;
  /**
   * Replaces a short line with the hashes of recent replies. It should survive a kill of the process, but needs no sync.
   * Without this method, a node cannot check the commands that it applied between its last mark and a kill.
   */
  writeTrail?(text: string): void;
  /** Discards the log up to and including `to`. Fully compacted segments are deleted once the compaction is durable. */
  compact(to: EntryId): void;
  /** Starts writing a local snapshot. Several may be in progress. `snapshot.data` is ignored. */
  createSnapshot(snapshot: Snapshot): SnapshotWriter;
  /**
   * Starts or resumes receiving a snapshot file of `size` bytes from a peer. With `asLocal`, the log must durably contain
   * `at`, and the file is stored as if this node had created it, replacing its own snapshot at that index.
   */
  receiveSnapshot(from: NodeId, at: EntryId, size: number, asLocal?: boolean): SnapshotReceiver;
  /** Opens the complete snapshot at `at`, or returns none if it is not stored. */
  openSnapshot(at: EntryId): Option<SnapshotFile>;
  /** Deletes all snapshots except `kept` and the latest one, as well as abandoned transfers. */
  keepSnapshots(kept: readonly EntryId[]): void;
  /** Deletes the snapshots up to index `upTo`, even the latest. Call only if the state machine is durable up to there. */
  dropSnapshots?(upTo: number): Promise<void>;
  /**
   * Like `openSnapshot`, but removes the snapshot from the storage, and its `chunks` free the disk space as they are
   * read. Call `dropSnapshots` once the state machine has stored them. After a crash before that, the log counts as lost.
   */
  takeSnapshot?(at: EntryId): Option<SnapshotFile>;
  /** Starts writing a copy of state that a repair is about to replace. It is kept for the operator and never restored. */
  createBackup?(snapshot: Snapshot): SnapshotWriter;
  /** Measures the storage's volume, or returns null if its size is unknown. */
  space?(): DiskSpace | null;
  /** Waits for operations in flight and closes the storage. Only synced writes are guaranteed to be durable. */
  close(): Promise<void>;
}

/** Writes a local snapshot. */
export interface SnapshotWriter {
  /** Appends a chunk of at most 1 MiB. `SnapshotFile.chunks` preserves chunk boundaries. */
  write(chunk: Bytes): void;
  /** Durably completes the snapshot and returns its file size in bytes. */
  finish(): Promise<number>;
  /** Deletes the partial snapshot. */
  abandon(): void;
}

/** Writes a byte-for-byte copy of a peer's snapshot file. */
export interface SnapshotReceiver {
  /** The number of bytes already received. The sender resumes at this offset. */
  readonly offset: number;
  /** Writes the next bytes. */
  write(bytes: Bytes): void;
  /** Verifies the checksums and makes the file durable. A corrupt file is deleted and the reason is returned. */
  finish(): Promise<Either<string, Snapshot>>;
  /** Closes the file and keeps the received bytes, so that a later transfer can resume. */
  pause(): void;
}

/** A complete snapshot. */
export interface SnapshotFile {
  /** The snapshot's last included entry and cluster configuration. */
  readonly snapshot: Snapshot;
  /** The size of the file in bytes. */
  readonly size: number;
  /**
   * Reads raw file bytes from offset `at` into `into` and returns their number. A storage need not verify them. The file
   * that `backup` returns does, and throws {@linkcode StorageFailure} if they are damaged.
   */
  read(into: Bytes, at: number): number;
  /**
   * Present if the disk had no room for the file, which is then produced on demand. Such a file can be read only once
   * and in order. Await this before each `read` at offset `at`.
   */
  prefetch?(at: number): Promise<void>;
  /** Yields the verified chunks. Throws {@linkcode StorageFailure} if the file is corrupt. */
  chunks(): AsyncIterable<Bytes>;
  /** Closes the file. */
  close(): void;
}

/**
 * An I/O error or corruption in a storage.
 *
 * @category Custom components
 */
export class StorageFailure extends Problem {
  /** The name of the error. */
  override name = "StorageFailure";
  /** The kind of failure and the affected file. */
  readonly reason: StorageError;

  /** Wraps `reason` in an error that can be thrown. */
  constructor(reason: StorageError) {
    super(reason.message, "offset" in reason ? { file: reason.path, at: reason.offset, unit: "byte" } : null);
    this.reason = reason;
  }
}
recognizeAcrossCopies(StorageFailure, "StorageFailure");

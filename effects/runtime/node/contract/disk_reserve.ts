// How much of a volume a node may use: the reserve that it keeps free, and the room for a snapshot.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../../core/entry.ts";
import type { DiskSpace } from "../../disk/disk.ts";
import type { OpenStorage, SnapshotFile } from "../../storage/storage.ts";
import type { DiskStatus } from "./raft_node.ts";

/** Two log segments and a command of the largest size. */
const BASE_RESERVE_BYTES = 40 << 20;
const MAX_RESERVE_BYTES = 512 << 20;

/** A larger state needs more room to change: for its write-ahead log, or because its next snapshot is larger. */
const STATE_SHARE = 1 / 4;
const MAX_VOLUME_SHARE = 1 / 10;

/**
 * What a command needs from a disk, in rising order. Each kind is accepted further into the reserve than the next.
 *
 * - `nothing`: it only deletes, and is never rejected.
 * - `log`: only its log entry takes space, or the state machine enforces a limit that the command carries.
 * - `metadata`: it adds a small multiple of its own size at most.
 * - `data`: any other command.
 */
export const DISK_USES = ["nothing", "log", "metadata", "data"] as const;
export type DiskUse = (typeof DISK_USES)[number];

/** The key of a state machine's method that refines `mayGrow`. A symbol cannot collide with a user's field. */
export const DISK_USE: unique symbol = Symbol("diskUse");

export interface WithDiskUse<Command> {
  mayGrow?(command: Command): boolean;
  [DISK_USE]?(command: Command): DiskUse;
}

/** What `command` needs from a disk, according to its state machine. */
export function diskUseIn<Command>(machine: WithDiskUse<Command>, command: Command): DiskUse {
  if (machine.mayGrow?.(command) !== false) return "data";
  const use = machine[DISK_USE]?.(command) ?? "nothing";
  return use === "data" ? "metadata" : use; // A wrapper may have replaced `mayGrow`.
}

/** The key in a node's status of the disk with the least room among those that limit writes. */
export const TIGHTEST_DISK: unique symbol = Symbol("tightestDisk");

export interface WithTightestDisk {
  readonly [TIGHTEST_DISK]?: DiskStatus;
}

/** Adds the reserve of a node whose state takes `stateBytes`. */
export function withReserve({ freeBytes, totalBytes }: DiskSpace, stateBytes: number): DiskStatus {
  const needed = Math.min(BASE_RESERVE_BYTES + stateBytes * STATE_SHARE, MAX_RESERVE_BYTES);
  return { freeBytes, totalBytes, reserveBytes: Math.floor(Math.min(needed, totalBytes * MAX_VOLUME_SHARE)) };
}

/** Measures a storage's volume. Returns undefined if its size is unknown. */
export function diskOf(storage: Pick<OpenStorage, "space">, stateBytes: number): DiskStatus | undefined {
  const space = storage.space?.() ?? null;
  return space === null ? undefined : withReserve(space, stateBytes);
}

/** The room above the last quarter of the reserve. Commands and snapshots leave that quarter to deletes and the log. */
export function usableRoom(disk: DiskStatus | undefined): number {
  return disk === undefined ? Infinity : disk.freeBytes - disk.reserveBytes / 4;
}

/** Ample room, in reserves. Below it every node compacts its log, so volumes with the same data differ by less. */
const AMPLE_RESERVES = 2;

/** The room beyond what an ample disk keeps free. It is negative unless the disk is ample. */
export function spareRoom(disk: DiskStatus | undefined): number {
  return disk === undefined ? Infinity : disk.freeBytes - AMPLE_RESERVES * disk.reserveBytes;
}

/** Opens a snapshot to restore it. If a durable state machine's copy would not fit beside it, reading deletes it. */
export function openToRestore(storage: OpenStorage, at: EntryId, isDurable: boolean): Option<SnapshotFile> {
  const file = storage.openSnapshot(at);
  if (O.isNone(file) || !isDurable || storage.takeSnapshot === undefined) return file;
  // The state machine's own format may well be larger than the snapshot.
  if (usableRoom(diskOf(storage, file.value.size)) >= 2 * file.value.size) return file;
  file.value.close();
  return storage.takeSnapshot(at);
}

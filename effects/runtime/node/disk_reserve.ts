// How much of a volume a node may use: the reserve that it keeps free, and the room for a snapshot.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../core/entry.ts";
import type { DiskSpace } from "../disk/disk.ts";
import type { OpenStorage, SnapshotFile } from "../storage/storage.ts";
import type { DiskStatus } from "./raft_node.ts";

const RESERVE_SHARE = 0.1;
const MAX_RESERVE_BYTES = 512 << 20;

export function withReserve({ freeBytes, totalBytes }: DiskSpace): DiskStatus {
  return { freeBytes, totalBytes, reserveBytes: Math.floor(Math.min(totalBytes * RESERVE_SHARE, MAX_RESERVE_BYTES)) };
}

/** Measures a storage's volume. Returns undefined if its size is unknown. */
export function diskOf(storage: Pick<OpenStorage, "space">): DiskStatus | undefined {
  const space = storage.space?.() ?? null;
  return space === null ? undefined : withReserve(space);
}

/** The bytes that a snapshot may take if the node cannot do without it. The rest of the reserve is for the log. */
export function roomForSnapshot(disk: DiskStatus | undefined): number {
  return disk === undefined ? Infinity : disk.freeBytes - disk.reserveBytes / 4;
}

/** Opens a snapshot to restore it. If a durable state machine's copy would not fit beside it, reading deletes it. */
export function openToRestore(storage: OpenStorage, at: EntryId, isDurable: boolean): Option<SnapshotFile> {
  const file = storage.openSnapshot(at);
  if (O.isNone(file) || !isDurable || storage.takeSnapshot === undefined) return file;
  // The state machine's own format may well be larger than the snapshot.
  if (roomForSnapshot(diskOf(storage)) >= 2 * file.value.size) return file;
  file.value.close();
  return storage.takeSnapshot(at);
}

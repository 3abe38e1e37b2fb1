// Loads a stored snapshot into the state machine, and measures how far a load has come if it fills the volume.
import * as O from "fp-ts/lib/Option.js";
import {
  consumesFile,
  type FailedLoad,
  isUnderestimate,
  neededFreeBytes,
  neededToStart,
} from "../../../../core/disk/snapshots.ts";
import type { Bytes, EntryId } from "../../../../core/entry.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import { spaceLimitOf } from "../../../base/input/no_space.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { isDiskFull } from "../../storage/health.ts";
import type { ChunkSource } from "../../storage/snapshots/snapshot_format.ts";
import type { OpenStorage } from "../../storage/storage.ts";
import { diskOf } from "../contract/disk_reserve.ts";
import { managedOf } from "../../../machine/abilities.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { SystemState } from "../state/system_state.ts";
import { restoreMachine } from "../state/snapshot_contents.ts";
import { logProgress } from "./snapshot_progress.ts";

export interface LoadParts<Command, Reply, Query, Answer> {
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  readonly storage: OpenStorage;
  readonly system: SystemState;
  /** With both, a long load logs its progress. */
  readonly clock?: Clock;
  readonly logger?: Logger;
}

export interface NoRoom {
  readonly type: "NoRoom";
  /** What the state machine has thrown. */
  readonly error: unknown;
  readonly load: FailedLoad;
  /** Names the space that the operator must provide. */
  readonly message: string;
}

export type LoadResult = { readonly type: "Loaded" | "Missing" } | NoRoom;

export interface LoadOptions {
  /** Whether a peer has sent the file, and could send it again. */
  readonly isFromPeer?: boolean;
  /** Whether the file was restored from a backup that still exists. */
  readonly hasBackup?: boolean;
  /** Whether an earlier load has filled the volume. */
  readonly hasFailedBefore?: boolean;
  /** Passed on to the state machine's `restore`. */
  readonly isRepair?: boolean;
}

/**
 * On a tight volume, a file that can be obtained again is deleted as it is read. Any other file is kept, whatever the outcome.
 * Rejects with the state machine's error, unless its cause is that a volume of known size is full.
 */
export async function loadSnapshot<Command, Reply, Query, Answer>(
  { clock, logger, machine, storage, system }: LoadParts<Command, Reply, Query, Answer>,
  at: EntryId,
  { hasBackup = false, hasFailedBefore = false, isFromPeer = false, isRepair = false }: LoadOptions = {},
): Promise<LoadResult> {
  const stored = O.toNullable(storage.openSnapshot(at));
  if (stored === null) return { type: "Missing" };
  const { size, snapshot } = stored;
  const disk = machine.durability === undefined ? undefined : diskOf(storage, size);
  const hasCopy = isFromPeer || hasBackup;
  const keepsFile = storage.takeSnapshot === undefined || !consumesFile(disk, { hasCopy, hasFailedBefore, size });
  if (!keepsFile) stored.close();
  const file = keepsFile ? stored : O.toNullable(storage.takeSnapshot?.(at) ?? O.none);
  if (file === null) return { type: "Missing" };

  const progress = clock && logger && logProgress({ clock, logger }, "loading", size);
  let readBytes = 0;
  async function* counted(chunks: AsyncIterable<Bytes>): AsyncGenerator<Bytes, void> {
    for await (const chunk of chunks) {
      readBytes += chunk.length;
      progress?.(readBytes);
      yield chunk;
    }
  }
  const source: ChunkSource = file;
  const isTransient = managedOf(machine)?.restoresTransientChunks?.() ?? false;
  try {
    await restoreMachine({ snapshot, chunks: () => counted(source.chunks(isTransient)) }, machine, system, isRepair);
    return { type: "Loaded" };
  } catch (error) {
    if (disk === undefined || !(isDiskFull(error) || spaceLimitOf(error) === "volume")) throw error;
    const freeAfter = diskOf(storage, size)?.freeBytes ?? 0;
    const load = measureFailedLoad({ freeBefore: disk.freeBytes, freeAfter, keepsFile, readBytes, size });
    if (keepsFile && !isUnderestimate(load)) throw error;
    const need = describeFreeSpace(isFromPeer ? neededFreeBytes(disk, size, 0, load) : neededToStart(disk, load));
    return { type: "NoRoom", error, load, message: `The disk has no room to load a snapshot. The node needs ${need}.` };
  } finally {
    file.close();
  }
}

/** What was observed during a load that has filled the volume. */
interface LoadObservation extends Pick<FailedLoad, "readBytes" | "size"> {
  readonly freeBefore: number;
  readonly freeAfter: number;
  /** False if the file's space was returned as it was read. */
  readonly keepsFile: boolean;
}

function measureFailedLoad({ freeAfter, freeBefore, keepsFile, readBytes, size }: LoadObservation): FailedLoad {
  // A state machine that has deleted its partial copy shows exactly how large that was.
  const hasCleanedUp = freeAfter > freeBefore / 2;
  return {
    size,
    readBytes,
    writtenBytes: hasCleanedUp ? freeAfter : freeBefore + (keepsFile ? 0 : readBytes),
    // Another program may have taken space meanwhile, which the load then did not have.
    insufficientBytes: Math.min(freeBefore, freeAfter) + (keepsFile ? 0 : size),
  };
}

/** The size of a snapshot's file, or 0 if restoring the snapshot has deleted it. */
export function storedBytes(storage: OpenStorage, at: EntryId): number {
  const file = O.toNullable(storage.openSnapshot(at));
  file?.close();
  return file?.size ?? 0;
}

/** Deletes a snapshot's file, if it is still stored, even if the log depends on it. */
export function deleteSnapshot(storage: OpenStorage, at: EntryId): void {
  O.toNullable(storage.takeSnapshot?.(at) ?? O.none)?.close();
}

/** Rounds up to two digits, so that the text of an alarm does not change with every snapshot. */
export function describeFreeSpace(bytes: number): string {
  const tenths = Math.ceil(10 * bytes / 2 ** 20);
  const step = 10 ** Math.max(0, `${tenths}`.length - 2);
  return `about ${Math.ceil(tenths / step) * step / 10} MiB of free space`;
}

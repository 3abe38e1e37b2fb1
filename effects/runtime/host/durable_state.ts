/**
 * An immutable in-memory disk.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { Log } from "../../../core/log.ts";
import type { HardState, Persist } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";

/** The state that survives a crash. */
export interface DurableState {
  /** Null if nothing was ever written. */
  readonly hardState: HardState | null;
  /** The stored log. */
  readonly log: Log;
  /** The last snapshot that the node created or received. */
  readonly snapshot: Snapshot | null;
}

/** The disk of a new node. */
export const EMPTY_DISK: DurableState = { hardState: null, log: Log.after(), snapshot: null };

/** The disk after a write. A snapshot replaces the log; entries overwrite the log from their first index on. */
export function afterWrite(disk: DurableState, { hardState, entries, snapshot }: Persist): DurableState {
  const log = O.isSome(snapshot) ? disk.log.restore(snapshot.value) : disk.log;
  if (entries.length > 0 && entries[0].index > log.lastIndex + 1) {
    throw new Error(`Cannot write entry ${entries[0].index}: the log on the disk ends at ${log.lastIndex}.`);
  }
  return {
    hardState: O.isSome(hardState) ? hardState.value : disk.hardState,
    log: log.append(entries),
    snapshot: O.isSome(snapshot) ? snapshot.value : disk.snapshot,
  };
}

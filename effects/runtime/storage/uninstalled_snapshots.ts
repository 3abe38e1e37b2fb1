// Lets a node delete a leader's snapshot that it has received in vain. `keepSnapshots` cannot do that, because the storage
// does not know whether the snapshot is about to be installed.
import type { EntryId } from "../../../core/entry.ts";

/** The key of the method. A symbol cannot collide with a field of a user's storage. */
export const DELETE_UNINSTALLED: unique symbol = Symbol("raftfold.deleteUninstalled");

export interface WithDeleteUninstalled {
  /** Deletes the snapshot at `at` if it came from a leader, and no `write` has installed it. */
  [DELETE_UNINSTALLED]?(at: EntryId): void;
}

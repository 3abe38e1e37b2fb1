// A model of what a correct host has on its disk, and of what it knows at the moment of a crash. `ForkedNode` maintains it,
// and `recovery.ts` compares a recorded restart with it.
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import type { HardState, Persist } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";

/** What a correct disk holds after some writes. It is never compacted, except by a received snapshot. */
export interface Disk extends HardState {
  /** The commit index of the latest write with `sync`. A crash may lose a later one. */
  readonly syncedCommit: number;
  readonly log: Log;
  /** The log before the latest write that replaced entries. */
  readonly replaced: Log | null;
}

export function diskOf({ commit, log, term, vote }: Node): Disk {
  return { term, vote, commit, syncedCommit: commit, log, replaced: null };
}

export function withWrite(disk: Disk, { entries, hardState, snapshot, sync }: Persist): Disk {
  const { commit, term, vote } = O.isSome(hardState) ? hardState.value : disk;
  const base = O.isSome(snapshot) ? disk.log.restore(snapshot.value) : disk.log;
  // After a jump to another state, a write may leave a gap.
  const fits = entries.length > 0 && base.knows(entries[0].index - 1);
  const replaces = O.isSome(snapshot) || (fits && entries[0].index <= base.lastIndex);
  return {
    term,
    vote,
    commit,
    syncedCommit: sync ? commit : disk.syncedCommit,
    log: fits ? base.append(entries) : base,
    replaced: replaces ? disk.log : disk.replaced,
  };
}

/** A node and its host at the moment of a crash. */
export interface Crash {
  readonly node: Node;
  /** The possible contents of the disk, from the one with every write to the one with only the durable writes. */
  readonly disks: readonly Disk[];
  /** The snapshots that the node has made or received, oldest first. */
  readonly snapshots: readonly Snapshot[];
  /** The last index that was passed to the state machine. */
  readonly handed: number;
  readonly configurationAt: (index: number) => ConfigurationIds;
}

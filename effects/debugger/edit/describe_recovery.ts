// Describes a recorded restart as a `Recovery` (`recovery.ts`): how the node's state after the restart differs from what it
// had stored. A crash offers several possible disks, one for each number of unfinished writes that it may have cut off.
import * as O from "fp-ts/lib/Option.js";
import { sameId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import { idsOf } from "../../host/pure_host.ts";
import { hasSameMembers } from "../../logs/mod.ts";
import { relativeIndexOf } from "./relative_index.ts";
import type { Crash, Disk } from "./disk_model.ts";
import type { Losses, Recovery } from "./recovery.ts";

/** Describes how `state` follows from `crash`. */
export function recoveryOf(crash: Crash, state: Node): Recovery {
  const { disks, handed, node, snapshots } = crash;
  const unwritten = bestDisk(disks, state);
  const disk = disks[unwritten];
  const snapshotIndex = O.isSome(state.snapshot) ? state.snapshot.value.index : state.log.snapshot.index;
  const position = snapshots.findLastIndex(({ index }) => index === snapshotIndex);
  const hasSnapshot = position >= 0;
  const snapshot = hasSnapshot ? snapshotIndex : 0;
  const isEmpty = state.term === 0 && state.log.lastIndex === 0 && disk.log.lastIndex > 0;
  const losses: Losses = isEmpty ? { everything: true } : {
    ...hardStateLosses(disk, state),
    ...logLosses(disk, state, snapshot),
    ...configurationLosses(crash, state),
  };
  return {
    unwritten,
    snapshotAge: hasSnapshot ? snapshots.length - 1 - position : null,
    base: relativeIndexOf(state.log.snapshot.index, {
      snapshot,
      memory: node.log.snapshot.index,
      disk: disk.log.snapshot.index,
    }),
    applied: relativeIndexOf(state.applied, { snapshot, applied: node.applied, handed }),
    commit: recoveredCommit(disk, state),
    ...Object.keys(losses).length > 0 && { losses },
  };
}

/** Which of the stored commit indexes the node has recovered. */
function recoveredCommit(disk: Disk, { commit, log }: Node): Recovery["commit"] {
  if (commit < Math.min(disk.syncedCommit, log.lastIndex)) return "lost";
  return commit < Math.min(disk.commit, log.lastIndex) ? "synced" : "latest";
}

/** The position of the disk that explains `state` best. The tests go from an exact match to the weakest one. */
function bestDisk(disks: readonly Disk[], state: Node): number {
  const hasHardState = ({ term, vote }: Disk): boolean => term === state.term && sameId(vote, state.vote);
  const hasLog = ({ log }: Disk): boolean =>
    log.lastIndex === state.log.lastIndex && log.last.term === state.log.last.term;
  const tests = [
    (disk: Disk) => hasHardState(disk) && hasLog(disk),
    // The state is ahead of the disk, because the message log lacks some steps.
    (disk: Disk) => state.term >= disk.term && state.log.matches(disk.log.lastIndex, disk.log.last.term),
    hasLog,
  ];
  return tests.map((test) => disks.findIndex(test)).find((position) => position >= 0) ?? disks.length - 1;
}

function hardStateLosses(disk: Disk, { term, vote }: Node): Losses {
  if (term < disk.term) {
    return {
      term: relativeIndexOf(term, { zero: 0, entry: disk.log.last.term, stored: disk.term }),
      vote: O.toNullable(vote),
    };
  }
  return term === disk.term && O.isSome(disk.vote) && !sameId(vote, disk.vote) ? { vote: O.toNullable(vote) } : {};
}

function configurationLosses(crash: Crash, { applied, configuration }: Node): Losses {
  return hasSameMembers(crash.configurationAt(applied), configuration) ? {} : { configuration: idsOf(configuration) };
}

function logLosses(disk: Disk, { log }: Node, snapshot: number): Losses {
  const { commit, log: stored, replaced } = disk;
  const revivedIndex = firstRevivedIndex(disk, log);
  if (revivedIndex !== null) return { revived: revivedIndex > stored.lastIndex ? "tail" : "all" };
  if (log.lastIndex >= stored.lastIndex) return {};
  if (replaced !== null && log.lastIndex < stored.snapshot.index) return { revived: "all" };
  return { end: relativeIndexOf(log.lastIndex, { snapshot, commit, last: stored.lastIndex }) };
}

/** The first entry of the restarted `log` that a leader had replaced before the crash, or null. */
function firstRevivedIndex({ log: stored, replaced }: Disk, log: Log): number | null {
  if (replaced === null) return null;
  for (let index = Math.max(log.first, stored.snapshot.index + 1); index <= log.lastIndex; index++) {
    const term = log.termAt(index);
    if (replaced.matches(index, term) && !stored.matches(index, term)) return index;
  }
  return null;
}

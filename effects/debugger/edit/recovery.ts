// Carries a recorded restart over to an edited run.
//
// The recorded state cannot be used there, because the node has stored other things. A restart from a correct disk would
// fix the host's mistake. So `recoveryOf` describes a restart by how it differs from the disk of the unedited run, and
// `recover` applies that difference to the disk of the edited run. Indexes differ between the runs, so each is stored as a
// `Mark`: an offset from a named index, such as "two after the snapshot".
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type NodeId, sameId } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { start } from "../../../core/start.ts";
import { idsOf } from "../../host/pure_host.ts";
import { hasSameMembers } from "../../logs/mod.ts";
import { indexAt, type Mark, markOf } from "./mark.ts";
import type { Crash, Disk } from "./disk_model.ts";

/**
 * How a restart follows from the crash before it. It is plain data, because a generated test contains it.
 *
 * @ignore
 */
export interface Recovery {
  /** The number of unfinished writes that the crash has cut off. */
  readonly unwritten: number;
  /** The number of newer snapshots than the one from which the node starts. Null if it starts from none. */
  readonly snapshotAge: number | null;
  /** Where the log begins. */
  readonly base: Mark<"snapshot" | "memory" | "disk">;
  readonly applied: Mark<"snapshot" | "applied" | "handed">;
  readonly commit: "latest" | "synced" | "lost";
  readonly losses?: Losses;
}

/**
 * What a restart lacks although it was durable. A correct host has none of these.
 *
 * @ignore
 */
export interface Losses {
  readonly everything?: true;
  readonly term?: Mark<"zero" | "entry" | "stored">;
  /** The vote in place of the stored one. */
  readonly vote?: NodeId | null;
  /** Where the log ends. */
  readonly end?: Mark<"snapshot" | "commit" | "last">;
  /** Which replaced entries are back: all of them, or those beyond the end of the new ones. */
  readonly revived?: "all" | "tail";
  /** The configuration in place of the one at the applied index. */
  readonly configuration?: ConfigurationIds;
}

/** A restart from exactly what is durable, with a durable state machine. */
export const FROM_DURABLE_DISK: Recovery = {
  unwritten: Infinity,
  snapshotAge: 0,
  base: { from: "disk", offset: 0 },
  applied: { from: "applied", offset: 0 },
  commit: "latest",
};

/** Describes how `state` follows from `crash`. */
export function recoveryOf(crash: Crash, state: Node): Recovery {
  const { disks, handed, node, snapshots } = crash;
  const unwritten = bestDisk(disks, state);
  const disk = disks[unwritten];
  const snapshotIndex = O.isSome(state.snapshot) ? state.snapshot.value.index : state.log.snapshot.index;
  const position = snapshots.findLastIndex(({ index }) => index === snapshotIndex);
  const snapshot = position < 0 ? 0 : snapshotIndex;
  const isEmpty = state.term === 0 && state.log.lastIndex === 0 && disk.log.lastIndex > 0;
  const losses: Losses = isEmpty ? { everything: true } : {
    ...hardStateLosses(disk, state),
    ...logLosses(disk, state, snapshot),
    ...configurationLosses(crash, state),
  };
  return {
    unwritten,
    snapshotAge: position < 0 ? null : snapshots.length - 1 - position,
    base: markOf(state.log.snapshot.index, {
      snapshot,
      memory: node.log.snapshot.index,
      disk: disk.log.snapshot.index,
    }),
    applied: markOf(state.applied, { snapshot, applied: node.applied, handed }),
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
    return { term: markOf(term, { zero: 0, entry: disk.log.last.term, stored: disk.term }), vote: O.toNullable(vote) };
  }
  return term === disk.term && O.isSome(disk.vote) && !sameId(vote, disk.vote) ? { vote: O.toNullable(vote) } : {};
}

function configurationLosses(crash: Crash, { applied, configuration }: Node): Losses {
  return hasSameMembers(crash.configurationAt(applied), configuration) ? {} : { configuration: idsOf(configuration) };
}

function logLosses(disk: Disk, { log }: Node, snapshot: number): Losses {
  const { commit, log: stored, replaced } = disk;
  const wasReplaced = (index: number): boolean =>
    log.knows(index) && replaced?.matches(index, log.termAt(index)) === true &&
    !stored.matches(index, log.termAt(index));
  for (let index = log.first; replaced !== null && index <= log.lastIndex; index++) {
    if (wasReplaced(index) && index > stored.snapshot.index) {
      return { revived: index > stored.lastIndex ? "tail" : "all" };
    }
  }
  if (log.lastIndex >= stored.lastIndex) return {};
  if (replaced !== null && log.lastIndex < stored.snapshot.index) return { revived: "all" };
  return { end: markOf(log.lastIndex, { snapshot, commit, last: stored.lastIndex }) };
}

/** The state in which a node restarts after `crash`. `recorded` is the state that `recovery` describes. */
export function recover(crash: Crash, recovery: Recovery, recorded: Node): Node {
  const { disks, handed, node } = crash;
  const { losses = {} } = recovery;
  if (losses.everything) return recorded;

  const disk = disks[Math.min(recovery.unwritten, disks.length - 1)];
  const stored = losses.revived === undefined ? disk.log : withRevivedEntries(disk, losses.revived);
  const chosen = chooseSnapshot(crash, recovery, stored);
  const snapshot = chosen?.index ?? 0;

  // Convert the marks to indexes, and keep them in a possible order: stored base <= base <= applied <= last.
  const storedBase = stored.snapshot.index;
  const endLandmarks = { snapshot, commit: disk.commit, last: stored.lastIndex };
  const wantedLast = losses.end === undefined ? Infinity : indexAt(losses.end, endLandmarks);
  const last = clamp(wantedLast, snapshot, stored.lastIndex);
  const wantedApplied = Math.min(indexAt(recovery.applied, { snapshot, applied: node.applied, handed }), handed);
  const applied = clamp(wantedApplied, Math.max(storedBase, snapshot), Math.max(storedBase, last));
  const wantedBase = indexAt(recovery.base, { snapshot, memory: node.log.snapshot.index, disk: storedBase });
  const base = clamp(wantedBase, storedBase, applied);

  const log = Log.of(stored.idAt(base), stored.slice(base + 1, last));
  const commit = { latest: disk.commit, synced: disk.syncedCommit, lost: 0 }[recovery.commit];
  const terms = { zero: 0, entry: disk.log.last.term, stored: disk.term };
  const started = start({ id: node.id, options: recorded.options }, {
    hardState: O.some({
      term: losses.term === undefined ? disk.term : indexAt(losses.term, terms),
      vote: losses.vote === undefined ? disk.vote : O.fromNullable(losses.vote),
      commit: clamp(commit, applied, log.lastIndex),
    }),
    log,
    snapshot: O.isSome(recorded.snapshot) || recovery === FROM_DURABLE_DISK ? O.fromNullable(chosen) : O.none,
    applied,
    configuration: losses.configuration ?? crash.configurationAt(applied),
  });
  return E.isRight(started) ? started.right[0] : recorded;
}

/** The snapshot of the recorded age, or else the nearest one that the stored log continues. */
function chooseSnapshot({ snapshots }: Crash, { snapshotAge }: Recovery, log: Log): Snapshot | undefined {
  const position = snapshotAge === null ? -1 : snapshots.length - 1 - snapshotAge;
  const fits = ({ index }: Snapshot): boolean => log.knows(index);
  return snapshots.slice(0, Math.max(0, position + 1)).findLast(fits) ??
    (log.snapshot.index > 0 ? snapshots.find(fits) : undefined);
}

function withRevivedEntries({ log, replaced }: Disk, revived: Losses["revived"]): Log {
  if (replaced === null) return log;
  const [kept, other] = revived === "all" ? [replaced, log] : [log, replaced];
  return other.knows(kept.lastIndex) ? kept.append(other.slice(kept.lastIndex + 1, other.lastIndex)) : kept;
}

function clamp(value: number, min: number, max: number): number {
  return Math.max(min, Math.min(value, max));
}

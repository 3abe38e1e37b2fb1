// Carries a recorded restart over to an edited run.
//
// The recorded state cannot be used there, because the node has stored other things. A restart from a correct disk would
// fix the host's mistake. So a `Recovery` describes a restart by how it differs from the disk of the unedited run, and
// `recover` applies that difference to the disk of the edited run. Indexes differ between the runs, so each is stored as a
// `RelativeIndex`: an offset from a named index, such as "two after the snapshot".
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { start } from "../../../core/start.ts";
import { indexAt, type RelativeIndex } from "./relative_index.ts";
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
  readonly base: RelativeIndex<"snapshot" | "memory" | "disk">;
  /** The applied index. "handed" names the last index that was passed to the state machine. */
  readonly applied: RelativeIndex<"snapshot" | "applied" | "handed">;
  /** Whether the commit index is the last one written, the last one synced, or older than both. */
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
  readonly term?: RelativeIndex<"zero" | "entry" | "stored">;
  /** The vote in place of the stored one. */
  readonly vote?: NodeId | null;
  /** Where the log ends. */
  readonly end?: RelativeIndex<"snapshot" | "commit" | "last">;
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

/** The state in which a node restarts after `crash`. `recorded` is the state that `recovery` describes. */
export function recover(crash: Crash, recovery: Recovery, recorded: Node): Node {
  const { disks, node } = crash;
  const { losses = {} } = recovery;
  if (losses.everything) return recorded;

  const disk = disks[Math.min(recovery.unwritten, disks.length - 1)];
  const stored = losses.revived === undefined ? disk.log : withRevivedEntries(disk, losses.revived);
  const chosen = chooseSnapshot(crash, recovery, stored);
  const { applied, base, last } = recoveredIndexes(crash, recovery, { ...disk, log: stored }, chosen?.index ?? 0);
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

/** Resolves the relative indexes, and keeps them in a possible order: stored base <= base <= applied <= last. */
function recoveredIndexes(
  { handed, node }: Crash,
  recovery: Recovery,
  { commit, log: stored }: Disk,
  snapshot: number,
): { readonly base: number; readonly applied: number; readonly last: number } {
  const storedBase = stored.snapshot.index;
  const end = recovery.losses?.end;
  const wantedLast = end === undefined ? Infinity : indexAt(end, { snapshot, commit, last: stored.lastIndex });
  const last = clamp(wantedLast, snapshot, stored.lastIndex);
  const wantedApplied = Math.min(indexAt(recovery.applied, { snapshot, applied: node.applied, handed }), handed);
  const applied = clamp(wantedApplied, Math.max(storedBase, snapshot), Math.max(storedBase, last));
  const wantedBase = indexAt(recovery.base, { snapshot, memory: node.log.snapshot.index, disk: storedBase });
  return { base: clamp(wantedBase, storedBase, applied), applied, last };
}

/** The snapshot of the recorded age, or else the nearest one that the stored log continues. */
function chooseSnapshot({ snapshots }: Crash, { snapshotAge }: Recovery, log: Log): Snapshot | undefined {
  const oldEnough = snapshotAge === null ? [] : snapshots.slice(0, Math.max(0, snapshots.length - snapshotAge));
  const fits = ({ index }: Snapshot): boolean => log.knows(index);
  const isCompacted = log.snapshot.index > 0;
  return oldEnough.findLast(fits) ?? (isCompacted ? snapshots.find(fits) : undefined);
}

function withRevivedEntries({ log, replaced }: Disk, revived: Losses["revived"]): Log {
  if (replaced === null) return log;
  const [kept, other] = revived === "all" ? [replaced, log] : [log, replaced];
  return other.knows(kept.lastIndex) ? kept.append(other.slice(kept.lastIndex + 1, other.lastIndex)) : kept;
}

function clamp(value: number, min: number, max: number): number {
  return Math.max(min, Math.min(value, max));
}

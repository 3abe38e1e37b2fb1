// Finds the snapshots in a data directory at startup, and checks them against the recovered log. This changes no file:
// leftovers are only listed, for the caller to delete.
//
// A file's name says whether this node is `Making` or has `Made` the snapshot, or whether it is `Incoming` or was `Received` from
// a peer. A *stray* has such a name, but other content.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import type { EntryId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Folder } from "./folder.ts";
import { damaged } from "./health.ts";
import {
  completeName,
  type CompleteSnapshot,
  isStraySnapshot,
  readEnds,
  type SnapshotName,
  snapshotName,
} from "./snapshots/snapshot_format.ts";
import type { StorageError } from "./storage.ts";

export interface LoadedSnapshots {
  readonly complete: readonly CompleteSnapshot[];
  /** The latest snapshot that the log continues from. */
  readonly newest: Option<Snapshot>;
  /** The names of leftover files, to be deleted. */
  readonly obsolete: readonly string[];
  /** Warnings for the operator. */
  readonly notices: readonly string[];
}

/** Loads the snapshots in `folder`. Fails unless one is at least as recent as `covered`. */
export function loadSnapshots(folder: Folder, log: Log, covered: EntryId): Either<StorageError, LoadedSnapshots> {
  const all = snapshotNames(folder);
  const strays = all.filter(([name, parsed]) =>
    "at" in parsed && isStraySnapshot(folder, name, parsed.at, log.matches(parsed.at.index, parsed.at.term))
  );
  const notices = strays.map(([name]) =>
    `Ignored ${folder.show(name)}: it does not hold the snapshot that its name states.`
  );

  const complete: CompleteSnapshot[] = [];
  const obsolete: string[] = [];
  const files = all.filter((file) => !strays.includes(file));
  for (const [name, parsed] of files) {
    if (parsed.type === "Incoming") continue; // The transfer may be resumed.
    const isDuplicate = parsed.type === "Received" && files.some(([, other]) => isMadeAt(other, parsed.at));
    const whyUnused = isDuplicate ? null : whyLeftover(parsed, log, covered);
    if (whyUnused !== null) notices.push(`Removed the snapshot ${folder.show(name)}: ${whyUnused}.`);
    if (isDuplicate || whyUnused !== null) {
      obsolete.push(name);
      continue;
    }

    const found = loadSnapshot(folder, name);
    if (E.isLeft(found)) return found;
    if (parsed.type === "Made" && isAhead(parsed.at, log)) return E.left(aheadOfLog(folder.show(name), log));
    complete.push(found.right);
  }

  const newest = newestContinuedBy(log, complete);
  if ((newest?.index ?? 0) < covered.index) return E.left(missingSnapshot(folder, covered));
  return E.right({ complete, newest: O.fromNullable(newest), obsolete, notices });
}

function newestContinuedBy(log: Log, complete: readonly CompleteSnapshot[]): Snapshot | undefined {
  const continued = complete.map(({ snapshot }) => snapshot).filter(({ index, term }) => log.matches(index, term));
  return continued.sort((a, b) => b.index - a.index).at(0);
}

/** Returns null unless a crash has left the file behind. */
function whyLeftover(name: SnapshotName, log: Log, covered: EntryId): string | null {
  if (name.type === "Making") return "it was not finished";
  const wasNeverInstalled = name.type === "Received" && isLeftover(name.at, log, covered);
  return wasNeverInstalled ? "it was received, but never installed" : null;
}

function isMadeAt(name: SnapshotName, { index, term }: EntryId): boolean {
  return name.type === "Made" && name.at.index === index && name.at.term === term;
}

/** Whether there is a complete snapshot. */
export function hasSnapshots(folder: Folder): boolean {
  return snapshotNames(folder).some(([name, parsed]) =>
    "at" in parsed && !isStraySnapshot(folder, name, parsed.at, true)
  );
}

function snapshotNames(folder: Folder): readonly (readonly [string, SnapshotName])[] {
  return folder.list().flatMap((name) => {
    const parsed = snapshotName(name);
    return parsed === null ? [] : [[name, parsed] as const];
  });
}

// A received snapshot beyond the log's compaction point was never installed.
function isLeftover(at: EntryId, log: Log, covered: EntryId): boolean {
  return at.index > log.snapshot.index && !(at.index === covered.index && at.term === covered.term);
}

/** Whether the snapshot's last entry lies beyond the log or conflicts with it. */
function isAhead({ index, term }: EntryId, log: Log): boolean {
  return index > log.last.index || (log.knows(index) && log.termAt(index) !== term);
}

function loadSnapshot(folder: Folder, name: string): Either<StorageError, CompleteSnapshot> {
  const file = folder.open(name);
  try {
    return pipe(readEnds(file, folder.show(name)), E.map((ends) => ({ ...ends, name })));
  } finally {
    file.close();
  }
}

function aheadOfLog(path: string, log: Log): StorageError {
  const { index, term } = log.last;
  return damaged(
    path,
    0,
    `the snapshot is ahead of the log, which has lost its entries after index ${index}, term ${term}`,
  );
}

function missingSnapshot(folder: Folder, covered: EntryId): StorageError {
  const path = folder.show(completeName("Made", covered));
  return damaged(path, 0, "the snapshot is missing, and the entries it covers are compacted");
}

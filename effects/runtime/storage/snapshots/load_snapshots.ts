// Lists the snapshots in a data directory and validates them against the log.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { Folder } from "../folder.ts";
import { damaged } from "../health.ts";
import { completeName, type SnapshotName, snapshotName } from "./snapshot_format.ts";
import { readEnds } from "./snapshot_reader.ts";
import type { CompleteSnapshot } from "./stored_snapshots.ts";
import type { StorageError } from "../storage.ts";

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
  const complete: CompleteSnapshot[] = [];
  const obsolete: string[] = [];
  const notices: string[] = [];
  let newest: Option<Snapshot> = O.none;
  const names = snapshotNames(folder);
  for (const [name, what] of names) {
    if (what.type === "Incoming") continue;
    if (what.type === "Received" && names.some(([name]) => name === completeName("Made", what.at))) {
      obsolete.push(name);
      continue;
    }
    if (what.type === "Making" || (what.type === "Received" && isLeftover(what.at, log, covered))) {
      const why = what.type === "Making" ? "it was not finished" : "it was received, but never installed";
      obsolete.push(name);
      notices.push(`Removed the snapshot ${folder.show(name)}: ${why}.`);
      continue;
    }
    const found = load(folder, name, what.at);
    if (E.isLeft(found)) return found;
    if (what.type === "Made" && isAhead(what.at, log)) return E.left(ahead(folder.show(name), log));
    complete.push(found.right);
    const { snapshot } = found.right;
    if (!log.matches(snapshot.index, snapshot.term)) continue;
    if (O.isNone(newest) || newest.value.index < snapshot.index) newest = O.some(snapshot);
  }
  const index = O.isSome(newest) ? newest.value.index : 0;
  if (index < covered.index) return E.left(missing(folder, covered));
  return E.right({ complete, newest, obsolete, notices });
}

/** Whether there is a complete snapshot. */
export function hasSnapshots(folder: Folder): boolean {
  return snapshotNames(folder).some(([, { type }]) => type === "Made" || type === "Received");
}

function snapshotNames(folder: Folder): readonly (readonly [string, SnapshotName])[] {
  return folder.list().flatMap((name) => {
    const what = snapshotName(name);
    return what === null ? [] : [[name, what] as const];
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

function load(folder: Folder, name: string, at: EntryId): Either<StorageError, CompleteSnapshot> {
  const file = folder.open(name);
  try {
    const path = folder.show(name);
    const ends = readEnds(file, path);
    if (E.isLeft(ends)) return ends;
    const { index, term } = ends.right.snapshot;
    if (index !== at.index || term !== at.term) {
      return E.left(damaged(path, 0, "the snapshot's index and term do not match its file name"));
    }
    return E.right({ ...ends.right, name });
  } finally {
    file.close();
  }
}

function ahead(path: string, log: Log): StorageError {
  const { index, term } = log.last;
  return damaged(
    path,
    0,
    `the snapshot is ahead of the log, which has lost its entries after index ${index}, term ${term}`,
  );
}

function missing(folder: Folder, covered: EntryId): StorageError {
  const path = folder.show(completeName("Made", covered));
  return damaged(path, 0, "the snapshot is missing, and the entries it covers are compacted");
}

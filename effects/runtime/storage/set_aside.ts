// Replaces the log in a data directory by a new one, and keeps the former files. The directory itself may be a mount
// point, so its files are renamed in place, as a repair does with corrupt ones.
//
// That takes many file operations, so a plan is written first, and the next `open` carries it out. The plan's name shows
// how far the work has come, which makes the whole replacement atomic.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { contentOf } from "../../base/disk/content_of.ts";
import { Problem } from "../../base/problem.ts";
import type { Folder } from "./folder.ts";
import { damaged } from "./health.ts";
import { segmentKind } from "./log/list_segments.ts";
import { segmentName, sequenceOf } from "./log/segment.ts";
import { readSyncPoint, SYNC_POINT } from "./log/sync_point.ts";
import { FORMER_TERMS } from "./former_log.ts";
import { isStraySnapshot, snapshotName } from "./snapshots/snapshot_format.ts";
import { type OpenStorage, StorageFailure } from "./storage.ts";

export interface AsidePlan {
  /** Appended to the names of the former files. */
  readonly suffix: string;
  /** The peer table of the new log. */
  readonly peers: readonly (readonly [number, string])[];
  /** The term of the new log, or 0. */
  readonly term: number;
}

const PLAN = t.type({ suffix: t.string, peers: t.array(t.tuple([t.number, t.string])), term: t.number });

/** The plan while it is written, while the former files are renamed, and while the new log is written. */
const [DRAFT, MOVING, MOVED] = ["draft", "moving", "moved"].map((step) => `raftfold-set-aside.${step}`);

/** The suffix of a removed ephemeral member's data. Every restart may add such data, so only the latest is kept. */
export const REMOVED_SUFFIX = /\.removed-\d+$/;

/**
 * The suffixes under which earlier removed members have left their data. A user's copy can have such a suffix too, so
 * the sync point with that suffix must belong to the member that it names.
 */
export function removedSuffixes(folder: Folder): readonly string[] {
  return folder.list().flatMap((name) => {
    const suffix = REMOVED_SUFFIX.exec(name)?.[0];
    if (suffix === undefined || name !== SYNC_POINT + suffix) return [];
    const owner = readSyncPoint(folder, name)?.metadata.owner ?? O.none;
    return O.isSome(owner) && suffix === `.removed-${owner.value.id}` ? [suffix] : [];
  });
}

/**
 * Whether the file `name` + `suffix` is part of a log. `ifUnknown` is the answer for a file that has the right name, and
 * content that may be corrupt beyond recognition.
 */
function isPartOfLog(folder: Folder, name: string, suffix: string, ifUnknown: boolean): boolean {
  const snapshot = snapshotName(name);
  if (snapshot !== null && "at" in snapshot) return !isStraySnapshot(folder, name + suffix, snapshot.at, ifUnknown);
  if (sequenceOf(name) === 0) return name === SYNC_POINT || name === FORMER_TERMS;
  const kind = segmentKind(folder, name + suffix);
  const previous = segmentName(sequenceOf(name) - 1) + suffix;
  const isPreallocated = kind === "blank" && folder.list().includes(previous) &&
    segmentKind(folder, previous) === "own";
  return kind === "own" || isPreallocated || (kind !== "copy" && ifUnknown);
}

/** A file goes before those that identify it: a preallocated segment before its predecessor, and the sync point last. */
function removeFormerLog(folder: Folder, suffix: string): void {
  const names = folder.list().filter((name) => name.endsWith(suffix)).map((name) => name.slice(0, -suffix.length));
  for (const name of names.reverse()) {
    if (name !== SYNC_POINT && isPartOfLog(folder, name, suffix, false)) folder.remove(name + suffix);
  }
  folder.sync();
  folder.remove(SYNC_POINT + suffix);
}

/** Commits the directory to `plan`. `lock` is the name of its lock file. */
export async function planSetAside(folder: Folder, lock: string, plan: AsidePlan): Promise<void> {
  const unlock = O.toUndefined(folder.lock(lock));
  if (unlock === undefined) {
    throw new Problem(`Cannot move the data in ${folder.show("")} aside: another process has opened it.`);
  }
  try {
    if (REMOVED_SUFFIX.test(plan.suffix)) {
      for (const suffix of removedSuffixes(folder)) removeFormerLog(folder, suffix);
    }
    if (folder.list().includes(DRAFT)) folder.remove(DRAFT);
    const file = folder.create(DRAFT);
    try {
      file.write(new TextEncoder().encode(JSON.stringify(plan)), 0);
      await file.sync();
    } finally {
      file.close();
    }
    folder.rename(DRAFT, MOVING);
    folder.sync();
  } finally {
    unlock();
  }
}

/** Whether the directory's files belong to a log that is being replaced. */
export function isBeingSetAside(folder: Folder): boolean {
  return folder.list().includes(MOVING);
}

/** Call before opening the log. Renames the former files if there is a plan, and returns it for `finishSetAside`. */
export function resumeSetAside(folder: Folder): AsidePlan | undefined {
  const names = folder.list();
  const step = names.find((name) => name === MOVING || name === MOVED);
  if (step === undefined) return undefined;

  const json = new TextDecoder().decode(contentOf(folder.open(step)));
  const plan = E.flatMap(E.tryCatch((): unknown => JSON.parse(json), String), PLAN.decode);
  if (E.isLeft(plan)) throw new StorageFailure(damaged(folder.show(step), 0, "the plan is malformed"));
  folder.sync(); // a killed process may have left the plan's name unsynced
  if (step === MOVED) return plan.right;

  // An unrecognizable file moves too, because the new log would take it for the remains of a lost one.
  for (const name of names.filter((name) => isPartOfLog(folder, name, "", true))) {
    folder.vacate(name + plan.right.suffix);
    folder.rename(name, name + plan.right.suffix);
  }
  folder.sync();
  folder.rename(MOVING, MOVED);
  folder.sync();
  return plan.right;
}

/** Writes the plan's contents to the new log, and closes it. */
export async function finishSetAside(folder: Folder, { peers, term }: AsidePlan, storage: OpenStorage): Promise<void> {
  try {
    for (const [key, value] of peers) storage.rememberPeer(key, O.some(value));
    const hardState = O.some({ term, vote: O.none, commit: 0 });
    if (term > 0) storage.write([{ type: "Persist", hardState, entries: [], snapshot: O.none, sync: true, then: [] }]);
    await storage.sync();
  } finally {
    await storage.close();
  }
  folder.remove(MOVED);
  folder.sync();
}

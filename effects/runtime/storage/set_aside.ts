// Replaces the log in a data directory by a new one, and keeps the former files. The directory itself may be a mount
// point, so its files are renamed in place, as a repair does with corrupt ones.
//
// That takes many file operations, so a plan is written first, and the next `open` carries it out. The plan's name shows
// how far the work has come, which makes the whole replacement atomic.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { contentOf } from "../disk/content_of.ts";
import { Problem } from "../problem.ts";
import type { Folder } from "./folder.ts";
import { damaged } from "./health.ts";
import { type OpenStorage, type Storage, StorageFailure } from "./storage.ts";

/** The key of an internal method of `fileStorage`. */
export const SET_ASIDE: unique symbol = Symbol("raftfold.setAside");

/** A storage that can start over. */
export interface ResettableStorage extends Storage {
  /** The storage must be closed. */
  [SET_ASIDE](plan: AsidePlan): Promise<void>;
}

export function isResettable(storage: Storage): storage is ResettableStorage {
  return SET_ASIDE in storage;
}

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

const OWN_FILE = /\.(seg|snap)$|^(synced|former-terms)$/;

/** The suffix of a removed ephemeral member's data. Every restart may add such data, so only the latest is kept. */
export const REMOVED_SUFFIX = /\.removed-\d+$/;

/** Commits the directory to `plan`. `lock` is the name of its lock file. */
export async function planSetAside(folder: Folder, lock: string, plan: AsidePlan): Promise<void> {
  const unlock = O.toUndefined(folder.lock(lock));
  if (unlock === undefined) {
    throw new Problem(`Cannot move the data in ${folder.show("")} aside: another process has opened it.`);
  }
  try {
    const isSuperseded = (name: string): boolean =>
      REMOVED_SUFFIX.test(plan.suffix) && REMOVED_SUFFIX.test(name) && OWN_FILE.test(name.replace(REMOVED_SUFFIX, ""));
    for (const name of folder.list()) if (name === DRAFT || isSuperseded(name)) folder.remove(name);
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
  for (const name of names) if (OWN_FILE.test(name)) folder.rename(name, name + plan.right.suffix);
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

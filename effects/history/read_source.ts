// Reads the files from which `read_history.ts` builds a node's history: one snapshot, and the log that continues it.
//
// The files are a node's storage directory or a backup. The node may be running, and a copy may be damaged or
// incomplete, so this file chooses the best intact combination, and lists the damage instead of failing where it can.
import * as E from "fp-ts/lib/Either.js";
import fs from "node:fs";
import { join } from "node:path";
import type { Bytes, EntryId } from "../../core/entry.ts";
import { Log } from "../../core/log.ts";
import { concatBytes } from "../base/bytes.ts";
import { contentOf } from "../base/disk/content_of.ts";
import type { DiskFile } from "../base/disk/disk.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { readRecords } from "../runtime/node/state/snapshot_contents.ts";
import { Problem, reasonOf } from "../base/problem.ts";
import type { SystemRecord } from "../machine/system_record.ts";
import { isCorruption } from "../runtime/storage/health.ts";
import { SYNC_POINT } from "../runtime/storage/log/sync_point.ts";
import { sequenceOf } from "../runtime/storage/log/segment.ts";
import { readChunks, readEnds, snapshotName } from "../runtime/storage/snapshots/snapshot_format.ts";
import { StorageFailure } from "../runtime/storage/storage.ts";
import { locate, unreadable } from "./locate.ts";
import { openReadOnly } from "../base/disk/read_only_file.ts";
import { readStoredLog, type StoredLog } from "./stored_log.ts";
import { refuseOtherMachines } from "./built_in_machines.ts";

/** A snapshot, the log that continues it, and the damage because of which they may lack entries. */
export interface Source {
  /** Null if the log begins at entry 1. */
  readonly start: Start | null;
  readonly log: Log;
  /** One sentence for each damaged file. */
  readonly damage: readonly string[];
}

/** The contents of a snapshot: raftfold's own records, such as the sessions, and the machine's state. */
interface Start {
  readonly index: number;
  readonly records: readonly SystemRecord[];
  readonly data: Bytes;
}

interface OpenSnapshot {
  readonly path: string;
  /** The last entry, as the file's name gives it. */
  readonly at: EntryId;
  readonly file: DiskFile;
}

export const COPY_AGAIN = "Copy the whole directory again, or use that of another node.";

/** Reads the directory or the backup at the path that the user has `given`. Throws only `BadInput`. */
export async function readSource(given: string): Promise<Source> {
  try {
    const { nested, path, type } = locate(given);
    if (nested !== undefined) console.warn(`raftfold: readHistory reads ${path}, and not the other log in ${nested}.`);
    return await (type === "backup" ? readBackup(path) : readDirectory(path));
  } catch (error) {
    if (error instanceof BadInput) throw error;
    const reason = error instanceof Problem ? error.message : reasonOf(error);
    throw new BadInput(`Cannot read a history from ${given}: ${reason}`);
  }
}

async function readBackup(path: string): Promise<Source> {
  const file = openReadOnly(path);
  try {
    return { start: await readStart(file, path), log: Log.after(), damage: [] };
  } finally {
    file.close();
  }
}

/**
 * Reads the files in an order that suits a running node. The log only grows past the snapshots and the sync point, so
 * those are opened first. A node begins a segment only after finishing the one before, so the newest segment is read
 * first.
 */
async function readDirectory(path: string): Promise<Source> {
  const snapshots: OpenSnapshot[] = [];
  try {
    for (const name of fs.readdirSync(path)) {
      const parsed = snapshotName(name);
      if (parsed === null || !("at" in parsed)) continue;
      const file = openIfPresent(join(path, name));
      if (file !== null) snapshots.push({ path: join(path, name), at: parsed.at, file });
    }
    const stored = readStoredLog(readLogFiles(path), path);
    return await chooseStart(snapshots.toSorted((a, b) => b.at.index - a.at.index), stored, path);
  } finally {
    for (const { file } of snapshots) file.close();
  }
}

/** The contents of the sync point and of the segments, by file name, read in the order that `readDirectory` explains. */
function readLogFiles(path: string): Map<string, Bytes> {
  const files = new Map<string, Bytes>();
  const load = (name: string): void => {
    const file = openIfPresent(join(path, name));
    if (file !== null) files.set(name, contentOf(file));
  };
  load(SYNC_POINT);
  fs.readdirSync(path).filter((name) => sequenceOf(name) > 0).sort().reverse().forEach(load);
  return files;
}

/** A running node may delete a file at any time. */
function openIfPresent(path: string): DiskFile | null {
  try {
    return openReadOnly(path);
  } catch (error) {
    if (Object(error).code === "ENOENT") return null;
    throw error;
  }
}

/** Prefers the newest intact snapshot that the log continues, then the log from entry 1, and then a snapshot alone. */
async function chooseStart(snapshots: readonly OpenSnapshot[], stored: StoredLog, path: string): Promise<Source> {
  const { log } = stored;
  const damage = stored.damage === null ? [] : [stored.damage];
  const isContinued = ({ at }: OpenSnapshot): boolean => log.matches(at.index, at.term);
  const beginsAtFirstEntry = log.snapshot.index === 0;

  const starts = snapshots.filter(isContinued);
  // After the replicas have diverged, the newest snapshot has the faulty state, so an earlier start is more useful.
  const skipsNewest = stored.isSplit === true && (starts.length > 1 || beginsAtFirstEntry);
  const continued = await readFirstIntact(starts.slice(skipsNewest ? 1 : 0), damage);
  if (continued !== null) return { start: continued, log, damage };

  const others = snapshots.filter((snapshot) => !isContinued(snapshot));
  if (others.length > 0) damage.push(`The log does not continue ${others[0].path}.`);
  if (beginsAtFirstEntry && log.last.index > 0) return { start: null, log, damage };

  const alone = await readFirstIntact(others, damage);
  if (alone !== null) return { start: alone, log: Log.after(), damage };
  if (beginsAtFirstEntry) return { start: null, log, damage };

  throw missingSnapshotError(path, log, damage);
}

function missingSnapshotError(path: string, log: Log, damage: readonly string[]): BadInput {
  const found = `its log begins at entry ${log.first}, and no intact snapshot holds the earlier state.`;
  if (damage.length > 0) return new BadInput(`Cannot read a history from ${path}: ${found} ${damage[0]} ${COPY_AGAIN}`);
  return unreadable(
    path,
    `${found} The copy is incomplete, or the machine has its own database, as RaftKV does. ${SQLITE_ADVICE}`,
  );
}

/** Returns the first snapshot that can be read, and adds the corruption of the earlier ones to `damage`. */
async function readFirstIntact(candidates: readonly OpenSnapshot[], damage: string[]): Promise<Start | null> {
  for (const { at, file, path } of candidates) {
    try {
      const start = await readStart(file, path);
      if (start.index === at.index) return start; // otherwise it is a copy under a wrong name
    } catch (error) {
      if (!isCorruption(error)) throw error;
      damage.push(error.reason.message);
    }
  }
  return null;
}

async function readStart(file: DiskFile, path: string): Promise<Start> {
  const ends = readEnds(file, path);
  if (E.isLeft(ends)) throw new StorageFailure(ends.left);
  const chunks = readChunks(file, ends.right, { path, pause: () => Promise.resolve() });
  const records = await readRecords(chunks);
  const parts: Bytes[] = [];
  for await (const chunk of chunks) {
    if (parts.length === 0) refuseOtherMachines(chunk, path);
    parts.push(chunk);
  }
  return { index: ends.right.snapshot.index, records, data: concatBytes(parts) };
}

const SQLITE_ADVICE = "For a machine in SQLite, give checkMachine the option directory in place of history.";

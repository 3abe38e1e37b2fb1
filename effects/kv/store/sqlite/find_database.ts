// Finds a store's own database among the files in its directory, without changing any of them.
//
// Databases are named `pairs-N.db`, and the store normally records which number is its own (`database_files.ts`). Without
// that record, as in releases up to 0.10.0, an operator's copy could be mistaken for the database. A higher number proves
// nothing, because a copy may have any name. So the first of these rules that applies decides:
//
// 1. A restore that was committed but never opened wins over the database that it replaces.
// 2. A database with a checkpoint record (`pairs-N.db-mark`) wins over one without, because a copy by SQLite has none. The
//    exception is the next number, where a restore may have been killed just before it got that file.
// 3. The database that has applied the most wins, because a copy is never ahead of its original.
//
// If two are still equal, the store refuses to start.
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { isMissing } from "../../../base/disk/unlinked.ts";
import { StateCorruption } from "../../../machine/state_machine.ts";
import { reasonOf } from "../../../base/problem.ts";
import { StoreFailure } from "../store.ts";
import { readRecord } from "../../../machine/sqlite_file/checkpoint_record.ts";
import {
  databasePath,
  freeNumber,
  isDiscarded,
  type OwnNumbers,
  readOwnNumbers,
  TABLE_COUNT,
} from "./database_files.ts";
import { storeError } from "./row_checksum.ts";
import { BUSY_TIMEOUT_MS, PAGE_BYTES, readFacts } from "./schema.ts";
import { headerOf } from "../../../machine/sqlite_file/database_header.ts";

/** Matches a database and its checkpoint mark. A mark without its database shows that the database was lost. */
const NAME = /^pairs-([1-9]\d{0,14})\.db(?:-mark)?$/;

/** Ranks below every applied index. */
const NO_PROGRESS = -1;

export interface FoundDatabase extends OwnNumbers {
  /** Whether `next` is a committed restore, which is to replace `current`. */
  readonly isRestored: boolean;
  /** Whether no other file could be taken for the database. */
  readonly isOnlyOne: boolean;
  /** The databases that may once have been the store's own, but cannot be proved to be. */
  readonly unused: readonly string[];
}

/** Throws `StoreFailure` if it cannot tell which of two databases is the store's own. */
export function findDatabase(folder: string): FoundDatabase {
  const recorded = readOwnNumbers(folder);
  if (recorded !== null) {
    const isRestored = isUnopenedRestore(folder, recorded.next);
    const exists = hasContent(databasePath(folder, recorded.current));
    if (isRestored || exists) return { ...recorded, isRestored, isOnlyOne: false, unused: [] };
  }
  return inferDatabase(folder, recorded);
}

/** Applies the three rules. `recorded` is set if there is a record, whose database is missing. */
function inferDatabase(folder: string, recorded: OwnNumbers | null): FoundDatabase {
  const numbers = candidatesIn(folder);
  const found = { replaced: [], isRestored: false, isOnlyOne: recorded === null && numbers.length <= 1, unused: [] };
  const replaced = numbers.findLast((number) => isUnopenedRestore(folder, number + 1));
  if (replaced !== undefined) return { ...found, current: replaced, next: replaced + 1, isRestored: true };

  const contenders = numbers.length <= 1 ? numbers : contendersAmong(folder, numbers, recorded?.current);
  const current = contenders.length <= 1 ? contenders.at(0) ?? firstNumber(folder) : mostAdvanced(folder, contenders);
  const unused = contenders.filter((number) => number !== current).map((number) => databasePath(folder, number));
  // Earlier releases always restored to the next number.
  return { ...found, current, next: recorded?.next ?? current + 1, unused: unused.filter(hasContent) };
}

/** The numbers in ascending order, without the blank files that a SQLite client creates for a mistyped name. */
function candidatesIn(folder: string): readonly number[] {
  const matches = fs.readdirSync(folder).map((name) => NAME.exec(name));
  const numbers = new Set(matches.filter((match) => match !== null).map(([, digits]) => Number(digits)));
  const isCandidate = (path: string): boolean => hasContent(`${path}-mark`) || (hasContent(path) && !isBlank(path));
  return [...numbers].filter((number) => isCandidate(databasePath(folder, number))).sort((a, b) => a - b);
}

/** An empty file may be left from the store's first start. */
function firstNumber(folder: string): number {
  const isEmpty = fs.statSync(databasePath(folder, 1), { throwIfNoEntry: false })?.size === 0;
  return isEmpty ? 1 : freeNumber(folder, 1);
}

/** Applies rule 2. `recorded` is the number of a database that the record names, and that is missing. */
function contendersAmong(folder: string, numbers: readonly number[], recorded: number | undefined): readonly number[] {
  const isMarked = (number: number): boolean => hasMarkedDatabase(folder, number);
  if (!numbers.some(isMarked)) return numbers;
  return numbers.filter((number) => isMarked(number) || isMarked(number - 1) || number === recorded);
}

/** Applies rule 3. */
function mostAdvanced(folder: string, contenders: readonly number[]): number {
  // The empty database that replaces a discarded state is behind on purpose.
  const isReplaced = (number: number): boolean =>
    contenders.includes(number + 1) && isDiscarded(folder, number + 1) && !isDiscarded(folder, number) &&
    hasContent(databasePath(folder, number + 1));
  const [best, second] = contenders.filter((number) => !isReplaced(number))
    .map((number) => ({ number, progress: progressOf(folder, number), evidence: evidenceFor(folder, number) }))
    .sort((a, b) => b.progress - a.progress || b.evidence - a.evidence);
  if (second?.progress !== best.progress || second.evidence !== best.evidence) return best.number;
  const [first, other] = [best, second].map(({ number }) => databasePath(folder, number));
  throw new StoreFailure(
    `Cannot open the store in ${folder}: it cannot tell whether ${first} or ${other} is its database. ` +
      "Nothing was changed. Move the copy out of the directory, with the files whose names begin like its name.",
  );
}

/** The applied index. If the database is corrupt or missing, its checkpoint record still says how far it had come. */
function progressOf(folder: string, number: number): number {
  const path = databasePath(folder, number);
  return Math.max(hasContent(path) ? appliedIn(path) : NO_PROGRESS, readRecord(path)?.durable ?? NO_PROGRESS);
}

/** Breaks a tie: an existing file ranks above a missing one, and a file with a checkpoint record above both. */
function evidenceFor(folder: string, number: number): number {
  return Number(hasContent(databasePath(folder, number))) + Number(hasMarkedDatabase(folder, number));
}

/** Returns `NO_PROGRESS` for a file that is corrupt, or is not a store's database. */
function appliedIn(path: string): number {
  let database: DatabaseSync | undefined;
  try {
    // A writable connection would checkpoint an existing WAL, and a read-only one would leave a new one behind.
    database = new DatabaseSync(path, { readOnly: !isMissing(`${path}-wal`) });
    database.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
    return readFacts(database).applied;
  } catch (error) {
    if (storeError(error) instanceof StateCorruption || reasonOf(error).includes("no such table")) return NO_PROGRESS;
    throw error;
  } finally {
    database?.close();
  }
}

/**
 * Whether a database is a finished restore that the store has never opened (rule 1). The store would have switched it to WAL
 * mode. Its generation has counted only the creation of the tables, whereas SQLite gives a copy another schema version.
 */
function isUnopenedRestore(folder: string, number: number): boolean {
  const path = databasePath(folder, number);
  const header = number > 0 && hasContent(path) && isMissing(`${path}-mark`) ? headerOf(path) : null;
  return header !== null && !header.isInWalMode && header.pageBytes === PAGE_BYTES && header.generation === TABLE_COUNT;
}

/** Whether another program has created the file, and no table in it. */
function isBlank(path: string): boolean {
  const header = headerOf(path);
  return header !== null && header.pageCount <= 1 && header.pageBytes !== PAGE_BYTES;
}

function hasMarkedDatabase(folder: string, number: number): boolean {
  const path = databasePath(folder, number);
  return hasContent(path) && hasContent(`${path}-mark`);
}

function hasContent(path: string): boolean {
  const file = fs.statSync(path, { throwIfNoEntry: false });
  return file !== undefined && file.isFile() && file.size > 0;
}

// The files of a SQLite store. SQLite does its own I/O, so the `Disk` abstraction is not used here.
//
// The store uses one database, `pairs-N.db`. A restore writes `pairs-M.db.part`, with the next number that no file has,
// and commits it by renaming. An operator may keep copies under similar names, so the store records which numbers are
// its own, and deletes no others. `find_database.ts` decides what to open if that record is missing.
//
// The record, `pairs-0.db-current`, is a line of numbers, padded to 512 bytes: the database in use, the one that a
// restore is building or 0, and the replaced ones that are not deleted yet.
import fs, { existsSync, rmSync, writeFileSync } from "node:fs";
import process from "node:process";
import * as O from "fp-ts/lib/Option.js";
import { isMissing } from "../../../base/disk/unlinked.ts";
import { makeDirectory } from "../../../base/input/data_dir.ts";
import { isForbidden } from "../../../base/input/file_error.ts";
import { withSpareFiles } from "../../../base/platform/spare_files.ts";
import { fsyncDirectory, fsyncFile, renameFile } from "../../../base/platform/fsync.ts";
import { mayRead } from "../../../base/platform/permissions.ts";
import { STORED_FAMILIES } from "../pair.ts";
import { headerOf } from "../../../machine/sqlite_file/database_header.ts";
import { createFile, FILE_SUFFIXES, firstUnused, overwrite, withFile } from "../../../machine/sqlite_file/files.ts";

/** The suffix of an empty file beside a database that is empty because its predecessor was deleted to make room. */
const DISCARDED = "-discarded";

/** The files that make up a database. */
const SUFFIXES = [...FILE_SUFFIXES, DISCARDED];

/**
 * Releases up to 0.10.0 delete every file with such a name when they start. So no user keeps one, and the record cannot
 * become outdated by a downgrade.
 */
const RECORD = "pairs-0.db-current";

/** The record fills one sector, so that a power failure cannot tear it, and overwriting it needs no free space. */
const RECORD_BYTES = 512;
const MAX_RECORDED_NUMBERS = 30;

/** The page size in bytes. Larger pages would overflow less often, but make random writes costlier. */
export const PAGE_BYTES = 8192;

/** One table for each family, one for system records, and `facts`. Creating each raises the schema version by one. */
export const TABLE_COUNT: number = STORED_FAMILIES.length + 2;

export const LOCK = "lock";

/** The numbers of the databases that belong to a store. */
export interface OwnNumbers {
  readonly current: number;
  /** The database that a restore is building, or 0. */
  readonly next: number;
  /** Replaced databases that are not deleted yet. */
  readonly replaced: readonly number[];
}

/** Returns null if the record is missing or corrupt. */
export function readOwnNumbers(folder: string): OwnNumbers | null {
  const view = withFile(`${folder}/${RECORD}`, (read) => read(0, RECORD_BYTES));
  const text = view === null ? "" : new TextDecoder().decode(view).trimEnd();
  if (!/^[1-9]\d*( \d+)+$/.test(text)) return null;
  const [current, next, ...replaced] = text.split(" ").map(Number);
  return { current, next, replaced };
}

/** The databases of a locked directory, from the start of a store until it closes. */
export class DatabaseFiles {
  readonly #folder: string;
  #numbers: OwnNumbers;
  /** Whether the record on disk is up to date, and no replaced database is left. */
  #isSettled = false;

  constructor(folder: string, own: OwnNumbers) {
    this.#folder = folder;
    this.#numbers = own;
  }

  get path(): string {
    return databasePath(this.#folder, this.#numbers.current);
  }

  get isDiscarded(): boolean {
    return isDiscarded(this.#folder, this.#numbers.current);
  }

  /** Chooses the number of a new database, and returns the path at which to build it. */
  beginNext(): string {
    this.abandonNext();
    this.#record({ ...this.#numbers, next: freeNumber(this.#folder, this.#numbers.current + 1) });
    return partPath(this.#folder, this.#numbers.next);
  }

  /** Commits the new database by renaming it. `isDiscarded` marks it as the replacement of a deleted state. */
  completeNext({ isDiscarded }: { readonly isDiscarded: boolean }): void {
    const part = partPath(this.#folder, this.#numbers.next);
    fsyncFile(part);
    // Another program may have taken the name meanwhile.
    if (isTaken(this.#folder, this.#numbers.next)) {
      this.#record({ ...this.#numbers, next: freeNumber(this.#folder, this.#numbers.next) });
    }
    const path = databasePath(this.#folder, this.#numbers.next);
    if (isDiscarded) {
      withSpareFiles(() => createFile(path + DISCARDED));
      fsyncDirectory(this.#folder);
    }
    renameFile(part, path);
    fsyncDirectory(this.#folder);
  }

  /** Deletes what is left of a restore that was not committed. */
  abandonNext(): void {
    const { next } = this.#numbers;
    const part = partPath(this.#folder, next);
    if (next > 0 && isPartialRestore(part)) {
      for (const path of [databasePath(this.#folder, next) + DISCARDED, part]) remove(path);
    }
    this.#numbers = { ...this.#numbers, next: 0 };
    this.#isSettled = false;
  }

  /** Makes the completed database the current one, or else a new one. Call before opening it. */
  advance(): void {
    const { current, next, replaced } = this.#numbers;
    const number = next || freeNumber(this.#folder, current + 1);
    this.#record({ current: number, next: 0, replaced: [...replaced, current] });
  }

  /** Renames a corrupt or diverged database to `corrupt.db`, and returns that path. Earlier ones are kept and numbered. */
  quarantine(): string {
    const kept = quarantinedPath(this.#folder);
    createFile(this.path); // Even if the database is missing, the next start must see that it was lost.
    const isUsed = (path: string): boolean => existsSync(path) || existsSync(`${path}-wal`);
    if (isUsed(kept)) renameDatabase(kept, firstUnused((n) => `${this.#folder}/corrupt-${n}.db`, isUsed));
    renameDatabase(this.path, kept);
    return kept;
  }

  /**
   * Records the current database, and deletes the replaced ones. Call only once the current one has proved usable. A
   * failure is ignored, because the store works without this cleanup, and the next call tries again.
   */
  settle(): void {
    if (!this.#isSettled) this.#removeReplaced(() => true);
  }

  /** Deletes what is left of the databases that were renamed, so that an operator can put one back under its name. */
  forgetRenamed(): void {
    this.#removeReplaced((number) => isMissing(databasePath(this.#folder, number)));
  }

  #removeReplaced(mayRemove: (number: number) => boolean): void {
    const replaced = this.#numbers.replaced.filter((number) =>
      !(mayRemove(number) && removeDatabase(this.#folder, number))
    );
    this.#numbers = { ...this.#numbers, replaced };
    this.#isSettled = O.isSome(O.tryCatch(() => this.#record(this.#numbers))) && replaced.length === 0;
  }

  #record(own: OwnNumbers): void {
    const text = [own.current, own.next, ...own.replaced].slice(0, MAX_RECORDED_NUMBERS).join(" ");
    overwrite(`${this.#folder}/${RECORD}`, new TextEncoder().encode(`${text.padEnd(RECORD_BYTES - 1)}\n`));
    this.#numbers = own;
    this.#isSettled = false;
  }
}

/** Durably creates `folder` with owner-only permissions, unless it exists. */
export function makeFolder(folder: string): void {
  if (makeDirectory(folder) && mayRead(`${folder}/..`)) fsyncDirectory(`${folder}/..`);
}

/** Throws the operating system's error if `folder` is not writable. SQLite's own error omits the cause. */
export function checkWritable(folder: string): void {
  const path = `${folder}/written-by-${process.pid}`;
  try {
    writeFileSync(path, "", { mode: 0o600 }); // empty, because opening the database may free the space of a full volume
  } finally {
    rmSync(path, { force: true });
  }
}

export function databasePath(folder: string, number: number): string {
  return `${folder}/pairs-${number}.db`;
}

export function isDiscarded(folder: string, number: number): boolean {
  return existsSync(databasePath(folder, number) + DISCARDED);
}

export function quarantinedPath(folder: string): string {
  return `${folder}/corrupt.db`;
}

/** The first number from `from` on for which SQLite would find no existing file. */
export function freeNumber(folder: string, from: number): number {
  let number = from;
  while (isTaken(folder, number) || !isMissing(partPath(folder, number))) number++;
  return number;
}

/** Deletes a closed store. Files that are not its own stay, and so does the directory if there are any. */
export function removeStore(folder: string, own: OwnNumbers): void {
  new DatabaseFiles(folder, own).abandonNext();
  for (const number of [...own.replaced, own.current]) removeDatabase(folder, number);
  for (const name of [RECORD, LOCK]) remove(`${folder}/${name}`);
  O.tryCatch(() => fs.rmdirSync(folder));
}

function partPath(folder: string, number: number): string {
  return `${databasePath(folder, number)}.part`;
}

/** The name alone proves nothing, because it is guessed if the record is missing. */
function isPartialRestore(path: string): boolean {
  if (!isReadableFile(path)) return false;
  const header = headerOf(path);
  if (header === null) return beginsWithBlankPage(path); // A crash may precede the first write.
  // A database that has been opened is in WAL mode, and SQLite gives each copy a later schema version.
  return header.pageBytes === PAGE_BYTES && !header.isInWalMode && header.generation <= TABLE_COUNT;
}

function isReadableFile(path: string): boolean {
  try {
    return !isMissing(path) && fs.lstatSync(path).isFile() && withFile(path, () => true) !== null;
  } catch (error) {
    if (isForbidden(error)) return false;
    throw error;
  }
}

function beginsWithBlankPage(path: string): boolean {
  const page = withFile(path, (read, size) => read(0, Math.min(size, PAGE_BYTES)));
  return page !== null && new Uint8Array(page.buffer).every((byte) => byte === 0);
}

function isTaken(folder: string, number: number): boolean {
  return SUFFIXES.some((suffix) => !isMissing(databasePath(folder, number) + suffix));
}

function removeDatabase(folder: string, number: number): boolean {
  return SUFFIXES.every((suffix) => remove(databasePath(folder, number) + suffix));
}

/** Returns false if the file remains. Windows cannot delete an open file. */
function remove(path: string): boolean {
  return O.isSome(O.tryCatch(() => rmSync(path, { force: true })));
}

function renameDatabase(from: string, to: string): void {
  for (const suffix of ["", "-wal"]) if (existsSync(from + suffix)) renameFile(from + suffix, to + suffix);
}

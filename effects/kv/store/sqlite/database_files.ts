// File naming for a SQLite store. SQLite does its own I/O, so the `Disk` abstraction is not used here.
//
// The directory holds one database, `pairs-N.db`. A restore writes `pairs-N+1.db.part` and commits it by renaming. If a
// crash leaves several databases, the highest number wins.
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import process from "node:process";
import { withSpareFiles } from "../../../runtime/platform/spare_files.ts";
import { fsyncDirectory, fsyncFile, renameFile } from "../../../runtime/platform/fsync.ts";

/** The suffix of an empty file beside a database that is empty because its predecessor was deleted to make room. */
const DISCARDED = "-discarded";
/** A mark without its database shows that the database was lost. */
const NAME = /^pairs-(\d+)\.db(?:-mark)?$/;
const DATABASE_FILE = /^pairs-\d+\.db/;

/** Durably creates `folder` with owner-only permissions, unless it exists. */
export function makeFolder(folder: string): void {
  if (mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined) fsyncDirectory(`${folder}/..`);
}

/**
 * Creates an empty file with owner-only permissions. An existing file is not opened, because closing it would release
 * the POSIX locks that SQLite holds on it in this process.
 */
export function createFile(path: string): void {
  if (!existsSync(path)) closeSync(openSync(path, "a", 0o600));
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

/** The number of the newest database in `folder`, or 1 if there is none. */
export function newestDatabase(folder: string): number {
  // A SQLite client that is given a wrong number creates an empty file, which must not replace the database.
  const isStray = (name: string): boolean => name.endsWith(".db") && statSync(`${folder}/${name}`).size === 0;
  const numbers = readdirSync(folder).map((name) =>
    NAME.test(name) && !isStray(name) ? Number(NAME.exec(name)?.[1]) : 0
  );
  return Math.max(1, ...numbers);
}

export function databasePath(folder: string, number: number): string {
  return `${folder}/pairs-${number}.db`;
}

/** The temporary path of a database that is being restored. */
export function partPath(folder: string, number: number): string {
  return `${databasePath(folder, number)}.part`;
}

/** Removes all database files, including partial ones, except those of database number `kept`. */
export function removeOthers(folder: string, kept: number): void {
  const name = `pairs-${kept}.db`;
  for (const file of withSpareFiles(() => readdirSync(folder))) {
    const isKept = ["", "-wal", "-shm", "-mark", DISCARDED].some((suffix) => file === name + suffix);
    if (DATABASE_FILE.test(file) && !isKept) remove(`${folder}/${file}`);
  }
}

/** Fsyncs a restored database and renames it into place. */
export function completePart(folder: string, number: number): void {
  fsyncFile(partPath(folder, number));
  renameFile(partPath(folder, number), databasePath(folder, number));
  fsyncDirectory(folder);
}

function remove(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // Windows cannot delete an open file. The next call removes it.
  }
}

/** Renames a corrupt or diverged database to `corrupt.db`, and returns that path. Earlier ones are kept and numbered. */
export function quarantine(folder: string, number: number): string {
  const [path, kept] = [databasePath(folder, number), quarantinedPath(folder)];
  let earlier = 1;
  while (existsSync(`${folder}/corrupt-${earlier}.db`)) earlier++;
  createFile(path); // Even if the database is missing, the next start must see that it was lost.
  if (existsSync(kept)) renameDatabase(kept, `${folder}/corrupt-${earlier}.db`);
  renameDatabase(path, kept);
  return kept;
}

function renameDatabase(from: string, to: string): void {
  renameFile(from, to);
  if (existsSync(`${from}-wal`)) renameFile(`${from}-wal`, `${to}-wal`);
}

export function quarantinedPath(folder: string): string {
  return `${folder}/corrupt.db`;
}

export function hasQuarantined(folder: string): boolean {
  return existsSync(quarantinedPath(folder));
}

export function markDiscarded(folder: string, number: number): void {
  withSpareFiles(() => createFile(databasePath(folder, number) + DISCARDED));
  fsyncDirectory(folder);
}

export function isDiscarded(folder: string, number: number): boolean {
  return existsSync(databasePath(folder, number) + DISCARDED);
}

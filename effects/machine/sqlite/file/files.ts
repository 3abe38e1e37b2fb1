// The files in a machine's directory.
//
// The database is `state-N.db`. A restore writes a file of its own, and renames it to the next number, so that no WAL and no
// reader can meet the wrong database. A database that a repair has replaced stays as `replaced-N.db`. Any other is
// first marked by an empty file `state-N.obsolete`, so that a start deletes what a crash has left of it.
import { randomInt } from "node:crypto";
import fs from "node:fs";
import { dirname, join, resolve } from "node:path";
import { O } from "../../../../core/fp_ts.ts";
import { systemDisk } from "../../../base/disk/system_disk.ts";
import { isMissing } from "../../../base/disk/unlinked.ts";
import { volumeSpace } from "../../../base/disk/volume.ts";
import { fsyncDirectory, renameFile } from "../../../base/platform/fsync.ts";
import { Problem } from "../../../base/problem.ts";
import { createFile, FILE_SUFFIXES } from "../../sqlite_file/files.ts";
import { RunningNote } from "./running_note.ts";

const STATE = /^state-(\d+)\.db$/;
const REPLACED = /^replaced-(\d+)\.db$/;
const OBSOLETE = /^state-(\d+)\.obsolete$/;
const KEPT = /^replaced-\d+\.db(-wal)?$|^corrupt-[\d-]+\.wal$/;
/** A file with the size and modification time of the database at the last shutdown, which reveals edits since. */
const NOTE = "closed";
/** The note of a process that has exited with the database open. Deno and Bun may then close it, which writes to it. */
const EXITED = "exited\n";
/** A write within this time after such an exit counts as the runtime's. Otherwise only the regular digests find it. */
const EXIT_MS = 10_000;
const TEMPORARY = /^temporary-\d+\.db(-wal|-shm|-journal)?$/;

/** The database itself comes first: without it, the others mean nothing. */
const SUFFIXES: readonly string[] = ["", ...FILE_SUFFIXES.filter((suffix) => suffix !== "")];

/** The numbers of the files that match, in ascending order. */
function numbersIn(directory: string, pattern: RegExp): readonly number[] {
  const names = fs.readdirSync(directory);
  return names.flatMap((name) => pattern.exec(name)?.[1] ?? []).map(Number).sort((a, b) => a - b);
}

function statePath(directory: string, number: number): string {
  return join(directory, `state-${number}.db`);
}

function markerOf(path: string): string {
  return path.replace(/\.db$/, ".obsolete");
}

/** The path of the database in a directory that another process may be using. */
export function findDatabase(directory: string): string {
  const number = fs.existsSync(directory) ? numbersIn(directory, STATE).at(-1) : undefined;
  if (number !== undefined) return statePath(directory, number);
  throw new Problem(`Cannot find a file state-N.db in ${directory}. Pass the directory that sqliteMachineOf gets.`);
}

export function sizeOf(path: string): number {
  return fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/** Deletes a database off the event loop, because a large file takes long. */
export async function removeDatabase(path: string): Promise<void> {
  for (const suffix of SUFFIXES) await fs.promises.rm(path + suffix, { force: true });
}

/** Holds the lock on a directory until `unlock` is called. */
export class DatabaseFiles {
  readonly directory: string;
  readonly unlock: () => void;
  readonly running: RunningNote;
  /** Whether another program may have written to the database while no node had it open. */
  readonly wasTouched: boolean;
  #number: number;
  #temporaries = 0;

  constructor(given: string) {
    const directory = resolve(given);
    this.directory = directory;
    const disk = systemDisk(directory);
    disk.makeFolder("");
    const lock = disk.lock("sqlite.lock");
    if (O.isNone(lock)) {
      throw new Problem(`Cannot open the database in ${given}: it is open already. Stop the node that uses it.`);
    }
    this.running = new RunningNote(join(directory, "running"));
    this.unlock = () => {
      this.running.close();
      lock.value();
    };
    try {
      for (const name of fs.readdirSync(directory)) if (TEMPORARY.test(name)) fs.rmSync(join(directory, name));
      this.#removeObsolete();
      const numbers = numbersIn(directory, STATE);
      this.#number = numbers.at(-1) ?? this.#nextNumber();
      // A crash has interrupted a restore, which may have been a repair.
      for (const number of numbers.slice(0, -1)) this.#keep(number);
      if (numbers.length === 0) this.#create();
      // A crash leaves the WAL, which a program that writes removes when it closes the database.
      this.wasTouched = numbers.length > 0 && this.walBytes === 0 && !this.#matchesNote();
    } catch (error) {
      this.unlock();
      throw error;
    }
  }

  get path(): string {
    return statePath(this.directory, this.#number);
  }

  get walBytes(): number {
    return sizeOf(`${this.path}-wal`);
  }

  /** Infinite if the volume does not report it. */
  get freeBytes(): number {
    return volumeSpace(this.directory)?.freeBytes ?? Infinity;
  }

  get hasReplaced(): boolean {
    return numbersIn(this.directory, REPLACED).length > 0;
  }

  /** The paths of the databases and WALs that were set aside for the operator. */
  get kept(): readonly string[] {
    const names = isMissing(this.directory) ? [] : fs.readdirSync(this.directory);
    return names.filter((name) => KEPT.test(name)).sort().map((name) => join(this.directory, name));
  }

  /** Call after closing the database. Without the note, the next start waits until its peers confirm its rows. */
  noteClosed(): void {
    O.tryCatch(() => fs.writeFileSync(join(this.directory, NOTE), this.#fingerprint, { mode: 0o600 }));
  }

  /** Call when the process exits with the database open. */
  noteExit(): void {
    O.tryCatch(() => fs.writeFileSync(join(this.directory, NOTE), EXITED, { mode: 0o600 }));
  }

  /** Creates an empty file, which the next start deletes. */
  newTemporary(): string {
    const path = join(this.directory, `temporary-${++this.#temporaries}.db`);
    createFile(path);
    return path;
  }

  /** Like `newTemporary`, in the nearest directory that still exists. A restore needs the deleted one to stay away. */
  newTemporaryElsewhere(): string {
    let directory = this.directory;
    while (directory !== dirname(directory) && isMissing(directory)) directory = dirname(directory);
    const path = join(directory, `temporary-${randomInt(2 ** 40)}.db`);
    createFile(path);
    return path;
  }

  /** Sets the closed database aside, and begins an empty one. Returns the new path of the old one. */
  quarantine(): string {
    const kept = this.#keep(this.#number);
    this.#number = this.#nextNumber();
    this.#create();
    return kept;
  }

  /** Replaces the database with a synced file. Returns the path of the old one, which `isKept` renames, so it must be closed. */
  replaceWith(incoming: string, isKept: boolean): string {
    const old = this.#number;
    if (!isKept) {
      createFile(markerOf(this.path));
      fsyncDirectory(this.directory);
    }
    this.#number = this.#nextNumber();
    renameFile(incoming, this.path);
    fsyncDirectory(this.directory);
    return isKept ? this.#keep(old) : statePath(this.directory, old);
  }

  /** Durably deletes a database that `replaceWith` has not kept. */
  async removeReplaced(path: string): Promise<void> {
    await removeDatabase(path);
    fsyncDirectory(this.directory);
    fs.rmSync(markerOf(path), { force: true });
  }

  /** A marked database stays if the crash came before its successor. */
  #removeObsolete(): void {
    const newest = numbersIn(this.directory, STATE).at(-1) ?? 0;
    for (const number of numbersIn(this.directory, OBSOLETE)) {
      const path = statePath(this.directory, number);
      if (number < newest) { for (const suffix of SUFFIXES) fs.rmSync(path + suffix, { force: true }); }
      fsyncDirectory(this.directory);
      fs.rmSync(markerOf(path));
    }
  }

  get #fingerprint(): string {
    const { mtimeMs, size } = fs.statSync(this.path);
    return `${this.#number} ${size} ${Math.floor(mtimeMs)}\n`;
  }

  /** An archive, such as one of `tar`, keeps only the whole seconds of a modification time. */
  #matchesNote(): boolean {
    const fingerprint = this.#fingerprint;
    const path = join(this.directory, NOTE);
    const note = O.toNullable(O.tryCatch(() => fs.readFileSync(path, "utf8")));
    if (note === EXITED) return fs.statSync(this.path).mtimeMs < fs.statSync(path).mtimeMs + EXIT_MS;
    return note !== null && [note, note.replace(/\d{3}\n$/, "000\n")].includes(fingerprint);
  }

  /** A WAL without its database counts too, because SQLite would apply it to a new one of that name. */
  #nextNumber(): number {
    return (numbersIn(this.directory, /^(?:state|replaced)-(\d+)\.db/).at(-1) ?? 0) + 1;
  }

  #create(): void {
    createFile(this.path);
    fsyncDirectory(this.directory);
  }

  /** Renames a database to `replaced-N.db`, and returns that path. */
  #keep(number: number): string {
    const from = statePath(this.directory, number);
    const to = join(this.directory, `replaced-${number}.db`);
    for (const suffix of SUFFIXES) if (fs.existsSync(from + suffix)) renameFile(from + suffix, to + suffix);
    return to;
  }
}

// Reserves disk space for checkpoints, so that a nearly full volume cannot deadlock the database.
//
// A commit writes only to the write-ahead log (WAL), and the database file grows at the next checkpoint. If the WAL has
// used up the space for that growth, it can never be emptied, and not even a delete can commit. So on a tight volume,
// the file is extended with zeros before the commit.
//
// Another connection may checkpoint at any time. The zeros are therefore appended, which overwrites nothing, and the
// file is never truncated below the size of the committed database.
import fs from "node:fs";
import { dirname } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { volumeSpace } from "../../base/disk/volume.ts";
import { spaceLimitOf, withSpaceCause } from "../../base/input/no_space.ts";
import { withSpareFiles } from "../../base/platform/spare_files.ts";
import { pragmaOf } from "./database_header.ts";

/** The offset of SQLite's lock page. SQLite never writes it, and on Windows, its locks forbid writing there. */
export const LOCK_PAGE_AT = 1 << 30;

/** SQLite can exceed the size of a small cache. */
const CACHE_SLACK_BYTES = 1 << 20;

/** Windows cannot truncate a file through a descriptor that appends. */
type OpenMode = "append" | "truncate" | "read";

const FLAGS: Readonly<Record<OpenMode, number>> = {
  append: fs.constants.O_WRONLY | fs.constants.O_APPEND,
  truncate: fs.constants.O_WRONLY,
  read: fs.constants.O_RDONLY,
};

export class CheckpointRoom {
  readonly #path: string;
  readonly #database: DatabaseSync;
  /** The most that a commit adds to the WAL. SQLite has already written the pages that did not fit into its cache. */
  readonly #maxCommitBytes: number;
  /** Descriptors of the database file. They stay open, because closing one would release SQLite's POSIX locks on it. */
  readonly #descriptors = new Map<OpenMode, number>();
  #committedBytes = 0;

  constructor(path: string, database: DatabaseSync, cacheBytes: number) {
    this.#path = path;
    this.#database = database;
    this.#maxCommitBytes = 2 * cacheBytes + CACHE_SLACK_BYTES;
  }

  /** Call at the start of a transaction. */
  begin(): void {
    this.#committedBytes = this.#databaseBytes();
  }

  /** Commits the open transaction. Throws if the volume cannot take both the transaction and its checkpoint. */
  commit(): void {
    const size = this.#fileBytes();
    const needed = this.#databaseBytes();
    const freeBytes = needed > size ? volumeSpace(dirname(this.#path))?.freeBytes ?? Infinity : Infinity;
    const hasAmpleRoom = freeBytes >= needed - size + this.#maxCommitBytes;
    if (hasAmpleRoom) return this.#database.exec("COMMIT");
    try {
      this.#extend(needed);
      this.#database.exec("COMMIT");
    } catch (error) {
      const failure = withSpaceCause(error, dirname(this.#path));
      this.#shrink(Math.max(size, this.#committedBytes));
      throw failure;
    }
  }

  /** Extends the file for the commits so far. Call before waiting for space, because the Raft log would take it. */
  reserve(): void {
    try {
      this.#extend(this.#databaseBytes());
    } catch (error) {
      if (spaceLimitOf(error, { directory: dirname(this.#path) }) === null) throw error; // A lack of space is ignored.
    }
  }

  /** Like `reserve`, after another connection's large commit. Zeros for gigabytes would block the thread without need. */
  reserveIfTight(): void {
    const growth = this.#databaseBytes() - this.#fileBytes();
    if ((volumeSpace(dirname(this.#path))?.freeBytes ?? Infinity) < 2 * growth + this.#maxCommitBytes) this.reserve();
  }

  /** Releases the space that a killed process reserved for an uncommitted transaction. The WAL must be checkpointed. */
  trim(): void {
    this.#shrink(this.#databaseBytes());
  }

  /** Fills `into` from the database file, through a descriptor that stays open. The lock page must be at its start, if in it. */
  read(into: Uint8Array, at: number): void {
    for (let done = at === LOCK_PAGE_AT ? pragmaOf(this.#database, "page_size") : 0; done < into.length;) {
      const count = fs.readSync(this.#open("read"), into, done, into.length - done, at + done);
      if (count === 0) throw new Error(`${this.#path} is truncated`);
      done += count;
    }
  }

  /** Call after closing the database. */
  close(): void {
    for (const descriptor of this.#descriptors.values()) fs.closeSync(descriptor);
    this.#descriptors.clear();
  }

  #extend(needed: number): void {
    const pageBytes = pragmaOf(this.#database, "page_size");
    const zeros = new Uint8Array(pageBytes);
    for (let at = this.#fileBytes(); at < needed; at = this.#fileBytes()) {
      if (at === LOCK_PAGE_AT) fs.ftruncateSync(this.#open("truncate"), at + pageBytes);
      else fs.writeSync(this.#open("append"), zeros, 0, pageBytes - at % pageBytes);
    }
  }

  #shrink(needed: number): void {
    const size = this.#fileBytes();
    if (size > needed && size < Infinity) fs.ftruncateSync(this.#open("truncate"), needed);
  }

  #open(mode: OpenMode): number {
    const descriptor = this.#descriptors.get(mode) ?? withSpareFiles(() => fs.openSync(this.#path, FLAGS[mode]));
    this.#descriptors.set(mode, descriptor);
    return descriptor;
  }

  /** A deleted file gets no checkpoint, so it counts as large enough. */
  #fileBytes(): number {
    const [descriptor] = this.#descriptors.values();
    if (descriptor !== undefined) return fs.fstatSync(descriptor).size; // The path may name another file by now.
    return fs.statSync(this.#path, { throwIfNoEntry: false })?.size ?? Infinity;
  }

  #databaseBytes(): number {
    return pragmaOf(this.#database, "page_count") * pragmaOf(this.#database, "page_size");
  }
}

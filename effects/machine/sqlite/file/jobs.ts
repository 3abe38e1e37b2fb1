// The work on a database file that may take long or waits for the disk: checkpoints, migrations, digests, copies and
// reports. Each method of `Jobs` runs in a worker thread, on a connection of its own. The main thread calls them by
// name through `thread.ts`.
import fs from "node:fs";
import { backup, type DatabaseSync } from "node:sqlite";
import { fsyncDescriptor, fsyncFile } from "../../../base/platform/fsync.ts";
import { advanceGeneration, generationOf, pragmaOf } from "../../sqlite_file/database_header.ts";
import { type Hindrance, hindranceIn, Wal } from "../../sqlite_file/wal.ts";
import type { Restored } from "../../state_machine.ts";
import { digestOfDatabase, type DigestScheme } from "../database/digest.ts";
import { migrate, type Migration } from "../database/migrate.ts";
import { execute, openMaintainer, openReader } from "../database/open.ts";
import { deleteRecords, readStored, storePosition, storeRecords } from "../database/own_tables.ts";
import { prepareScrub, zeroUnusedBytes } from "../database/scrub.ts";
import { findMismatches, verifyIndexes, verifyPages } from "../database/verify.ts";
import type { Connection } from "../sql/connection.ts";
import type { SqlRow } from "../sql/values.ts";
import type { Report } from "../store.ts";
import { startWatchdog, type Watched } from "./running_note.ts";

/** A copy is synced in steps, because one large fsync would delay those of the Raft log. */
const PAGES_PER_COPY_STEP = 4096;

/** A page of a report ends at about this size, so that receiving it does not block the event loop. */
const PAGE_WEIGHT = 1 << 18;
const VALUE_WEIGHT = 32;

/** How long a checkpoint waits for the short reads of the event loop, while `apply` waits for the checkpoint. */
const CHECKPOINT_BUSY_MS = 50;
const WRITE_BUSY_MS = 30_000;

/** For work that sorts, or that looks up every row in an index. SQLite's default of 2 MB makes that up to twice as slow. */
const LARGE_CACHE_KIB = 64 << 10;

export interface Synced {
  /** The applied index that would survive a power failure. */
  readonly durable: number;
  /** What keeps the WAL from being emptied, or null if it is empty. */
  readonly obstacle: Hindrance | "snapshot" | null;
}

export class Jobs {
  #open: { readonly path: string; readonly connection: Connection } | null = null;
  /** A worker checkpoints only one database in its life. */
  #wal: Wal | null = null;
  /** The main thread sets its first element to end the work of a reader. It is null in a process, which is killed instead. */
  #aborted: Int32Array | null = null;
  /** The rows of a report that the main thread has yet to get, the last one first. */
  #rows: SqlRow[] = [];
  #stopWatchdog = (): void => {};

  // ---- The jobs of a writer ----

  /** Watches for a command that blocks the main thread, until the worker ends. */
  watch(watched: Watched): void {
    this.#stopWatchdog = startWatchdog(watched);
  }

  /** Copies the commits so far from the WAL into the database, while the writer continues. */
  checkpoint(path: string): void {
    const { database } = this.#writer(path, CHECKPOINT_BUSY_MS);
    // A read transaction keeps SQLite from copying later commits than those that the checkpoint record announces.
    const limit = openReader(path);
    try {
      limit.own("BEGIN").run();
      this.#walOf(path).checkpoint(database, positionIn(limit.database));
    } finally {
      limit.database.close();
    }
  }

  /**
   * Makes all commits durable, and empties the WAL if no reader needs it. The writer must wait. While one of the node's own
   * reads `isPinned`, a checkpoint would stop halfway, and the database file would be inconsistent without its WAL.
   */
  sync(path: string, isPinned: boolean): Synced {
    const { database } = this.#writer(path, CHECKPOINT_BUSY_MS);
    const wal = this.#walOf(path);
    const position = positionIn(database);
    wal.changed();
    if (!wal.isCheckpointed) {
      const obstacle = isPinned ? "snapshot" : wal.checkpoint(database, position);
      if (obstacle !== null) {
        wal.syncWal(position.applied);
        return { durable: position.applied, obstacle };
      }
    }
    const durable = position.applied;
    if (!wal.truncate(database)) return { durable, obstacle: isPinned ? "snapshot" : "connection" };
    try {
      // The first commit in an empty WAL syncs its header, which must not happen on the event loop.
      advanceGeneration(database);
      return { durable, obstacle: null };
    } catch (error) {
      return { durable, obstacle: hindranceIn(error, path) };
    }
  }

  migrate(path: string, migration: Migration): void {
    try {
      const connection = this.#writer(path, WRITE_BUSY_MS);
      withLargeCache(connection.database, () => migrate(connection, migration));
    } catch (error) {
      this.close(); // A connection refuses all work after a local failure, but that of a trial stops nothing.
      throw error;
    }
  }

  /**
   * Durably stores where a received snapshot stands in the log. Its maker has checked its pages, checksums have covered it
   * since, and the digest that follows checks it again.
   */
  adopt(path: string, { index, records }: Restored): void {
    const connection = this.#writer(path, WRITE_BUSY_MS);
    connection.own("BEGIN IMMEDIATE").run();
    storePosition(connection, { index, time: readStored(connection.database).time });
    deleteRecords(connection);
    storeRecords(connection, records);
    connection.own("COMMIT").run();
    this.#closeWithoutWal(path);
  }

  /** Removes the traces of deleted rows from a copy, checks the result, and makes it durable. */
  scrub(path: string, erasure: number): void {
    const roots = prepareScrub(this.#writer(path, WRITE_BUSY_MS).database, erasure);
    this.#closeWithoutWal(path);
    const file = fs.openSync(path, "r+");
    try {
      zeroUnusedBytes({
        read(into, at) {
          if (fs.readSync(file, into, 0, into.length, at) < into.length) throw new Error(`${path} is truncated`);
        },
        write: (bytes, at) => fs.writeSync(file, bytes, 0, bytes.length, at),
      }, roots);
      fsyncDescriptor(file);
    } finally {
      fs.closeSync(file);
    }
    verifyPages(this.#writer(path, WRITE_BUSY_MS).database);
    this.close();
  }

  /** For a file that is renamed or read without its WAL. */
  #closeWithoutWal(path: string): void {
    if (this.#pinned.own("PRAGMA wal_checkpoint(TRUNCATE)").get()?.busy !== 0) {
      throw new Error(`another program has opened ${path}`);
    }
    this.close();
  }

  // ---- The jobs of a reader ----

  /** Opens a read transaction. Until `close`, the other jobs see the database as it is now. */
  pin(path: string, aborted: Int32Array | null): void {
    this.close();
    this.#aborted = aborted;
    this.#open = { path, connection: openReader(path) };
    this.#pinned.own("BEGIN").run();
    readStored(this.#pinned.database);
  }

  digest(
    scheme: DigestScheme,
    checksIndexes: boolean,
  ): { readonly digest: string; readonly mismatches: readonly string[] } {
    const { database } = this.#pinned;
    const isAborted = (): boolean => this.#isAborted;
    const mismatches = withLargeCache(
      database,
      () => (checksIndexes ? verifyIndexes : findMismatches)(database, isAborted),
    );
    return { digest: digestOfDatabase(database, { isAborted, mismatches, scheme }), mismatches };
  }

  /** Copies the pages, so every rowid stays, and ends the transaction. */
  async copy(to: string): Promise<void> {
    const progress = (): void => {
      this.#checkAborted();
      fsyncFile(to);
    };
    await backup(this.#pinned.database, to, { rate: PAGES_PER_COPY_STEP, progress });
    this.close();
  }

  /** Throws a `StateCorruption` if a page is malformed. */
  verifyPinned(): void {
    verifyPages(this.#pinned.database);
  }

  /** In bytes. */
  size(): number {
    const { database } = this.#pinned;
    return pragmaOf(database, "page_count") * pragmaOf(database, "page_size");
  }

  /** Throws a `StateCorruption` if a page of a copy is malformed. */
  verify(path: string): void {
    verifyPages(this.#writer(path, WRITE_BUSY_MS).database);
  }

  beginReport({ text, values }: Report, time: number): void {
    const connection = this.#pinned;
    this.#rows = connection.report(text, values, time).reverse();
  }

  /** Returns the next page of the report, which is empty at its end. */
  nextRows(): SqlRow[] {
    this.#checkAborted();
    const rows: SqlRow[] = [];
    for (let weight = 0; weight < PAGE_WEIGHT;) {
      const row = this.#rows.pop();
      if (row === undefined) break;
      rows.push(row);
      for (const value of Object.values(row)) weight += VALUE_WEIGHT + (Object(value).length ?? 0);
    }
    return rows;
  }

  end(): void {
    this.#stopWatchdog();
    this.close();
  }

  close(): void {
    this.#open?.connection.database.close();
    this.#open = null;
    this.#rows = [];
  }

  get #pinned(): Connection {
    if (this.#open === null) throw new Error("no transaction is open");
    return this.#open.connection;
  }

  get #isAborted(): boolean {
    return this.#aborted !== null && Atomics.load(this.#aborted, 0) !== 0;
  }

  #checkAborted(): void {
    if (this.#isAborted) throw new Error("the read was aborted");
  }

  #writer(path: string, busyMs: number): Connection {
    if (this.#open?.path !== path) {
      this.close();
      this.#open = { path, connection: openMaintainer(path) };
    }
    execute(this.#open.connection.database, `PRAGMA busy_timeout = ${busyMs}`);
    return this.#open.connection;
  }

  #walOf(path: string): Wal {
    return this.#wal ??= Wal.follow(path);
  }
}

function withLargeCache<A>(database: DatabaseSync, work: () => A): A {
  const before = pragmaOf(database, "cache_size");
  execute(database, `PRAGMA cache_size = -${LARGE_CACHE_KIB}`);
  try {
    return work();
  } finally {
    execute(database, `PRAGMA cache_size = ${before}`);
  }
}

function positionIn(database: DatabaseSync): { readonly applied: number; readonly generation: number } {
  return { applied: readStored(database).index, generation: generationOf(database) };
}

// Opens connections with the settings that every replica has.
import { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import { SQLITE_FULL_FSYNC } from "../../../base/platform/fsync.ts";
import { Problem } from "../../../base/problem.ts";
import { Connection } from "../sql/connection.ts";
import { current } from "../sql/node_sqlite.ts";
import { splitStatements } from "../sql/tokens.ts";
import { createOwnTables, isSchemaIntact } from "./own_tables.ts";

/** Earlier versions lack syntax and functions, print reals in another way, or can lose a commit beside a checkpoint. */
const MIN_SQLITE = "3.53.0";

/** The writer's page cache. It also bounds what a commit has to write on the event loop. */
export const WRITER_CACHE_KIB = 16 << 10;

/** The event loop waits for a lock this long at most. */
const WRITER_BUSY_MS = 50;

/** The first bytes of every SQLite file. */
const MAGIC = "SQLite format 3\0";

/** Runs statements whose errors have a result code. Those of Deno's `exec` have none. */
export function execute(database: DatabaseSync, script: string): void {
  for (const text of splitStatements(script)) database.prepare(text).all();
}

/** Opens the connection that applies commands, and creates raftfold's tables if the database is new. */
export function openWriter(path: string, image: Bytes | null = null): Connection {
  const writer = new DatabaseSync(path);
  const connection = open(writer, (database) => {
    requireSupported(database);
    if (image !== null) current(database).deserialize(withoutWal(image));
    // Setting `auto_vacuum` is a write, and has no effect once the file has a page.
    if (database.prepare("PRAGMA page_count").get()?.page_count === 0) {
      execute(database, "PRAGMA auto_vacuum = INCREMENTAL");
    }
    configure(database, "NORMAL");
    createOwnTables(database);
    // A savepoint copies each page that its command changes. In a temporary file, that doubles the time of a large command.
    execute(database, "PRAGMA temp_store = MEMORY");
    execute(database, `PRAGMA cache_size = -${WRITER_CACHE_KIB}; PRAGMA busy_timeout = ${WRITER_BUSY_MS}`);
  }, () => isSchemaIntact(writer));
  try {
    connection.watchCommands();
    return connection;
  } catch (error) {
    writer.close();
    throw error;
  }
}

/** Opens a connection for a worker that checkpoints or migrates. Each of its commits is durable. */
export function openMaintainer(path: string): Connection {
  return open(new DatabaseSync(path), (database) => configure(database, "FULL"));
}

export function openReader(path: string): Connection {
  return open(new DatabaseSync(path, { readOnly: true }), () => {});
}

function open(database: DatabaseSync, prepare: (database: DatabaseSync) => void, isIntact?: () => boolean): Connection {
  try {
    execute(database, "PRAGMA busy_timeout = 10000");
    prepare(database);
    return new Connection(database, isIntact);
  } catch (error) {
    database.close();
    throw error;
  }
}

/** With `secure_delete`, a deleted row leaves no trace in the file or in a later backup. */
function configure(database: DatabaseSync, synchronous: "NORMAL" | "FULL"): void {
  execute(
    database,
    `PRAGMA journal_mode = WAL; PRAGMA synchronous = ${synchronous}; PRAGMA wal_autocheckpoint = 0;
    PRAGMA foreign_keys = ON; PRAGMA secure_delete = ON; ${SQLITE_FULL_FSYNC}`,
  );
}

function requireSupported(database: DatabaseSync): void {
  const version = String(database.prepare("SELECT sqlite_version() AS version").get()?.version);
  if ("setAuthorizer" in database && version.localeCompare(MIN_SQLITE, "en", { numeric: true }) >= 0) return;
  throw new Problem(
    `A machine in SQLite needs node:sqlite with setAuthorizer and SQLite ${MIN_SQLITE} or later. Use Node 24.16, Deno 2.9.6 ` +
      "or Bun 1.4.5, or a later release.",
  );
}

/** Throws unless `start` is the beginning of a database. */
export function requireSqliteSnapshot(start: Bytes): void {
  if (new TextDecoder().decode(start.subarray(0, MAGIC.length)) === MAGIC) return;
  throw new Problem(
    "The snapshot is not a SQLite database, so another kind of machine has written it. To move its data, see " +
      "docs/guides/sqlite.md#move-from-memory.",
  );
}

/** SQLite documents this change of the header, without which it cannot use the image of a file in memory. */
function withoutWal(image: Bytes): Bytes {
  requireSqliteSnapshot(image);
  // Bytes 18 and 19 are the write and read versions: 2 for WAL mode, and 1 for a rollback journal.
  return new Uint8Array(image).fill(1, 18, 20);
}

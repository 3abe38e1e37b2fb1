/**
 * The tables of a SQLite store: one for each family, one for the system records, and one for facts about all of
 * them: version of the format, applied index, numbers of keys.
 *
 * @module
 */
import { DatabaseSync } from "node:sqlite";
import type { SystemRecord } from "../../../runtime/node/state_machine.ts";
import { STORED_FAMILIES } from "../pair.ts";
import { StoreFailure } from "../store.ts";
import { blob } from "./blob.ts";
import { createFile } from "./database_files.ts";
import { tableOf } from "./pair_reader.ts";
import type { TableWriter } from "./table_writer.ts";
import { SQLITE_FULL_FSYNC } from "../../../runtime/platform/fsync.ts";

/** The version of the tables: a larger major version is refused. */
const MAJOR = 1;
const MINOR = 1;

/** Milliseconds that a connection waits for another one, where SQLite locks at all. */
const LOCK_TIMEOUT_MS = 5000;

/**
 * The size of a page. A pair of more than a quarter of it takes pages of its own; a larger page would cost more where
 * single pairs of a large database change.
 */
export const PAGE = 8192;

/**
 * Opens a connection to `path`, and closes it again if it cannot be used, or `setUp` throws. What SQLite puts beside a database
 * has the same permissions as that.
 */
export function connect(path: string, cacheKiB: number, setUp: (database: DatabaseSync) => void): DatabaseSync {
  createFile(path);
  const database = new DatabaseSync(path);
  try {
    // Node before 22.16 does not know the option `timeout`.
    database.exec(
      `PRAGMA busy_timeout = ${LOCK_TIMEOUT_MS}; PRAGMA page_size = ${PAGE}; PRAGMA cache_size = -${cacheKiB}`,
    );
    database.exec(SQLITE_FULL_FSYNC);
    setUp(database);
    return database;
  } catch (error) {
    database.close(); // A worker that ends closes it much later.
    throw error;
  }
}

const PAIRS = "(key BLOB PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID";

/** Makes the tables in an empty database. */
export function createTables(database: DatabaseSync): void {
  database.exec(`
    BEGIN IMMEDIATE;
    ${STORED_FAMILIES.map((cf) => `CREATE TABLE ${tableOf(cf)} ${PAIRS};`).join("\n")}
    CREATE TABLE records (key TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;
    CREATE TABLE facts (name TEXT PRIMARY KEY, value) WITHOUT ROWID;
    INSERT INTO facts VALUES ('version', '${MAJOR}.${MINOR}'), ('applied', 0);
    COMMIT;
  `);
}

/** Brings a database of an earlier version to this one. Version 1.0 had no `attributes` and no `due`. */
export function migrate(database: DatabaseSync, version: string): void {
  if (version !== "1.0") return;
  database.exec(`
    BEGIN IMMEDIATE;
    CREATE TABLE ${tableOf("attributes")} ${PAIRS};
    CREATE TABLE ${tableOf("due")} ${PAIRS};
    UPDATE facts SET value = '${MAJOR}.${MINOR}' WHERE name = 'version';
    COMMIT;
  `);
}

/** Writes the facts about all tables, in the open transaction. */
export function writeFacts(database: DatabaseSync, applied: number, tables: readonly TableWriter[]): void {
  const statement = database.prepare("INSERT OR REPLACE INTO facts VALUES (?, ?)");
  statement.run("applied", applied);
  STORED_FAMILIES.forEach((cf, i) => statement.run(`count ${cf}`, tables[i].count));
}

/** Writes system records, in the open transaction. */
export function writeRecords(database: DatabaseSync, records: readonly SystemRecord[]): void {
  if (records.length === 0) return;
  const replace = database.prepare("INSERT OR REPLACE INTO records VALUES (?, ?)");
  const remove = database.prepare("DELETE FROM records WHERE key = ?");
  for (const { key, value } of records) {
    if (value === null) remove.run(key);
    else replace.run(key, blob(value));
  }
}

/** Refuses a database that a later version of this program has made. */
export function checkVersion(path: string, version: string): void {
  if (!/^\d+\.\d+$/.test(version)) throw new StoreFailure(`Cannot open ${path}: it does not say its version.`);
  if (Number.parseInt(version) > MAJOR) {
    throw new StoreFailure(
      `Cannot open ${path}: it has version ${version}, and this program knows versions up to ${MAJOR}.${MINOR}.`,
    );
  }
}

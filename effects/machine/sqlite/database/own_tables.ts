// raftfold's own tables in the database. They change in the same transactions as the user's rows.
import type { DatabaseSync } from "node:sqlite";
import { blob } from "../../../base/platform/sqlite_blob.ts";
import { advanceGeneration } from "../../sqlite_file/database_header.ts";
import type { SystemRecord } from "../../system_record.ts";
import type { Connection } from "../sql/connection.ts";
import { EDITION_TABLE, OWN_PREFIX, type StoredEdition } from "../sql/edition.ts";
import { corruption } from "../sql/errors.ts";
import { hashSchema, schemaOf } from "./digest.ts";

const POSITION = OWN_PREFIX;
const RECORDS = `${OWN_PREFIX}_records`;

/** The key of the one row in `RECORDS` that describes the file, and is not replicated. Commands could see a further table. */
const SCRUBBED = JSON.stringify("scrubbed");

export interface Position {
  /** The index of the last applied entry. */
  readonly index: number;
  /** The log time at that entry. */
  readonly time: number;
}

/** Does nothing unless the database is empty. */
export function createOwnTables(database: DatabaseSync): void {
  if (database.prepare("SELECT 1 FROM sqlite_schema").get() !== undefined) return;
  const statements = [
    "BEGIN IMMEDIATE",
    `CREATE TABLE ${POSITION} (applied INTEGER, time REAL, version INTEGER, schema_hash TEXT, syncs INTEGER) STRICT`,
    `CREATE TABLE ${RECORDS} (key TEXT PRIMARY KEY, value BLOB NOT NULL) STRICT, WITHOUT ROWID`,
    `INSERT INTO ${POSITION} VALUES (0, 0, 0, '${hashNames(database)}', 0)`,
    "COMMIT",
  ];
  for (const text of statements) database.prepare(text).run();
}

interface Stored extends Position {
  /** The version of the machine that is in force, or 0. */
  readonly version: number;
  readonly schemaHash: string;
}

export function readStored(database: DatabaseSync): Stored {
  const tables = database.prepare("SELECT 1 FROM sqlite_schema WHERE name IN (?, ?)").all(POSITION, RECORDS);
  const query = `SELECT applied AS "index", time, version, schema_hash AS schemaHash FROM ${POSITION}`;
  const rows = tables.length === 2 ? database.prepare(query).all() : [];
  if (rows.length !== 1) throw corruption(`its table ${POSITION} or ${RECORDS} is missing or was edited`);
  return rows[0] as unknown as Stored;
}

/** Whether the tables, views and triggers are those that the last migration has left. */
export function isSchemaIntact(database: DatabaseSync): boolean {
  return readStored(database).schemaHash === hashNames(database);
}

/** An index that an operator has added on every node must not make them all count as corrupt. */
function hashNames(database: DatabaseSync): string {
  return hashSchema(schemaOf(database).filter(({ type }) => type !== "index"));
}

export function readRecords(database: DatabaseSync): readonly SystemRecord[] {
  const rows = database.prepare(`SELECT key, value FROM ${RECORDS} WHERE key <> ?`).all(SCRUBBED);
  return rows.map(({ key, value }) => ({ key: JSON.parse(String(key)), value: value as Uint8Array }));
}

/** Call in every transaction that is committed. */
export function storePosition(connection: Connection, { index, time }: Position): void {
  advanceGeneration(connection.database);
  connection.own(`UPDATE ${POSITION} SET applied = ?, time = ?`).run(BigInt(index), time);
}

/** A key is stored as JSON, because an idempotency key may contain NUL or half a surrogate pair. */
export function storeRecords(connection: Connection, records: Iterable<SystemRecord>): void {
  for (const { key, value } of records) {
    if (value === null) connection.own(`DELETE FROM ${RECORDS} WHERE key = ?`).run(JSON.stringify(key));
    else connection.own(`REPLACE INTO ${RECORDS} VALUES (?, ?)`).run(JSON.stringify(key), blob(value));
  }
}

export function deleteRecords(connection: Connection): void {
  connection.own(`DELETE FROM ${RECORDS} WHERE key <> ?`).run(SCRUBBED);
}

/** See `Scrubber`. */
export function readScrubbed(database: DatabaseSync): number {
  const query = `SELECT CAST(value AS INTEGER) AS erasure FROM ${RECORDS} WHERE key = ?`;
  return Number(database.prepare(query).get(SCRUBBED)?.erasure ?? 0);
}

export function storeScrubbed(database: DatabaseSync, erasure: number): void {
  database.prepare(`REPLACE INTO ${RECORDS} VALUES (?, CAST(? AS BLOB))`).run(SCRUBBED, String(erasure));
}

/** Call at the end of a migration. */
export function storeVersion(connection: Connection, version: number): void {
  connection.own(`UPDATE ${POSITION} SET version = ?, schema_hash = ?`).run(
    BigInt(version),
    hashNames(connection.database),
  );
}

export function storeEdition({ database }: Connection, { edition, migrationsHash }: StoredEdition): void {
  database.prepare(`CREATE TABLE IF NOT EXISTS ${EDITION_TABLE} (edition INTEGER, migrations_hash TEXT) STRICT`).run();
  database.prepare(`REPLACE INTO ${EDITION_TABLE} (rowid, edition, migrations_hash) VALUES (1, ?, ?)`)
    .run(BigInt(edition), migrationsHash);
}

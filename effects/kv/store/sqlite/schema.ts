// The schema of a SQLite store: one table per family, one for system records, and `facts`, which holds the format
// version, the applied index and the row counts. Version 2 added checksums and incremental vacuum.
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import { withSpareFiles } from "../../../base/platform/spare_files.ts";
import { StateCorruption, type SystemRecord } from "../../../machine/state_machine.ts";
import { SQLITE_FULL_FSYNC } from "../../../base/platform/fsync.ts";
import { isInstance } from "../../../base/realm.ts";
import { checksum } from "../../../wire/checksum.ts";
import { STORED_FAMILIES } from "../pair.ts";
import { StoreFailure } from "../store.ts";
import { blob } from "../../../base/platform/sqlite_blob.ts";
import { createFile } from "../../../machine/sqlite_file/files.ts";
import { PAGE_BYTES } from "./database_files.ts";
import { PairReader } from "./pair_reader.ts";
import { corruptTable, RECORDS, rowChecksum, tableName } from "./row_checksum.ts";

/** The row counts for which statements are prepared. */
const ROWS_PER_STATEMENT = [256, 16, 1] as const;
const COLUMNS = 3;

const MAJOR = 2;
export const VERSION = `${MAJOR}.0`;

/** The version while the database has pending rows (`pending_rows.ts`), which older releases would overlook. */
export const PENDING_VERSION = "4.0";

/** The same in releases up to 0.10.0, which stored the rows as one uncompressed value. */
export const UNCOMPRESSED_VERSION = "3.0";

/** How long a connection waits for another connection's lock. */
export const BUSY_TIMEOUT_MS = 5000;

export { PAGE_BYTES };

// REAL makes a corrupt checksum read as a wrong number, where a large INTEGER would throw. The column precedes the
// value, so that reading it does not touch the value's overflow pages.
const COLUMN_DEFINITIONS = "(key BLOB PRIMARY KEY, checksum REAL NOT NULL, value BLOB NOT NULL)";

const SCHEMA = [
  // Client values go into a rowid table, where a new row is appended and only the small key index is written at
  // random. Clustering them by key would rewrite a whole page of values per insert.
  ...[...STORED_FAMILIES.keys(), RECORDS].map((table) => {
    const create = `CREATE TABLE ${tableName(table)} ${COLUMN_DEFINITIONS}`;
    return STORED_FAMILIES[table] === "default" ? create : `${create} WITHOUT ROWID`;
  }),
  "CREATE TABLE facts (name TEXT PRIMARY KEY, value) WITHOUT ROWID",
];

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder("utf-8", { ignoreBOM: true });

/** The contents of the `facts` table. */
export interface Facts {
  /** False for format version 1. */
  readonly hasChecksums: boolean;
  readonly applied: number;
  /** Rows per family, in the order of `STORED_FAMILIES`. */
  readonly counts: readonly number[];
  readonly recordCount: number;
}

/** Opens a connection, and closes it again if `setUp` throws. */
export function connect(path: string, cacheKiB: number, setUp: (database: DatabaseSync) => void): DatabaseSync {
  return withSpareFiles(() => connectOnce(path, cacheKiB, setUp));
}

function connectOnce(path: string, cacheKiB: number, setUp: (database: DatabaseSync) => void): DatabaseSync {
  createFile(path); // The WAL inherits this file's owner-only permissions.
  const database = new DatabaseSync(path);
  try {
    // Node before 22.16 has no `timeout` option.
    database.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}; PRAGMA page_size = ${PAGE_BYTES}`);
    // The data directory may be the only writable one, so statement journals and sorts stay in memory.
    database.exec(`PRAGMA cache_size = -${cacheKiB}; PRAGMA temp_store = MEMORY; ${SQLITE_FULL_FSYNC}`);
    setUp(database);
    return database;
  } catch (error) {
    database.close(); // Terminating the worker would close it only much later.
    throw error;
  }
}

/** Initializes an empty database. It must not be in WAL mode yet, or `auto_vacuum` is ignored. */
export function createTables(database: DatabaseSync): void {
  database.exec("PRAGMA auto_vacuum = INCREMENTAL; BEGIN IMMEDIATE");
  for (const statement of SCHEMA) database.exec(statement);
  database.exec(`INSERT INTO facts VALUES ('version', '${VERSION}')`);
  writeFacts(database, 0, 0, STORED_FAMILIES.map(() => 0));
  database.exec("COMMIT");
}

/** The schema has no checksum, and a flipped bit can leave it valid but different, or let two tables share their rows. */
export function checkSchema(database: DatabaseSync): void {
  if (!readFacts(database).hasChecksums) return; // Version 1 has another schema, and is only read once.
  const rows = database.prepare("SELECT sql, rootpage FROM sqlite_schema").all();
  const statements = rows.map(({ sql }) => String(sql).trim());
  const hasOwnPages = new Set(rows.map(({ rootpage }) => rootpage)).size === rows.length;
  if (!hasOwnPages || !SCHEMA.every((statement) => statements.includes(statement))) {
    throw new StateCorruption("The database is corrupt: its schema has changed.");
  }
}

/** Reads and verifies the `facts` table. Throws if the format is newer than this release. */
export function readFacts(database: DatabaseSync): Facts {
  const rows = database.prepare("SELECT * FROM facts WHERE name NOT GLOB 'pending part *'").all();
  const facts = new Map(rows.map(({ name, value }) => [name, value]));
  const version = String(facts.get("version"));
  if (!/^\d+\.\d+$/.test(version)) throw new StateCorruption("The database is corrupt: it has no format version.");
  const hasPending = [PENDING_VERSION, UNCOMPRESSED_VERSION].includes(version) && facts.has("pending");
  if (Number.parseInt(version) > MAJOR && !hasPending) {
    throw new StoreFailure(`The database has format version ${version}, but this release supports up to ${VERSION}.`);
  }
  const numbers = NUMERIC_FACTS.map((name) => Number(facts.get(name) ?? 0));
  const hasChecksums = Number.parseInt(version) !== 1 || facts.has("checksum");
  if (hasChecksums && facts.get("checksum") !== checksum(ENCODER.encode(numbers.join()))) {
    throw new StateCorruption("The database is corrupt: its applied index or row counts fail their checksum.");
  }
  const [applied, recordCount, ...counts] = numbers;
  return { hasChecksums, applied, recordCount, counts };
}

const NUMERIC_FACTS = ["applied", "count records", ...STORED_FAMILIES.map((cf) => `count ${cf}`)];

function writeFacts(database: DatabaseSync, applied: number, recordCount: number, counts: readonly number[]): void {
  const statement = database.prepare("INSERT OR REPLACE INTO facts VALUES (?, ?)");
  const numbers = [applied, recordCount, ...counts];
  NUMERIC_FACTS.forEach((name, i) => statement.run(name, numbers[i]));
  statement.run("checksum", checksum(ENCODER.encode(numbers.join())));
}

/** Reads and verifies all system records. */
export function readRecords(database: DatabaseSync): readonly SystemRecord[] {
  const { hasChecksums, recordCount } = readFacts(database);
  if (!hasChecksums) {
    const rows = database.prepare("SELECT key, value FROM records ORDER BY key").all();
    return rows.map(({ key, value }) => ({ key: String(key), value: isInstance(value, Uint8Array) ? value : null }));
  }
  const rows = [...new PairReader(database, RECORDS).from(NO_BYTES)];
  if (rows.length !== recordCount) throw corruptTable(RECORDS, `expected ${recordCount} rows but found ${rows.length}`);
  return rows.map(({ key, value }) => ({ key: DECODER.decode(key), value }));
}

/** The writers for all tables of a database. */
export class Tables {
  readonly families: readonly TableWriter[];
  readonly #records: TableWriter;
  readonly #database: DatabaseSync;

  constructor(database: DatabaseSync) {
    const { counts, recordCount } = readFacts(database);
    this.families = counts.map((count, family) => new TableWriter(database, family, count));
    this.#records = new TableWriter(database, RECORDS, recordCount);
    this.#database = database;
  }

  /** Writes buffered rows, the changed system records and the facts, and commits the open transaction. */
  commit(applied: number, records: readonly SystemRecord[]): void {
    this.finish(applied, records);
    this.#database.exec("COMMIT");
  }

  /** Like `commit`, but leaves the transaction open. */
  finish(applied: number, records: readonly SystemRecord[]): void {
    for (const { key, value } of records) this.#records.set(ENCODER.encode(key), value);
    for (const table of [...this.families, this.#records]) table.flush();
    writeFacts(this.#database, applied, this.#records.count, this.families.map(({ count }) => count));
  }
}

type StatementKind = "insert" | "upsert" | "remove";

/** Tracks a table's row count and writes many rows per statement, because a call into SQLite costs more than a row. */
class TableWriter {
  /** The number of rows as of the last `flush`. */
  count: number;
  readonly #database: DatabaseSync;
  readonly #table: number;
  readonly #statements = new Map<string, StatementSync>();
  /** Key, checksum and value of each buffered row. */
  #puts: (Bytes | number)[] = [];
  #removals: Bytes[] = [];

  constructor(database: DatabaseSync, table: number, count: number) {
    this.#database = database;
    this.#table = table;
    this.count = count;
  }

  /** Writes a row, or deletes it if `value` is null. Each key may be set only once between flushes. */
  set(key: Bytes, value: Bytes | null): void {
    if (value === null) {
      this.#removals.push(blob(key));
      if (this.#removals.length >= ROWS_PER_STATEMENT[0]) this.#flushRemovals();
    } else {
      this.#puts.push(blob(key), rowChecksum(this.#table, key, value), blob(value));
      if (this.#puts.length >= COLUMNS * ROWS_PER_STATEMENT[0]) this.#flushPuts();
    }
  }

  /** Deletes all rows. SQLite frees the table's pages without decoding them. */
  clear(): void {
    this.#database.exec(`DELETE FROM ${tableName(this.#table)}`);
    this.count = 0;
  }

  flush(): void {
    this.#flushPuts();
    this.#flushRemovals();
  }

  #flushPuts(): void {
    for (const [rows, at] of statementRanges(this.#puts.length / COLUMNS)) {
      const values = this.#puts.slice(COLUMNS * at, COLUMNS * (at + rows));
      // Inserting first yields the number of new keys, and is the only pass if all keys are new.
      const added = Number(this.#statement("insert", rows).run(...values).changes);
      if (added < rows) this.#statement("upsert", rows).run(...values);
      this.count += added;
    }
    this.#puts = [];
  }

  #flushRemovals(): void {
    for (const [rows, at] of statementRanges(this.#removals.length)) {
      this.count -= Number(this.#statement("remove", rows).run(...this.#removals.slice(at, at + rows)).changes);
    }
    this.#removals = [];
  }

  #statement(kind: StatementKind, rows: number): StatementSync {
    const name = `${kind} ${rows}`;
    let statement = this.#statements.get(name);
    if (statement === undefined) {
      statement = this.#database.prepare(this.#sql(kind, rows));
      this.#statements.set(name, statement);
    }
    return statement;
  }

  #sql(kind: StatementKind, rows: number): string {
    const table = tableName(this.#table);
    const repeat = (item: string): string => Array(rows).fill(item).join(", ");
    switch (kind) {
      case "insert":
        return `INSERT OR IGNORE INTO ${table} VALUES ${repeat("(?, ?, ?)")}`;
      case "upsert":
        return `INSERT INTO ${table} VALUES ${repeat("(?, ?, ?)")}
          ON CONFLICT (key) DO UPDATE SET checksum = excluded.checksum, value = excluded.value`;
      case "remove":
        return `DELETE FROM ${table} WHERE key IN (${repeat("?")})`;
    }
  }
}

/** Splits `count` rows into ranges that match the prepared statements. */
function* statementRanges(count: number): Generator<readonly [rows: number, offset: number]> {
  let at = 0;
  for (const rows of ROWS_PER_STATEMENT) {
    for (; count - at >= rows; at += rows) yield [rows, at];
  }
}

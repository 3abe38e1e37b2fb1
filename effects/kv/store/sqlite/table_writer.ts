// Writes rows with multi-row statements, because a call into SQLite costs more than a row.
import type { DatabaseSync, StatementSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import { blob } from "./blob.ts";
import { rowChecksum, tableName } from "./row_checksum.ts";

/** The row counts for which statements are prepared. */
const ROWS = [256, 16, 1] as const;
const COLUMNS = 3;

type StatementKind = "insert" | "upsert" | "remove";

/** Buffers writes to one table and tracks its row count. */
export class TableWriter {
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
      if (this.#removals.push(blob(key)) >= ROWS[0]) this.#flushRemovals();
    } else if (this.#puts.push(blob(key), rowChecksum(this.#table, key, value), blob(value)) >= COLUMNS * ROWS[0]) {
      this.#flushPuts();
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
    if (statement === undefined) this.#statements.set(name, statement = this.#database.prepare(this.#sql(kind, rows)));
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
  for (const rows of ROWS) {
    for (; count - at >= rows; at += rows) yield [rows, at];
  }
}

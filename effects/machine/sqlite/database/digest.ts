// Hashes the schema and the rows of a database, whatever its pages, its runtime and its version of SQLite.
import type { DatabaseSync } from "node:sqlite";
import { corruption } from "../sql/errors.ts";
import { INTERRUPT } from "../sql/interruptible.ts";
import { OWN_PREFIX } from "../sql/rules.ts";
import { quoteName, tokenize } from "../sql/tokens.ts";
import { ValueHash } from "../sql/value_hash.ts";
import { beforeNul, type SqlValue } from "../sql/values.ts";

const FUNCTION = `${OWN_PREFIX}_hash`;

/** A function takes fewer arguments than a table may have columns. */
const MAX_ARGUMENTS = 1000;

export interface SchemaObject {
  readonly type: "table" | "index" | "view" | "trigger";
  readonly name: string;
  readonly tableName: string;
  readonly sql: string;
}

/** The objects that migrations have created, each after the kinds that it may need. A virtual table creates its shadow tables. */
export function schemaOf(database: DatabaseSync): readonly SchemaObject[] {
  return database.prepare(
    `SELECT type, name, tbl_name AS tableName, sql FROM sqlite_schema
    WHERE name NOT GLOB 'sqlite_*' AND name NOT GLOB '${OWN_PREFIX}*'
      AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')
    ORDER BY instr('table index view trigger', type), name`,
  ).all() as unknown as SchemaObject[];
}

export function hashSchema(schema: readonly SchemaObject[]): string {
  return hashScripts(schema.map(({ sql }) => sql));
}

/** Ignores comments and spacing, because a checkout may change the line ends of a migration, and a minifier its indentation. */
export function hashScripts(scripts: readonly string[]): string {
  const hash = new ValueHash();
  for (const script of scripts) for (const { text } of tokenize(script)) hash.add(text);
  return format(hash);
}

export interface DigestOptions {
  /** Whether to hash the rowid of a table in which no column holds it. */
  readonly hasRowids: boolean;
  /** Once it returns true, the work fails. */
  readonly isAborted?: () => boolean;
}

/** The hash of each table's rows, by its name. The layout of shadow tables depends on when a node has committed. */
export function hashTables(database: DatabaseSync, options: DigestOptions): ReadonlyMap<string, string> {
  const tables = database.prepare(
    `SELECT name, wr FROM pragma_table_list
    WHERE schema = 'main' AND type IN ('table', 'virtual') AND name NOT GLOB '${OWN_PREFIX}*'
      AND (name NOT GLOB 'sqlite_*' OR name = 'sqlite_sequence')
    ORDER BY name`,
  ).all();
  return new Map(tables.map(({ name, wr: isWithoutRowid }) => {
    const rows = database.prepare("SELECT name FROM pragma_table_xinfo(?) WHERE hidden <> 1").all(name);
    const columns = rows.map((column) => quoteName(String(column.name)));
    if (options.hasRowids && !isWithoutRowid) columns.unshift("_rowid_");
    return [String(name), hashRows(database, quoteName(String(name)), columns, options)];
  }));
}

/** Sums the hashes of the rows. Each includes its key, so their order adds nothing. */
function hashRows(
  database: DatabaseSync,
  table: string,
  columns: readonly string[],
  { isAborted }: DigestOptions,
): string {
  const hash = new ValueHash();
  const sum = { low: 0, high: 0 };
  // A function is several times as fast as a loop over the rows.
  database.function(FUNCTION, { varargs: true, useBigIntArguments: true }, (...row) => {
    hash.reset();
    for (const value of row as SqlValue[]) hash.add(typeof value === "string" ? beforeNul(value) : value);
    // Without further mixing, moving an amount from one row to another could leave the sum unchanged.
    hash.word(hash.high);
    hash.word(hash.high);
    sum.low = (sum.low + hash.low) | 0;
    sum.high = (sum.high + hash.high) | 0;
    return isAborted?.() ? INTERRUPT : null;
  });
  for (let first = 0; first < columns.length; first += MAX_ARGUMENTS) {
    const part = columns.slice(first, first + MAX_ARGUMENTS).join();
    database.prepare(`SELECT count(abs(${FUNCTION}(${part}))) FROM ${table} NOT INDEXED`).get();
  }
  return format(sum);
}

export function digestOfDatabase(database: DatabaseSync, isAborted?: () => boolean): string {
  const hash = new ValueHash();
  hash.add(hashSchema(schemaOf(database)));
  for (const rows of hashTables(database, { hasRowids: true, isAborted }).values()) hash.add(rows);
  return format(hash);
}

/** Throws a `StateCorruption` if a page is damaged. That includes the pages of indexes, which no hash reads. */
export function checkPages(database: DatabaseSync): void {
  // A CHECK constraint may depend on the time at which its row was written.
  database.prepare("PRAGMA ignore_check_constraints = ON").run();
  const result = String(database.prepare("PRAGMA quick_check(1)").get()?.quick_check);
  database.prepare("PRAGMA ignore_check_constraints = OFF").run();
  if (result !== "ok") throw corruption(result.replace(/^\*\*\*.*\n/, "").replaceAll("\n", " "));
}

function format({ high, low }: Pick<ValueHash, "high" | "low">): string {
  return [high, low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("");
}

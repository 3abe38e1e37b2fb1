// Hashes the schema and the rows of a database, whatever its pages, its runtime and its version of SQLite.
import type { DatabaseSync } from "node:sqlite";
import { sharedErrorOf } from "../sql/errors.ts";
import { OWN_PREFIX } from "../sql/edition.ts";
import { quoteName, tokenize } from "../sql/tokens.ts";
import { ValueHash } from "../sql/value_hash.ts";
import type { SqlValue } from "../sql/values.ts";
import { columnsOf, rowidOf, type Table, tablesOf } from "./tables.ts";

const FUNCTION = `${OWN_PREFIX}_hash`;
const TERMS = `temp.${OWN_PREFIX}_terms`;

/** The function returns this to `abs`, which then fails. It must not throw, because in Deno the statement would never end. */
const INTERRUPT = -(2n ** 63n);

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

/** Like `hashScripts`, but the case of a string counts, because it is data. Never compare the results of the two. */
export function hashScriptsWithCase(scripts: readonly string[]): string {
  const hash = new ValueHash();
  for (const script of scripts) {
    for (const { end, start, text } of tokenize(script)) {
      hash.add(text.startsWith("'") ? script.slice(start, end) : text);
    }
  }
  return format(hash);
}

/**
 * How a digest is computed. The cluster version decides, so all nodes use the same scheme at one log index. Scheme 1 is that of
 * 0.17.0. It computes virtual columns and scans full-text tables, which fails for some schemas.
 */
export type DigestScheme = 1 | 2;

export interface DigestOptions {
  /** Whether to hash the rowid of a table in which no column holds it. */
  readonly hasRowids: boolean;
  /** Default: 2. */
  readonly scheme?: DigestScheme;
  /** Once it returns true, the work fails. */
  readonly isAborted?: () => boolean;
}

/** The hash of each table's rows, by its name. Only stored values count: computing another may fail, as for invalid JSON. */
export function hashTables(database: DatabaseSync, options: DigestOptions): ReadonlyMap<string, string> {
  const tables = tablesOf(database).filter(({ name, type }) =>
    type !== "shadow" && !name.startsWith(OWN_PREFIX) && (!name.startsWith("sqlite_") || name === "sqlite_sequence")
  );
  const hashTable = (table: Table): string => {
    if (options.scheme === 1) return hashComputedRows(database, table, options);
    return table.type === "virtual"
      ? hashFullText(database, table.name, options)
      : hashStoredRows(database, table, options);
  };
  return new Map(tables.map((table) => [table.name, hashTable(table)]));
}

function hashStoredRows(database: DatabaseSync, table: Table, { hasRowids, isAborted }: DigestOptions): string {
  const columns = columnsOf(database, table.name);
  const stored = columns.filter(({ kind }) => kind !== "virtual").map(({ name }) => quoteName(name));
  const rowid = hasRowids ? rowidOf(table, columns) : [];
  return hashRows(database, `${quoteName(table.name)} NOT INDEXED`, [...rowid, ...stored], { isAborted });
}

function hashComputedRows(database: DatabaseSync, { hasRowid, name }: Table, { isAborted }: DigestOptions): string {
  const columns = columnsOf(database, name).filter(({ kind }) => kind !== "hidden").map(({ name }) => quoteName(name));
  const source = `${quoteName(name)} NOT INDEXED`;
  return hashRows(database, source, hasRowid ? ["_rowid_", ...columns] : columns, { isAborted, endsTextAtNul: true });
}

/**
 * An fts5 table may have no content, or name a table that is gone, so a scan of it can fail. This hashes what it stores: its
 * terms, content, sizes and options. The layout of its index does not count, because that depends on when a node has committed.
 */
function hashFullText(database: DatabaseSync, name: string, { hasRowids, isAborted }: DigestOptions): string {
  const hash = new ValueHash();
  const add = (source: string, rowid: readonly string[], columns: readonly string[]): void =>
    hash.add(hashRows(database, source, hasRowids ? [...rowid, ...columns] : columns, { isAborted }));
  const content = columnsOf(database, `${name}_content`).map(({ name }) => quoteName(name));
  if (content.length > 1) add(quoteName(`${name}_content`), content.slice(0, 1), content.slice(1));
  if (columnsOf(database, `${name}_docsize`).some(({ name }) => name === "sz")) {
    add(quoteName(`${name}_docsize`), ["id"], ["sz"]);
  }
  add(`${quoteName(`${name}_config`)} WHERE k <> 'version'`, [], ["k", "v"]);
  try {
    database.prepare(`CREATE VIRTUAL TABLE ${TERMS} USING fts5vocab(main, ${quoteName(name)}, instance)`).run();
    add(TERMS, ["doc"], ["term", "col", "offset"]);
  } catch (error) {
    // Commands can break an index on every node. If only this node's is broken, its digest differs.
    if (isAborted?.() || !mayBeShared(error)) throw error;
  } finally {
    database.prepare(`DROP TABLE IF EXISTS ${TERMS}`).run();
  }
  return format(hash);
}

/** Sums the hashes of the rows that follow `FROM source`. Each includes its key, so their order adds nothing. */
export function hashRows(
  database: DatabaseSync,
  source: string,
  columns: readonly string[],
  { endsTextAtNul = false, isAborted }: { readonly endsTextAtNul?: boolean; readonly isAborted?: () => boolean },
): string {
  const hash = new ValueHash();
  const sum = { low: 0, high: 0 };
  // A function is several times as fast as a loop over the rows.
  database.function(FUNCTION, { varargs: true, useBigIntArguments: true }, (...row) => {
    hash.reset();
    for (const value of row as SqlValue[]) {
      hash.add(endsTextAtNul && typeof value === "string" ? value.split("\0", 1)[0] : value);
    }
    hash.finishRow();
    sum.low = (sum.low + hash.low) | 0;
    sum.high = (sum.high + hash.high) | 0;
    return isAborted?.() ? INTERRUPT : null;
  });
  for (let first = 0; first < columns.length; first += MAX_ARGUMENTS) {
    const part = columns.slice(first, first + MAX_ARGUMENTS).join();
    database.prepare(`SELECT count(abs(${FUNCTION}(${part}))) FROM ${source}`).get();
  }
  return format(sum);
}

/** `mismatches` is the result of `verifyIndexes`. If the peers lack one, it is damage, and they outvote this node. */
export function digestOfDatabase(
  database: DatabaseSync,
  { isAborted, mismatches = [], scheme }: Omit<DigestOptions, "hasRowids"> & {
    readonly mismatches?: readonly string[];
  } = {},
): string {
  const hash = new ValueHash();
  const schema = schemaOf(database);
  hash.add(scheme === 1 ? hashSchema(schema) : hashScriptsWithCase(schema.map(({ sql }) => sql)));
  for (const rows of hashTables(database, { hasRowids: true, isAborted, scheme }).values()) hash.add(rows);
  if (scheme !== 1) { for (const name of mismatches) hash.add(name); }
  return format(hash);
}

/** Whether the schema and the rows can cause this error in a database without any damage. */
export function mayBeShared(error: unknown): boolean {
  return sharedErrorOf(error) !== null;
}

function format({ high, low }: Pick<ValueHash, "high" | "low">): string {
  return [high, low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("");
}

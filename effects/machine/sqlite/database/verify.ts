// Looks for damage in a database. Not every complaint of SQLite proves it: commands can leave a full-text index stale, a virtual
// column can raise an error, and an expression can give another result than when it was indexed. All nodes share such a mistake,
// so a repair would never end. It is a *mismatch*, which becomes part of the digest, so that the peers decide.
import type { DatabaseSync } from "node:sqlite";
import { corruption } from "../sql/errors.ts";
import { quoteName, tokenize } from "../sql/tokens.ts";
import { hashRows, mayBeShared } from "./digest.ts";
import { columnsOf, rowidOf, type Table, tablesOf } from "./tables.ts";

type Check = "quick_check" | "integrity_check";

type Verdict =
  | { readonly type: "Intact" }
  | { readonly type: "Complaint"; readonly text: string }
  /** The check has ended at an error in an expression or in a full-text table. */
  | { readonly type: "Raised"; readonly error: unknown };

type Suspect = readonly [Table, Verdict];

/** SQLite checks the structure of all pages first, and begins a complaint about it with this line. */
const STRUCTURE = /^\*\*\*.*\n/;

/** The values of `cid` for an index's column that is no column of the table. */
const ROWID = -1;
const EXPRESSION = -2;

/** Throws a `StateCorruption` if a page is malformed. It does not compare indexes with their tables, which takes ten times as long. */
export function verifyPages(database: DatabaseSync): void {
  suspectTables(database, "quick_check");
}

/** Also throws if a plain index differs from its table. Returns the names of the tables and indexes that have a mismatch. */
export function verifyIndexes(database: DatabaseSync, isAborted?: () => boolean): readonly string[] {
  return mismatchesIn(database, suspectTables(database, "integrity_check"), isAborted);
}

/** Returns the same as `verifyIndexes`, but checks only the pages of the tables that can have no mismatch. */
export function findMismatches(database: DatabaseSync, isAborted?: () => boolean): readonly string[] {
  verifyPages(database);
  const tables = tablesOf(database).filter((table) => mayMismatch(database, table));
  return mismatchesIn(database, failingTables(database, tables, "integrity_check"), isAborted);
}

function mismatchesIn(
  database: DatabaseSync,
  suspects: readonly Suspect[],
  isAborted?: () => boolean,
): readonly string[] {
  return suspects.flatMap(([table, { type }]) => {
    if (table.type === "virtual") return [table.name];
    // SQLite's check has ended at the first such row, which must not hide damage to the table's indexes for ever.
    const indexes = indexesOf(database, table).filter((index) => !matchesTable(database, index, isAborted));
    return [...type === "Complaint" ? [table.name] : [], ...indexes.map(({ name }) => name)];
  });
}

/** The tables that fail `check` for what may be a shared mistake. */
function suspectTables(database: DatabaseSync, check: Check): readonly Suspect[] {
  return run(database, `${check}(1)`).type === "Intact" ? [] : failingTables(database, tablesOf(database), check);
}

function failingTables(database: DatabaseSync, tables: readonly Table[], check: Check): readonly Suspect[] {
  return tables.flatMap((table) => {
    const verdict = run(database, `${check}(${quoteName(table.name)})`);
    if (verdict.type === "Intact") return [];
    if (mayMismatch(database, table)) return [[table, verdict] as const];
    throw verdict.type === "Raised" ? verdict.error : corruption(verdict.text);
  });
}

function run(database: DatabaseSync, pragma: string): Verdict {
  // A CHECK constraint may depend on the time at which its row was written.
  database.prepare("PRAGMA ignore_check_constraints = ON").run();
  let text: string;
  try {
    text = String(Object.values(database.prepare(`PRAGMA ${pragma}`).get() ?? {})[0]);
  } catch (error) {
    if (mayBeShared(error)) return { type: "Raised", error };
    throw error;
  } finally {
    database.prepare("PRAGMA ignore_check_constraints = OFF").run();
  }
  if (STRUCTURE.test(text)) throw corruption(text.replace(STRUCTURE, "").replaceAll("\n", " "));
  return text === "ok" ? { type: "Intact" } : { type: "Complaint", text };
}

function mayMismatch(database: DatabaseSync, table: Table): boolean {
  return table.type === "virtual" || hasExpressions(database, table);
}

/** Whether the check of a table computes a virtual column, an indexed expression or the condition of a partial index. */
function hasExpressions(database: DatabaseSync, { name }: Table): boolean {
  const query = "SELECT 1 FROM pragma_index_list(?) AS list, pragma_index_info(list.name) WHERE partial OR cid = ?";
  return columnsOf(database, name).some(({ kind }) => kind === "virtual") ||
    database.prepare(query).get(name, EXPRESSION) !== undefined;
}

interface Index {
  readonly name: string;
  /** The expressions for the values of an entry. */
  readonly values: readonly string[];
  /** What follows `FROM` to read the entries from the index, and to compute them from the table. */
  readonly sources: readonly [index: string, table: string];
}

function indexesOf(database: DatabaseSync, table: Table): readonly Index[] {
  const query = "SELECT name, origin, sql FROM pragma_index_list(?) LEFT JOIN sqlite_schema USING (name) ORDER BY name";
  const all = database.prepare(query).all(table.name);
  // A table without a rowid is stored as the index of its primary key.
  const primary = table.hasRowid ? undefined : all.find(({ origin }) => origin === "pk");
  const rowid = rowidOf(table, columnsOf(database, table.name));
  return all.filter((index) => index !== primary).map(({ name, sql }) => {
    const { condition, keys } = parseIndex(String(sql ?? ""));
    const values = database.prepare("SELECT cid, name FROM pragma_index_xinfo(?)").all(name).flatMap((column, i) => {
      if (column.cid === ROWID) return rowid;
      return [column.cid === EXPRESSION ? keys[i] : quoteName(String(column.name))];
    });
    const source = (index: unknown): string => {
      const access = index === undefined ? "NOT INDEXED" : `INDEXED BY ${quoteName(String(index))}`;
      return `${quoteName(table.name)} ${access} ${condition}`;
    };
    return { name: String(name), values, sources: [source(name), source(primary?.name)] };
  });
}

/** Splits `CREATE INDEX … (key [ASC | DESC], …) [WHERE …]`. No pragma returns these expressions. */
function parseIndex(sql: string): { readonly keys: readonly string[]; readonly condition: string } {
  const tokens = tokenize(sql);
  const end = tokens.findIndex(({ depth, text }) => depth === 0 && text === ")");
  const separators = tokens.slice(0, end + 1)
    .filter(({ depth, text }) => text === "," ? depth === 1 : depth === 0 && (text === "(" || text === ")"));
  const keys = separators.slice(1).map((separator, i) => {
    const last = tokens[tokens.indexOf(separator) - 1];
    return sql.slice(separators[i].end, last.text === "asc" || last.text === "desc" ? last.start : last.end);
  });
  return { keys, condition: end < 0 ? "" : sql.slice(tokens[end].end) };
}

function matchesTable(database: DatabaseSync, { sources, values }: Index, isAborted?: () => boolean): boolean {
  try {
    const [stored, computed] = sources.map((source) => hashRows(database, source, values, { isAborted }));
    return stored === computed;
  } catch (error) {
    if (isAborted?.() || !mayBeShared(error)) throw error;
    return false;
  }
}

// Lists the tables and columns of a database, for the code that hashes and verifies it.
import type { DatabaseSync } from "node:sqlite";

export interface Table {
  readonly name: string;
  /** A virtual table stores its data in shadow tables. */
  readonly type: "table" | "virtual" | "shadow";
  readonly hasRowid: boolean;
}

export interface Column {
  readonly name: string;
  /** Only a virtual table has hidden columns. A generated column is `stored`, or `virtual` if each read computes it. */
  readonly kind: "plain" | "hidden" | "virtual" | "stored";
}

/** By the value of `hidden` in `table_xinfo`. */
const KINDS: readonly Column["kind"][] = ["plain", "hidden", "virtual", "stored"];

/** Includes SQLite's and raftfold's own tables. */
export function tablesOf(database: DatabaseSync): readonly Table[] {
  const query = "SELECT name, type, wr FROM pragma_table_list WHERE schema = 'main' AND type <> 'view' ORDER BY name";
  return database.prepare(query).all()
    .map(({ name, type, wr }) => ({ name: String(name), type: type as Table["type"], hasRowid: wr === 0 }));
}

/** Empty if there is no such table. */
export function columnsOf(database: DatabaseSync, table: string): readonly Column[] {
  return database.prepare("SELECT name, hidden FROM pragma_table_xinfo(?)").all(table)
    .map(({ hidden, name }) => ({ name: String(name), kind: KINDS[Number(hidden)] }));
}

/** A name of the rowid that no column has taken. The list is empty if no statement can read a rowid. */
export function rowidOf({ hasRowid }: Table, columns: readonly Column[]): readonly string[] {
  const isFree = (alias: string): boolean => columns.every(({ name }) => name.toLowerCase() !== alias);
  return hasRowid ? ["_rowid_", "rowid", "oid"].filter(isFree).slice(0, 1) : [];
}

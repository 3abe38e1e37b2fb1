// Which statements of a migration depend on the rows. Commands wait during a migration and its last trial, so neither should
// read a large table without need. In doubt, a statement counts as one that does.
import type { DatabaseSync } from "node:sqlite";
import { type Catalog, lowerName } from "../sql/catalog.ts";
import { nameOf, textOf, type Token, tokenize } from "../sql/tokens.ts";
import { columnsOf } from "./tables.ts";

/** These change no row and no foreign key of a table that exists. */
const ADDITION = /^(create (unique index|index|view|trigger|table|virtual table)|drop (view|trigger)) /;

/** Collects the tables whose foreign keys a migration may have broken, as children or as parents. */
export class ChangedTables {
  readonly #before: Catalog;
  /** Null once a statement may have affected any table. */
  #written: Set<string> | null = new Set();

  constructor(before: Catalog) {
    this.#before = before;
  }

  /** Call with the tables that a statement writes, also through triggers. */
  rowsChanged(tables: Iterable<string>): void {
    for (const table of tables) this.#written?.add(table);
  }

  schemaChanged(statement: string): void {
    const tokens = tokenize(statement);
    if (!ADDITION.test(textOf(tokens)) && !addsPlainColumn(tokens)) this.#written = null;
  }

  /** A new table counts as changed. */
  has(table: string): boolean {
    const name = lowerName(table);
    return this.#written === null || this.#written.has(name) || !this.#before.has(name);
  }
}

function addsPlainColumn(tokens: readonly Token[]): boolean {
  return tokens[0].text === "alter" && tokens[3]?.text === "add" && tokens.every(({ text }) => text !== "references");
}

/** Whether the statement creates an index that no row can make fail: it is not unique or partial, and computes nothing. */
export function isInfallibleIndex(database: DatabaseSync, statement: string): boolean {
  const tokens = tokenize(statement);
  const open = tokens.findIndex(({ text }) => text === "(");
  if (textOf(tokens.slice(0, 2)) !== "create index" || tokens[open - 2]?.text !== "on") return false;
  const stored = columnsOf(database, nameOf(tokens[open - 1])).filter(({ kind }) => kind !== "virtual");
  const isStored = (token: Token): boolean => stored.some(({ name }) => lowerName(name) === nameOf(token));
  // Each column becomes "C", which no token is, so that only a plain list of them matches.
  const shape = tokens.slice(open).map((token) => isStored(token) ? "C" : token.text);
  return /^\( C( collate \w+)?( asc| desc)?( , C( collate \w+)?( asc| desc)?)* \)$/.test(shape.join(" "));
}

// What the rules for SQL need to know about a schema. Names are in lower case, because SQLite ignores their case.
import type { DatabaseSync } from "node:sqlite";
import { tokenize } from "./tokens.ts";

/** The tables in which fts5 stores a full-text table have these suffixes. */
const SHADOW_NAME = /^(.*)_(data|idx|content|docsize|config)$/s;

export class Catalog {
  /** The ordinary tables, and the shadow tables of full-text tables. */
  readonly #tables = new Set<string>();
  readonly #fullTextTables = new Set<string>();
  readonly #autoincrementTables = new Set<string>();
  /** A view and a trigger may have the same name. */
  readonly #definitions = new Map<string, readonly string[]>();

  constructor(database: DatabaseSync) {
    const query = "SELECT type, lower(name) AS name, sql, rootpage FROM sqlite_schema WHERE type <> 'index'";
    for (const row of database.prepare(query).all()) {
      const name = String(row.name);
      if (row.type !== "table") this.#definitions.set(name, [...this.definitionsOf(name), String(row.sql)]);
      else if (row.rootpage === 0) this.#fullTextTables.add(name);
      else this.#tables.add(name);
      if (tokenize(String(row.sql)).some(({ text }) => text === "autoincrement")) this.#autoincrementTables.add(name);
    }
  }

  /** All tables that hold rows, except for shadow tables. */
  get tables(): readonly string[] {
    return [...this.#tables, ...this.#fullTextTables].filter((name) => !this.isShadow(name));
  }

  /** Whether `name` is an ordinary table or a shadow table. */
  has(name: string): boolean {
    return this.#tables.has(name);
  }

  isFullText(name: string): boolean {
    return this.#fullTextTables.has(name);
  }

  isAutoincrement(name: string): boolean {
    return this.#autoincrementTables.has(name);
  }

  isShadow(name: string): boolean {
    const owner = SHADOW_NAME.exec(name)?.[1];
    return owner !== undefined && this.isFullText(owner);
  }

  /** The SQL of the view and the trigger with this name. */
  definitionsOf(name: string): readonly string[] {
    return this.#definitions.get(name) ?? [];
  }
}

/** Like SQLite, this changes only ASCII letters. */
export function lowerName(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

// What the rules for SQL need to know about a schema. Names are in lower case, because SQLite ignores their case.
import type { DatabaseSync } from "node:sqlite";
import { OWN_PREFIX } from "./edition.ts";
import { computesText } from "./exact_text.ts";
import { nameOf, tokenize } from "./tokens.ts";

/** The tables in which fts5 stores a full-text table have these suffixes. */
const SHADOW_NAME = /^(.*)_(data|idx|content|docsize|config)$/s;

export class Catalog {
  readonly #database: DatabaseSync;
  /** The ordinary tables, and the shadow tables of full-text tables. */
  readonly #tables = new Set<string>();
  readonly #fullTextTables = new Set<string>();
  readonly #autoincrementTables = new Set<string>();
  /** The tables whose definitions compute text, and all names in the triggers that do. */
  readonly #computingText = new Set<string>();
  /** A view and a trigger may have the same name. */
  readonly #definitions = new Map<string, readonly string[]>();

  constructor(database: DatabaseSync) {
    this.#database = database;
    const query = "SELECT type, lower(name) AS name, sql, rootpage FROM sqlite_schema WHERE type <> 'index'";
    for (const row of database.prepare(query).all()) {
      const name = String(row.name);
      if (row.type !== "table") this.#definitions.set(name, [...this.definitionsOf(name), String(row.sql)]);
      else if (row.rootpage === 0) this.#fullTextTables.add(name);
      else this.#tables.add(name);
      const tokens = tokenize(String(row.sql));
      if (tokens.some(({ text }) => text === "autoincrement")) this.#autoincrementTables.add(name);
      if (row.type === "trigger" && computesText(tokens)) {
        tokens.forEach((token) => this.#computingText.add(nameOf(token)));
      }
      if (row.type === "table" && computesText(tokens)) this.#computingText.add(name);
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

  /** The columns that are not generated, in their own case. */
  columnsOf(table: string): readonly string[] {
    return this.#database.prepare("SELECT name FROM pragma_table_info(?, 'main')").all(table).map(({ name }) =>
      String(name)
    );
  }

  /** Whether `name` is a user's ordinary table. */
  takesTriggers(name: string): boolean {
    return this.has(name) && !name.startsWith("sqlite_") && !name.startsWith(OWN_PREFIX);
  }

  /** The columns that are not computed at each read. */
  storedColumnsOf(table: string): readonly string[] {
    const query = "SELECT name FROM pragma_table_xinfo(?, 'main') WHERE hidden <> 2";
    return this.#database.prepare(query).all(table).map(({ name }) => String(name));
  }

  isFullText(name: string): boolean {
    return this.#fullTextTables.has(name);
  }

  isAutoincrement(name: string): boolean {
    return this.#autoincrementTables.has(name);
  }

  /** Whether no statement can store an odd text (`exact_text.ts`) in this table without a check. */
  hasCheckedText(name: string): boolean {
    return this.has(name) && !this.#computingText.has(name.toLowerCase());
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

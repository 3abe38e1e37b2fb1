// Keeps SQLite from choosing a rowid after the largest one. It would pick one at random, or with AUTOINCREMENT report a full
// disk, which stops every node. A table that has used that rowid is *exhausted*.
//
// From edition 2, the statement that would exhaust a table fails. Temporary triggers abort it. A full-text table and
// `sqlite_sequence` cannot have triggers, and in a migration no table has them, so those are checked after each statement.
//
// Edition 1 allows that statement, and the first insert that needs a further rowid fails instead. A trigger changes details of
// a statement, such as which of two violated constraints it reports, so there it exists only around a statement at risk. That
// is an insert into an exhausted table, or one of several rows near the largest rowid.
import type { DatabaseSync, StatementSync } from "node:sqlite";
import type { Catalog } from "./catalog.ts";
import { OWN_PREFIX } from "./edition.ts";
import { refusal } from "./errors.ts";
import { quoteName, quoteText } from "./tokens.ts";
import type { SqlValue } from "./values.ts";

const MAX_ROWID = 2n ** 63n - 1n;

/** A rowid or a bound value is near the largest rowid from here on. */
export const NEAR_LAST_ROWID: bigint = MAX_ROWID - 99_999n;

/** The rowids near the largest begin with these digits. */
const LEADING_DIGITS = String(MAX_ROWID).slice(0, -5);

/** Before an insert, a rowid that SQLite has yet to choose has this value. */
const UNCHOSEN = -1;

const ROWID_NAMES: readonly string[] = ["rowid", "oid", "_rowid_"];
const SEQUENCES = "sqlite_sequence";
const REFUSE = `${OWN_PREFIX}_refuse_rowid`;
const NOTE_CHOICE = `${OWN_PREFIX}_note_rowid_choice`;
const REFUSE_CHOICE = `${OWN_PREFIX}_refuse_rowid_choice`;

/** The names of raftfold's temporary triggers begin with this. It is random, so that no statement can pose as one of them. */
export const TRIGGER_PREFIX = `${OWN_PREFIX}_${crypto.randomUUID()}`;

export function describeExhausted(table: string): string {
  return `The table ${table} must not reach the id ${MAX_ROWID}, because SQLite has no next id after it. ` +
    "Use smaller ids, also in sqlite_sequence.";
}

/** Whether a statement with this value could exhaust a table with one row, and need a rowid for the next. */
export function isNearLastRowid(value: SqlValue): boolean {
  if (typeof value === "bigint") return value >= NEAR_LAST_ROWID;
  return typeof value === "string" && value.includes(LEADING_DIGITS);
}

/** The parts of a connection that the watch needs. */
interface Watched {
  readonly database: DatabaseSync;
  readonly catalog: Catalog;
  /** Returns a cached statement. */
  own(text: string): StatementSync;
  /** Defines a function whose error aborts the statement. */
  define(name: string, call: (...values: SqlValue[]) => null): void;
}

export class RowidWatch {
  readonly #connection: Watched;
  /** The tables that have the triggers of edition 2. */
  readonly #watched = new Set<string>();

  constructor(connection: Watched) {
    this.#connection = connection;
    const refuse = (table: SqlValue): never => {
      throw refusal(describeExhausted(String(table)));
    };
    connection.define(REFUSE, refuse);
    // By table, whether SQLite picks the rowid of the current row at random.
    const isRandom = new Map<SqlValue, boolean>();
    connection.define(NOTE_CHOICE, (table, flag) => {
      isRandom.set(table, Boolean(flag));
      return null;
    });
    connection.define(REFUSE_CHOICE, (table) => isRandom.get(table) ? refuse(table) : null);
  }

  /** Creates the triggers of edition 2. No transaction may be open, because its rollback would remove them. */
  start(): void {
    for (const table of this.#connection.catalog.tables) {
      const names = this.#rowidNames(table);
      if (names.length === 0) continue;
      // They run before the row is written, because the order of an AFTER trigger and RETURNING differs between processes.
      const isLast = `NEW.${names[0]} = ${MAX_ROWID}`;
      this.#refuseBefore(table, "INSERT", `${isLast} OR ${this.#choosesAfter(MAX_ROWID - 1n, table, names[0])}`);
      this.#refuseBefore(table, `UPDATE OF ${names.join()}`, isLast);
      this.#watched.add(table);
    }
  }

  /** Removes all triggers, also those of a table that another connection has dropped. No transaction may be open. */
  stop(): void {
    this.#watched.clear();
    // SQLite documents that a change of this setting deletes all temporary objects.
    for (const place of ["FILE", "MEMORY"]) this.#run(`PRAGMA temp_store = ${place}`);
  }

  /** In edition 1, runs a statement that inserts into `tables`, and aborts it if it needs a rowid that one of them lacks. */
  guarded<A>(tables: Iterable<string>, run: () => A): A {
    const triggers = [...tables].flatMap((table) =>
      this.#rowidNames(table).slice(0, 1).flatMap((id) => this.#guard(table, id))
    );
    try {
      return run();
    } finally {
      for (const name of triggers) this.#run(`DROP TRIGGER IF EXISTS ${name}`);
    }
  }

  /** Creates the triggers of edition 1, and returns their quoted names. */
  #guard(table: string, id: string): readonly string[] {
    const needsNext = this.#choosesAfter(MAX_ROWID, table, id);
    // With AUTOINCREMENT, SQLite fails before it has looked for a conflict.
    if (this.#connection.catalog.isAutoincrement(table)) return [this.#refuseBefore(table, "INSERT", needsNext)];
    // A random rowid is harmless unless it is stored. An upsert, or an insert that meets a conflict, must keep its outcome.
    const name = quoteText(table);
    return [
      this.#create(table, "BEFORE INSERT", `${NOTE_CHOICE}(${name}, ${needsNext})`),
      this.#create(table, "AFTER INSERT", `${REFUSE_CHOICE}(${name}) WHERE NEW.${id} <> ${UNCHOSEN}`),
    ];
  }

  /**
   * A query for the names of those `tables` that have reached the rowid `limit`, except for those with triggers. Null if none
   * is left.
   */
  queryFor(tables: Iterable<string>, limit: bigint = MAX_ROWID): string | null {
    const queries = [...tables].flatMap((table) => {
      if (table === SEQUENCES) return `SELECT lower(name) FROM ${SEQUENCES} WHERE CAST(seq AS INTEGER) >= ${limit}`;
      const condition = this.#watched.has(table) ? null : this.#exhaustionOf(table, limit);
      return condition === null ? [] : `SELECT ${quoteText(table)} WHERE ${condition}`;
    });
    return queries.length === 0 ? null : queries.join(" UNION ALL ");
  }

  /** A condition that holds once `table` has reached the rowid `limit`, or null if it has no rowids. */
  #exhaustionOf(table: string, limit: bigint): string | null {
    const { catalog } = this.#connection;
    if (catalog.isFullText(table)) {
      const shadow = [`${table}_docsize`, `${table}_content`].find((name) => catalog.has(name));
      return shadow === undefined ? null : this.#hasReached(limit, shadow, "rowid");
    }
    const [id] = this.#rowidNames(table);
    return id === undefined ? null : this.#hasReached(limit, table, id);
  }

  /** For a trigger, a condition that holds if SQLite must choose a rowid above `limit`. */
  #choosesAfter(limit: bigint, table: string, id: string): string {
    return `NEW.${id} = ${UNCHOSEN} AND ${this.#hasReached(limit, table, id)}`;
  }

  #hasReached(limit: bigint, table: string, id: string): string {
    const inRows = `EXISTS (SELECT 1 FROM main.${quoteName(table)} WHERE ${id} >= ${limit})`;
    if (!this.#connection.catalog.isAutoincrement(table)) return inRows;
    const sequence = `CAST(seq AS INTEGER) >= ${limit} AND lower(name) = ${quoteText(table)}`;
    return `(${inRows} OR EXISTS (SELECT 1 FROM main.${SEQUENCES} WHERE ${sequence}))`;
  }

  /** The quoted names by which a statement can set the rowid of a user's ordinary table. Empty for any other table. */
  #rowidNames(table: string): readonly string[] {
    const connection = this.#connection;
    if (!connection.catalog.takesTriggers(table)) return [];
    // A primary key has an index unless it is the rowid. That index refers to the rowid, as column -1, if there is one.
    const lowest = connection.own(
      `SELECT min(cid) AS cid FROM pragma_index_list(?, 'main') AS list, pragma_index_xinfo(list.name, 'main')
      WHERE origin = 'pk'`,
    ).get(table)?.cid;
    if (lowest !== null && lowest !== -1) return [];
    const columns = connection.own("SELECT name, pk FROM pragma_table_xinfo(?, 'main')").all(table);
    const keys = columns.filter(({ pk }) => lowest === null && pk === 1).map(({ name }) => quoteName(String(name)));
    const isFree = (alias: string): boolean => columns.every(({ name }) => String(name).toLowerCase() !== alias);
    return [...keys, ...ROWID_NAMES.filter(isFree)];
  }

  #refuseBefore(table: string, event: string, when: string): string {
    return this.#create(table, `BEFORE ${event}`, `${REFUSE}(${quoteText(table)}) WHERE ${when}`);
  }

  /** Creates a trigger that selects `selected`, and returns its quoted name. */
  #create(table: string, event: string, selected: string): string {
    const name = quoteName(`${TRIGGER_PREFIX} ${event} ${table}`);
    this.#run(`CREATE TEMP TRIGGER ${name} ${event} ON main.${quoteName(table)} BEGIN SELECT ${selected}; END`);
    return name;
  }

  /** A prepared statement would live until the garbage collector finds it, and each change of the schema visits all of them. */
  #run(text: string): void {
    this.#connection.database.exec(text);
  }
}

// A connection on which a user's code runs. It refuses what cannot be replicated, hashes what is written, and keeps a local
// failure even if that code catches it.
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { reasonOf } from "../../../base/reason.ts";
import { Catalog } from "./catalog.ts";
import { type Edition, FIRST_EDITION, readEdition } from "./edition.ts";
import { corruption, localFailure, refusal, REFUSED, sharedErrorOf, type SqlError } from "./errors.ts";
import { REFUSE_ODD_TEXT, refuseOddText, withTextChecks } from "./exact_text.ts";
import { useLogTime } from "./log_time.ts";
import { CODES, current, withExactArrays } from "./node_sqlite.ts";
import { addReportFunctions } from "./report_functions.ts";
import { RowChanges } from "./row_changes.ts";
import { describeExhausted, isNearLastRowid, NEAR_LAST_ROWID, RowidWatch } from "./rowids.ts";
import { describeCompileError, Inspection, type Objections, type StatementKind } from "./rules.ts";
import type { Place } from "./text_rules.ts";
import { fromStored, type SqlParameter, type SqlRow, type SqlValue, toBound, toRow } from "./values.ts";

/**
 * Runs one statement, with a value for each `?`. Statements are cached by their text, so never put values into it. The type
 * `Row` describes the columns that you select, and is not checked. A statement that fails throws a {@linkcode SqlError}.
 *
 * @category SQLite
 */
export interface Sql {
  /** Returns the number of rows that the statement has changed. */
  run(text: string, ...values: readonly SqlParameter[]): number;
  /** Returns the first row, if there is one. */
  get<Row = SqlRow>(text: string, ...values: readonly SqlParameter[]): Row | undefined;
  /** Returns all rows. */
  all<Row = SqlRow>(text: string, ...values: readonly SqlParameter[]): Row[];
  /** Returns all rows, each as an array. */
  arrays(text: string, ...values: readonly SqlParameter[]): SqlValue[][];
}

/** What the running code may do. Each level includes the ones before. */
export type Access = "read" | "write" | "schema";

type WantedRows = "first" | "all";

export interface Prepared {
  readonly text: string;
  readonly statement: StatementSync;
  readonly kind: StatementKind;
  readonly parameters: number;
  readonly columns: readonly string[];
  /** The tables whose rows it changes. */
  readonly written: ReadonlySet<string>;
  /** Whether each row has one more value than `columns`, which checks the stored text. */
  readonly hasTextCheck: boolean;
  readonly objections: Objections;
  /** Why a row cannot be an object, or null. */
  readonly ambiguity: string | null;
  readonly inserted: ReadonlySet<string>;
  readonly mayInsertSeveral: boolean;
  /** The table that it writes to, if no trigger can hash the rows of that table. */
  readonly unwatched: string | null;
  /**
   * Returns the exhausted tables among those that it fills, as far as no trigger watches them. For several rows in edition 1,
   * it also returns the nearly exhausted ones. See `rowids.ts`.
   */
  readonly exhaustionCheck: StatementSync | null;
}

/** Limits the memory for programs that put values into the text. */
const MAX_CACHED_STATEMENTS = 500;

/** The longest string of V8, in bytes here. Deno ends its process if it reads a longer text. */
const MAX_VALUE_BYTES = 2 ** 29 - 24;

/** Further warnings would only repeat the first ones. */
const MAX_WARNINGS = 100;
const MAX_QUOTED_CHARACTERS = 100;

/** An outside edit of the schema causes these errors on one node only. */
const MISSING_NAME = /^no such (table|column):|^table \S+ has no column named/;

const NO_ROWS: SqlValue[][] = [];

/** SQLite cannot store this, so it aborts the statement. A function must not throw, because in Deno the statement would never end. */
const ABORT = {} as unknown as null;

/** A symbol of the registry, because a machine and its node may come from different bundles. */
const CONNECTION: unique symbol = Symbol.for("raftfold.connection");

export function connectionOf(sql: Sql): Connection | undefined {
  return Reflect.get(Object(sql), CONNECTION);
}

export class Connection {
  readonly database: DatabaseSync;
  /** The first local failure. After it, the state of the transaction is unknown. */
  failure: Error | null = null;
  /** Hashes the rows that the last call of `within` has changed, once `hashRows` has been called. */
  readonly changed: RowChanges;
  /** The numbers of rows that the last call of `within` has deleted, and has inserted or updated. */
  readonly rows: { deleted: number; written: number } = { deleted: 0, written: 0 };
  /** The log time, which is `'now'` in SQL. */
  time = 0;
  /** Called once for each statement that only edition 1 allows. */
  onWarning: (warning: string) => void = () => {};
  readonly #cache = new Map<string, Prepared>();
  readonly #own = new Map<string, StatementSync>();
  readonly #isSchemaIntact: () => boolean;
  readonly #rowids: RowidWatch;
  readonly #warnings = new Set<string>();
  /** These two are read from the database when they are first needed. */
  #knownEdition: Edition | null = null;
  #knownCatalog: Catalog | null = null;
  #appliesCommands = false;
  /** Set while a user's statement is compiled. */
  #inspection: Inspection | null = null;
  /** Null outside `within`. */
  #access: Access | null = null;
  /** The text of the statement that runs. */
  #running = "";
  /** The error with which a function has aborted the statement, or with which it must end. */
  #functionError: unknown = null;
  /** The refusal of a statement whose writes only the command's rollback can undo. Catching it does not save the command. */
  #finalRefusal: SqlError | null = null;
  #hasSavepoint = false;
  /** The number of rows that the last statement has changed. */
  #changes = 0;

  readonly sql: Sql = {
    run: (text, ...values) => {
      this.#execute(this.prepare(text), values, "all");
      return this.#changes;
    },
    get: <Row>(text: string, ...values: readonly SqlParameter[]) =>
      this.#objects(this.prepare(text), values, "first")[0] as Row | undefined,
    all: <Row>(text: string, ...values: readonly SqlParameter[]) =>
      this.#objects(this.prepare(text), values, "all") as Row[],
    arrays: (text, ...values) => this.#execute(this.prepare(text), values, "all").map((row) => row.map(fromStored)),
  };

  /**
   * `isSchemaIntact` is called if a statement names a table or column that does not exist. If an outside edit has
   * caused that, the error occurs on this node only, and must not become the command's outcome.
   */
  constructor(database: DatabaseSync, isSchemaIntact: () => boolean = () => true) {
    this.database = database;
    Object.assign(this.sql, { [CONNECTION]: this });
    this.#isSchemaIntact = isSchemaIntact;
    current(database).limits.length = MAX_VALUE_BYTES;
    useLogTime(this);
    this.define(REFUSE_ODD_TEXT, refuseOddText);
    this.#rowids = new RowidWatch(this);
    this.changed = new RowChanges(database);
    // A denial would have a result code of its own, so the statement is compiled, and then never run.
    current(database).setAuthorizer((...action) => {
      this.#inspection?.observe(...action);
      return CODES.SQLITE_OK;
    });
  }

  get edition(): Edition {
    return this.#knownEdition ??= readEdition(this.database).edition;
  }

  get catalog(): Catalog {
    return this.#knownCatalog ??= new Catalog(this.database);
  }

  /** Whether the result of the running statement may be stored. */
  get mayStore(): boolean {
    return this.#access === "write" || this.#access === "schema";
  }

  /** Returns one of raftfold's own statements, which are not checked. */
  own(text: string): StatementSync {
    let statement = this.#own.get(text);
    if (statement === undefined) {
      statement = this.database.prepare(text);
      this.#own.set(text, statement);
    }
    return statement;
  }

  /** Defines a function whose error aborts the statement. */
  define(name: string, call: (...values: SqlValue[]) => SqlValue): void {
    this.database.function(name, { varargs: true, useBigIntArguments: true }, (...values) => {
      try {
        return call(...values as SqlValue[]);
      } catch (error) {
        this.#functionError ??= error;
        return ABORT;
      }
    });
  }

  /** In edition 1, a statement keeps its writes after a date function has failed, so its logs replay only in that way. */
  failStatement(error: unknown): void {
    if (!this.mayStore || this.edition !== FIRST_EDITION) throw error;
    this.#functionError ??= error;
  }

  /** Throws for a problem of the running statement that only edition 1 allows, or warns about it there. */
  objectTo(problem: string | null): void {
    if (problem === null) return;
    if (this.edition !== FIRST_EDITION) throw refusal(problem);
    const warning = `From the machine's next version, "${abbreviate(this.#running)}" will be refused. ${problem}`;
    if (this.#warnings.has(warning) || this.#warnings.size >= MAX_WARNINGS) return;
    this.#warnings.add(warning);
    this.onWarning(warning);
  }

  /** Call once on the connection that applies commands. No transaction may be open. */
  watchCommands(): void {
    this.#appliesCommands = true;
    this.forgetStatements();
  }

  /** Call when the schema may have changed. No transaction may be open. */
  forgetStatements(): void {
    this.useEdition(null);
    if (!this.#appliesCommands) return;
    this.#removeTriggers();
    if (this.edition !== FIRST_EDITION) this.#rowids.start();
  }

  /** Call before each batch whose commands are hashed. */
  hashRows(): void {
    if (this.failure !== null) throw this.failure;
    try {
      if (!this.changed.isStarted) this.changed.start(this.catalog);
    } catch (error) {
      throw this.fail(error);
    }
  }

  #removeTriggers(): void {
    this.#rowids.stop();
    this.changed.isStarted = false;
  }

  /** Call before the transaction of a migration begins, and `forgetStatements` after it. */
  beginMigration(): void {
    if (this.#appliesCommands) this.#removeTriggers();
  }

  /** Overrides the stored edition, until `forgetStatements`. */
  useEdition(edition: Edition | null): void {
    this.#cache.clear();
    this.#knownCatalog = null;
    this.#knownEdition = edition;
  }

  /** Call at the end of a migration. */
  requireRowidsLeft(): void {
    const exhausted = this.#findExhausted(this.catalog.tables);
    if (exhausted !== null) throw refusal(describeExhausted(exhausted));
  }

  #findExhausted(tables: Iterable<string>): string | null {
    for (const table of tables) {
      const query = this.#rowids.queryFor([table]);
      const exhausted = query === null ? null : firstValueOf(withExactArrays(this.own(query)));
      if (exhausted !== null) return exhausted;
    }
    return null;
  }

  /** Records a local failure, and returns the first one. */
  fail(error: unknown): Error {
    return this.failure ??= localFailure(error);
  }

  /** Calls a user's code. Its writes are undone if it throws. A local failure is thrown in any case. */
  within<A>(access: Access, time: number, work: (sql: Sql) => A): A {
    if (this.failure !== null) throw this.failure;
    this.#access = access;
    this.time = time;
    this.changed.restore(0);
    this.rows.deleted = 0;
    this.rows.written = 0;
    let result: A;
    try {
      result = work(this.sql);
      refuseAsync(result, "apply and queries");
      if (this.#finalRefusal !== null) throw this.#finalRefusal;
    } catch (error) {
      this.#end("undo");
      throw error;
    }
    this.#end("keep");
    return result;
  }

  /** Calls part of a user's code inside `within`, and undoes only its writes if it throws. */
  nested<A>(work: () => A): A {
    const checked = (): A => refuseAsync(work(), "A transaction's function");
    if (this.#access !== "write") return checked();
    const rows = { ...this.rows };
    const changed = this.changed.save();
    this.#control(...this.#hasSavepoint ? [] : ["SAVEPOINT command"], "SAVEPOINT nested");
    this.#hasSavepoint = true;
    try {
      return checked();
    } catch (error) {
      this.#control("ROLLBACK TO nested");
      Object.assign(this.rows, rows);
      this.changed.restore(changed);
      throw error;
    } finally {
      this.#control("RELEASE nested");
    }
  }

  /** Runs a statement for a caller that chooses the form of its rows afterwards. */
  query(
    text: string,
    values: readonly unknown[],
  ): { readonly arrays: () => SqlValue[][]; readonly objects: () => SqlRow[] } {
    const prepared = this.prepare(text);
    const rows = this.#execute(prepared, values, "all");
    return {
      arrays: () => rows.map((row) => row.map(fromStored)),
      objects: () => {
        this.objectTo(prepared.ambiguity);
        return rows.map((row) => toRow(prepared.columns, row));
      },
    };
  }

  /** Returns a statement that the running code may use. Call it inside `within`. */
  prepare(text: string): Prepared {
    if (this.failure !== null) throw this.failure;
    if (this.#finalRefusal !== null) throw this.#finalRefusal;
    if (this.#access === null) throw refusal("sql must not be used after the function that got it has returned.");
    let prepared = this.#cache.get(text);
    if (prepared === undefined) {
      prepared = this.compile(text);
      if (this.#cache.size >= MAX_CACHED_STATEMENTS) this.#cache.delete(this.#cache.keys().next().value!);
      this.#cache.set(text, prepared);
    }
    this.#check(prepared, this.#access);
    return prepared;
  }

  /** Checks and compiles a statement without running it. */
  compile(text: string, place: Place = this.#access === "schema" ? "migration" : "command"): Prepared {
    try {
      if (typeof text !== "string") throw refusal("A statement must be a string. Call sql.run(text, ...values).");
      const inspection = new Inspection(text, place);
      // The first use of a virtual table runs internal statements, which the inspection must not see.
      this.database.prepare(text);
      this.#inspection = inspection;
      const statement = this.database.prepare(text);
      this.#inspection = null;
      if (inspection.problem !== null) throw refusal(inspection.problem);
      return this.#prepared(text, statement, inspection, place);
    } catch (error) {
      this.#inspection = null;
      const shared = this.#classify(error);
      throw shared.code === REFUSED ? shared : refusal(describeCompileError(shared.message, place));
    }
  }

  /** Runs a query that no other node runs, without caching it. */
  report(text: string, values: readonly unknown[], time: number): SqlRow[] {
    addReportFunctions(this.database);
    return this.within("read", time, () => {
      const prepared = this.compile(text, "report");
      this.#check(prepared, "read");
      return this.#objects(prepared, values, "all");
    });
  }

  #prepared(text: string, compiled: StatementSync, inspection: Inspection, place: Place): Prepared {
    const { catalog } = this;
    const { inserted, kind, mayInsertSeveral, named, parameters, written } = inspection;
    const results = compiled.columns();
    const columns = results.map(({ name }) => name);
    const checks = this.edition === FIRST_EDITION && place !== "report"
      ? null
      : inspection.textChecks(catalog, results);
    const statement = checks === null ? compiled : this.database.prepare(withTextChecks(text, checks));
    // A migration may need several statements to free an exhausted table, and is checked at its end.
    const checked = this.edition === FIRST_EDITION || place === "migration" ? inserted : written;
    const limit = this.edition === FIRST_EDITION && mayInsertSeveral ? NEAR_LAST_ROWID : undefined;
    const query = kind === "schema" ? null : this.#rowids.queryFor(checked, limit);
    return {
      text,
      statement: withExactArrays(statement),
      kind,
      parameters,
      columns,
      written,
      inserted,
      mayInsertSeveral,
      unwatched: named !== null && catalog.tables.includes(named) && !catalog.takesTriggers(named) ? named : null,
      hasTextCheck: checks !== null && checks.stored.length > 0,
      objections: inspection.objections(catalog),
      ambiguity: whyAmbiguous(columns),
      exhaustionCheck: query === null ? null : withExactArrays(this.own(query)),
    };
  }

  #end(writes: "keep" | "undo"): void {
    const hasSavepoint = this.#hasSavepoint;
    this.#access = null;
    this.#hasSavepoint = false;
    this.#finalRefusal = null;
    if (this.failure !== null) throw this.failure;
    if (!hasSavepoint) return;
    try {
      if (writes === "undo") this.own("ROLLBACK TO command").run();
      this.own("RELEASE command").get();
    } catch (error) {
      throw this.fail(error);
    }
  }

  /** Runs statements about savepoints, which fail only on this node. */
  #control(...texts: readonly string[]): void {
    if (this.failure !== null) throw this.failure;
    try {
      for (const text of texts) this.own(text).get();
    } catch (error) {
      throw this.fail(error);
    }
  }

  #check({ kind, objections, text }: Prepared, access: Access): void {
    checkAccess(kind, access);
    this.#running = text;
    this.objectTo(objections.always);
    if (access !== "read") this.objectTo(objections.ifStored);
  }

  #objects(prepared: Prepared, values: readonly unknown[], wanted: WantedRows): SqlRow[] {
    const { ambiguity, columns } = prepared;
    this.objectTo(ambiguity);
    const rows = this.#execute(prepared, values, wanted);
    return (wanted === "first" && rows.length > 1 ? [rows[0]] : rows).map((row) => toRow(columns, row));
  }

  #execute(prepared: Prepared, values: readonly unknown[], wanted: WantedRows): SqlValue[][] {
    const bound = bind(prepared, values);
    this.objectTo(whyIllFormed(values));
    const before = this.changed.save();
    try {
      this.#changes = 0;
      const rows = prepared.kind === "read" ? read(prepared.statement, bound, wanted) : this.#write(prepared, bound);
      if (this.#functionError !== null) throw this.#functionError;
      return rows;
    } catch (error) {
      const shared = this.#classify(error);
      // A statement that fails is undone, unless it has `OR FAIL`. SQLite then still counts its rows.
      const isUndone = this.changed.save() !== before && this.own("SELECT changes() AS count").get()?.count === 0;
      if (isUndone) this.changed.restore(before);
      throw shared;
    }
  }

  #write(prepared: Prepared, bound: readonly SqlValue[]): SqlValue[][] {
    const { exhaustionCheck, inserted, kind, mayInsertSeveral } = prepared;
    // A migration is undone as a whole. A savepoint would copy every page that it changes.
    if (!this.#hasSavepoint && this.#access === "write") {
      this.own("SAVEPOINT command").get(); // `run` would allocate a result
      this.#hasSavepoint = true;
    }
    if (kind === "schema") this.useEdition(this.#knownEdition);
    if (exhaustionCheck === null) return this.#change(prepared, bound);

    if (this.edition !== FIRST_EDITION) {
      const rows = this.#change(prepared, bound);
      const exhausted = firstValueOf(exhaustionCheck);
      if (exhausted === null) return rows;
      this.#finalRefusal = refusal(describeExhausted(exhausted));
      throw this.#finalRefusal;
    }
    const isAtRisk = firstValueOf(exhaustionCheck) !== null || (mayInsertSeveral && bound.some(isNearLastRowid));
    if (!isAtRisk) return this.#change(prepared, bound);
    const exhausted = this.#findExhausted(inserted);
    if (exhausted !== null) this.objectTo(describeExhausted(exhausted));
    return this.#rowids.guarded(inserted, () => this.#change(prepared, bound));
  }

  #change(prepared: Prepared, bound: readonly SqlValue[]): SqlValue[][] {
    const { columns, hasTextCheck, kind, statement, unwatched } = prepared;
    // SQLite checks foreign keys at the end of a statement, so one with RETURNING must be read to its end.
    const hasRows = columns.length > 0 || hasTextCheck;
    const rows = hasRows ? read(statement, bound, "all") : NO_ROWS;
    const changes = hasRows ? rows.length : Number(statement.run(...bound).changes);
    if (hasTextCheck) { for (const row of rows) row.pop(); }
    // The text is left out, because an upgrade of an ORM may change it.
    if (unwatched !== null && changes > 0) this.changed.addStatement(unwatched, bound, changes);
    this.#changes = changes;
    if (kind === "delete") this.rows.deleted += changes;
    else this.rows.written += changes;
    return columns.length > 0 ? rows : NO_ROWS;
  }

  /** Returns an error that every node gets alike. Throws any other, as the connection's failure. */
  #classify(error: unknown): SqlError {
    const cause = this.#functionError ?? error;
    this.#functionError = null;
    const shared = sharedErrorOf(error);
    if (shared === null || (this.#hasSavepoint && !this.database.isTransaction)) throw this.fail(error);
    if (MISSING_NAME.test(shared.message) && this.#access !== "schema") this.#requireIntactSchema(error);
    return sharedErrorOf(cause, this.edition) ?? shared;
  }

  #requireIntactSchema(error: unknown): void {
    try {
      if (!this.#isSchemaIntact()) throw corruption(`another program has changed its schema (${reasonOf(error)})`);
    } catch (failure) {
      throw this.fail(failure);
    }
  }
}

/** The start of a statement, on one line. */
export function abbreviate(text: string): string {
  const line = text.replaceAll(/\s+/g, " ");
  return line.length <= MAX_QUOTED_CHARACTERS ? line : `${line.slice(0, MAX_QUOTED_CHARACTERS)}…`;
}

function refuseAsync<A>(result: A, subject: string): A {
  if (typeof result !== "object" || result === null || !("then" in result) || typeof result.then !== "function") {
    return result;
  }
  result.then(undefined, () => {}); // It rejects at its next use of `sql`, which must not end the process.
  throw refusal(`${subject} must not be async, because the transaction cannot wait. Remove async and await.`);
}

function whyAmbiguous(columns: readonly string[]): string | null {
  const repeated = columns.find((name, i) => columns.indexOf(name) < i);
  if (repeated === undefined) return null;
  return `The result has two columns named ${repeated}, so a row would lose one. Rename one with AS.`;
}

function whyIllFormed(values: readonly unknown[]): string | null {
  const position = values.findIndex((value) => typeof value === "string" && !value.isWellFormed());
  if (position < 0) return null;
  return `Value ${position + 1} of the statement must not contain half of a surrogate pair, which UTF-8 cannot hold. ` +
    "Call toWellFormed() on it.";
}

function checkAccess(kind: StatementKind, access: Access): void {
  if (kind === "read" || access === "schema") return;
  if (kind === "schema") {
    throw refusal("Only a migration may change the schema. Move the statement into a new version.");
  }
  if (access === "read") throw refusal("A query must not write. Move the statement into apply.");
}

function bind({ parameters }: Prepared, values: readonly unknown[]): readonly SqlValue[] {
  if (values.length === parameters) return values.map(toBound);
  throw refusal(`The statement must get ${parameters} ${parameters === 1 ? "value" : "values"}, got ${values.length}.`);
}

/** `iterate` is of no use here: in Deno, it ends at an error as if there were no more rows. */
function read(statement: StatementSync, bound: readonly SqlValue[], wanted: WantedRows): SqlValue[][] {
  if (wanted === "all") return statement.all(...bound) as unknown as SqlValue[][];
  const row = statement.get(...bound);
  return row === undefined ? NO_ROWS : [row as unknown as SqlValue[]];
}

function firstValueOf(statement: StatementSync): string | null {
  const [row] = read(statement, [], "first");
  return row === undefined ? null : String(row[0]);
}

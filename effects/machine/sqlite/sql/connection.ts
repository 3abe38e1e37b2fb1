// A connection on which a user's code runs. It refuses what cannot be replicated, hashes what is written, and keeps a local
// failure even if that code catches it.
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { reasonOf } from "../../../base/reason.ts";
import { corruption, localFailure, refusal, REFUSED, sharedErrorOf, type SqlError } from "./errors.ts";
import { useLogTime } from "./log_time.ts";
import { CODES, current, withExactArrays } from "./node_sqlite.ts";
import { describeRefusedFunction, Inspection, type StatementKind } from "./rules.ts";
import { ValueHash } from "./value_hash.ts";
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
  readonly statement: StatementSync;
  readonly kind: StatementKind;
  readonly parameters: number;
  readonly columns: readonly string[];
}

/** Limits the memory for programs that put values into the text. */
const MAX_CACHED_STATEMENTS = 500;

/** An outside edit of the schema causes these errors on one node only. */
const MISSING_NAME = /^no such (table|column):|^table \S+ has no column named/;

const NO_ROWS: SqlValue[][] = [];

export class Connection {
  readonly database: DatabaseSync;
  /** The first local failure. After it, the state of the transaction is unknown. */
  failure: Error | null = null;
  /** A hash of the values and the row counts of the writes in the last call of `within`. */
  readonly effect: ValueHash = new ValueHash();
  /** The numbers of rows that the last call of `within` has deleted, and has inserted or updated. */
  readonly rows: { deleted: number; written: number } = { deleted: 0, written: 0 };
  readonly #cache = new Map<string, Prepared>();
  readonly #own = new Map<string, StatementSync>();
  readonly #isSchemaIntact: () => boolean;
  /** Set while a user's statement is compiled. */
  #inspection: Inspection | null = null;
  /** Null outside `within`. */
  #access: Access | null = null;
  /** The log time, which is `'now'` in SQL. */
  #time = 0;
  /** An error of a date function, which cannot throw it. See `useLogTime`. */
  #functionError: unknown = null;
  #hasSavepoint = false;
  /** The number of rows that the last statement has changed. */
  #changes = 0;

  readonly sql: Sql = {
    run: (text, ...values) => {
      this.#execute(this.#prepare(text), values, "all");
      return this.#changes;
    },
    get: <Row>(text: string, ...values: readonly SqlParameter[]) => {
      const prepared = this.#prepare(text);
      const rows = this.#execute(prepared, values, "first");
      return rows.length === 0 ? undefined : toRow(prepared.columns, rows[0]) as Row;
    },
    all: <Row>(text: string, ...values: readonly SqlParameter[]) => {
      const prepared = this.#prepare(text);
      return this.#execute(prepared, values, "all").map((row) => toRow(prepared.columns, row) as Row);
    },
    arrays: (text, ...values) => this.#execute(this.#prepare(text), values, "all").map((row) => row.map(fromStored)),
  };

  /**
   * `isSchemaIntact` is called if a statement names a table or column that does not exist. If an outside edit has
   * caused that, the error occurs on this node only, and must not become the command's outcome.
   */
  constructor(database: DatabaseSync, isSchemaIntact: () => boolean = () => true) {
    this.database = database;
    this.#isSchemaIntact = isSchemaIntact;
    useLogTime(database, () => this.#time, (error) => this.#functionError ??= error);
    // A denial would have a result code of its own, so the statement is compiled, and then never run.
    current(database).setAuthorizer((action, first, second, name) => {
      this.#inspection?.observe(action, first, second, name);
      return CODES.SQLITE_OK;
    });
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

  /** Call when the schema has changed. */
  forgetStatements(): void {
    this.#cache.clear();
  }

  /** Records a local failure, and returns the first one. */
  fail(error: unknown): Error {
    return this.failure ??= localFailure(error);
  }

  /** Calls a user's code. Its writes are undone if it throws. A local failure is thrown in any case. */
  within<A>(access: Access, time: number, work: (sql: Sql) => A): A {
    if (this.failure !== null) throw this.failure;
    this.#access = access;
    this.#time = time;
    this.effect.reset();
    this.rows.deleted = 0;
    this.rows.written = 0;
    let result: A;
    try {
      result = work(this.sql);
      if (typeof result === "object" && result !== null && "then" in result && typeof result.then === "function") {
        result.then(undefined, () => {}); // It rejects at its next use of `sql`, which must not end the process.
        throw refusal(
          "apply and queries must not be async, because the transaction cannot wait. Remove async and await.",
        );
      }
    } catch (error) {
      this.#end("undo");
      throw error;
    }
    this.#end("keep");
    return result;
  }

  /** Checks and compiles a statement without running it. */
  compile(text: string): Prepared {
    try {
      if (typeof text !== "string") throw refusal("A statement must be a string. Call sql.run(text, ...values).");
      const inspection = new Inspection(text);
      // The first use of a virtual table runs internal statements, which the inspection must not see.
      this.database.prepare(text);
      this.#inspection = inspection;
      const statement = this.database.prepare(text);
      if (inspection.problem !== null) throw refusal(inspection.problem);
      const columns = statement.columns().map(({ name }) => name);
      return {
        statement: withExactArrays(statement),
        columns,
        kind: inspection.kind,
        parameters: inspection.parameters,
      };
    } catch (error) {
      this.#inspection = null;
      const shared = this.#classify(error);
      if (shared.code === REFUSED) throw shared;
      const name = /^no such function: (\w+)/.exec(shared.message)?.[1];
      throw refusal(name === undefined ? shared.message : describeRefusedFunction(name.toLowerCase()));
    } finally {
      this.#inspection = null;
    }
  }

  /** Runs a query without caching it. `rewrite` may replace its text with an equivalent one, which is not checked. */
  report(text: string, values: readonly unknown[], time: number, rewrite = (same: string) => same): SqlRow[] {
    return this.within("read", time, () => {
      const prepared = this.compile(text);
      checkAccess(prepared.kind, "read");
      const statement = withExactArrays(this.database.prepare(rewrite(text)));
      return this.#execute({ ...prepared, statement }, values, "all").map((row) => toRow(prepared.columns, row));
    });
  }

  #end(writes: "keep" | "undo"): void {
    const hasSavepoint = this.#hasSavepoint;
    this.#access = null;
    this.#hasSavepoint = false;
    if (this.failure !== null) throw this.failure;
    if (!hasSavepoint) return;
    try {
      if (writes === "undo") this.own("ROLLBACK TO command").run();
      this.own("RELEASE command").get();
    } catch (error) {
      throw this.fail(error);
    }
  }

  #prepare(text: string): Prepared {
    if (this.failure !== null) throw this.failure;
    if (this.#access === null) throw refusal("sql must not be used after the function that got it has returned.");
    let prepared = this.#cache.get(text);
    if (prepared === undefined) {
      prepared = this.compile(text);
      if (this.#cache.size >= MAX_CACHED_STATEMENTS) this.#cache.delete(this.#cache.keys().next().value!);
      this.#cache.set(text, prepared);
    }
    checkAccess(prepared.kind, this.#access);
    return prepared;
  }

  #execute(prepared: Prepared, values: readonly unknown[], wanted: WantedRows): SqlValue[][] {
    const bound = bind(prepared, values);
    try {
      this.#changes = 0;
      const rows = prepared.kind === "read" ? read(prepared.statement, bound, wanted) : this.#write(prepared, bound);
      if (this.#functionError !== null) throw this.#functionError;
      return rows;
    } catch (error) {
      throw this.#classify(error);
    }
  }

  #write({ columns, kind, statement }: Prepared, bound: readonly SqlValue[]): SqlValue[][] {
    // A migration is undone as a whole. A savepoint would copy every page that it changes.
    if (!this.#hasSavepoint && this.#access === "write") {
      this.own("SAVEPOINT command").get(); // `run` would allocate a result
      this.#hasSavepoint = true;
    }
    if (kind === "schema") this.#cache.clear();
    // SQLite checks foreign keys at the end of a statement, so one with RETURNING must be read to its end.
    const rows = columns.length === 0 ? NO_ROWS : read(statement, bound, "all");
    const changes = columns.length === 0 ? Number(statement.run(...bound).changes) : rows.length;
    // The text is left out, because an upgrade of an ORM may change it.
    for (const value of bound) this.effect.add(value);
    this.effect.word(changes);
    this.#changes = changes;
    if (kind === "delete") this.rows.deleted += changes;
    else this.rows.written += changes;
    return rows;
  }

  /** Returns an error that every node gets alike. Throws any other, as the connection's failure. */
  #classify(error: unknown): SqlError {
    const cause = this.#functionError ?? error;
    this.#functionError = null;
    const shared = sharedErrorOf(error);
    if (shared === null || (this.#hasSavepoint && !this.database.isTransaction)) throw this.fail(error);
    if (MISSING_NAME.test(shared.message) && this.#access !== "schema") this.#requireIntactSchema(error);
    return sharedErrorOf(cause) ?? shared;
  }

  #requireIntactSchema(error: unknown): void {
    try {
      if (!this.#isSchemaIntact()) throw corruption(`another program has changed its schema (${reasonOf(error)})`);
    } catch (failure) {
      throw this.fail(failure);
    }
  }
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

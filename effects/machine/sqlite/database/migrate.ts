// Runs the migrations to a version in one transaction, which changes nothing unless all of them succeed.
import { DatabaseSync } from "node:sqlite";
import type { SwitchEntry } from "../../managed.ts";
import { abbreviate, Connection } from "../sql/connection.ts";
import { type Edition, FIRST_EDITION } from "../sql/edition.ts";
import { sharedErrorOf, SqlError } from "../sql/errors.ts";
import { quoteName, tokenize } from "../sql/tokens.ts";
import { type SchemaObject, schemaOf } from "./digest.ts";
import { KeyReuseWatch } from "./key_reuse.ts";
import { storeEdition, storePosition, storeRecords, storeVersion } from "./own_tables.ts";
import { ChangedTables, isInfallibleIndex } from "./row_work.ts";
import { isNeedless, statementsOf } from "./scripts.ts";

/** The migration to one version. */
export interface Step {
  readonly version: number;
  readonly scripts: readonly string[];
  /** The rules for its scripts, and for the commands and queries of the version. */
  readonly edition: Edition;
  /** A hash of the scripts of this version and all earlier ones. */
  readonly migrationsHash: string;
}

export interface Migration {
  /** The versions after the one in force, in ascending order. */
  readonly steps: readonly Step[];
  /** The log time of the switch. */
  readonly time: number;
  /** A trial is rolled back. */
  readonly isTrial: boolean;
  /** Set for a trial of scripts that have passed one on earlier rows. It leaves out the last indexes if they cannot fail. */
  readonly isRepeated?: boolean;
  readonly entry?: SwitchEntry;
}

/** Throws a `SqlError` if every node would, and otherwise a local failure. No transaction may be open. */
export function migrate(connection: Connection, { entry, isRepeated = false, isTrial, steps, time }: Migration): void {
  const { database } = connection;
  // Rebuilding a parent table must not delete its children, and this pragma has no effect inside a transaction.
  database.prepare("PRAGMA foreign_keys = OFF").run();
  try {
    connection.beginMigration();
    connection.own("BEGIN IMMEDIATE").run();
    for (const step of steps) {
      connection.useEdition(step.edition);
      explained(
        `The migration to version ${step.version} fails`,
        () => runStep(connection, step, time, isTrial && isRepeated && step === steps.at(-1)),
      );
      storeVersion(connection, step.version);
      if (step.edition !== FIRST_EDITION) storeEdition(connection, step);
    }
    if (entry !== undefined) {
      storePosition(connection, { index: entry.index, time });
      storeRecords(connection, entry.records);
    }
    if (!isTrial) connection.own("COMMIT").run();
  } finally {
    if (database.isTransaction) connection.own("ROLLBACK").run();
    database.prepare("PRAGMA foreign_keys = ON").run();
    connection.forgetStatements();
  }
}

function runStep(connection: Connection, { edition, scripts }: Step, time: number, skipsLastIndexes: boolean): void {
  const statements = scripts.flatMap((script) => statementsOf(script, edition));
  const keys = edition === FIRST_EDITION ? null : new KeyReuseWatch(connection);
  const changed = new ChangedTables(connection.catalog);
  for (const [position, text] of statements.entries()) {
    // An earlier index may decide the order in which a later statement reads rows.
    const isRest = (): boolean =>
      statements.slice(position).every((one) => isInfallibleIndex(connection.database, one));
    if (skipsLastIndexes && isRest()) break;
    runStatement(connection, text, time, keys, changed);
  }
  keys?.end();
  if (edition !== FIRST_EDITION) connection.requireRowidsLeft();
  // A new edition concerns the whole schema, also if the version has no statement.
  if (statements.length > 0 || edition !== FIRST_EDITION) checkSchema(schemaOf(connection.database), edition);
  if (statements.length > 0) checkForeignKeys(connection.database, changed);
}

export function runStatement(
  connection: Connection,
  text: string,
  time: number,
  keys: KeyReuseWatch | null,
  changed?: ChangedTables,
): void {
  if (isNeedless(text, connection.catalog)) return;
  explained(`in "${abbreviate(text)}"`, () =>
    connection.within("schema", time, (sql) => {
      const { kind, written } = connection.prepare(text);
      if (kind === "schema") {
        keys?.pause();
        changed?.schemaChanged(text);
      } else {
        keys?.watch(written);
        changed?.rowsChanged(written);
      }
      sql.run(text);
    }));
}

/** Foreign keys have been enforced until this migration, so only those of a changed child or parent can be broken. */
function checkForeignKeys(database: DatabaseSync, changed: ChangedTables): void {
  const references = database.prepare(
    `SELECT child.name AS child, list."table" AS parent FROM sqlite_schema AS child, pragma_foreign_key_list(child.name) AS list
    WHERE child.type = 'table' ORDER BY child`,
  ).all();
  const suspects = references.filter(({ child, parent }) => changed.has(String(child)) || changed.has(String(parent)));
  for (const child of new Set(suspects.map(({ child }) => String(child)))) checkForeignKeysOf(database, child);
}

function checkForeignKeysOf(database: DatabaseSync, table: string): void {
  const violation = database.prepare('SELECT "table", parent FROM pragma_foreign_key_check(?) LIMIT 1').get(table);
  if (violation === undefined) return;
  throw new SqlError(
    "SQLITE_CONSTRAINT_FOREIGNKEY",
    `a row of ${violation.table} refers to a missing row of ${violation.parent}. Delete or correct it in the migration, ` +
      "where ON UPDATE and ON DELETE have no effect.",
  );
}

/**
 * SQLite compiles a view, a trigger, a default and an added constraint only when a statement uses it, so a forbidden function
 * there would fail every later command. This builds the schema again in memory, and compiles a statement for each of them.
 */
function checkSchema(schema: readonly SchemaObject[], edition: Edition): void {
  const scratch = new Connection(new DatabaseSync(":memory:"));
  scratch.useEdition(edition);
  const forEach = (check: (object: SchemaObject) => void): void => {
    for (const object of schema) explained(`in the ${object.type} ${object.name}`, () => check(object));
  };
  try {
    scratch.within("schema", 0, (sql) => {
      forEach((object) => sql.run(object.sql));
      forEach((object) => {
        for (const text of usesOf(scratch.database, object)) {
          // A view may be meant for queries, which store nothing.
          if (object.type === "view") scratch.compile(text);
          else scratch.prepare(text);
        }
      });
    });
  } finally {
    scratch.database.close();
  }
}

/** Statements that make SQLite compile the rest of `object`. */
function usesOf(database: DatabaseSync, { sql, tableName, type }: SchemaObject): readonly string[] {
  if (type === "index") return [];
  const table = quoteName(tableName);
  if (type === "view") return [`SELECT * FROM ${table}`];
  const columns = database.prepare("SELECT name, dflt_value AS initial FROM pragma_table_info(?)").all(tableName);
  if (type === "table") {
    return columns.filter(({ initial }) => String(initial).includes("(")).map(({ initial }) => `SELECT ${initial}`);
  }
  const event = tokenize(sql).find(({ text }) => ["insert", "update", "delete"].includes(text))?.text;
  if (event === "insert") return [`INSERT INTO ${table} DEFAULT VALUES`];
  if (event === "delete") return [`DELETE FROM ${table}`];
  return [`UPDATE ${table} SET ${columns.map(({ name }) => `${quoteName(String(name))} = NULL`).join()}`];
}

/** Puts `context` before the message of an error that every node gets. */
function explained(context: string, work: () => unknown): void {
  try {
    work();
  } catch (error) {
    const shared = sharedErrorOf(error);
    if (shared === null) throw error;
    const separator = shared.message.startsWith("in ") ? " " : ": ";
    throw new SqlError(shared.code, `${context}${separator}${shared.message.replace(/(?<![.?])$/, ".")}`);
  }
}

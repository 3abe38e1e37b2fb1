// Runs the migrations to a version in one transaction, which changes nothing unless all of them succeed.
import { DatabaseSync } from "node:sqlite";
import type { SwitchEntry } from "../../managed.ts";
import { Connection } from "../sql/connection.ts";
import { sharedErrorOf, SqlError } from "../sql/errors.ts";
import { quoteName, splitStatements, textOf, tokenize } from "../sql/tokens.ts";
import { type SchemaObject, schemaOf } from "./digest.ts";
import { storePosition, storeRecords, storeVersion } from "./own_tables.ts";

export interface Migration {
  /** The scripts of each version after the one in force, in ascending order. */
  readonly steps: readonly { readonly version: number; readonly scripts: readonly string[] }[];
  /** The log time of the switch. */
  readonly time: number;
  /** A trial is rolled back. */
  readonly isTrial: boolean;
  readonly entry?: SwitchEntry;
}

/** Tools write these around the rebuild of a table. Foreign keys are off anyway, and are checked at the end. */
const IGNORED = /^pragma (defer_)?foreign_keys\b/;

const MAX_QUOTED_CHARACTERS = 100;

/** Throws a `SqlError` if every node would, and otherwise a local failure. No transaction may be open. */
export function migrate(connection: Connection, { entry, isTrial, steps, time }: Migration): void {
  const { database } = connection;
  // Rebuilding a parent table must not delete its children, and this pragma has no effect inside a transaction.
  database.prepare("PRAGMA foreign_keys = OFF").run();
  try {
    connection.own("BEGIN IMMEDIATE").run();
    for (const { scripts, version } of steps) {
      explained(`The migration to version ${version} fails`, () => runScripts(connection, scripts, time));
      storeVersion(connection, version);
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

function runScripts(connection: Connection, scripts: readonly string[], time: number): void {
  const statements = scripts.flatMap((script) => splitStatements(script.replace(/^\uFEFF/, "")));
  if (statements.length === 0) return;
  for (const text of statements) {
    if (IGNORED.test(textOf(tokenize(text).slice(0, 2)))) continue;
    explained(`in "${abbreviate(text)}"`, () => connection.within("schema", time, (sql) => sql.run(text)));
  }
  checkSchema(schemaOf(connection.database));
  const violation = connection.database.prepare('SELECT "table", parent FROM pragma_foreign_key_check LIMIT 1').get();
  if (violation !== undefined) {
    throw new SqlError(
      "SQLITE_CONSTRAINT_FOREIGNKEY",
      `a row of ${violation.table} refers to a missing row of ${violation.parent}. Delete or correct it in the migration.`,
    );
  }
}

/**
 * SQLite compiles a view, a trigger, a default and an added constraint only when a statement uses it, so a forbidden function
 * there would fail every later command. This builds the schema again in memory, and compiles a statement for each of them.
 */
function checkSchema(schema: readonly SchemaObject[]): void {
  const scratch = new Connection(new DatabaseSync(":memory:"));
  const forEach = (check: (object: SchemaObject) => void): void => {
    for (const object of schema) explained(`in the ${object.type} ${object.name}`, () => check(object));
  };
  try {
    scratch.within("schema", 0, (sql) => {
      forEach((object) => sql.run(object.sql));
      forEach((object) => usesOf(scratch.database, object).forEach((text) => scratch.compile(text)));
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
    throw new SqlError(shared.code, `${context}${separator}${shared.message.replace(/\.?$/, ".")}`);
  }
}

function abbreviate(text: string): string {
  const line = text.replaceAll(/\s+/g, " ");
  return line.length <= MAX_QUOTED_CHARACTERS ? line : `${line.slice(0, MAX_QUOTED_CHARACTERS)}…`;
}

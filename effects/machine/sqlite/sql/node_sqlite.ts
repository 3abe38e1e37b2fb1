// The parts of `node:sqlite` that Node documents and every supported runtime has, but Deno's types still lack.
import sqlite, { type DatabaseSync, type StatementSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import type { SqlValue } from "./values.ts";

/** What SQLite is about to compile. `inner` is the name of the view or trigger that contains it. */
export type Authorized = [
  action: number,
  first: string | null,
  second: string | null,
  database: string | null,
  inner: string | null,
];

interface Aggregate<State> {
  readonly useBigIntArguments: boolean;
  start(): State;
  step(state: State, value: SqlValue): State;
  result(state: State): SqlValue;
}

interface CurrentDatabase extends Omit<DatabaseSync, "aggregate"> {
  readonly limits: { length: number };
  aggregate<State>(name: string, aggregate: Aggregate<State>): void;
  setAuthorizer(authorizer: (...action: Authorized) => number): void;
  serialize(): Bytes;
  deserialize(image: Bytes): void;
}

/** Gives `database` the type that it has at run time. */
export function current(database: DatabaseSync): CurrentDatabase {
  return database as unknown as CurrentDatabase;
}

type Action = "CREATE_TABLE" | "CREATE_VIEW" | "CREATE_VTABLE" | "DELETE" | "FUNCTION" | "INSERT" | "READ" | "UPDATE";

/** The codes of an authorizer. */
export const CODES = sqlite.constants as unknown as Readonly<Record<`SQLITE_${Action | "OK"}`, number>>;

/** Makes a statement return each row as an array, and each integer as a `bigint`. */
export function withExactArrays(statement: StatementSync): StatementSync {
  (statement as StatementSync & { setReturnArrays(isEnabled: boolean): void }).setReturnArrays(true);
  statement.setReadBigInts(true);
  return statement;
}

// A machine whose commands are lists of statements, so that a test can run any SQL.
import * as t from "io-ts";
import { valueCodec } from "../../../effects/machine/values/codecs.ts";
import {
  defineSqliteMachine,
  type Sql,
  type SqlParameter,
  type SqlValue,
} from "../../../effects/machine/sqlite/mod.ts";

/** The text and then the values. The text `throw` throws an error whose code is the value. */
export type Statement = readonly [text: string, ...values: SqlParameter[]];

export const commandCodec = valueCodec(t.UnknownArray as unknown as t.Type<readonly Statement[], unknown>);

export const ACCOUNTS =
  "create table accounts (id integer primary key, cents integer not null check (cents >= 0)) strict";

/** Returns the rows of the last statement. */
function apply(sql: Sql, statements: readonly Statement[]): SqlValue[][] {
  let rows: SqlValue[][] = [];
  for (const [text, ...values] of statements) {
    if (text === "throw") throw Object.assign(new Error("as requested"), { code: values[0] });
    rows = sql.arrays(text, ...values);
  }
  return rows;
}

const queries = { rows: (sql: Sql, text: string) => sql.arrays(text) };

/** Each migration is a version. */
export function scripted(...migrations: readonly (string | readonly string[])[]): ReturnType<typeof first> {
  const [oldest = ACCOUNTS, ...later] = migrations;
  return later.reduce<ReturnType<typeof first>>(
    (previous, migration, i) =>
      defineSqliteMachine({ version: i + 2, previous, migration, commandCodec, apply, queries }),
    first(oldest),
  );
}

function first(migration: string | readonly string[]) {
  return defineSqliteMachine({ version: 1, migration, commandCodec, apply, queries });
}

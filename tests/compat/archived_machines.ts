// The machines whose archives are in `stored/0.18.0/archives.tar.br`. A replay verifies their results, so never edit them.
import * as t from "io-ts";
import { defineSqliteMachine, type Sql } from "../../effects/machine/sqlite/mod.ts";
import { type HostMachine, valueCodec } from "../../mod.ts";

export const words: HostMachine<string[], string, number> = {
  initial: [],
  apply: (all, word) => [[...all, word], all.length + 1],
};

const rules = {
  commandCodec: valueCodec(t.string),
  apply: (sql: Sql, word: string, { index }: { readonly index: number }): number =>
    sql.run("insert into words (id, word, bytes, share) values (?, ?, cast(? as blob), 0.1)", index, word, word),
  queries: { all: (sql: Sql) => sql.arrays("select word from words order by id").flat() },
};

export const firstTable = defineSqliteMachine({
  version: 1,
  migration: "create table words (id integer primary key, word text unique, bytes blob, share real) strict",
  ...rules,
});

export const secondTable = defineSqliteMachine({
  version: 2,
  previous: firstTable,
  migration: "alter table words add column note text",
  ...rules,
});

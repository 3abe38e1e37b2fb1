// A migration reads only the tables that it must, and still finds every broken foreign key.
import { assertEquals, assertThrows } from "@std/assert";
import { migrate, type Migration } from "../../../effects/machine/sqlite/database/migrate.ts";
import { openWriter } from "../../../effects/machine/sqlite/database/open.ts";
import { isInfallibleIndex } from "../../../effects/machine/sqlite/database/row_work.ts";
import type { Connection } from "../../../effects/machine/sqlite/sql/connection.ts";
import { LATEST_EDITION } from "../../../effects/machine/sqlite/sql/edition.ts";

const SCHEMA = `
  create table Parent (id integer primary key, name); insert into parent values (1, 'a');
  create table Child (parent references PARENT, c, body, kind as (body ->> 'kind')); insert into child values (1, 1, '{}');
  create table other (a); create trigger purge after insert on other begin delete from parent; end`;

function run(connection: Connection, script: string, options: Partial<Migration> = {}): void {
  const steps = [{ version: 1, scripts: [script], edition: LATEST_EDITION, migrationsHash: "" }];
  migrate(connection, { steps, time: 0, isTrial: false, ...options });
}

function withSchema(edit = ""): Connection {
  const connection = openWriter(":memory:");
  run(connection, SCHEMA);
  connection.database.exec(`PRAGMA foreign_keys = OFF; ${edit}`);
  return connection;
}

Deno.test("a migration fails if it breaks a foreign key in any way", () => {
  const scripts = [
    "update child set parent = 2",
    "delete from PARENT",
    "replace into parent (rowid) values (2); update parent set id = 3 where id = 1",
    "insert into other values (1)",
    "drop trigger purge; drop table parent",
    "drop trigger purge; drop table parent; create table parent (id integer primary key)",
    "alter table child add column second references parent default 2",
    "create table orphans (parent references parent); insert into orphans values (2)",
  ];
  for (const script of scripts) assertThrows(() => run(withSchema(), script), Error, "refers to a missing row", script);
});

Deno.test("a migration does not check the foreign keys of tables that it leaves alone", () => {
  const broken = withSchema("update child set parent = 2");
  run(broken, "create index i on child (c); alter table child add d; create table more (parent references parent)");
  assertThrows(() => run(broken, "update parent set name = 'b'"), Error, "refers to a missing row");
});

Deno.test("only an index of stored columns is infallible", () => {
  const { database } = withSchema();
  const infallible = ["(c)", '("Body" collate nocase desc, [parent] asc)'];
  const fallible = ["(kind)", "(c, kind)", "(abs(c))", "(c + c)", "(c) where c", "(missing)", "(c ->> c)"];
  const passes = (rest: string): boolean =>
    isInfallibleIndex(database, `CREATE INDEX if not exists i ON "child" ${rest}`);
  assertEquals([...infallible, ...fallible].filter(passes), infallible);
  assertEquals(isInfallibleIndex(database, "create unique index i on child (c)"), false);
});

Deno.test("a repeated trial leaves out only the last infallible indexes", () => {
  const connection = withSchema("insert into child values (1, 1, '{}')");
  const repeated = { isTrial: true, isRepeated: true };
  // An index whose name is taken shows whether its statement has run.
  const taken = "create index other on child (c)";
  run(connection, `update child set c = 2; ${taken}; create index i on child (body)`, repeated);
  assertThrows(() => run(connection, taken, { isTrial: true }), Error, "already");
  assertThrows(() => run(connection, `${taken}; update child set c = 2`, repeated), Error, "already");
  assertThrows(() => run(connection, "create unique index i on child (c)", repeated), Error, "UNIQUE");
});

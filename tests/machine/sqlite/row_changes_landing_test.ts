// The hash of the rows that a command changes.
import { assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { execute, openWriter } from "../../../effects/machine/sqlite/database/open.ts";
import { type Sql, SqlError, testSqliteMachine } from "../../../effects/machine/sqlite/mod.ts";
import { Results } from "../../../effects/runtime/node/state/results.ts";
import { scripted } from "./scripted.ts";

const WIDE = Array.from({ length: 1_200 }, (_, i) => `c${i}`);

const SCHEMA = `
  create table a (id integer primary key, n check (n <> 99), twice as (2 * n));
  create table b (id integer primary key, n);
  create table "Odd ""Name""" (key text primary key, n) without rowid;
  create table children (parent references a on delete cascade);
  create table wide (${WIDE});
  create table counted (id integer primary key autoincrement);
  create virtual table search using fts5 (text);
  insert into a values (1, 10), (2, 20); insert into b values (1, 10), (2, 20);
  insert into children values (2); insert into wide default values; insert into counted default values`;

/** A statement that begins with "try" may fail. */
function hashOf(...statements: readonly (string | ((sql: Sql, nested: (work: () => void) => void) => void))[]): number {
  const connection = openWriter(":memory:");
  try {
    execute(connection.database, SCHEMA);
    connection.forgetStatements();
    connection.hashRows();
    connection.within("write", 0, (sql) => {
      for (const statement of statements) {
        try {
          if (typeof statement === "string") sql.run(statement.replace(/^try /, ""));
          else statement(sql, (work) => connection.nested(work));
        } catch (error) {
          if (typeof statement === "string" && !statement.startsWith("try ")) throw error;
        }
      }
    });
    return connection.changed.save();
  } finally {
    connection.database.close();
  }
}

Deno.test("commands that change other rows have other hashes", () => {
  const hashes = [
    hashOf("select 1"),
    ...[
      "update a set n = n + 5 where id = 1",
      "update a set n = n - 5 where id = 1",
      "update a set n = n + 5 where id = 2",
      "update b set n = n + 5 where id = 1",
      "update a set n = 30 - n",
      "update a set n = 15.0 where id = 1",
      "update a set n = '15' where id = 1",
      "update a set n = cast('15' as blob) where id = 1",
      "update a set n = null where id = 1",
      "delete from a where id = 1",
      "delete from a where id = 2",
      "delete from b",
      "delete from children",
      "replace into b values (1, 11)",
      "replace into b values (1, 12)",
      `insert into "Odd ""Name""" values ('x', 1)`,
      "update wide set c0 = 1",
      "update wide set c499 = 1",
      "update wide set c1199 = 1",
      "try update or fail a set n = 79 + n",
    ].map((text) => hashOf(text)),
    hashOf((sql) => sql.run("insert into search values (?)", "one")),
    hashOf((sql) => sql.run("insert into search values (?)", "two")),
    hashOf((sql) => sql.run("update sqlite_sequence set seq = ?", 7)),
  ];
  assertEquals(new Set(hashes).size, hashes.length);
});

Deno.test("commands that change the same rows have one hash, whatever their statements", () => {
  const both = hashOf("update a set n = n + 1");
  assertNotEquals(both, 0);
  assertEquals(hashOf("update a set n = 21 where id = 2", "update a set n = 11 where id = 1"), both);
  assertEquals(hashOf("update a set n = 0", "update a set n = 10 * id + 1", "update b set n = n"), both);
  assertEquals(hashOf("insert into b values (3, 3)", "delete from b where id = 3"), 0);
  assertEquals(hashOf("delete from children", "delete from a where id = 2"), hashOf("delete from a where id = 2"));
});

Deno.test("rows that are rolled back do not count", () => {
  const first = "update b set n = 0";
  assertEquals(hashOf(first, "try update a set n = 79 + n"), hashOf(first));
  const undone = hashOf(first, (sql, nested) =>
    nested(() => {
      sql.run("delete from a");
      throw new Error("undo");
    }));
  assertEquals(undone, hashOf(first));
});

Deno.test("the hashes of cluster version 11 never change", () => {
  const results = new Results();
  results.add(5, hashOf("update a set n = 1.5", "delete from children", "insert into b values (3, x'00'), (4, 'é')"));
  results.add(2 ** 40, hashOf((sql) => sql.run("insert into search values (?)", "a text of more than 24 characters")));
  assertEquals([results.at(5), results.at(2 ** 40 - 1), results.at(2 ** 40)], [
    null,
    5837420659332973,
    3952598318730143,
  ]);
});

Deno.test("testSqliteMachine updates rows in the order of a node, which its triggers decide", () => {
  const schema = `
    create table items (id text primary key, position unique);
    insert into items values ('c', 4), ('b', 3), ('a', 2)`;
  // In the order of the primary key's index, each row would find its position free.
  const shift = "update items set position = position - 1 where id in ('a', 'b', 'c')";
  assertThrows(() => testSqliteMachine(scripted(schema)).apply([[shift]]), SqlError, "UNIQUE");
});

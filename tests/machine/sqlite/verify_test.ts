// Every schema has a digest, which shows edits and damage, and no mistake that all nodes share counts as damage.
import { assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import type { DatabaseSync } from "node:sqlite";
import { digestOfDatabase } from "../../../effects/machine/sqlite/database/digest.ts";
import { openWriter } from "../../../effects/machine/sqlite/database/open.ts";
import { findMismatches, verifyIndexes, verifyPages } from "../../../effects/machine/sqlite/database/verify.ts";
import { current } from "../../../effects/machine/sqlite/sql/node_sqlite.ts";
import { StateCorruption } from "../../../effects/machine/state_machine.ts";

const EVENTS = "create table e (id integer primary key, body text); insert into e values (1, 'mail5@a'), (2, '{}');";
const RAISING = "alter table e add column kind text as (body ->> 'kind');";
const SEARCH = (options: string): string =>
  `create virtual table s using fts5(body ${options}); insert into s (rowid, body) values (1, 'a fox');`;
const EXTERNAL = EVENTS + SEARCH(", content=e, content_rowid=id");
const ADD_TERM = "insert into s (rowid, body) values (9, 'hen')";

/** A script that every node may have run, and an edit of its result. */
const SCHEMAS: Readonly<Record<string, readonly [script: string, edit: string]>> = {
  "a virtual column that raises an error": [EVENTS + RAISING, "update e set body = '[]' where id = 2"],
  "such a column beside indexes of all kinds": [
    `${EVENTS + RAISING} create index a on e (kind) where json_valid(body); create unique index b on e (body desc);
    create index c on e (substr(body, 1, 2) collate nocase desc, id)`,
    "delete from e where id = 2",
  ],
  "such a column without a rowid": [
    `create table e (id primary key, body unique) without rowid; insert into e values (1, ''), (2, '{}'); ${RAISING}`,
    "delete from e where id = 2",
  ],
  "a contentless index": [SEARCH(", content='', columnsize=0"), ADD_TERM],
  "an index without positions": [SEARCH(", content='', detail=none"), ADD_TERM],
  "unindexed content": [
    SEARCH(", note unindexed, content='', contentless_unindexed=1, contentless_delete=1"),
    "update s set body = 'a fox', note = 1",
  ],
  "an index with its own content": [SEARCH(""), "update s set body = 'A fox'"],
  "another ranking": [SEARCH(""), "insert into s (s, rank) values ('rank', 'bm25(2)')"],
  "a stale index": [`${EXTERNAL} insert into s (s, rowid, body) values ('delete', 1, 'hen')`, ADD_TERM],
  "a renamed content table": [`${EXTERNAL} alter table e rename to f`, ADD_TERM],
  "a dropped content table": [`${EXTERNAL} drop table e`, ADD_TERM],
  "a column named like the rowid": ["create table e (_rowid_); insert into e values (1)", "update e set rowid = 5"],
  "a text with NUL": ["create table e (a); insert into e values (char(0, 1))", "update e set a = char(0, 2)"],
  "a string in the schema": ["create view v as select 'a'", "drop view v; create view v as select 'A'"],
};

function databaseOf(script: string): DatabaseSync {
  const { database } = openWriter(":memory:");
  database.exec(script);
  return database;
}

function digestOf(database: DatabaseSync): string {
  const mismatches = verifyIndexes(database);
  // Nodes compare the digests of both checks with each other.
  assertEquals(findMismatches(database), mismatches);
  return digestOfDatabase(database, { mismatches });
}

/** A copy in which one bit has flipped in the last occurrence of `text`. An index follows its table in the file. */
function withFlip(database: DatabaseSync, text: string): DatabaseSync {
  const image = Buffer.from(current(database).serialize());
  image[image.lastIndexOf(text) + text.length - 1] ^= 2;
  return openWriter(":memory:", image).database;
}

for (const [name, [script, edit]] of Object.entries(SCHEMAS)) {
  Deno.test(`the digest works, and shows an edit, with ${name}`, () => {
    const database = databaseOf(script);
    const digest = digestOf(database);
    assertEquals(verifyIndexes(database), []);
    assertEquals(digestOf(openWriter(":memory:", current(database).serialize()).database), digest);
    database.exec(edit);
    assertNotEquals(digestOf(database), digest);
  });
}

Deno.test("a flipped bit in a plain index is damage", () => {
  const database = withFlip(databaseOf(`${EVENTS} create index a on e (body)`), "mail5@a");
  assertThrows(() => verifyIndexes(database), StateCorruption, "missing from index a");
});

Deno.test("a flipped bit in any other index changes the digest", () => {
  const scripts = [
    `${EVENTS + RAISING} create index a on e (body)`,
    `${EVENTS + RAISING} create index a on e (lower(body) desc) where id < 2`,
    `${EVENTS} create index a on e (lower(body))`,
    `${EVENTS} create virtual table s using fts5(body, content='', tokenize="ascii tokenchars '@'");
    insert into s (rowid, body) select id, body from e`,
  ];
  for (const script of scripts) {
    const database = databaseOf(script);
    assertNotEquals(digestOf(withFlip(database, "mail5@a")), digestOf(database), script);
  }
});

Deno.test("an expression that gives another result than when it was indexed is no damage", () => {
  // Only the inserted value is known to be JSON, so SQLite's check reports a missing row.
  const script = "create table e (a); create index i on e (json_quote(a)); insert into e values (json('{}'))";
  assertEquals(verifyIndexes(databaseOf(script))[0], "e");
});

Deno.test("a malformed page is damage, even beside a virtual column that raises an error", () => {
  const image = current(databaseOf(`${EVENTS + RAISING} create index a on e (body)`)).serialize();
  const { database } = openWriter(":memory:", image.fill(0xee, -4090));
  assertThrows(() => verifyPages(database), StateCorruption);
  assertThrows(() => findMismatches(database), StateCorruption);
});

Deno.test("scheme 1 gives the digest of 0.17.0", () => {
  const script = `${
    EVENTS + SEARCH("")
  } create table f (a default 'A', b as (a || 1)); insert into f values (char(65, 0, 1))`;
  assertEquals(digestOfDatabase(databaseOf(script), { scheme: 1 }), "6b27e9e5bd77262f");
});

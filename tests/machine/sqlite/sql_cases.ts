// Checks of SQL and of migrations that must pass in every runtime, so they use only `node:assert`.
import assert from "node:assert/strict";
import * as t from "io-ts";
import { defineSqliteMachine, type Sql, SqlError, testSqliteMachine } from "../../../effects/machine/sqlite/mod.ts";
import { MemoryStore } from "../../../effects/machine/sqlite/memory_store.ts";
import { interruptibleOn } from "../../../effects/machine/sqlite/sql/interruptible.ts";
import { ALLOWED_FUNCTIONS } from "../../../effects/machine/sqlite/sql/rules.ts";
import { splitStatements } from "../../../effects/machine/sqlite/sql/tokens.ts";
import { valueCodec } from "../../../effects/machine/values/codecs.ts";
import { ACCOUNTS, scripted } from "./scripted.ts";

const REFUSED_STATEMENTS: readonly (readonly [string, RegExp])[] = [
  ["select random()", /random\(\) is not allowed.*into the command/],
  ['select "RandomBlob"/**/(4)', /randomblob\(\) is not allowed/],
  ["select last_insert_rowid()", /Use RETURNING/],
  ["select changes()", /result of sql.run/],
  ["select sqlite_version()", /not allowed/],
  ["select floor(1.5)", /floor\(\) is not allowed.*TypeScript/],
  ["select soundex('a')", /soundex\(\) is not allowed/],
  ["select datetime('now', 'LocalTime')", /time zone/],
  ["select * from pragma_page_count", /pragma_page_count is not allowed/],
  ["select count(*) from dbstat", /dbstat is not allowed/],
  ["select * from sqlite_schema", /rootpage/],
  ["select * from _raftfold", /reserved/],
  ["delete from _raftfold_records", /reserved/],
  ["pragma foreign_keys = off", /must not begin with PRAGMA/],
  ["commit", /To undo a command, throw/],
  ["savepoint a", /transaction already/],
  ["attach ':memory:' as other", /ATTACH/],
  ["vacuum", /VACUUM/],
  ["analyze", /ANALYZE/],
  ["select 1; delete from accounts", /one statement, got 2/],
  ["-- nothing", /one statement, got 0/],
  ["insert or rollback into accounts values (1, 1)", /Use ABORT/],
  ["delete from accounts limit 1", /WHERE id IN/],
  ["with a as (select 1) update accounts set cents = 1 order by id limit 1", /WHERE id IN/],
  ["create table b (a)", /Only a migration/],
  ["drop table accounts", /Only a migration/],
  ["select :name", /named parameter/],
  ["select ?", /must get 1 value, got 0/],
  ["select ?40000", /at most 32766/],
  ["selec 1", /must not begin with SELEC/],
  ["select nothing_here from accounts", /no such column/],
];

const REFUSED_MIGRATIONS: readonly (readonly [string, RegExp])[] = [
  ["create table b (a default (random()))", /random\(\) is not allowed/],
  ["create table b (a check (floor(a) = a))", /floor\(\) is not allowed/],
  ["alter table accounts add column a int check (a < random())", /random\(\) is not allowed/],
  ["alter table accounts add column a real as (sqrt(cents))", /sqrt/],
  ["create table b (a default (datetime('now', 'localtime')))", /time zone/],
  ["create view b as select random()", /in the view b: random\(\)/],
  ["create trigger b after update of cents on accounts begin select random(); end", /in the trigger b: random\(\)/],
  ["create trigger b before delete on accounts begin select raise(rollback, 'no'); end", /Use ABORT/],
  ["create table b (a unique on conflict rollback)", /Use ABORT/],
  ["create table b (a references accounts deferrable initially deferred)", /insert the parent first/],
  ["create temp table b (a)", /temporary/],
  ["create table temp.b (a)", /temporary/],
  ["create temp trigger b after insert on accounts begin select 1; end", /temporary/],
  ["create virtual table b using rtree(id, a, z)", /module rtree/],
  ["drop table _raftfold", /reserved/],
  ["alter table _raftfold add column a", /reserved/],
  ["create index b on accounts (date(cents))", /non-deterministic/],
  ["begin; create table b (a); commit", /transaction already/],
  [
    "create table b (a references accounts); insert into b values (9)",
    /a row of b refers to a missing row of accounts/,
  ],
  [
    "delete from accounts; create table b (a); insert into nowhere values (1)",
    /in "insert into nowhere values \(1\)": no such table/,
  ],
];

/** As drizzle-kit 0.31 writes the rebuild of a parent table. */
const DRIZZLE_REBUILD = `PRAGMA foreign_keys=OFF;--> statement-breakpoint
CREATE TABLE \`__new_accounts\` (\r
	\`id\` integer PRIMARY KEY AUTOINCREMENT NOT NULL,
	\`cents\` integer DEFAULT 0 NOT NULL,
	\`at\` integer DEFAULT (unixepoch()) NOT NULL,
	CONSTRAINT "positive" CHECK("__new_accounts"."cents" >= 0)
);
--> statement-breakpoint
INSERT INTO \`__new_accounts\`("id", "cents") SELECT "id", "cents" FROM \`accounts\`;--> statement-breakpoint
DROP TABLE \`accounts\`;--> statement-breakpoint
ALTER TABLE \`__new_accounts\` RENAME TO \`accounts\`;--> statement-breakpoint
PRAGMA foreign_keys=ON;--> statement-breakpoint
CREATE UNIQUE INDEX \`accounts_at\` ON \`accounts\` (\`at\`,\`id\`);`;

/** Applies `work` as a command, on a new database. */
function applyOnce<A>(work: (sql: Sql) => A): A {
  const commandCodec = valueCodec(t.null);
  return testSqliteMachine(defineSqliteMachine({ version: 1, migration: ACCOUNTS, commandCodec, apply: work })).apply(
    null,
  );
}

export const SQL_CASES: Readonly<Record<string, () => void>> = {
  "a throw undoes its own command, and nothing else"() {
    const database = testSqliteMachine(scripted());
    database.apply([["insert into accounts values (1, 5)"]]);
    assert.throws(() => database.apply([["insert into accounts values (2, 5)"], ["throw", "Own"]]), { code: "Own" });
    const overdraft = [["insert into accounts values (3, 5)"], ["update accounts set cents = -1"]] as const;
    assert.throws(() => database.apply(overdraft), { name: "SqlError", code: "SQLITE_CONSTRAINT_CHECK" });
    assert.deepEqual(database.sql.all("select * from accounts"), [{ id: 1, cents: 5 }]);
  },

  "apply may catch the error of a statement, and keeps its other writes"() {
    const result = applyOnce((sql) => {
      sql.run("insert into accounts values (1, 5)");
      assert.throws(() => sql.run("insert into accounts values (2, 5), (1, 5)"), SqlError);
      return [sql.run("update accounts set cents = 6 returning id"), sql.run("select 1"), sql.get("select 1 where 0")];
    });
    assert.deepEqual(result, [1, 0, undefined]);
  },

  "each kind of failed statement has one code"() {
    const schema = `create table a (id integer primary key, u unique, n not null default 1);
      create table b (a references a);
      create trigger c before delete on a begin select raise(abort, 'kept'); end;
      insert into a values (1, 1, 1)`;
    const { sql } = testSqliteMachine(scripted([ACCOUNTS, schema]));
    const codes = {
      "insert into a (id) values (1)": "SQLITE_CONSTRAINT_PRIMARYKEY",
      "insert into a (u) values (1)": "SQLITE_CONSTRAINT_UNIQUE",
      "insert into a (n) values (null)": "SQLITE_CONSTRAINT_NOTNULL",
      "insert into b values (7) returning a": "SQLITE_CONSTRAINT_FOREIGNKEY",
      "delete from a": "SQLITE_CONSTRAINT_TRIGGER",
      "insert into accounts values (1, 'x')": "SQLITE_CONSTRAINT_DATATYPE",
      "insert into a (id) values ('x')": "SQLITE_MISMATCH",
      "select json('{')": "SQLITE_ERROR",
      "select zeroblob(2e9)": "SQLITE_TOOBIG",
    };
    for (const [text, code] of Object.entries(codes)) {
      for (const call of [sql.run, sql.get, sql.all]) assert.throws(() => call(text), { code }, text);
    }
  },

  "a local failure stays, even if apply catches it"() {
    const database = testSqliteMachine(scripted("create table a (id integer primary key autoincrement)"));
    database.apply([["insert into a values (?)", 2n ** 63n - 1n]]);
    assert.throws(() => database.apply([["insert into a default values"]]), { name: "StoreFailure" });
    assert.throws(() => database.queries.rows("select 1"), { name: "StoreFailure" });
  },

  "an async apply is undone, and sql ends with its function"() {
    assert.throws(() => applyOnce(async (sql) => sql.run(await Promise.resolve("select 1"))), /must not be async/);
    assert.throws(() => applyOnce((sql) => sql).run("select 1"), /after the function/);
    assert.throws(() => testSqliteMachine(scripted()).queries.rows("delete from accounts"), /A query must not write/);
  },

  "values keep their type and size"() {
    const { sql } = testSqliteMachine(scripted());
    const values = [
      [3, "integer", 3],
      [-0, "integer", 0],
      [0.5, "real", 0.5],
      [1e300, "real", 1e300],
      [true, "integer", 1],
      [5n, "integer", 5],
      [2n ** 53n + 1n, "integer", 2n ** 53n + 1n],
      [-(2n ** 63n), "integer", -(2n ** 63n)],
      ["", "text", ""],
      ["é😀\ud800", "text", "é😀\ufffd"],
      [new Uint8Array(), "blob", new Uint8Array()],
      [Uint8Array.of(9, 0, 1).subarray(1), "blob", Uint8Array.of(0, 1)],
      [null, "null", null],
    ] as const;
    for (const [given, type, read] of values) {
      assert.deepEqual(sql.arrays("select typeof(?1), ?1", given), [[type, read]]);
    }
    for (const invalid of [undefined, NaN, new Date(0), "a\0b", 2n ** 63n, {}, [1], Symbol("a")]) {
      assert.throws(() => sql.get("select ?", invalid as never), { code: "SQL_REFUSED" });
    }
    assert.deepEqual(sql.get("select 'a' || char(0) || 'b' as text"), { text: "a" });
  },

  "SQL that could differ between nodes is refused with its remedy"() {
    const { sql } = testSqliteMachine(scripted());
    for (const [text, message] of REFUSED_STATEMENTS) {
      assert.throws(() => sql.run(text), { code: "SQL_REFUSED", message }, text);
    }
    assert.throws(() => sql.all("select date('now', ?)", "localtime"), /time zone/);
  },

  "names and strings that look forbidden are allowed"() {
    const { sql } = testSqliteMachine(
      scripted("create table random (random, changes, temp, rollback, floor, _raftfold)"),
    );
    sql.run("insert into random (random, changes, temp) values ('random()', '; commit', 'localtime') -- random()");
    sql.run(
      "insert into random (floor) select 1 from random where true order by 1 limit 1 on conflict do update set floor = 2;",
    );
    sql.run("delete from random where rowid in (select rowid from random order by rowid desc limit 1)");
    const text = "select random, changes, date(0) from random where temp = 'localtime' or rollback or _raftfold";
    assert.deepEqual(sql.arrays(text), [["random()", "; commit", "-4713-11-24"]]);
    assert.deepEqual(sql.arrays("select sum(value), '{\"a\":2}' ->> 'a' from json_each(?)", "[1,2]"), [[3, 2]]);
  },

  "this runtime has every allowed function"() {
    const rows = new MemoryStore().connection.database.prepare("select name from pragma_function_list").all();
    assert.deepEqual([...ALLOWED_FUNCTIONS].filter((name) => !rows.some((row) => row.name === name)), []);
  },

  "now is the log time, also in defaults and triggers"() {
    const database = testSqliteMachine(scripted(`create table a (at default current_timestamp, seen);
      create trigger b after insert on a begin update a set seen = case when 1 then unixepoch('subsec') end; end;`));
    database.time = Date.UTC(2031, 1, 3, 4, 5, 6, 500);
    database.apply([["insert into a default values"]]);
    assert.deepEqual(database.queries.rows("select * from a"), [["2031-02-03 04:05:06", database.time / 1000]]);
    const text =
      "select date(), time('NOW', '+1 hour'), strftime('%Y'), typeof(unixepoch()), typeof(julianday(5)), current_date";
    assert.deepEqual(database.queries.rows(text), [[
      "2031-02-03",
      "05:05:06",
      "2031",
      "integer",
      "real",
      "2031-02-03",
    ]]);
  },

  "full-text search works"() {
    const database = testSqliteMachine(
      scripted("create virtual table notes using fts5(text)", "create table other (a)"),
    );
    database.apply([["insert into notes values ('a red fox'), ('a hen')"]]);
    const text = "select highlight(notes, 0, '[', ']') from notes where notes match 'fox' order by rank";
    assert.deepEqual(database.queries.rows(text), [["a red [fox]"]]);
  },

  "a migration that fails changes nothing"() {
    const database = testSqliteMachine(scripted());
    database.apply([["insert into accounts values (1, 5)"]]);
    for (const [migration, message] of REFUSED_MIGRATIONS) {
      assert.throws(() => database.upgrade(scripted(ACCOUNTS, migration)), { name: "SqlError", message }, migration);
      assert.deepEqual(database.sql.all("select * from accounts"), [{ id: 1, cents: 5 }]);
      assert.deepEqual(database.sql.arrays("select name from sqlite_schema where name = 'b'"), []);
    }
  },

  "drizzle-kit's rebuild of a table keeps the rows of its children"() {
    const schema = [ACCOUNTS, "create table entries (account references accounts on delete cascade)"];
    const database = testSqliteMachine(scripted(schema));
    database.apply([["insert into accounts values (1, 5)"], ["insert into entries values (1)"]]);
    const { sql } = database.upgrade(scripted(schema, `\ufeff${DRIZZLE_REBUILD}`));
    assert.deepEqual(sql.arrays("select * from accounts, entries"), [[1, 5, database.time / 1000, 1]]);
    assert.throws(() => sql.run("insert into entries values (2)"), { code: "SQLITE_CONSTRAINT_FOREIGNKEY" });
  },

  "a script is split at the semicolons that end statements"() {
    const trigger = "create trigger a after insert on b begin select case when 1 then ';' end; select 2; END";
    assert.deepEqual(splitStatements(`;select ';' /* ; */; ${trigger}; -- ;\nselect [;]`), [
      "select ';'",
      trigger,
      "select [;]",
    ]);
  },

  "a report gives the same rows as its query, and stops on request"() {
    const store = new MemoryStore();
    const scripts = ["create table a (x, window); insert into a values (1, 1), (2, null), (2, 3)"];
    store.migrateNow({ steps: [{ version: 1, scripts }], time: 0, isTrial: false });
    const { connection } = store;
    let isAborted = false;
    const rewrite = interruptibleOn(connection.database, () => isAborted);
    const queries = [
      "select 1;",
      "values (1), (2)",
      "select (select max(x) from a where x = 1 or x = 2), window from a -- comment",
      "select x, count(*) filter (where window) from a where x = 2 or x = 1 group by x having x order by x desc limit 5",
      "select sum(x) over w from a where x in (select x from a) window w as (order by x)",
      "select * from a left join a as b on b.x > a.x where b.x is null union all select *, 0, 0 from a except select 1, 1, 0, 0",
      "select x from a where exists (select 1 from (select x from a where x is distinct from 1))",
    ];
    for (const text of queries) {
      assert.deepEqual(
        connection.report(text, [], 0, rewrite),
        connection.within("read", 0, (sql) => sql.all(text)),
        text,
      );
    }
    isAborted = true;
    const endless = "with recursive n(i) as (select 1 union all select i + 1 from n) select count(*) from n";
    assert.throws(() => connection.report(endless, [], 0, rewrite), SqlError);
  },
};

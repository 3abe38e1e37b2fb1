// Checks of SQL and of migrations that must pass in every runtime, so they use only `node:assert`.
import assert from "node:assert/strict";
import * as t from "io-ts";
import { defineSqliteMachine, type Sql, SqlError, testSqliteMachine } from "../../../effects/machine/sqlite/mod.ts";
import { MemoryStore } from "../../../effects/machine/sqlite/memory_store.ts";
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
  ["select count(*) from accounts natural join pragma_compile_options", /pragma_compile_options is not allowed/],
  ["select count(*) from (select 1 as syncs) join (main.'_raftfold') using (syncs)", /reserved/],
  ["select name from (select 2 as rootpage), sqlite_schema using (rootpage)", /Join with ON/],
  ["select '\ud800'", /half of a surrogate pair/],
  ["selec 1", /must not begin with SELEC/],
  ["select nothing_here from accounts", /no such column/],
];

const REFUSED_MIGRATIONS: readonly (readonly [string, RegExp])[] = [
  ["create table b (a default (random()))", /random\(\) is not allowed.*let each INSERT give the value/],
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
  ["create index b on accounts (date(cents))", /non-deterministic.*ordinary column/],
  ["update accounts set cents = abs(random())", /by commands after the switch/],
  ["create table b (a); savepoint a", /remove the statement/],
  ["create table b (a); vacuum", /remove the statement/],
  ["begin; create table b (a);", /BEGIN without COMMIT/],
  ["pragma writable_schema = on", /CREATE VIRTUAL TABLE/],
  ["c\0r\0e\0a\0t\0e\0", /UTF-16/],
  ["create table b (a default 'M\ufffdnchen')", /not in UTF-8/],
  ["-- +goose ENVSUB ON\ncreate table b (a default '${A}')", /ENVSUB/],
  ["create table b (a, c as (format('%J', a)))", /%J/],
  ["create trigger b after insert on accounts begin select format(new.id, 1); end", /string literal/],
  ["create table b (a); insert into b values (date('2024-01-01', 'end of month'))", /date modifier/],
  ["create table b (a); insert into b (rowid) values (0x7fffffffffffffff)", /must not reach the id/],
  [
    "create table b (a references accounts); insert into b values (9)",
    /a row of b refers to a missing row of accounts/,
  ],
  [
    "delete from accounts; create table b (a); insert into nowhere values (1)",
    /in "insert into nowhere values \(1\)": no such table/,
  ],
];

const SEARCH = `create virtual table notes using fts5(text); insert into notes values ('a red fox');
  create table players (notes, rank);
  create trigger renamed after update on players begin insert into notes (notes, rank) values ('pgsz', 4050); end;
  create view quoted as select format('%J', text) as text from notes`;

/** Queries may use these, and commands must not. */
const UNPORTABLE: readonly string[] = [
  "select date('2024-02-10', 'end of month')",
  "select date('2024-02-10', 'weekday ' || -1)",
  "select datetime('2024-01-01 24:00:00')",
  "select timediff('2024-01-01', '24:00')",
  "select strftime('%y', '2024-01-01')",
  "select format('%5J', 'a')",
  "select printf('%' || 'j', 'a')",
  "select * from quoted",
  "select snippet(notes, 0, '', '', '', 65) from notes('fox')",
  "select rank from notes where notes match 'fox' and rank match 'snippet(0, 1, 2, 3, -3)'",
  "select rank from notes('fox', 'snippet(0, 1, 2, 3, -3)')",
  "select rowid, notes from notes where notes match '*reads'",
  "select abs(n.notes) from notes as n where n.notes match '*id'",
  "select count(*) from notes_data",
  "select 1 from (select 1 as segid) natural join notes_idx",
];

const PORTABLE: readonly string[] = [
  "select date('2024-02-10', 'Start of Month', '+1 month', '-1.5 days', 'weekday 0', '+01:30', null), date('x')",
  "select strftime('%Y-%m-%d %H:%M:%f %%', 0), format('it''s %.*f%% %,d', 2, 1.5, 1000), printf('%-5s', 'J')",
  "select snippet(notes, 0, '', '', '', 64), highlight(notes, 0, '', ''), bm25(notes) from notes('fox') order by rank",
  "select notes.text from accounts, notes where notes = 'fox' and rank match 'bm25(2.0)'",
  "select n.rowid from notes n join accounts on id = n.rowid where n.notes match 'fox'",
  "insert into notes (notes, rank) values ('rank', 'bm25(2.0)')",
  "insert into notes (notes) values ('optimize')",
  "select p.notes, n.rank from players p join notes n on n.rowid = p.rowid where n.notes match 'fox' and p.rank = 1",
  "update players set notes = 'a', rank = 'first' where rowid in (select rowid from notes where notes match 'fox')",
];

const LAST_ROWID = 2n ** 63n - 1n;

const TAGS = "create table tags (name text);\ninsert into tags values ('two\nlines');";

/** Each leaves the table `tags` with one row. */
const TOOL_FILES: Readonly<Record<string, string>> = {
  goose:
    `-- +goose Up\n-- +goose StatementBegin\n${TAGS}\n-- +goose StatementEnd\n\n-- +goose Down\ndrop table tags;\n`,
  "two files of dbmate": `-- migrate:up\nselect 1\n-- migrate:down\nnonsense\n-- migrate:up transaction:false\n${TAGS}
    -- migrate:down\ndrop table tags`,
  "plain halves": `-- Up\n${TAGS}\n-- Down\ndrop table tags;`,
  "a comment that only looks like a half": `-- down\n${TAGS}`,
  Prisma:
    `-- RedefineTables\nPRAGMA foreign_keys=OFF;\n${TAGS}\nPRAGMA foreign_key_check("tags");\nPRAGMA foreign_keys=ON;`,
  "drizzle-kit": `COMMIT TRANSACTION;\n${TAGS.replace(";", "\n--> statement-breakpoint")}\nBEGIN TRANSACTION;`,
  ".dump": `PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n${TAGS}\nDELETE FROM sqlite_sequence;\nANALYZE sqlite_schema;
    INSERT INTO sqlite_stat1 VALUES('tags',NULL,'1');\nCOMMIT;`,
  ".schema": `${TAGS}\nCREATE TABLE sqlite_sequence(name,seq);\nCREATE VIRTUAL TABLE f USING fts5(a)\n/* f(a) */;
    CREATE TABLE IF NOT EXISTS 'f_data'(id INTEGER PRIMARY KEY, block BLOB);`,
};

const CUSTOMERS = `create table customers (code text primary key, name text);
  create table orders (code text references customers on update cascade on delete cascade);
  insert into customers values ('a', 'Ann'), ('b', 'Bob'); insert into orders values ('a')`;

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
    const { connection } = new MemoryStore();
    connection.database.exec("create table a (data); pragma max_page_count = 1");
    const fill = (sql: Sql) => assert.throws(() => sql.run("insert into a values (zeroblob(1e6))"));
    assert.throws(() => connection.within("write", 0, fill), { name: "StoreFailure" });
    assert.throws(() => connection.within("read", 0, (sql) => sql.get("select 1")), { name: "StoreFailure" });
  },

  "an error that every node gets fails only its statement"() {
    const { queries, sql } = testSqliteMachine(scripted(`create table notes (text); insert into notes values ('fox');
      create virtual table search using fts5(text, content=notes); insert into search (rowid, text) values (2, 'hen');
      create trigger a before delete on notes begin select raise(abort, 'unsupported file format'); end`));
    const forget = "insert into search (search, rowid, text) values ('delete', 1, 'a long forgotten fox')";
    assert.throws(() => sql.run(forget), { code: "SQLITE_CORRUPT_VTAB" });
    assert.throws(() => queries.rows("select text from search('hen')"), { code: "SQLITE_CORRUPT_VTAB" });
    assert.throws(() => sql.run("delete from notes"), { code: "SQLITE_CONSTRAINT_TRIGGER" });
    assert.throws(() => sql.get("select cast(zeroblob(6e8) as text)"), { code: "SQLITE_TOOBIG" });
    assert.deepEqual(queries.rows("select text from notes"), [["fox"]]);
  },

  "no statement stores the largest rowid, or makes SQLite choose one after it"() {
    const { apply, sql } = testSqliteMachine(scripted(`create table a (id integer primary key autoincrement);
      create table "B b" (rowid, u unique); create virtual table c using fts5(text);
      create table d (id integer primary key) without rowid`));
    const refused = { code: "SQL_REFUSED", message: /must not reach the id/ };
    assert.throws(() => sql.run("insert into a values (1), (?), (null)", `${LAST_ROWID}`), refused);
    assert.throws(
      () => sql.run('replace into "b b" (oid, u) values (?, 1), (null, 2), (null, 1)', LAST_ROWID),
      refused,
    );
    assert.throws(() => apply([["insert into c (rowid) values (?)", LAST_ROWID]]), refused);
    sql.run("insert into a values (?)", LAST_ROWID - 1n);
    assert.throws(() => sql.run("update a set _rowid_ = id + 1"), refused);
    assert.throws(() => sql.run("update sqlite_sequence set seq = seq + 1"), refused);
    sql.run("delete from a");
    assert.throws(() => sql.run("insert into a default values"), refused);
    sql.run("insert into d values (?)", LAST_ROWID);
    assert.deepEqual(sql.arrays('select id from a union all select u from "b b" union all select rowid from c'), []);
  },

  "a refused statement leaves no row, even if apply catches its error"() {
    const attempt = (text: string, value: string | bigint) => {
      const apply = (sql: Sql) => assert.throws(() => sql.run(text, value), SqlError);
      const migration = "create table a (day); create virtual table b using fts5(text)";
      return testSqliteMachine(defineSqliteMachine({ version: 1, migration, commandCodec: valueCodec(t.null), apply }));
    };
    const dates = attempt("insert into a values (1), (date('now', ?))", "localtime");
    dates.apply(null);
    assert.deepEqual(dates.sql.all("select * from a"), []);
    const texts = attempt("insert into b (rowid) values (?)", LAST_ROWID);
    assert.throws(() => texts.apply(null), /must not reach the id/);
    assert.deepEqual(texts.sql.all("select * from b"), []);
  },

  "what versions of SQLite compute differently is allowed only in a query"() {
    const { queries, sql } = testSqliteMachine(scripted([ACCOUNTS, SEARCH]));
    for (const text of UNPORTABLE) {
      assert.throws(() => sql.all(text), { code: "SQL_REFUSED" }, text);
      assert.doesNotThrow(() => queries.rows(text), text);
    }
    for (const text of PORTABLE) assert.doesNotThrow(() => sql.arrays(text), text);
    assert.throws(() => sql.run("insert into notes (rowid) values (1)"), { code: "SQLITE_CONSTRAINT_PRIMARYKEY" });
  },

  "text is read exactly, or is not stored"() {
    const { sql } = testSqliteMachine(scripted(`create table a (id integer primary key, text);
      create table b (json, text as (json ->> '$')); create virtual table c using fts5(text); create table d (text);
      create table e (json); create trigger f after insert on e begin insert into d values (json_extract(new.json, '$')); end`));
    const odd = ["a\0b", "\0", "é\ud800😀", "\udc00"];
    const texts = [...odd, "\ufffd", "한글 \ufffd", "\u0001"];
    assert.deepEqual(
      sql.arrays("select value from json_each(?) order by key -- all", JSON.stringify(texts)).flat(),
      texts,
    );
    for (const text of texts) {
      const json = JSON.stringify(text);
      const returned = sql.arrays("insert into b values (?1) returning ?1 ->> '$' as t, *;", json);
      assert.deepEqual(returned, [[text, json, text]]);
      sql.run("insert into c values (? ->> '$')", json);
      sql.run("insert into e values (?)", json);
      const stores = [
        () => assert.deepEqual(sql.all("insert into a (text) select value from json_each(?)", `[${json}]`), []),
        () => assert.equal(sql.run("insert into a (text) select text from b where json = ?", json), 1),
        () => assert.deepEqual(sql.arrays("replace into a values (1, ? ->> '$') returning *", json), [[1, text]]),
      ];
      for (const store of stores) odd.includes(text) ? assert.throws(store, /column text must not get/) : store();
    }
    for (const table of ["b", "c", "d"]) {
      assert.deepEqual(sql.arrays(`select text from ${table} order by rowid`).flat(), texts);
    }
    assert.deepEqual(sql.arrays("select text from a where 0 union all select 'a' || x'00'"), [["a\0"]]);
    assert.throws(() => sql.run("update a set text = char(0)"), { code: "SQL_REFUSED" });
  },

  "a row keeps every column"() {
    const { sql } = testSqliteMachine(scripted("create table a (id, text); insert into a values (1, 2)"));
    assert.throws(() => sql.get("select * from a, a as b"), { code: "SQL_REFUSED", message: /two columns named id/ });
    assert.equal(sql.arrays("select * from a, a as b")[0].length, 4);
    const row = sql.get("select 1 as a, null as __proto__, 2 as b");
    assert.deepEqual(Object.entries(row!), [["a", 1], ["__proto__", null], ["b", 2]]);
  },

  "a report may use what only its node computes"() {
    const { connection } = new MemoryStore();
    const text =
      "select floor(-1.5), floor(7), sqrt(-1), log(100), log(2, 4), median(value), typeof(random()) from json_each(?)";
    const [row] = connection.report(text, ["[4, 1, null, 2, 9]"], 0);
    assert.deepEqual(Object.values(row), [-2, 7, null, 2, 2, 3, "integer"]);
    assert.equal(
      connection.report("explain query plan select name from sqlite_schema as s", [], 0)[0].detail,
      "SCAN s",
    );
    assert.throws(() => connection.report("select fts3_tokenizer('simple')", [], 0), SqlError);
    assert.throws(() => connection.within("write", 0, (sql) => sql.get("select floor(1.5)")), { code: "SQL_REFUSED" });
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
      ["é😀", "text", "é😀"],
      [new Uint8Array(), "blob", new Uint8Array()],
      [Uint8Array.of(9, 0, 1).subarray(1), "blob", Uint8Array.of(0, 1)],
      [null, "null", null],
    ] as const;
    for (const [given, type, read] of values) {
      assert.deepEqual(sql.arrays("select typeof(?1), ?1", given), [[type, read]]);
    }
    for (const invalid of [undefined, NaN, new Date(0), "a\0b", "\ud800", 2n ** 63n, {}, [1], Symbol("a")]) {
      assert.throws(() => sql.get("select ?", invalid as never), { code: "SQL_REFUSED" });
    }
  },

  "SQL that could differ between nodes is refused with its remedy"() {
    const { sql } = testSqliteMachine(scripted());
    for (const [text, message] of REFUSED_STATEMENTS) {
      assert.throws(() => sql.run(text), { code: "SQL_REFUSED", message }, text);
    }
    assert.throws(() => sql.all("select date('now', ?)", "localtime"), /time zone/);
    assert.throws(() => sql.all("select date('now', ? ->> 0)", '["utc\\u0000"]'), /time zone/);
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
    assert.deepEqual(database.sql.arrays("select date(? ->> 0)", '["now\\u0000"]'), [["2031-02-03"]]);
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

  "the files of migration tools run, however an editor has saved them"() {
    for (const [tool, file] of Object.entries(TOOL_FILES)) {
      for (const saved of [file, `\ufeff${file.replaceAll("\n", "\r\n")}`, file.replaceAll("\n", "\r")]) {
        assert.deepEqual(testSqliteMachine(scripted(saved)).queries.rows("select * from tags"), [["two\nlines"]], tool);
      }
    }
    const { queries } = testSqliteMachine(scripted(["-- nothing", "create table a as select '\r\n' as text\n"]));
    assert.deepEqual(queries.rows("select * from a"), [["\r\n"]]);
  },

  "a migration gives no row the children of another"() {
    const upgrade = (migration: string) =>
      testSqliteMachine(scripted(CUSTOMERS)).upgrade(scripted(CUSTOMERS, migration));
    const rename = (name: string, code: string) => `update customers set code = '${code}' where name = '${name}';`;
    const refused = [
      rename("Ann", "x") + rename("Bob", "a"),
      "delete from customers where code = 'a'; alter table orders add cents; insert into customers values ('a', 'Eve')",
    ];
    for (const migration of refused) assert.throws(() => upgrade(migration), /still have from another row/, migration);
    assert.throws(() => upgrade(rename("Ann", "x")), /refers to a missing row/);
    const allowed = [
      `${rename("Ann", "x")} update orders set code = 'x'; ${rename("Bob", "a")}`,
      "update customers set code = lower(code); replace into customers values ('a', 'Ann'); alter table customers add c",
    ];
    for (const migration of allowed) {
      assert.deepEqual(upgrade(migration).queries.rows("select name from orders join customers using (code)"), [[
        "Ann",
      ]]);
    }
  },

  "a script is split at the semicolons that end statements"() {
    const trigger = "create trigger a after insert on b begin select case when 1 then ';' end; select 2; END";
    assert.deepEqual(splitStatements(`;select ';' /* ; */; ${trigger}; -- ;\nselect [;]`), [
      "select ';'",
      trigger,
      "select [;]",
    ]);
  },
};

// `checkMachine` on a machine in SQLite, and the checks of a definition.
import { assertEquals, assertThrows } from "@std/assert";
import * as t from "io-ts";
import { checkMachine } from "../../../effects/logs/public.ts";
import {
  defineSqliteMachine,
  type Sql,
  sqliteMachineOf,
  testSqliteMachine,
} from "../../../effects/machine/sqlite/mod.ts";
import { valueCodec } from "../../../effects/machine/values/codecs.ts";
import { ACCOUNTS, scripted, type Statement } from "./scripted.ts";

const FILL: readonly Statement[] = [["insert into accounts values (1, 10), (2, 20), (3, 30)"]];
const WITH_COPIES = [ACCOUNTS, "create table copies (id integer primary key, cents)"];

Deno.test("a deterministic machine passes, with its replies and its failed commands", () => {
  const commands = [FILL, FILL, [["select id from accounts order by id desc limit 1"]]] as const;
  const { failures, ...rest } = checkMachine(scripted(), { commands });
  assertEquals(rest, { commands: 3, replies: [[], [[3]]] });
  assertEquals(failures.map(({ code, position }) => [position, code]), [[1, "SQLITE_CONSTRAINT_PRIMARYKEY"]]);
});

Deno.test("each dependence on the order of rows is found at its command", () => {
  const cases = {
    "select id from accounts": "The reply is",
    "select group_concat(id) from accounts": "The reply is",
    "delete from accounts where id = (select id from accounts limit 1)": "The table accounts",
    "insert into copies (cents) select cents from accounts": "The table copies",
  };
  for (const [text, difference] of Object.entries(cases)) {
    const commands = [FILL, [["select 1"]], [[text]], [["select 1"]]] as const;
    const { message } = assertThrows(() => checkMachine(scripted(WITH_COPIES), { commands }), Error, difference);
    assertEquals([message.includes("commands[2]"), message.includes("ORDER BY")], [true, true], message);
  }
});

Deno.test("a migration is checked too, but may copy a table in any order", () => {
  const schema = [...WITH_COPIES, FILL[0][0]];
  const unordered = scripted(schema, "insert into copies (cents) select cents from accounts");
  assertThrows(() => checkMachine(unordered, { commands: [[]] }), Error, "the migration to version 2");
  const rebuilt = scripted(
    schema,
    "create table other (id text primary key); insert into other select id from accounts",
  );
  assertEquals(checkMachine(rebuilt, { commands: [[]] }).commands, 1);
});

Deno.test("a clock, a random number, refused SQL and a reply that cannot be stored are found", () => {
  const cases: readonly (readonly [string, (sql: Sql) => unknown])[] = [
    ["Date.now()", (sql) => sql.run("insert into accounts values (1, ?)", Date.now())],
    ["crypto.randomUUID()", () => crypto.randomUUID()],
    ["random() is not allowed", (sql) => sql.get("select random()")],
    ["plain data", () => () => 1],
  ];
  for (const [expected, apply] of cases) {
    const machine = defineSqliteMachine({ version: 1, migration: ACCOUNTS, commandCodec: valueCodec(t.null), apply });
    assertThrows(() => checkMachine(machine, { commands: [null] }), Error, expected);
  }
});

Deno.test("mistakes in a definition or a test are named", () => {
  const rules = { version: 1, commandCodec: valueCodec(t.number), apply: () => null };
  assertThrows(
    () => defineSqliteMachine({ ...rules, previous: scripted() }),
    TypeError,
    "higher than that of previous",
  );
  assertThrows(() => defineSqliteMachine({ ...rules, previous: { apply() {}, queries: {} } }), TypeError, "previous");
  assertThrows(() => defineSqliteMachine({ ...rules, migration: (() => {}) as never }), TypeError, "a string of SQL");
  assertThrows(() => sqliteMachineOf(scripted("create tabel a"), ":memory:"), Error, "version 1 fails");
  assertThrows(() => sqliteMachineOf(scripted(), undefined as never), TypeError, "directory");
  assertThrows(() => testSqliteMachine(defineSqliteMachine(rules)).apply("1" as never), TypeError, "would refuse");
  assertThrows(() => checkMachine(scripted(), {}), TypeError, "at least one");
});

Deno.test("queries keep their types, and include the answers of the earlier version", () => {
  const rules = { commandCodec: valueCodec(t.null), apply: () => null };
  const first = defineSqliteMachine({ ...rules, version: 1, queries: { name: (_sql, id: number) => id } });
  const queries = { name: (_sql: Sql, id: number) => `${id}`, count: () => 7 };
  const database = testSqliteMachine(defineSqliteMachine({ ...rules, version: 2, previous: first, queries }));
  const answers: [string | number, number] = [database.queries.name(1), database.queries.count()];
  assertEquals(answers, ["1", 7]);
  // @ts-expect-error: the earlier version answers with a number
  const _name: string = database.queries.name(1);
  // @ts-expect-error: the argument is a number
  database.queries.name("1");
});

Deno.test("checkMachine finds a release whose copy of the version in force cannot run", () => {
  const commandCodec = valueCodec(t.string);
  const release = (insert: string) => {
    const apply = (sql: Sql, name: string) => sql.run(insert, name);
    const previous = defineSqliteMachine({ version: 1, migration: "create table orders (name)", commandCodec, apply });
    return defineSqliteMachine({
      version: 2,
      previous,
      migration: "alter table orders add phone",
      commandCodec,
      apply,
    });
  };
  assertEquals(checkMachine(release("insert into orders (name) values (?)"), { commands: ["Ann"] }).replies, [1]);
  const edited = release("insert into orders (name, phone) values (?, null)");
  assertThrows(
    () => checkMachine(edited, { commands: ["Ann"] }),
    Error,
    "in version 1, which applies it until the switch",
  );
});

// What a machine in SQLite does on a node: the editions of its rules, the time of a read, and edited migrations.
import { assertEquals, assertGreater, assertLess, assertMatch, assertThrows } from "@std/assert";
import { MemoryStore } from "../../../effects/machine/sqlite/memory_store.ts";
import { defineSqliteMachine, type Sql, SqlError, sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import * as raft from "../../../effects/mod.ts";
import { FEATURE_VERSIONS } from "../../../effects/runtime/node/state/cluster_versions.ts";
import { startNodeHandle } from "../../../effects/runtime/start_node.ts";
import { left, right } from "../../support/either.ts";
import { commandCodec, scripted, type Statement } from "./scripted.ts";

const BEFORE_EDITIONS = FEATURE_VERSIONS.sqlRules - 1;
const LAST_ROWID = 2n ** 63n - 1n;

/** Nodes on simulated time, whose disks outlast them. Each start replays the log. */
class Nodes implements AsyncDisposable {
  readonly clock = new raft.SimulatedClock();
  readonly warnings: string[] = [];
  readonly #network = raft.memoryNetwork(this.clock, raft.seededRandom(1));
  readonly #disks = new Map<number, raft.Disk>();
  readonly #running = new Map<number, { close(): Promise<void> }>();

  constructor(readonly ids: readonly number[] = [1]) {}

  async start(definition: ReturnType<typeof scripted>, { id = 1, maxVersion = undefined as number | undefined } = {}) {
    const { clock } = this;
    await clock.waitFor(this.#running.get(id)?.close() ?? Promise.resolve());
    if (!this.#disks.has(id)) this.#disks.set(id, raft.memoryDisk());
    const machine = sqliteMachineOf(definition, ":memory:");
    const node = await clock.waitFor(startNodeHandle({
      ...{ id, clock, random: raft.seededRandom(id), stateMachine: machine },
      cluster: Object.fromEntries(this.ids.map((member) => [member, `n${member}`])),
      storage: raft.fileStorage("raft", { disk: this.#disks.get(id) }),
      transport: this.#network.transport(`n${id}`),
      logger: { log: (level, message) => void (level !== "info" && level !== "debug" && this.warnings.push(message)) },
    }, { maxVersion }));
    this.#running.set(id, node);
    const send = async (...statement: Statement) => {
      const result = await clock.waitFor(node.propose([statement]));
      return result._tag === "Right" ? result.right : Object(result.left).code ?? result.left.type;
    };
    const read = (text: string, options = {}) => clock.waitFor(node.read({ name: "rows", argument: text }, options));
    return { machine, node, read, send };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.clock.waitFor(Promise.all([...this.#running.values()].map((node) => node.close())));
  }
}

Deno.test("a stricter rule warns until the next version, and the log replays as it was applied", async () => {
  await using nodes = new Nodes();
  const schema = "create table a (v)";
  const insert = "insert into a values (datetime('2024-01-01 24:00') is null), (?) returning v";
  const old = await nodes.start(scripted(schema), { maxVersion: BEFORE_EDITIONS });
  assertEquals(await old.send(insert, "\ud800"), [[0], ["\ufffd"]]);

  const upgraded = await nodes.start(scripted(schema));
  nodes.warnings.length = 0;
  await nodes.clock.advance(5_000);
  assertEquals(upgraded.node.status().clusterVersion, FEATURE_VERSIONS.sqlRules);
  assertEquals(await upgraded.send("select hex(format('%' || 'd', 1)), 'a' || char(0) || 'b'"), [["31", "a"]]);
  assertMatch(
    nodes.warnings.join("\n"),
    /From the machine's next version, "select hex.*will be refused.*string literal/,
  );

  for (let start = 0; start < 2; start++) {
    const next = await nodes.start(scripted(schema, ""));
    assertEquals(await next.send(insert, "b"), "SQL_REFUSED");
    assertEquals(right(await next.read("select v from a")), [[0], ["\ufffd"]]);
  }
});

Deno.test("in edition 1, a table keeps the largest rowid, and an insert that needs a further one fails alone", async () => {
  for (const key of ["integer primary key", "integer primary key autoincrement"]) {
    await using nodes = new Nodes();
    const schema = `create table a (id ${key})`;
    const { send } = await nodes.start(scripted(schema), { maxVersion: BEFORE_EDITIONS });
    assertEquals(await send("insert into a values (?), (null)", LAST_ROWID), "SQL_REFUSED");
    assertEquals(await send("insert into a values (null), (?) returning id", LAST_ROWID), [[1], [LAST_ROWID]]);
    assertEquals(await send("insert into a values (null)"), "SQL_REFUSED");
    assertEquals(await send("insert into a values (2) returning id"), [[2]]);

    const held = await nodes.start(scripted(schema, ""));
    await nodes.clock.advance(5_000);
    assertMatch(held.node.status().machine?.failure ?? "", /must not reach the id/);
    const sequence = key.endsWith("autoincrement") ? "update sqlite_sequence set seq = 2" : "";
    const fixed = await nodes.start(scripted(schema, `delete from a where id > 2; ${sequence}`));
    await nodes.clock.advance(5_000);
    assertEquals(fixed.node.status().machine?.failure, undefined);
    assertEquals(await fixed.send("insert into a values (null) returning id"), [[3]]);
  }
});

Deno.test("in edition 1, an insert that stores no new rowid has its usual outcome after the largest one", async () => {
  await using nodes = new Nodes();
  const schema = "create table a (id integer primary key, name unique, hits default 0)";
  const { send } = await nodes.start(scripted(schema), { maxVersion: BEFORE_EDITIONS });
  await send("insert into a (id, name) values (?, 'x')", LAST_ROWID);
  const insert = "insert into a (name) values ('x')";
  assertEquals(await send(`${insert} on conflict do update set hits = hits + 1 returning hits`), [[1]]);
  assertEquals(await send(`${insert} on conflict do nothing`), []);
  assertEquals(await send(insert), "SQLITE_CONSTRAINT_UNIQUE");
  assertEquals(await send("insert into a (id) values (2), (-1), (3) returning id"), [[2], [-1], [3]]);
  assertEquals(await send(`${insert}, ('y') on conflict do update set hits = hits + 1`), "SQL_REFUSED");
  assertEquals(await send("select count(*), max(hits) from a"), [[4, 1]]);
});

Deno.test("in edition 1, an insert of one row creates no trigger unless its table is exhausted", () => {
  const { connection } = new MemoryStore();
  connection.database.exec("create table a (id integer primary key autoincrement, expires)");
  const triggerChanges = () => connection.database.prepare("pragma temp.schema_version").get()?.schema_version;
  const run = (text: string, value: bigint) => connection.within("write", 0, (sql) => sql.run(text, value));
  run("insert into a (id) values (?)", LAST_ROWID - 10n);
  run("insert into a (expires) values (?)", LAST_ROWID);
  assertEquals(triggerChanges(), 0);
  run("insert into a (expires) values (?), (1)", LAST_ROWID);
  assertGreater(triggerChanges(), 0);
});

Deno.test("in edition 1, a statement that uses up the last rowids of a table fails alone", async () => {
  for (const key of ["integer primary key", "integer primary key autoincrement"]) {
    await using nodes = new Nodes();
    const { send } = await nodes.start(scripted(`create table a (id ${key})`), { maxVersion: BEFORE_EDITIONS });
    await send("insert into a values (?)", LAST_ROWID - 1n);
    assertEquals(await send("insert into a values (null), (null)"), "SQL_REFUSED");
    assertEquals(nodes.warnings, []);
    assertEquals(await send("insert into a values (null) returning id"), [[LAST_ROWID]]);
  }
});

Deno.test("in both editions, a type error that apply catches leaves no row and damages no index", async () => {
  const schema = `create table a (id integer primary key, v integer) strict; create index by_v on a (v);
    insert into a values (1, 1)`;
  const apply = (sql: Sql, [[text]]: readonly Statement[]) => [[assertThrows(() => sql.run(text), SqlError).code]];
  const definition = defineSqliteMachine({
    version: 1,
    migration: schema,
    commandCodec,
    apply,
    queries: scripted().queries,
  });
  for (const maxVersion of [BEFORE_EDITIONS, undefined]) {
    await using nodes = new Nodes();
    await (await nodes.start(definition, { maxVersion })).send("select json('{')");
    const { read, send } = await nodes.start(definition);
    await nodes.clock.advance(5_000);
    for (const insert of ["insert into a (v) values (2), (0.5)", "insert or replace into a values (1, 0.5)"]) {
      assertEquals(await send(insert), [["SQLITE_CONSTRAINT_DATATYPE"]]);
      assertEquals(right(await read("select v from a not indexed")), [[1]], insert);
      assertEquals(right(await read("select v from a indexed by by_v")), [[1]], insert);
    }
  }
});

Deno.test("a migration that only edition 1 accepts keeps no node of its cluster from starting", async () => {
  await using nodes = new Nodes();
  const definition = scripted("create table a (v); -- migrate:down\ninsert into a values (1); -- \0");
  const { node } = await nodes.start(definition);
  await nodes.clock.advance(5_000);
  assertMatch(node.status().machine?.failure ?? "", /character NUL/);
  assertThrows(() => sqliteMachineOf(scripted("create table a (v default (random()))"), ":memory:"), Error, "random()");
});

Deno.test("an edit of the migrations in force is reported at the start, in both editions", async () => {
  for (const maxVersion of [BEFORE_EDITIONS, undefined]) {
    await using nodes = new Nodes();
    const scripts = ["create table a (v)", "insert into a (v) values ('x'); create index b on a (v)"];
    const { node, send } = await nodes.start(scripted(...scripts), { maxVersion });
    await send("select 1");
    await nodes.clock.waitFor(node.compact());
    const warningsOf = async (migration: readonly string[]) => {
      nodes.warnings.length = 0;
      const { apply, queries } = scripted();
      await nodes.start(defineSqliteMachine({ version: 2, migration, commandCodec, apply, queries }), { maxVersion });
      return nodes.warnings.filter((line) => line.includes("migrations")).join();
    };
    assertEquals(await warningsOf([`-- merged\r\nCREATE TABLE a (v);\r\n${scripts[1]}`].map((text) => `${text};`)), "");
    assertMatch(await warningsOf(["create table a (v, w)", scripts[1]]), /the table a differs.*Undo the edit/);
    assertEquals(await warningsOf([scripts[0], scripts[1].replace("x'", "X'")]) !== "", maxVersion === undefined);
  }
});

Deno.test("a node does not build its database from the log with an edited migration", async () => {
  await using nodes = new Nodes();
  const { send } = await nodes.start(scripted("create table a (v)"));
  await send("insert into a values (1), (1)");
  const edited = await nodes.start(scripted("create table a (v unique)"));
  assertMatch(JSON.stringify(await nodes.clock.waitFor(edited.node.stopped)), /not the one that the cluster has run/);
  const reformatted = await nodes.start(scripted("-- the first\r\nCREATE TABLE a (v);"));
  assertEquals(right(await reformatted.read("select v from a")), [[1], [1]]);
});

Deno.test("now in a read is the present, which needs no entry and no leader", async () => {
  await using nodes = new Nodes([1, 2, 3]);
  const [first, ...others] = [
    await nodes.start(scripted()),
    await nodes.start(scripted(), { id: 2 }),
    await nodes.start(scripted(), { id: 3 }),
  ];
  const now = "select unixepoch('subsec') * 1000";
  const [[written]] = await first.send(now);
  await nodes.clock.advance(20_000);
  const { commit } = first.node.status();
  const assertPresent = (time: unknown) => assertLess(Math.abs(Number(time) - written - 20_000), 1_000);
  for (const { machine, node, read } of [first, ...others]) {
    assertPresent(right(await read(now))[0][0]);
    assertPresent(Object.values(right(await nodes.clock.waitFor(machine.report(node, now)))[0])[0]);
  }
  assertEquals(first.node.status().commit, commit);
  await nodes.clock.waitFor(Promise.all(others.map(({ node }) => node.close({ transferLeadership: false }))));
  assertPresent(right(await first.read(now, { consistency: "stale" }))[0][0]);
});

Deno.test("a query of the next version is NotReleased until the switch", async () => {
  await using nodes = new Nodes([1, 2]);
  const previous = scripted();
  const [{ send }] = [await nodes.start(previous), await nodes.start(previous, { id: 2 })];
  await send("select 1");
  const queries = { ...previous.queries, fresh: () => [[2]] };
  const next = defineSqliteMachine({ version: 2, previous, commandCodec, apply: previous.apply, queries });
  const { node } = await nodes.start(next as never, { id: 2 });
  const ask = () => nodes.clock.waitFor(node.read({ name: "fresh" } as never));
  assertEquals(Object(left(await ask())).reason, "NotReleased");
  await nodes.start(next as never);
  await nodes.clock.advance(10_000);
  assertEquals(right(await ask()), [[2]]);
});

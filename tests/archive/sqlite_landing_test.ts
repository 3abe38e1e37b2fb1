// The archive of a machine in SQLite, with real files, and plain files that go in and out.
import { assert, assertEquals, assertLess, assertRejects, assertStringIncludes } from "@std/assert";
import fs from "node:fs";
import { basename, dirname, join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { exportDatabase, importDatabase, replayArchive } from "../../effects/archive/mod.ts";
import { orNull } from "../../effects/base/or_null.ts";
import { defineSqliteMachine, queriesOf, sqliteMachineOf } from "../../effects/machine/sqlite/mod.ts";
import * as raft from "../../effects/mod.ts";
import { Cluster, IDS } from "../machine/sqlite/cluster.ts";
import { ACCOUNTS, commandCodec, scripted, type Statement } from "../machine/sqlite/scripted.ts";
import { hasAllPermissions } from "../support/all_permissions.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { releaseTest } from "../support/tiers.ts";
import { waitFor } from "../support/wait.ts";
import { ArchivingCluster, replay } from "./cluster.ts";

const logger = raft.silentLogger;
const importTest = hasAllPermissions ? Deno.test : Deno.test.ignore;

const NOTES = `
  create table authors (id integer primary key autoincrement, name text unique);
  create table notes (author integer references authors, text text);
  create index notes_author on notes (author);
  create view names as select name from authors;
  create virtual table search using fts5(text, content = notes);
  create trigger noted after insert on notes begin insert into search (rowid, text) values (new.rowid, new.text); end;`;

function plainFile(script: string): string {
  const path = join(tempDirectory(), "plain.db");
  const database = new DatabaseSync(path, { enableForeignKeyConstraints: false });
  database.exec(script);
  database.close();
  return path;
}

function rowsIn(path: string, text: string): readonly unknown[] {
  const database = new DatabaseSync(path, { readOnly: true });
  try {
    return database.prepare(text).all().flatMap((row) => Object.values(row));
  } finally {
    database.close();
  }
}

function contentsOf(directory: string): readonly unknown[] {
  return fs.readdirSync(directory).sort().map((name) => [name, fs.readFileSync(join(directory, name))]);
}

async function restoredFrom(path: string, definition: ReturnType<typeof scripted>, archive: string): Promise<Cluster> {
  const cluster = new Cluster({ archive: { directory: archive } }, [1]);
  const backup = right(raft.openBackup(raft.systemDisk(dirname(path)), basename(path), raft.systemClock));
  const options = { id: 1, members: new Map([[1, "n1"]]), random: raft.systemRandom };
  right(await raft.restoreBackup(backup, raft.fileStorage(`${cluster.root}/1/raft`), options)());
  backup.close();
  await cluster.deploy(definition);
  return cluster;
}

Deno.test("an archive gives each command with its outcome, the state at any entry, and a plain file", async () => {
  const [directory, output] = [tempDirectory(), tempDirectory()];
  {
    await using cluster = await Cluster.running(scripted(), { archive: { directory } });
    await cluster.send([["insert into accounts values (1, 10), (2, 20) returning id"]]);
    assertEquals((await cluster.node(2).propose([["update accounts set cents = -1"]]))._tag, "Left");
    await cluster.send([["delete from accounts where id = 1"]]);
  }
  const outcomes: [number, unknown][] = [];
  const backup = join(output, "end.backup");
  const end = await replayArchive(sqliteMachineOf(scripted(), tempDirectory()), directory, {
    backup,
    logger,
    onCommand: ({ failure, index, reply }) => outcomes.push([index, failure?.code ?? reply]),
  });
  assertEquals(outcomes.map(([, outcome]) => outcome), [[[1]], [[1], [2]], "SQLITE_CONSTRAINT_CHECK", []]);
  assertEquals(end.verifiedIndex, end.index);

  const scratch = tempDirectory();
  const database = sqliteMachineOf(scripted(), scratch);
  let states = 0;
  await replayArchive(database, directory, {
    until: outcomes[3][0] - 1,
    logger,
    async onState(state) {
      states++;
      assertEquals(right(await queriesOf(scripted(), state).rows("select sum(cents) from accounts")), [[30]]);
      assertEquals(right(await database.report(state, "select count(*) as n from accounts")), [{ n: 2 }]);
    },
  });
  assertEquals(states, 1);
  const again = sqliteMachineOf(scripted(), scratch);
  await assertRejects(() => replayArchive(again, directory, { logger }), raft.BadInput, "an empty directory");

  const file = join(output, "plain.db");
  await exportDatabase(backup, file);
  assertEquals(fs.readdirSync(output).sort(), ["end.backup", "plain.db"]);
  assertEquals([rowsIn(file, "select * from accounts"), rowsIn(file, "select name from sqlite_schema")], [[2, 20], [
    "accounts",
  ]]);
  await assertRejects(() => exportDatabase(backup, file), raft.BadInput, "it exists");
});

/** Version 1 of `scripted`, in which every command also runs `extra`. */
function edited(extra: string): ReturnType<typeof scripted> {
  const { apply, queries } = scripted();
  return defineSqliteMachine({
    version: 1,
    migration: ACCOUNTS,
    commandCodec,
    apply: (sql, statements: readonly Statement[], context) => apply(sql, [[extra], ...statements], context),
    queries,
  });
}

Deno.test("a node archives only confirmed rows, and a replay that changes other rows is refused", async () => {
  const directories = IDS.map(() => tempDirectory());
  const wrong = edited("update accounts set cents = cents + 1 where id = 2");
  const replayed = (definition: typeof wrong, id: number, strictReplay = true) =>
    replayArchive(sqliteMachineOf(definition, ":memory:"), directories[id - 1], {
      logger,
      strictReplay,
      onCommand() {},
    });
  await using cluster = await Cluster.running(scripted(), (id) => ({ archive: { directory: directories[id - 1] } }));
  await cluster.send([["insert into accounts values (2, 20)"]]);
  await cluster.rows(3, "select 1");
  const confirmed = cluster.node(3).status().applied;
  await cluster.deploy(wrong, [3]);
  await cluster.close(2);
  // Neither of the two nodes can confirm its rows for this command.
  assertEquals(
    (await cluster.node(1).propose([["insert into accounts values (3, 30)"]], { timeoutMs: 2_500 }))._tag,
    "Left",
  );
  await waitFor("the command", () => cluster.node(3).status().applied === cluster.node(1).status().last);
  const unconfirmed = cluster.node(3).status().applied;
  for (const id of [1, 3]) await cluster.close(id);
  for (const id of [1, 3]) {
    const { index } = await replayed(scripted(), id);
    assert(confirmed <= index && index < unconfirmed, `node ${id} has archived up to ${index}`);
  }

  await cluster.deploy(scripted());
  await cluster.send([["select 1"]]);
  await cluster.close(1);
  await assertRejects(() => replayed(wrong, 1), raft.BadInput, "changed other rows than the cluster");
  const exact = await replayed(scripted(), 1);
  const accepted = await replayed(wrong, 1, false);
  assertEquals([exact.verifiedIndex, accepted.index], [exact.index, exact.index]);
  assertLess(accepted.verifiedIndex, unconfirmed);
});

releaseTest("erased rows expire from the archive, which still replays", async () => {
  const directory = tempDirectory();
  const definition = scripted("create table people (name text)");
  const options = { archive: { directory, keepDays: 2 / 86_400 }, sessions: { rememberMs: 500 } };
  await using cluster = await Cluster.running(definition, options);
  const filesWithName = (): readonly string[] => {
    const folder = join(directory, fs.readdirSync(directory)[0]);
    return fs.readdirSync(folder).filter((name) =>
      orNull(() => fs.readFileSync(join(folder, name)))?.includes("Ann Other")
    );
  };
  await cluster.send([["insert into people values ('Ann Other'), ('Bob') returning name"]]);
  await waitFor("the name in the archive", () => filesWithName().length > 0);
  await cluster.send([["delete from people where rowid = 1"]]);
  assertEquals(right(await cluster.node(1).erase({ timeoutMs: 60_000 })).unfinished, []);
  await cluster.send([["insert into people values ('Cy')"]]);
  await waitFor("its expiry", () => filesWithName().length === 0, { details: () => filesWithName().join() });
  for (const id of IDS) await cluster.close(id);
  const machine = sqliteMachineOf(definition, ":memory:");
  await replayArchive(machine, directory, { logger, onCommand() {} });
  assertEquals(await machine.query({ name: "rows", argument: "select name from people" }), [["Bob"], ["Cy"]]);
});

releaseTest(
  "a cluster starts from a plain file with full text, triggers and rowids, which stays unchanged",
  async () => {
    const source = plainFile(`pragma page_size = 1024; pragma journal_mode = wal; ${NOTES}
    insert into authors (id, name) values (7, 'Ann'), (9, 'Bob'); delete from authors where id = 9;
    insert into notes (rowid, author, text) values (40, 7, 'red fox'), (90, 7, 'blue whale'); analyze;`);
    const before = contentsOf(dirname(source));
    const [seed, archive] = [join(tempDirectory(), "seed.backup"), tempDirectory()];
    await importDatabase(scripted(NOTES), source, seed);
    assertEquals([contentsOf(dirname(source)), fs.readdirSync(dirname(seed))], [before, ["seed.backup"]]);
    {
      await using cluster = await restoredFrom(seed, scripted(NOTES), archive);
      assertEquals(await cluster.send([["insert into authors (name) values ('Cy') returning id"]]), [[10]]);
      await cluster.send([["insert into notes values (10, 'grey fox')"]]);
      assertEquals(await cluster.rows(1, "select rowid from search('fox') order by rowid"), [[40], [91]]);
      assertEquals(cluster.lines.filter((line) => / (warn|error) .*(migration|database)/.test(line)), []);
      await cluster.deploy(scripted(NOTES, "alter table notes add column tag text"));
      await cluster.logged(/switch/i);
    }
    const { index, verifiedIndex } = await replayArchive(
      sqliteMachineOf(scripted(NOTES, "alter table notes add column tag text"), ":memory:"),
      archive,
      {
        logger,
        onCommand: () => {},
      },
    );
    assertEquals(verifiedIndex, index);
  },
);

importTest("an import includes what a killed program has left in its WAL", async () => {
  const source = plainFile(`pragma journal_mode = wal; ${ACCOUNTS}`);
  const writer = new DatabaseSync(source);
  writer.exec("insert into accounts values (1, 5)");
  const killed = tempDirectory();
  fs.cpSync(dirname(source), killed, { recursive: true });
  writer.close();
  const before = contentsOf(killed);
  const output = tempDirectory();
  await importDatabase(scripted(), `${killed}/plain.db`, `${output}/seed.backup`);
  await exportDatabase(`${output}/seed.backup`, `${output}/back.db`);
  assertEquals([rowsIn(`${output}/back.db`, "select * from accounts"), contentsOf(killed)], [[1, 5], before]);
});

importTest("an import says how the schema differs, and refuses what no node could serve", async () => {
  const output = tempDirectory();
  const refusal = async (source: string, schema = NOTES): Promise<string> =>
    (await assertRejects(() => importDatabase(scripted(schema), source, `${output}/seed.backup`), raft.BadInput))
      .message;
  const other = NOTES.replace("text unique", "text").replace(/create view.*/, "create table extra (x);");
  const message = await refusal(plainFile(other));
  assertStringIncludes(
    message,
    "The table authors differs.\n    file:    CREATE TABLE authors (id integer primary key",
  );
  assertStringIncludes(message, "The file lacks the view names");
  assertStringIncludes(message, "The machine lacks the table extra");
  assertStringIncludes(await refusal(plainFile(`${NOTES} insert into notes values (1, '')`)), "missing row of authors");
  assertStringIncludes(await refusal(plainFile(`pragma encoding = 'UTF-16'; ${NOTES}`)), "must be UTF-8");
  const largest = plainFile(`${ACCOUNTS}; insert into accounts values (9223372036854775807, 1)`);
  assertStringIncludes(await refusal(largest, ACCOUNTS), "accounts");
  const damaged = plainFile(`${ACCOUNTS}; insert into accounts values (1, 1)`);
  fs.writeFileSync(damaged, fs.readFileSync(damaged).fill(0xee, 4096, 4200));
  assertStringIncludes(await refusal(damaged, ACCOUNTS), "Cannot import");
  fs.writeFileSync(damaged, "id,cents\n".repeat(100));
  assertStringIncludes(await refusal(damaged), "it is not a SQLite database");
  assertStringIncludes(await refusal(`${output}/missing.db`), "no such file");
  assertEquals(fs.readdirSync(output), []);
});

importTest("an export refuses a damaged backup, and one of a machine in memory", async () => {
  const output = tempDirectory();
  const [backup, file] = [`${output}/some.backup`, `${output}/plain.db`];
  {
    await using cluster = await ArchivingCluster.started(1);
    await cluster.add(1, 1_200);
    await replay(cluster.volume.root, { backup });
  }
  await assertRejects(() => exportDatabase(backup, file), raft.BadInput, "not from a machine in SQLite");
  fs.rmSync(backup);
  await importDatabase(scripted(), plainFile(ACCOUNTS), backup);
  fs.writeFileSync(backup, fs.readFileSync(backup).fill(1, 5_000, 5_001));
  await assertRejects(() => exportDatabase(backup, file), raft.BadInput, "corrupt");
  assertEquals(fs.readdirSync(output), ["some.backup"]);
});

// Which of several databases a store opens, and when it deletes the others. `stray_files_release_test.ts` has random copies.
import fs from "node:fs";
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { kvStateMachine, memoryStore, sqliteStore } from "../../../effects/kv/mod.ts";
import { DatabaseFiles } from "../../../effects/kv/store/sqlite/database_files.ts";
import { findDatabase } from "../../../effects/kv/store/sqlite/find_database.ts";
import { connect, createTables, Tables } from "../../../effects/kv/store/sqlite/schema.ts";
import { WritingConnection } from "../../../effects/kv/store/sqlite/writing_connection.ts";
import { memoryNetwork, memoryStorage, seededRandom, silentLogger, SimulatedClock, startNode } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { left } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { whileAdvancing } from "../../support/time.ts";
import { databasesIn, openSqlite } from "./sqlite_support.ts";

const test = testsThatNeed("read", "write");

/** `restored` was never opened, `marked` was, `copied` has no mark, and `lost` has only its mark. */
type Form = "restored" | "marked" | "copied" | "lost";

function leave(path: string, form: Form, applied: number): void {
  const database = connect(path, 100, createTables);
  database.exec("BEGIN");
  new Tables(database).commit(applied, []);
  database.close();
  if (form !== "restored") new WritingConnection(path, 1 << 20).close();
  if (form === "copied") fs.rmSync(`${path}-mark`);
  if (form === "lost") fs.rmSync(path);
}

/** A directory as earlier releases leave it, without a record of its own numbers. */
function directoryWith(databases: Record<number, readonly [Form, applied: number]>): string {
  const folder = tempDirectory();
  for (const [number, [form, applied]] of Object.entries(databases)) {
    leave(`${folder}/pairs-${number}.db`, form, applied);
  }
  return folder;
}

const CHOICES: Record<string, readonly [Parameters<typeof directoryWith>[0], expected: number]> = {
  "a sole database needs no evidence": [{ 20270101: ["copied", 5] }, 20270101],
  "a dated copy loses, even if it is ahead": [{ 1: ["marked", 5], 20270101: ["copied", 6] }, 1],
  "a copy with the next number loses": [{ 1: ["marked", 5], 2: ["copied", 5] }, 1],
  "an older copy with its mark loses": [{ 1: ["marked", 5], 2: ["marked", 4] }, 1],
  "a committed restore wins, even if it is behind": [{ 1: ["marked", 5], 2: ["restored", 4], 9: ["copied", 5] }, 2],
  "a restore wins that has no mark yet": [{ 1: ["marked", 5], 2: ["copied", 6] }, 2],
  "a restore wins whose predecessor was not deleted": [{ 1: ["marked", 5], 2: ["marked", 6] }, 2],
  "so it does in a release without marks": [{ 1: ["copied", 5], 2: ["copied", 6] }, 2],
  "an old copy does not stand in for a lost database": [{ 1: ["lost", 5], 7: ["copied", 4] }, 1],
  "a database that was renamed is found": [{ 1: ["lost", 5], 7: ["copied", 5] }, 7],
  "the successor of a quarantined database wins": [{ 1: ["lost", 5], 2: ["marked", 0] }, 2],
};

for (const [name, [databases, expected]] of Object.entries(CHOICES)) {
  test(`without a record, ${name}`, () => {
    const folder = directoryWith(databases);
    const before = fs.readdirSync(folder);
    const { current, isRestored, next } = findDatabase(folder);
    assertEquals([isRestored ? next : current, fs.readdirSync(folder)], [expected, before]);
  });
}

test("without a record, the empty successor of a discarded state wins", () => {
  const folder = directoryWith({ 1: ["marked", 5], 2: ["marked", 0] });
  fs.writeFileSync(`${folder}/pairs-2.db-discarded`, "");
  assertEquals(findDatabase(folder).current, 2);
});

test("with a record, another node's database is ignored, even if it is ahead and has the next number", () => {
  const folder = directoryWith({ 1: ["marked", 5], 2: ["marked", 6] });
  new DatabaseFiles(folder, { current: 1, next: 0, replaced: [] }).settle();
  assertEquals(findDatabase(folder).current, 1);
});

test("a store that cannot tell two databases apart names both, and changes nothing", async () => {
  const folder = directoryWith({ 1: ["marked", 5], 20270101: ["marked", 5] });
  assertMatch(left(await sqliteStore({ folder, quarantine: true })).message, /pairs-1\.db or .*pairs-20270101\.db/);
  assertEquals(databasesIn(folder), ["pairs-1.db", "pairs-20270101.db"]);
});

test("a database that may have been replaced is kept, and is reported once", async () => {
  const folder = directoryWith({ 1: ["marked", 5], 2: ["marked", 6] });
  for (const [index, notice] of [[7, /does not need .*pairs-1\.db/], [8, /^$/]] as const) {
    const store = await openSqlite(folder);
    assertMatch(String(store.durability.notices), notice);
    await store.commit(index, []);
    await store.close();
  }
  assertEquals(databasesIn(folder), ["pairs-1.db", "pairs-2.db"]);
});

test("a replaced database is deleted only once a node has started", async () => {
  const folder = directoryWith({ 1: ["marked", 5], 2: ["restored", 0] });
  const clock = new SimulatedClock();
  const transport = memoryNetwork(clock, seededRandom(1)).transport("a");
  const settings = { id: 1, cluster: { 1: "a" }, clock, logger: silentLogger, storage: memoryStorage(), transport };
  await whileAdvancing(clock, async () => {
    const store = await openSqlite(folder);
    const stateMachine = kvStateMachine(store);
    await assertRejects(() =>
      startNode({ ...settings, stateMachine, transport: { open: () => Promise.reject(new Error("No port.")) } })
    );
    await store.restore(memoryStore().snapshot(), { index: 0, records: [] });
    await Array.fromAsync(store.snapshot());
    assertEquals(databasesIn(folder), ["pairs-1.db", "pairs-2.db", "pairs-3.db"]);
    await (await startNode({ ...settings, stateMachine })).close();
    await store.close();
  });
  assertEquals(databasesIn(folder), ["pairs-3.db"]);
});

test("a restore does not overwrite a file that takes its number meanwhile", async () => {
  const folder = tempDirectory();
  const store = await openSqlite(folder);
  const chunks = async function* () {
    yield* memoryStore().snapshot();
    fs.writeFileSync(`${folder}/pairs-2.db`, "mine");
  };
  await store.restore(chunks(), { index: 9, records: [] });
  await store.close();
  assertEquals([findDatabase(folder).current, fs.readFileSync(`${folder}/pairs-2.db`, "utf8")], [3, "mine"]);
});

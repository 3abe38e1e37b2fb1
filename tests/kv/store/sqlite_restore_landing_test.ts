// Restoring a snapshot into the SQLite store.
import { assertEquals, assertRejects } from "@std/assert";
import type { Bytes } from "../../../core/mod.ts";
import { kvStateMachine, memoryStore, StoreFailure } from "../../../effects/kv/mod.ts";
import { bytes } from "../../support/bytes.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { apply, collect, contentsOf, countOf, joined, set, streamOf, valuesOf } from "./kv_support.ts";
import { databasesIn, openSqlite, withSqlite } from "./sqlite_support.ts";
import { vacuumInto } from "./stray_files.ts";
import { inFolder } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

test("a restore creates a new database and deletes the old one", () =>
  inFolder(async (folder) => {
    const source = kvStateMachine(memoryStore());
    await apply(source, 1, [set("a", "new")]);
    const store = await openSqlite(folder);
    await apply(kvStateMachine(store), 1, [set("b", "old")], [{ key: "old", value: bytes("1") }]);
    await store.restore(source.snapshot(), { index: 9, records: [{ key: "new", value: bytes("2") }] });
    assertEquals(store.durability.durable(), 9);
    await collect(store.snapshot()); // On Windows the worker deletes it later, but before it serves another request.
    assertEquals(databasesIn(folder), ["pairs-2.db"]);
    store.crash(); // The restore alone must be durable.
    const again = await openSqlite(folder);
    assertEquals(again.durability.records, [{ key: "new", value: bytes("2") }]);
    assertEquals([again.durability.index, await contentsOf(kvStateMachine(again))], [9, [[["a", "new"]], [], []]]);
    await again.close();
  }));

test("reads during a restore switch atomically from the old state to the new one", () =>
  withSqlite({}, async (store) => {
    const source = kvStateMachine(memoryStore());
    await apply(source, 1, [set("a", "new"), set("z", "x".repeat(5_000_000))]);
    const machine = kvStateMachine(store);
    await apply(machine, 1, [set("a", "old")]);
    await store.durability.sync();
    await apply(machine, 2, [set("b", "old")]);
    const seen: (readonly (string | null)[])[] = [];
    let isRestored = false;
    const restored = store.restore(source.snapshot(), { index: 9, records: [] }).then(() => isRestored = true);
    while (!isRestored) {
      seen.push(await valuesOf(machine, ["a", "b"]));
      await new Promise((resolve) => setTimeout(resolve, 0));
    }
    await restored;
    seen.push(await valuesOf(machine, ["a", "b"]));
    const kinds = new Set(seen.map(([a, b]) => `${a} ${b}`));
    assertEquals([...kinds], ["old old", "new null"]);
  }));

releaseTest("a crash during a restore keeps the old state", () =>
  inFolder(async (folder) => {
    const source = kvStateMachine(memoryStore());
    await apply(source, 1, [set("a", "new".repeat(1_000_000))]);
    const store = await openSqlite(folder);
    await apply(kvStateMachine(store), 1, [set("b", "old")]);
    const crashing = async function* (): AsyncGenerator<Bytes> {
      const chunks = await collect(source.snapshot());
      yield* chunks.slice(0, -1);
      assertEquals(databasesIn(folder), ["pairs-1.db", "pairs-2.db.part"]);
      store.crash();
      yield* chunks.slice(-1);
    };
    await assertRejects(() => store.restore(crashing(), { index: 9, records: [] }), StoreFailure);
    const again = await openSqlite(folder);
    assertEquals([again.durability.index, await contentsOf(kvStateMachine(again))], [1, [[["b", "old"]], [], []]]);
    assertEquals(databasesIn(folder), ["pairs-1.db"]);
    await again.close();
  }));

test("a truncated snapshot fails the store and leaves the old state on disk", () =>
  inFolder(async (folder) => {
    const store = await openSqlite(folder);
    const machine = kvStateMachine(store);
    await apply(machine, 1, [set("b", "old")]);
    await store.durability.sync();
    const damaged = [joined(await collect(memoryStore().snapshot())).subarray(0, 10)];
    await assertRejects(
      () => store.restore(streamOf(damaged), { index: 9, records: [] }),
      StoreFailure,
      "it is not complete",
    );
    await assertRejects(async () => await countOf(machine), StoreFailure);
    await store.close();
    const again = await openSqlite(folder);
    assertEquals([again.durability.index, await contentsOf(kvStateMachine(again))], [1, [[["b", "old"]], [], []]]);
    await again.close();
  }));

const LOOKALIKES: Readonly<Record<string, (path: string, database: string) => void>> = {
  "text": (path) => Deno.writeTextFileSync(path, "Do not delete."),
  "file that begins with zeros": (path) => Deno.writeTextFileSync(path, "\0\0\0Do not delete."),
  "unreadable file": (path) => Deno.writeTextFileSync(path, "Do not delete.", { mode: 0o200 }),
  "directory": (path) => Deno.mkdirSync(path),
  "copy by VACUUM INTO": (path, database) => vacuumInto(database, path),
};

for (const [kind, create] of Object.entries(LOOKALIKES)) {
  Deno.test(`a user's ${kind} with the name of a partial restore survives a start without the record`, () =>
    inFolder(async (folder) => {
      const path = `${folder}/pairs-2.db.part`;
      await (await openSqlite(folder)).close();
      Deno.removeSync(`${folder}/pairs-0.db-current`);
      create(path, `${folder}/pairs-1.db`);
      const { size } = Deno.statSync(path);
      await (await openSqlite(folder)).close();
      assertEquals(Deno.statSync(path).size, size);
      if (kind === "text") assertEquals(Deno.readTextFileSync(path), "Do not delete.");
    }));
}

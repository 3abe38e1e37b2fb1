// A database that was killed while it had pending rows. `full_volume_test.ts` has the disk that causes them.
import { DatabaseSync } from "node:sqlite";
import { assertEquals, assertMatch } from "@std/assert";
import { kvStateMachine, sqliteStore } from "../../../effects/kv/mod.ts";
import { hashKey, Memtable } from "../../../effects/kv/store/sqlite/memtable.ts";
import { storePending } from "../../../effects/kv/store/sqlite/pending_rows.ts";
import { concatBytes } from "../../../effects/runtime/bytes.ts";
import { bytes } from "../../support/bytes.ts";
import { left } from "../../support/either.ts";
import { apply, countOf, pairsOf, set } from "./kv_support.ts";
import { openSqlite } from "./sqlite_support.ts";
import { inFolder } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";

/** Stores a and b. Then the deletion of a and the writes of b, which has been done already, and c are pending. */
async function leavePending(folder: string, sql = ""): Promise<void> {
  const store = await openSqlite(folder);
  await apply(kvStateMachine(store), 1, [set("a", "old"), set("b", "new")]);
  await store.close();
  const memtable = new Memtable();
  for (const [key, value] of [["a", null], ["b", "new"], ["c", "new"]] as const) {
    memtable.set(0, bytes(key), hashKey(1, 0, bytes(key)), value === null ? null : bytes(value));
  }
  using database = new DatabaseSync(`${folder}/pairs-1.db`);
  storePending(database, concatBytes([...memtable.copies()]));
  database.exec(sql);
}

landingTest(
  "opening a database writes its pending rows, and restores its format version",
  () =>
    inFolder(async (folder) => {
      await leavePending(folder);
      const store = await openSqlite(folder);
      const machine = kvStateMachine(store);
      assertEquals([await pairsOf(machine), await countOf(machine)], [[["b", "new"], ["c", "new"]], 2]);
      await store.close();
      using database = new DatabaseSync(`${folder}/pairs-1.db`);
      const facts = database.prepare("SELECT value FROM facts WHERE name = 'version' OR name LIKE 'pending%'").all();
      assertEquals(facts.map(({ value }) => value), ["2.0"]);
    }),
);

landingTest("corrupt pending rows are reported", () =>
  inFolder(async (folder) => {
    await leavePending(folder, "UPDATE facts SET value = substr(value, 2) WHERE name = 'pending'");
    assertMatch(left(await sqliteStore({ folder })).message, /corrupt: its pending rows/);
  }));

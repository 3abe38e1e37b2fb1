// A database that was killed while it had pending rows. `full_volume_test.ts` has the disk that causes them.
import { DatabaseSync } from "node:sqlite";
import { assertEquals, assertMatch } from "@std/assert";
import { kvStateMachine, sqliteStore } from "../../../effects/kv/mod.ts";
import { hashKey, Memtable } from "../../../effects/kv/store/sqlite/memtable.ts";
import { storeParts, toParts } from "../../../effects/kv/store/sqlite/pending_rows.ts";
import { concatBytes } from "../../../effects/base/bytes.ts";
import { checksum } from "../../../effects/wire/checksum.ts";
import { bytes } from "../../support/bytes.ts";
import { left } from "../../support/either.ts";
import { apply, countOf, pairsOf, set } from "./kv_support.ts";
import { openSqlite } from "./sqlite_support.ts";
import { inFolder } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";

type Leave = (database: DatabaseSync, blocks: Uint8Array<ArrayBuffer>) => void;

/** Fills a part of its own. */
const LARGE = "new".repeat(30_000);

const inParts = (missing: number): Leave => (database, blocks) => {
  const parts = toParts(blocks);
  assertEquals(parts.length, 2);
  storeParts(database, parts, 0, parts.length - missing);
};

const asOneValue: Leave = (database, blocks) => {
  const statement = database.prepare("INSERT OR REPLACE INTO facts VALUES (?, ?)");
  statement.run("pending", blocks);
  statement.run("pending checksum", checksum(blocks));
  statement.run("version", "3.0");
};

/** Stores a and b. Then the deletion of a and the writes of b, which has been done already, and c are pending. */
async function leavePending(folder: string, leave: Leave, sql = ""): Promise<void> {
  const store = await openSqlite(folder);
  await apply(kvStateMachine(store), 1, [set("a", "old"), set("b", "new")]);
  await store.close();
  const memtable = new Memtable();
  for (const [key, value] of [["a", null], ["b", "new"], ["c", LARGE]] as const) {
    memtable.set(0, bytes(key), hashKey(1, 0, bytes(key)), value === null ? null : bytes(value));
  }
  using database = new DatabaseSync(`${folder}/pairs-1.db`);
  leave(database, concatBytes([...memtable.copies()]));
  database.exec(sql);
}

/** Opens the store, and checks its pairs and that no trace of pending rows is left. */
async function assertOpensWith(folder: string, pairs: readonly (readonly [string, string])[]): Promise<void> {
  const store = await openSqlite(folder);
  const machine = kvStateMachine(store);
  assertEquals([await pairsOf(machine), await countOf(machine)], [pairs, pairs.length]);
  await store.close();
  using database = new DatabaseSync(`${folder}/pairs-1.db`);
  const facts = database.prepare("SELECT value FROM facts WHERE name = 'version' OR name LIKE 'pending%'").all();
  assertEquals(facts.map(({ value }) => value), ["2.0"]);
}

for (const [form, leave] of [["in parts", inParts(0)], ["as release 0.10.0 left them", asOneValue]] as const) {
  landingTest(
    `opening a database writes its pending rows ${form}, and restores its format version`,
    () =>
      inFolder(async (folder) => {
        await leavePending(folder, leave);
        await assertOpensWith(folder, [["b", "new"], ["c", LARGE]]);
      }),
  );
}

landingTest("an unfinished copy of rows has no effect, and is deleted", () =>
  inFolder(async (folder) => {
    await leavePending(folder, inParts(1));
    await assertOpensWith(folder, [["a", "old"], ["b", "new"]]);
  }));

for (
  const [damage, leave, sql] of [
    ["a corrupt part", inParts(0), "UPDATE facts SET value = substr(value, 1, 20) WHERE name LIKE 'pending part%2'"],
    ["a missing part", inParts(0), "DELETE FROM facts WHERE name LIKE 'pending part%2'"],
    ["a corrupt value", asOneValue, "UPDATE facts SET value = substr(value, 2) WHERE name = 'pending'"],
  ] as const
) {
  landingTest(`${damage} of the pending rows is reported`, () =>
    inFolder(async (folder) => {
      await leavePending(folder, leave, sql);
      assertMatch(left(await sqliteStore({ folder })).message, /corrupt: its pending rows/);
    }));
}

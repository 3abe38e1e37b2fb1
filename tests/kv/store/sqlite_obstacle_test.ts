// A SQLite store that another connection or a quota obstructs. `life_test.ts` has real full volumes.
import fs from "node:fs";
import { dirname } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { assertEquals, assertGreater, assertLessOrEqual, assertThrows } from "@std/assert";
import { stub } from "@std/testing/mock";
import { CheckpointRoom } from "../../../effects/machine/sqlite_file/checkpoint_room.ts";
import { PAGE_BYTES } from "../../../effects/kv/store/sqlite/schema.ts";
import { WritingConnection } from "../../../effects/kv/store/sqlite/writing_connection.ts";
import { type Clock, systemClock } from "../../../effects/base/clock/clock.ts";
import { spaceLimitOf } from "../../../effects/base/input/no_space.ts";
import { stateAbilities } from "../../../effects/machine/abilities.ts";
import { bytes } from "../../support/bytes.ts";
import { tempDirectory } from "../../support/directory.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { waitFor } from "../../support/wait.ts";
import { openSqlite, withSqlite } from "./sqlite_support.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");
const clock: Clock = { ...systemClock, after: (_, work) => systemClock.after(1, work) };

landingTest(
  "a checkpoint that a reader has blocked is retried without another write",
  () =>
    withSqlite({ clock, logBytes: 1 << 16 }, async (store, folder) => {
      const [reader, walPath] = [new DatabaseSync(`${folder}/pairs-1.db`), `${folder}/pairs-1.db-wal`];
      reader.exec("BEGIN; SELECT * FROM facts");
      store.put("default", bytes("key"), new Uint8Array(200_000));
      await store.commit(1, []);
      assertEquals(await store.durability.sync(), 1);
      const walBytes = fs.statSync(walPath).size;
      assertGreater(walBytes, 200_000);
      assertEquals(stateAbilities(store.durability).obstacle(), {
        cause: "connection",
        blocksWrites: false,
        walPath,
        walBytes,
      });
      reader.close();
      await waitFor("an empty WAL", () =>
        fs.statSync(walPath).size === 0 && stateAbilities(store.durability).obstacle() === null);
    }),
);

landingTest("a flush waits for another connection's write lock", () =>
  withSqlite({ clock }, async (store, folder) => {
    const outside = new DatabaseSync(`${folder}/pairs-1.db`);
    outside.exec("BEGIN IMMEDIATE");
    store.put("default", bytes("key"), bytes("value"));
    await store.commit(1, []);
    const synced = store.durability.sync();
    await waitFor("the blocked flush", () => stateAbilities(store.durability).obstacle()?.blocksWrites === true);
    assertEquals(stateAbilities(store.durability).obstacle()?.cause, "connection");
    outside.close();
    assertEquals([await synced, stateAbilities(store.durability).obstacle()], [1, null]);
  }));

landingTest(
  "a store borrows space during a flush, and while a snapshot keeps its WAL",
  () =>
    withSqlite({}, async (store, folder) => {
      const borrowsDuringAndAfterFlush = async (index: number): Promise<readonly number[]> => {
        store.put("default", bytes("key"), bytes(`${index}`));
        await store.commit(index, []);
        const synced = store.durability.sync();
        const during = stateAbilities(store.durability).borrowedBytes();
        await synced;
        return [during, stateAbilities(store.durability).borrowedBytes()];
      };
      // The snapshot must have more chunks than it prefetches.
      for (let i = 0; i < 4; i++) store.put("default", bytes(`${i}`), new Uint8Array(1 << 20));
      assertEquals(await borrowsDuringAndAfterFlush(1), [Infinity, 0]);
      const snapshot = store.snapshot()[Symbol.asyncIterator]();
      const [, pinnedBytes] = await borrowsDuringAndAfterFlush(2);
      assertGreater(pinnedBytes, 0);
      assertLessOrEqual(pinnedBytes, fs.statSync(`${folder}/pairs-1.db-wal`).size);
      await snapshot.return?.();
      await waitFor("the checkpoint", () => stateAbilities(store.durability).borrowedBytes() === 0);
    }),
);

test("a commit at a quota changes nothing, and succeeds once the quota is raised", () => {
  const writer = new WritingConnection(`${tempDirectory()}/pairs-1.db`, 1 << 20);
  const commit = (): boolean => writer.commit(new Uint8Array(), { cleared: [], index: 1, records: [] });
  const [{ exec }, { writeSync }] = [DatabaseSync.prototype, fs];
  DatabaseSync.prototype.exec = function (sql) {
    if (sql === "COMMIT") throw new Error("disk I/O error");
    exec.call(this, sql);
  };
  fs.writeSync = () => {
    throw Object.assign(new Error("EDQUOT: unknown error, write"), { code: "EDQUOT" });
  };
  try {
    assertEquals([commit(), writer.status.applied, writer.status.commitObstacle], [false, 0, "quota"]);
  } finally {
    DatabaseSync.prototype.exec = exec;
    fs.writeSync = writeSync;
  }
  assertEquals([commit(), writer.status.applied, writer.status.commitObstacle], [true, 1, null]);
  writer.close();
});

test("a commit at a quota is recognized although its failure frees the room for the checkpoint", () => {
  const path = `${tempDirectory()}/pairs-1.db`;
  const database = new DatabaseSync(path);
  database.exec(`PRAGMA page_size = ${PAGE_BYTES}; PRAGMA journal_mode = WAL; CREATE TABLE rows (value)`);
  const room = new CheckpointRoom(path, database, Infinity);
  database.exec("BEGIN");
  room.begin();
  database.exec("INSERT INTO rows VALUES (zeroblob(100000))");
  const { writeSync } = fs;
  // The quota is reached once the database file is extended, and no longer after it has shrunk.
  using _writes = stub(
    fs,
    "writeSync",
    ((...args: Parameters<typeof writeSync>) => {
      if (fs.statSync(path).size > 100_000 && args[1].length > PAGE_BYTES) {
        throw Object.assign(new Error("EDQUOT: unknown error, write"), { code: "EDQUOT" });
      }
      return writeSync(...args);
    }) as typeof writeSync,
  );
  using _commit = stub(database, "exec", () => {
    throw new Error("disk I/O error");
  });
  const error = assertThrows(() => room.commit());
  assertEquals([spaceLimitOf(error, { directory: dirname(path) }), fs.statSync(path).size < 100_000], ["quota", true]);
  database.close();
  room.close();
});

landingTest("the empty file that a client creates for a wrong name does not replace the database", async () => {
  const folder = tempDirectory();
  const store = await openSqlite(folder);
  await store.commit(1, []);
  await store.close();
  fs.writeFileSync(`${folder}/pairs-2.db`, "");
  const again = await openSqlite(folder);
  await again.close();
  assertEquals(again.durability.index, 1);
});

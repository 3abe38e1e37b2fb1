// File handling and failure modes of the SQLite store.
import { assert, assertEquals, assertGreater, assertInstanceOf, assertRejects, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { DatabaseSync } from "node:sqlite";
import { Memtables } from "../../../effects/kv/store/sqlite/memtables.ts";
import { SqliteWriteQueue } from "../../../effects/kv/store/sqlite/write_queue.ts";
import { kvStateMachine, type SqliteStore, sqliteStore, StoreFailure } from "../../../effects/kv/mod.ts";
import { stateAbilities } from "../../../effects/machine/abilities.ts";
import { bytes } from "../../support/bytes.ts";
import { left } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { apply, collect, contentsOf, countOf, set, streamOf } from "./kv_support.ts";
import { openSqlite, withSqlite } from "./sqlite_support.ts";
import { inFolder } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

test("a closed store reopens with all its data", () =>
  inFolder(async (folder) => {
    const first = await openSqlite(folder);
    assertEquals([first.durability.index, first.durability.durable(), first.durability.records], [0, 0, []]);
    const machine = kvStateMachine(first);
    await apply(machine, 1, [set("a", "1"), set("b", "1", "lock")], [{ key: "r", value: bytes("1") }, {
      key: "gone",
      value: bytes("1"),
    }]);
    await apply(machine, 2, [set("c", "")], [{ key: "gone", value: null }, { key: "empty", value: bytes("") }]);
    await first.close();
    await first.close(); // Closing is idempotent.
    const second = await openSqlite(folder);
    assertEquals([second.durability.index, second.durability.durable()], [2, 2]);
    assertEquals(second.durability.records, [{ key: "empty", value: bytes("") }, { key: "r", value: bytes("1") }]);
    assertEquals(await contentsOf(kvStateMachine(second)), [[["a", "1"], ["c", ""]], [["b", "1"]], []]);
    assertEquals(await countOf(kvStateMachine(second)), 2);
    await second.close();
  }));

releaseTest(
  "a discarded state frees its space, and counts as lost until a snapshot is restored",
  () =>
    inFolder(async (folder) => {
      const first = await openSqlite(folder);
      const machine = kvStateMachine(first);
      await apply(machine, 1, [set("a", "v".repeat(500_000))]);
      const snapshot = await collect(machine.snapshot());
      await stateAbilities(machine.durability).discard!();
      assertGreater(200_000, first.durability.size!());
      first.crash();
      const second = await openSqlite(folder);
      assertEquals([second.durability.index, second.durability.wasCorrupt], [0, true]);
      await second.restore(streamOf(snapshot), { index: 5, records: [] });
      await second.close();
      const third = await openSqlite(folder);
      assertEquals([third.durability.wasCorrupt, await countOf(kvStateMachine(third))], [false, 1]);
      await third.close();
    }),
);

releaseTest("keys with large values are found and deleted", () =>
  inFolder(async (folder) => {
    const value = "v".repeat(300_000); // SQLite reads all of it to compare a key
    const keys = Array.from({ length: 60 }, (_, i) => `key ${i}`);
    const first = await openSqlite(folder);
    await apply(kvStateMachine(first), 1, keys.map((key) => set(key, value)));
    await first.close();
    const second = await openSqlite(folder);
    const machine = kvStateMachine(second);
    await apply(machine, 2, [set("new", "1")]);
    const named = ["new", "none", ...keys, ...keys.slice(0, 10), "none either"].map((key) => bytes(key));
    const lengths = await machine.query({ type: "GetLengths", cf: "default", keys: named });
    const expected = named.map((_, i) => i === 0 ? O.some(1) : i === 1 || i === 72 ? O.none : O.some(value.length));
    assertEquals(lengths, { type: "Lengths", lengths: expected });
    const remove = { type: "Delete", cf: "default", keys: named } as const;
    assertEquals(await apply(machine, 3, [remove, remove]), [{ type: "Count", count: 61 }, {
      type: "Count",
      count: 0,
    }]);
    assertEquals(await countOf(machine), 0);
    await second.close();
  }));

test("the WAL is checkpointed when it reaches its limit", () =>
  withSqlite({ layerBytes: 20_000, logBytes: 200_000 }, async (store, folder) => {
    const machine = kvStateMachine(store);
    for (let i = 1; i <= 300; i++) {
      await apply(machine, i, Array.from({ length: 20 }, (_, j) => set(`key${j}`, `${i} ${j}`.repeat(20))));
      if (i % 10 === 0) await countOf(machine);
    }
    assertGreater(store.durability.durable(), 0); // No explicit sync was needed.
    const { size } = Deno.statSync(`${folder}/pairs-1.db-wal`);
    assert(size < 400_000, `the log has grown to ${size} bytes`);
  }));

test("a snapshot is released when it is abandoned or the store closes", () =>
  withSqlite({}, async (store) => {
    const machine = kvStateMachine(store);
    await apply(machine, 1, [set("a", "1".repeat(3_000_000))]);
    for await (const _ of store.snapshot()) break;
    const snapshot = store.snapshot()[Symbol.asyncIterator]();
    await snapshot.return?.();
    assertEquals(await snapshot.next(), { done: true, value: undefined });
    assertEquals((await collect(store.snapshot())).length, 3);
    store.snapshot(); // Deliberately left unread.
  }));

test("a write error fails the store permanently", () =>
  inFolder(async (folder) => {
    const store = await openSqlite(folder);
    const machine = kvStateMachine(store);
    await apply(machine, 1, [set("a", "1")]);
    await store.durability.sync();
    change(`${folder}/pairs-1.db`, "DROP TABLE pairs_lock");
    await apply(machine, 2, [set("a", "2"), set("a", "2", "lock")]);
    await assertRejects(() => store.durability.sync(), StoreFailure, "pairs_lock");
    assertThrows(() => store.commit(3, []), StoreFailure, "pairs_lock");
    await assertRejects(() => store.durability.sync(), StoreFailure, "pairs_lock");
    await assertRejects(() => collect(store.snapshot()), StoreFailure, "pairs_lock");
    await assertRejects(() => store.restore(streamOf([]), { index: 9, records: [] }), StoreFailure, "pairs_lock");
    await store.close();
  }));

test("a closed store rejects operations", () =>
  inFolder(async (folder) => {
    const store = await openSqlite(folder);
    await store.close();
    assertThrows(() => store.commit(1, []), StoreFailure, "is closed");
    await assertRejects(() => store.durability.sync(), StoreFailure, "is closed");
    await assertRejects(async () => await store.count("default"), StoreFailure, "is closed");
  }));

test("commit() applies backpressure when flushes fall behind", () =>
  withSqlite({ layerBytes: 10_000 }, async (store) => {
    let waits = 0;
    for (let index = 1; index <= 200; index++) {
      for (let i = 0; i < 20; i++) store.put("default", bytes(`${index} ${i}`), new Uint8Array(100));
      const room = store.commit(index, []);
      if (room === undefined) continue;
      waits++;
      await room;
    }
    assertGreater(waits, 0);
    assertEquals(await store.count("default"), 4000);
  }));

Deno.test("backpressure ends if the flush limits rise meanwhile, as they do when a full volume gets room", async () => {
  const memtables = new Memtables(1);
  const flush = Promise.withResolvers<void>();
  const queue: SqliteWriteQueue = new SqliteWriteQueue(memtables, 100, async (memtable) => {
    await flush.promise;
    memtables.markFlushed(memtable);
    queue.limits = { bytes: 1 << 20, keys: Infinity };
  });
  const commit = (index: number) => {
    memtables.set(0, Uint8Array.of(index), new Uint8Array(1_000));
    memtables.endBatch(index, []);
    return queue.afterBatch();
  };
  assertEquals(commit(1), undefined);
  const blocked = commit(2);
  assertInstanceOf(blocked, Promise);
  flush.resolve();
  const nextTurn = new Promise((resolve) => setTimeout(resolve, 0, "blocked"));
  assertEquals(await Promise.race([blocked, nextTurn]), undefined);
  await nextTurn;
});

releaseTest("a pending flush waits for the open batch to end", () =>
  withSqlite({}, async (store, folder) => {
    store.put("default", bytes("first"), bytes("1"));
    store.commit(1, []);
    const counts = [store.count("default"), store.count("default")]; // the second one waits for the first
    store.put("default", bytes("second"), bytes("1"));
    await counts[0];
    await new Promise((resolve) => setTimeout(resolve, 0));
    store.put("default", bytes("third"), bytes("1"));
    store.commit(2, []);
    assertEquals([await counts[1], await store.count("default")], [3, 3]);
    assertEquals(store.get("default", bytes("second")), O.some(bytes("1")));
    store.crash();
    const again = await openSqlite(folder);
    assertEquals([again.durability.index, await again.count("default")], [2, 3]);
    await again.close();
  }));

releaseTest("a database with a newer major version is rejected", () =>
  inFolder(async (folder) => {
    await (await openSqlite(folder)).close();
    change(`${folder}/pairs-1.db`, "UPDATE facts SET value = '2.9' WHERE name = 'version'");
    await (await openSqlite(folder)).close(); // A later minor version can be read.
    change(`${folder}/pairs-1.db`, "UPDATE facts SET value = '3.0' WHERE name = 'version'");
    assertRefused(await sqliteStore({ folder }), "version 3.0");
    change(`${folder}/pairs-1.db`, "DELETE FROM facts");
    assertRefused(await sqliteStore({ folder }), "has no format version");
  }));

test("a failed open closes the database", () =>
  inFolder(async (folder) => {
    await (await openSqlite(folder)).close();
    const path = `${folder}/pairs-1.db`;
    change(path, "UPDATE facts SET value = '3.0' WHERE name = 'version'");
    assertRefused(await sqliteStore({ folder }), "version 3.0");
    change(path, "PRAGMA journal_mode = DELETE"); // Fails if another connection is open.
  }));

test("a file that is not a RaftKV database is rejected", () =>
  inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/pairs-1.db`, "something else entirely".repeat(1000));
    assertRefused(await sqliteStore({ folder }), "not a database");
    await Deno.remove(`${folder}/pairs-1.db`);
    change(`${folder}/pairs-1.db`, "CREATE TABLE notes (line TEXT)");
    assertRefused(await sqliteStore({ folder }), "facts");
  }));

releaseTest("the directory stays locked until the store closes or crashes", () =>
  inFolder(async (folder) => {
    const first = await openSqlite(folder);
    assertRefused(await sqliteStore({ folder }), "it is open already");
    await first.close();
    const second = await openSqlite(folder);
    second.crash();
    await (await openSqlite(folder)).close();
  }));

test("a corrupt lock file is not reported as a held lock", () =>
  inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/lock`, "something else entirely".repeat(1000));
    assertRefused(await sqliteStore({ folder }), `Cannot open the store in ${folder}: file is not a database.`);
  }));

const withFileModes = Deno.build.os === "windows" ? Deno.test.ignore : test;

withFileModes("the store's files are readable only by their owner", () =>
  inFolder(async (folder) => {
    const store = await openSqlite(`${folder}/kv`);
    const modes = [...Deno.readDirSync(`${folder}/kv`)].map(({ name }) => [name, modeOf(`${folder}/kv/${name}`)]);
    await store.close();
    assertEquals(modeOf(`${folder}/kv`), 0o700);
    assertEquals(modes.filter(([, mode]) => mode !== 0o600), []);
  }));

function modeOf(path: string): number {
  return (Deno.statSync(path).mode ?? 0) & 0o777;
}

test("a SQLite store refuses a folder in which it cannot write", () =>
  inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/file`, "");
    left(await sqliteStore({ folder: `${folder}/file/folder` }));
  }));

/** Runs SQL through a separate connection. */
function change(path: string, sql: string): void {
  const database = new DatabaseSync(path);
  database.exec(sql);
  database.close();
}

function assertRefused(opened: E.Either<StoreFailure, SqliteStore>, why: string): void {
  assert(E.isLeft(opened), "it was opened");
  assert(opened.left.message.includes(why), opened.left.message);
}

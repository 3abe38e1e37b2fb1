// Crash recovery of the SQLite store.
import { assert, assertEquals, assertRejects } from "@std/assert";
import type { Bytes } from "../../../core/mod.ts";
import { type KvCommand, kvStateMachine, type SqliteStore, StoreFailure } from "../../../effects/kv/mod.ts";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import { bytes } from "../../support/bytes.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { apply, contentsOf, countOf, del, set, text, valuesOf } from "./kv_support.ts";
import { copyDatabase, logIn, openSqlite, withSqlite } from "./sqlite_support.ts";
import { times } from "../../support/times.ts";
import { inFolder } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

test("the durable index advances with sync(), not with flushes", () =>
  withSqlite({}, async (store) => {
    const machine = kvStateMachine(store);
    await apply(machine, 1, [set("a", "1")]);
    await apply(machine, 2, []);
    assertEquals(store.durability.durable(), 0);
    assertEquals([await store.durability.sync(), store.durability.durable()], [2, 2]);
    await countOf(machine); // Counting flushes the memtable but does not sync.
    await apply(machine, 3, [set("a", "2")]);
    await countOf(machine);
    assertEquals(store.durability.durable(), 2);
    assertEquals(await store.durability.sync(), 3);
    assertEquals(await store.durability.sync(), 3);
  }));

releaseTest(
  "after a process crash, the store holds a consistent state at or after the durable index",
  () =>
    inFolder(async (folder) => {
      const random = seededRandom(5);
      const run = new Run();
      for (let crash = 0; crash < times(8, 3); crash++) {
        const store = await openSqlite(folder, { layerBytes: 1500 });
        run.resumeFrom(store);
        await assertConsistent(store, run);
        await run.applyBatches(store, random, 20 + Math.floor(random.next() * 60));
        store.crash();
      }
    }),
);

releaseTest(
  "after a power failure, the store holds a consistent state at or after the durable index",
  () =>
    inFolder(async (folder) => {
      const random = seededRandom(6);
      const run = new Run();
      const store = await openSqlite(`${folder}/live`, { layerBytes: 1500 });
      let synced: Bytes = new Uint8Array(0);
      for (let round = 0; round < times(15, 5); round++) {
        await run.applyBatches(store, random, 15, () => synced = logIn(`${folder}/live`));
        await store.count("default"); // Waits until the worker is idle, so that the files can be copied.
        const durable = store.durability.durable();
        const log = round % 5 === 0 ? new Uint8Array(0) : afterCrash(logIn(`${folder}/live`), synced, random);
        const copy = await openSqlite(copyDatabase(`${folder}/live`, `${folder}/copy${round}`, log));
        assert(copy.durability.index >= durable, `${copy.durability.index} is before ${durable}`);
        await assertConsistent(copy, run);
        await copy.close();
      }
      await store.close();
    }),
);

test("opening the store makes the recovered state durable", () =>
  inFolder(async (folder) => {
    const live = await openSqlite(`${folder}/live`);
    await apply(kvStateMachine(live), 1, [set("a", "1")]);
    await live.count("default"); // Flushes without syncing.
    const killed = copyDatabase(`${folder}/live`, `${folder}/killed`, logIn(`${folder}/live`));
    await live.close();
    const store = await openSqlite(killed);
    assertEquals([store.durability.index, store.durability.durable()], [1, 1]);
    const copy = await openSqlite(copyDatabase(killed, `${folder}/copy`, new Uint8Array(0)));
    assertEquals(await contentsOf(kvStateMachine(copy)), [[["a", "1"]], [], []]);
    await copy.close();
    await store.close();
  }));

test("sync() falls back to the WAL while a snapshot blocks checkpoints", () =>
  inFolder(async (folder) => {
    const store = await openSqlite(`${folder}/live`);
    const machine = kvStateMachine(store);
    await apply(machine, 1, [set("a", "1".repeat(3_000_000))]);
    const snapshot = store.snapshot()[Symbol.asyncIterator]();
    await snapshot.next();
    await apply(machine, 2, [set("a", "2")]);
    assertEquals(await store.durability.sync(), 2);
    const copy = await openSqlite(copyDatabase(`${folder}/live`, `${folder}/copy`, logIn(`${folder}/live`)));
    assertEquals([copy.durability.index, await contentsOf(kvStateMachine(copy))], [2, [[["a", "2"]], [], []]]);
    await copy.close();
    await snapshot.return?.();
    await apply(machine, 3, [set("a", "3")]);
    assertEquals(await store.durability.sync(), 3);
    await store.close();
  }));

test("a SQLite store does not store half a batch", () =>
  inFolder(async (folder) => {
    const store = await openSqlite(folder);
    await apply(kvStateMachine(store), 1, [set("a", "1")]);
    store.put("default", bytes("a"), bytes("2"));
    await assertRejects(() => store.durability.sync(), StoreFailure, "in the middle of a batch");
    await store.close();
    const again = await openSqlite(folder);
    store.put("default", bytes("b"), bytes("2"));
    await again.close();
    const left = await openSqlite(folder);
    assertEquals(await contentsOf(kvStateMachine(left)), [[], [], []]);
    await left.close();
  }));

test("a SQLite store that was closed in the middle of a batch has lost that batch", () =>
  inFolder(async (folder) => {
    const store = await openSqlite(folder);
    await apply(kvStateMachine(store), 1, [set("a", "1")]);
    await store.durability.sync();
    store.put("default", bytes("a"), bytes("2"));
    await store.close();
    const again = await openSqlite(folder);
    assertEquals([again.durability.index, await contentsOf(kvStateMachine(again))], [1, [[["a", "1"]], [], []]]);
    await again.close();
  }));

/** A random workload that records the expected state at every index. */
class Run {
  #index = 0;
  #durable = 0;
  readonly #history = new Map<number, ReadonlyMap<string, string>>([[0, new Map()]]);

  /** Resumes from the store's recovered index. */
  resumeFrom({ durability: { index } }: SqliteStore): void {
    assert(index >= this.#durable, `${index} is before ${this.#durable}, which was durable`);
    this.#index = index;
  }

  /** The state at `index`. */
  at(index: number): ReadonlyMap<string, string> {
    return this.#history.get(index) ?? new Map([["no such state", ""]]);
  }

  /** Applies `count` batches, and syncs now and then. */
  async applyBatches(store: SqliteStore, random: Random, count: number, onSync: () => void = () => {}): Promise<void> {
    const machine = kvStateMachine(store);
    for (let i = 0; i < count; i++) {
      const state = new Map(this.at(this.#index++));
      const commands = Array.from({ length: 1 + Math.floor(random.next() * 5) }, () => this.#command(random, state));
      await apply(machine, this.#index, commands, [{ key: "index", value: bytes(String(this.#index)) }]);
      this.#history.set(this.#index, state);
      if (random.next() < 0.1) {
        this.#durable = await store.durability.sync();
        onSync();
      }
      if (random.next() < 0.1) await countOf(machine);
    }
  }

  #command(random: Random, state: Map<string, string>): KvCommand {
    const key = `key${Math.floor(random.next() * 20)}`;
    if (random.next() < 0.2) {
      state.delete(key);
      return del(key);
    }
    const value = `${this.#index} `.repeat(Math.floor(random.next() * 10));
    state.set(key, value);
    return set(key, value);
  }
}

/** Asserts that the store's data, records and key count match the expected state at its index. */
async function assertConsistent(store: SqliteStore, run: Run): Promise<void> {
  const { index, records } = store.durability;
  const machine = kvStateMachine(store);
  const [pairs] = await contentsOf(machine);
  const expected = [...run.at(index)].sort(([a], [b]) => a < b ? -1 : 1);
  assertEquals(pairs, expected);
  assertEquals(records.map(({ value }) => value === null ? "" : text(value)), index === 0 ? [] : [String(index)]);
  assertEquals(await countOf(machine), expected.length);
  const keys = expected.map(([key]) => key);
  assertEquals(await valuesOf(machine, keys), expected.map(([, value]) => value));
}

/** Reverts random WAL blocks to their synced content. The first block is kept, because SQLite syncs the WAL header. */
function afterCrash(log: Bytes, synced: Bytes, random: Random): Bytes {
  const left = log.slice();
  const intact = Math.floor(random.next() * log.length);
  for (let at = 4096; at < log.length; at += 4096) {
    const isLost = at >= intact && random.next() < 0.7;
    if (isLost) {
      for (let i = at; i < Math.min(at + 4096, log.length); i++) {
        left[i] = i < synced.length ? synced[i] : 0;
      }
    }
  }
  return left;
}

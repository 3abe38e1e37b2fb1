import { Buffer } from "node:buffer";
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import {
  assertEquals,
  assertGreater,
  assertLess,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import { isGranted } from "../../support/permissions.ts";
import { bytes } from "../../support/bytes.ts";
import { PairReader } from "../../../effects/kv/store/sqlite/pair_reader.ts";
import { WritingConnection } from "../../../effects/kv/store/sqlite/writing_connection.ts";
import { sqliteStore } from "../../../effects/kv/store/sqlite_store.ts";
import type { KvStore } from "../../../effects/kv/store/store.ts";
import { type Clock, systemClock } from "../../../effects/base/clock/clock.ts";
import { StateCorruption } from "../../../effects/machine/state_machine.ts";
import { left } from "../../support/either.ts";
import { collect } from "./kv_support.ts";
import { openSqlite, withSqlite } from "./sqlite_support.ts";
import { inFolder } from "../../support/directory.ts";
import { RELEASE } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const NUMBERS = Array.from({ length: 60 }, (_, i) => i + 10);
const valueOf = (n: number) => bytes(`value${n}`.padEnd(400));

async function fill(store: KvStore): Promise<KvStore> {
  for (const n of NUMBERS) store.put("default", bytes(`key${n}`), valueOf(n));
  await store.commit(1, [{ key: "record", value: bytes("session") }]);
  return store;
}

function withDatabase(work: (folder: string, path: string) => Promise<void> | void): Promise<void> {
  return inFolder(async (folder) => {
    await (await fill(await openSqlite(folder))).close();
    await work(folder, `${folder}/pairs-1.db`);
  });
}

/** Flips a bit in the first byte of every occurrence of `text`, since free space may hold stale copies. */
function flip(path: string, text: string, bit = 0): void {
  const file = Buffer.from(Deno.readFileSync(path));
  for (let at = file.indexOf(text); at >= 0; at = file.indexOf(text, at + 1)) file[at] ^= 1 << bit;
  Deno.writeFileSync(path, file);
}

describe("a SQLite store", { ignore: !isGranted("read", "write") }, () => {
  for (const target of ["value33", "key33"]) {
    it(`detects a flipped bit in ${target}, and is usable again after a repair`, () =>
      withDatabase(async (folder, path) => {
        flip(path, target);
        const store = await openSqlite(folder);
        await assertRejects(() => collect(store.snapshot()), StateCorruption);
        store.put("default", bytes("half a batch"), bytes(""));
        assertThrows(() => store.get("default", bytes("key33")), StateCorruption);
        assertThrows(() => store.commit(2, []), StateCorruption);
        const peer = await fill(memoryStore());
        await store.restore(peer.snapshot(), { index: 2, records: [], isRepair: true });
        assertEquals(store.scan("default", bytes(""), 99), peer.scan("default", bytes(""), 99));
        assertGreater(Deno.statSync(`${folder}/corrupt.db`).size, 0);
        await store.close();
      }));
  }

  it("never reports a key as missing because another key is corrupt", () =>
    withDatabase((_, path) => {
      const intact = Deno.readFileSync(path);
      for (const victim of NUMBERS) {
        Deno.writeFileSync(path, intact);
        flip(path, `key${victim}`, victim % 2 * 2); // Bit 0 lowers the key and bit 2 raises it.
        const database = new DatabaseSync(path);
        const reader = new PairReader(database, 0);
        assertThrows(() => [...reader.from(bytes(""), 3)], StateCorruption);
        for (const n of NUMBERS) {
          try {
            assertEquals(reader.lengthOf(bytes(`key${n}`)), 400);
          } catch (error) {
            if (!(error instanceof StateCorruption)) throw error;
          }
        }
        database.close();
      }
    }));

  it("detects a lost row in a snapshot", () =>
    withDatabase(async (folder, path) => {
      const database = new DatabaseSync(path);
      database.prepare("DELETE FROM pairs_default WHERE key = ?").run(bytes("key33"));
      database.close();
      const store = await openSqlite(folder);
      await assertRejects(() => collect(store.snapshot()), StateCorruption, "expected 60 rows but found 59");
      await store.close();
    }));

  for (const target of ["SQLite format", "session", "applied"]) {
    it(`refuses or quarantines a database in which "${target}" is corrupt`, () =>
      withDatabase(async (folder, path) => {
        flip(path, target);
        const corrupt = Deno.readFileSync(path);
        assertStringIncludes(left(await sqliteStore({ folder })).message, "is corrupt");
        const store = await openSqlite(folder, { quarantine: true });
        assertEquals([store.durability.index, store.durability.wasCorrupt], [0, true]);
        assertEquals(Deno.readFileSync(`${folder}/corrupt.db`), corrupt);
        await store.close();
      }));
  }

  it("commits with settings under which checkpoints fsync, and fsyncs the WAL if it cannot checkpoint", () =>
    withDatabase((_, path) => {
      const [{ exec }, { fsyncSync }] = [DatabaseSync.prototype, fs];
      const settings: unknown[] = [];
      const synced: number[] = [];
      const writer = new WritingConnection(path, 1 << 20);
      DatabaseSync.prototype.exec = function (sql) {
        for (const name of sql === "COMMIT" ? ["synchronous", "fullfsync", "checkpoint_fullfsync", "temp_store"] : []) {
          settings.push(this.prepare(`PRAGMA ${name}`).get()?.[name]);
        }
        exec.call(this, sql);
      };
      fs.fsyncSync = (file) => void synced.push(fs.fstatSync(file).size);
      try {
        writer.commit(new Uint8Array(), { cleared: [], index: 2, records: [] });
        writer.sync({ isPinned: true });
        assertEquals([writer.status.durable, synced[0]], [2, Deno.statSync(`${path}-wal`).size]);
      } finally {
        DatabaseSync.prototype.exec = exec;
        fs.fsyncSync = fsyncSync;
        writer.close();
      }
      assertEquals(settings, [1, 1, 1, 2]); // Temporary data stays in memory: the root may be read-only.
    }));

  it("keeps every database that it has quarantined", () =>
    withDatabase(async (folder) => {
      for (const number of [1, 2]) {
        Deno.writeTextFileSync(`${folder}/pairs-${number}.db`, `garbage ${number}`);
        const store = await openSqlite(folder, { quarantine: true });
        assertStringIncludes(String(store.durability.notices), "renamed to");
        await store.close();
      }
      const kept = ["corrupt-1.db", "corrupt.db"].map((name) => Deno.readTextFileSync(`${folder}/${name}`));
      assertEquals(kept, ["garbage 1", "garbage 2"]);
    }));

  it("returns disk space after deletes while it serves reads", RELEASE, () => {
    const clock: Clock = { ...systemClock, after: (_, work) => systemClock.after(1, work) };
    return withSqlite({ clock }, async (store, folder) => {
      const size = () =>
        [...Deno.readDirSync(folder)].reduce((sum, { name }) => sum + Deno.statSync(`${folder}/${name}`).size, 0);
      for (let i = 0; i < 400; i++) store.put("default", bytes(`big${i}`), new Uint8Array(50_000));
      await fill(store);
      await store.durability.sync();
      assertGreater(size(), 20e6);
      for (let i = 0; i < 400; i++) store.remove("default", bytes(`big${i}`));
      await store.commit(2, []);
      for (let i = 0; i < 2000 && size() >= 1e6; i++) {
        assertEquals(store.get("default", bytes("key33")), O.some(valueOf(33)));
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
      assertLess(size(), 1e6);
    });
  });
});

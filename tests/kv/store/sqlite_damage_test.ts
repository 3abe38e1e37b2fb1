/** Whatever happens to SQLite's files, the store opens with the state at its applied index or reports corruption. */
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { assertEquals, assertGreater, assertMatch, assertThrows } from "@std/assert";
import type { Bytes } from "../../../core/entry.ts";
import { CheckpointRoom } from "../../../effects/machine/sqlite_file/checkpoint_room.ts";
import { hashKey, Memtable } from "../../../effects/kv/store/sqlite/memtable.ts";
import { pagesOf } from "../../../effects/kv/store/sqlite/page_reader.ts";
import { PairReader } from "../../../effects/kv/store/sqlite/pair_reader.ts";
import { storeError } from "../../../effects/kv/store/sqlite/row_checksum.ts";
import { PAGE_BYTES } from "../../../effects/kv/store/sqlite/schema.ts";
import { WalContents } from "../../../effects/machine/sqlite_file/wal_file.ts";
import { Wal } from "../../../effects/machine/sqlite_file/wal.ts";
import { WritingConnection } from "../../../effects/kv/store/sqlite/writing_connection.ts";
import { compareBytes, concatBytes } from "../../../effects/base/bytes.ts";
import { StateCorruption } from "../../../effects/machine/state_machine.ts";
import { bytes } from "../../support/bytes.ts";
import { times } from "../../support/times.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");
const SUFFIXES = ["", "-wal", "-mark"] as const;
const KEYS = [0, 1, 2, 3];
const FRAME = PAGE_BYTES + 24;

type Files = Partial<Record<typeof SUFFIXES[number], Bytes>>;

/** Entry `index` overwrites key `index % 4`. Each value has pages of its own. */
const valueAt = (index: number, key: number) => bytes(`${Math.max(0, index - (index + 4 - key) % 4)}`.padEnd(9000));

function commit(writer: WritingConnection, index: number): void {
  const memtable = new Memtable();
  for (const key of index === 4 ? KEYS : [index % 4]) {
    memtable.set(0, bytes(`${key}`), hashKey(1, 0, bytes(`${key}`)), valueAt(index, key));
  }
  assertEquals(writer.commit(concatBytes([...memtable.copies()]), { cleared: [], index, records: [] }), true);
}

function filesOf(path: string): Required<Files> {
  const [database, wal, mark] = SUFFIXES.map((suffix) => Deno.readFileSync(path + suffix));
  return { "": database, "-wal": wal, "-mark": mark };
}

/** Applies entries 4 to 7, of which the WAL holds the last three, and returns the files as a kill after `end` leaves them. */
function killed(folder: string, end: (writer: WritingConnection, path: string) => void): Required<Files> {
  const path = `${folder}/live.db`;
  const writer = new WritingConnection(path, 1 << 20);
  commit(writer, 4);
  writer.sync();
  for (const index of [5, 6, 7]) commit(writer, index);
  end(writer, path);
  const files = filesOf(path);
  writer.close();
  return files;
}

/** Opens `files`, checks that the rows match the applied index, writes once more, and returns the index. */
function recover(folder: string, files: Files): number | "corrupt" {
  const path = `${folder}/copy.db`;
  for (const suffix of SUFFIXES) {
    Deno.writeFileSync(path + suffix, files[suffix] ?? new Uint8Array());
    if (files[suffix] === undefined) Deno.removeSync(path + suffix);
  }
  const opened: { close(): void }[] = [];
  try {
    const writer = new WritingConnection(path, 1 << 20);
    opened.push(writer);
    const database = new DatabaseSync(path);
    opened.push(database);
    const { applied } = writer.status;
    writer.records();
    const reader = new PairReader(database, 0);
    for (const key of KEYS) assertEquals(reader.get(bytes(`${key}`))?.[0], valueAt(applied, key)[0]);
    assertGreater([...pagesOf(database)].length, 0);
    commit(writer, applied + 1);
    return applied;
  } catch (error) {
    if (storeError(error) instanceof StateCorruption) return "corrupt";
    throw error;
  } finally {
    for (const each of opened.reverse()) each.close();
  }
}

function flipped(file: Bytes, at: number, bit = 0): Bytes {
  return file.map((byte, i) => i === at ? byte ^ 1 << bit : byte);
}

/** The distinct results of losing the WAL, and of corrupting or truncating it at its header and at each frame. */
function afterWalDamage(folder: string, files: Required<Files>): readonly unknown[] {
  const wal = files["-wal"];
  const damaged = [undefined, flipped(wal, 17)];
  for (let at = 32; at < 32 + 9 * FRAME; at += FRAME) damaged.push(flipped(wal, at + 100), wal.slice(0, at));
  return [...new Set(damaged.map((file) => recover(folder, { ...files, "-wal": file })))].sort();
}

landingTest("a damaged WAL cannot hide part of a completed checkpoint", () =>
  inFolder((folder) => {
    assertEquals(afterWalDamage(folder, killed(folder, (writer) => writer.sync())), [7]);
  }));

landingTest("a damaged WAL loses only commits that were not durable", () =>
  inFolder((folder) => {
    const files = killed(folder, () => {});
    assertEquals(afterWalDamage(folder, files), [4, 5, 6]);
    assertEquals(recover(folder, files), 7);
  }));

landingTest("a damaged WAL that held durable commits is corruption", () =>
  inFolder((folder) => {
    assertEquals(afterWalDamage(folder, killed(folder, (writer) => writer.sync({ isPinned: true }))), ["corrupt"]);
  }));

/** The files after a kill at the very end of a checkpoint, and the database file before that checkpoint. */
function killedInCheckpoint(folder: string): readonly [files: Required<Files>, before: Bytes] {
  let before: Bytes = new Uint8Array();
  const files = killed(folder, (writer, path) => {
    const { endCheckpoint } = Wal.prototype;
    before = filesOf(path)[""];
    Wal.prototype.endCheckpoint = () => {};
    writer.sync({ complete: false });
    Wal.prototype.endCheckpoint = endCheckpoint;
  });
  return [files, before];
}

landingTest(
  "an interrupted checkpoint is finished from an intact WAL, and is corruption otherwise",
  () =>
    inFolder((folder) => {
      const [files, before] = killedInCheckpoint(folder);
      const after = files[""];
      const pageAt = (file: Bytes, at: number): Bytes => file.subarray(at, at + PAGE_BYTES);
      const changed = Array.from({ length: before.length / PAGE_BYTES }, (_, page) => page * PAGE_BYTES)
        .filter((at) => compareBytes(pageAt(before, at), pageAt(after, at)) !== 0);
      assertGreater(changed.length, 2);
      for (const at of changed) {
        // A kill loses the pages from some point on, and a power failure can lose any one.
        for (const lost of [before.subarray(at), pageAt(before, at)]) {
          const torn = after.slice();
          torn.set(lost, at);
          assertEquals(recover(folder, { ...files, "": torn, "-wal": undefined }), "corrupt");
          assertEquals(recover(folder, { ...files, "": torn, "-wal": files["-wal"].slice(0, 32 + FRAME) }), "corrupt");
        }
      }
      const half = Uint8Array.from(after, (byte, i) => i < changed[2] ? byte : before[i]);
      assertEquals(recover(folder, { ...files, "": half }), 7);
    }),
);

landingTest(
  "a checkpoint whose end was not recorded needs no WAL if the database has its result",
  () =>
    inFolder((folder) => {
      assertEquals(afterWalDamage(folder, killedInCheckpoint(folder)[0]), [7]);
    }),
);

landingTest("a damaged WAL cannot hide part of another connection's checkpoint", () =>
  inFolder((folder) => {
    const files = killed(folder, (_, path) => {
      const outside = new DatabaseSync(path);
      outside.exec("PRAGMA wal_checkpoint(PASSIVE)");
      outside.close();
    });
    assertEquals(afterWalDamage(folder, files), [7]);
  }));

for (const last of ["nothing", "a commit", "a vacuum step", "its own ANALYZE"]) {
  test(`a reader that blocks a checkpoint and outlasts the store does no harm, after ${last}`, () =>
    inFolder((folder) => {
      const path = `${folder}/live.db`;
      const writer = new WritingConnection(path, 1 << 20);
      commit(writer, 4);
      const outside = new DatabaseSync(path);
      outside.exec("BEGIN; SELECT * FROM facts");
      commit(writer, 5);
      writer.sync();
      assertEquals([writer.status.durable, writer.status.checkpointObstacle], [5, "connection"]);
      if (last === "a commit") commit(writer, 6);
      if (last === "a vacuum step") {
        writer.sync({ complete: false, isPinned: true });
        assertEquals(writer.vacuum(), true);
      }
      writer.close();
      outside.exec(last === "its own ANALYZE" ? "ROLLBACK; ANALYZE" : "ROLLBACK");
      outside.close(); // SQLite checkpoints, and deletes the WAL.
      assertEquals(fs.existsSync(`${path}-wal`), false);
      const files = { "": Deno.readFileSync(path), "-mark": Deno.readFileSync(`${path}-mark`) };
      assertEquals(recover(folder, files), last === "a commit" ? 6 : 5);
    }));
}

test("a database whose pages another connection has moved after the last checkpoint is not called corrupt", () =>
  inFolder((folder) => {
    const path = `${folder}/live.db`;
    const writer = new WritingConnection(path, 1 << 20);
    const outside = new DatabaseSync(path);
    outside.exec("BEGIN; SELECT * FROM facts");
    commit(writer, 4);
    writer.commit(new Uint8Array(), { cleared: [0], index: 5, records: [] });
    writer.sync();
    writer.close();
    outside.exec("ROLLBACK");
    outside.prepare("PRAGMA incremental_vacuum").all();
    outside.close();
    assertThrows(() => new WritingConnection(path, 1 << 20), StateCorruption, "cannot be verified");
  }));

test("the mark of an interrupted checkpoint of release 0.9.0 needs the WAL to verify the database", () =>
  inFolder((folder) => {
    const [files] = killedInCheckpoint(folder);
    const mark = files["-mark"].slice(0, 32);
    assertEquals(recover(folder, { ...files, "-mark": mark }), 7);
    Deno.writeFileSync(`${folder}/live.db-mark`, mark);
    assertThrows(() => new WritingConnection(`${folder}/live.db`, 1 << 20), StateCorruption, "cannot be verified");
  }));

test("a commit that SQLite has not seen end is left out, although the WAL file has all its frames", () =>
  inFolder((folder) => {
    const path = `${folder}/other.db-wal`;
    Deno.writeFileSync(path, killed(folder, () => {})["-wal"]);
    const wal = new WalContents(path);
    const [bytes, generation] = [wal.bytes, Number(wal.generation)];
    wal.update(generation - 1);
    assertEquals([wal.generation, wal.bytes < bytes], [generation - 1, true]);
  }));

for (const isCommitted of [true, false]) {
  test(`taking room for a commit that ${isCommitted ? "succeeds" : "fails"} spares another connection's checkpoint`, () =>
    inFolder((folder) => {
      const path = `${folder}/live.db`;
      new WritingConnection(path, 1 << 20).close();
      const [inside, outside, { writeSync }] = [new DatabaseSync(path), new DatabaseSync(path), fs];
      inside.exec("CREATE TABLE large AS SELECT randomblob(100000) AS value");
      const room = new CheckpointRoom(path, inside, Infinity); // No volume is roomy enough for such a cache.
      inside.exec("BEGIN IMMEDIATE");
      room.begin();
      inside.exec("INSERT INTO large SELECT * FROM large");
      fs.writeSync = (...args: unknown[]): number => {
        fs.writeSync = writeSync;
        outside.exec("PRAGMA wal_checkpoint(PASSIVE)");
        if (!isCommitted) throw new Error("no space");
        return Reflect.apply(writeSync, fs, args);
      };
      try {
        if (isCommitted) room.commit();
        else assertThrows(() => room.commit(), Error, "no space");
        assertEquals(outside.prepare("PRAGMA integrity_check").get()?.integrity_check, "ok");
      } finally {
        fs.writeSync = writeSync;
        for (const each of [inside, outside, room]) each.close();
      }
    }));
}

test("a database that cannot be inspected does not count as deleted", () =>
  inFolder((folder) => {
    Deno.mkdirSync(`${folder}/kv`);
    const writer = new WritingConnection(`${folder}/kv/live.db`, 1 << 20);
    commit(writer, 4);
    const { existsSync, statSync } = fs;
    Object.assign(fs, {
      existsSync: () => false,
      statSync(): never {
        throw Object.assign(new Error("EIO: i/o error, stat"), { code: "EIO" });
      },
    });
    try {
      writer.sync();
    } finally {
      Object.assign(fs, { existsSync, statSync });
    }
    assertEquals(writer.status.durable, 4);
    writer.close();
  }));

test("a missing or truncated database is corruption, and a damaged mark is harmless", () =>
  inFolder((folder) => {
    const files = { ...killed(folder, (writer) => writer.sync()), "-wal": undefined };
    const database = files[""];
    for (const size of [0, 1, 50, PAGE_BYTES, database.length - PAGE_BYTES, database.length - 1]) {
      assertEquals(recover(folder, { ...files, "": database.slice(0, size) }), "corrupt", `${size} bytes`);
    }
    assertEquals(recover(folder, { ...files, "": undefined }), "corrupt");
    assertEquals(recover(folder, { ...files, "-mark": flipped(files["-mark"], 21) }), 7);
  }));

landingTest("a flipped bit in the first page is harmless or corruption", () =>
  inFolder((folder) => {
    const files = { ...killed(folder, (writer) => writer.sync()), "-wal": undefined };
    const failures = new Set<string>();
    for (let at = 0; at < PAGE_BYTES; at += at < 24 ? 1 : times(7, 61)) {
      if (at > 130 && files[""][at] === 0) continue;
      for (let bit = at % times(2, 8); bit < 8; bit += times(2, 8)) {
        try {
          assertMatch(`${recover(folder, { ...files, "": flipped(files[""], at, bit) })}`, /^(7|corrupt)$/);
        } catch (error) {
          failures.add(`byte ${at}: ${error}`);
        }
      }
    }
    assertEquals([...failures], []);
  }));

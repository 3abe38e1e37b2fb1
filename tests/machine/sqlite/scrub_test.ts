// Zeroing the unused bytes of a database.
import { assert, assertEquals, assertGreater, assertThrows } from "@std/assert";
import { DatabaseSync } from "node:sqlite";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import { digestOfDatabase } from "../../../effects/machine/sqlite/database/digest.ts";
import { createOwnTables, readRecords, readScrubbed } from "../../../effects/machine/sqlite/database/own_tables.ts";
import { prepareScrub, zeroUnusedBytes } from "../../../effects/machine/sqlite/database/scrub.ts";
import { current } from "../../../effects/machine/sqlite/sql/node_sqlite.ts";
import { StateCorruption } from "../../../effects/machine/state_machine.ts";
import { times } from "../../support/times.ts";

const TABLES = ["plain", "keyed", "words"];

/** Without `secure_delete`, every kind of unused space has deleted rows. Those alone contain "gone". */
function churned(random: Random, pageSize: number): DatabaseSync {
  const database = new DatabaseSync(":memory:");
  database.exec(`PRAGMA page_size = ${pageSize}; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA secure_delete = OFF`);
  createOwnTables(database);
  database.exec(`
    create table plain (key, text); create index by_text on plain (text); create table tiny (a);
    create table keyed (key primary key, text) without rowid; create virtual table words using fts5(key, text);
    insert into tiny (rowid, a) values (1, null), (-1, 0), (9223372036854775807, 1)`);
  for (let key = 0; key < 120; key++) {
    const text = (random.next() < 0.5 ? "gone " : "kept ").repeat(1 + random.next() ** 6 * pageSize / 2);
    for (const table of TABLES) database.prepare(`insert into ${table} values (?, ?)`).run(key, text);
  }
  for (const table of TABLES) database.exec(`delete from ${table} where text like 'gone%'`);
  return database;
}

function scrub(image: Uint8Array, roots: readonly number[]): void {
  zeroUnusedBytes({
    read: (into, at) => into.set(image.subarray(at, at + into.length)),
    write: (bytes, at) => image.set(bytes, at),
  }, roots);
}

function hasDeletedText(image: Uint8Array): boolean {
  return new TextDecoder("latin1").decode(image).includes("gone");
}

Deno.test("a scrub leaves no deleted text, and changes no row, rowid or index", () => {
  for (let seed = 0; seed < times(60, 2); seed++) {
    using database = churned(seededRandom(seed), [512, 4096, 65536][seed % 3]);
    const digest = digestOfDatabase(database);
    const roots = prepareScrub(database, 2 ** 52 + 1);
    const image = current(database).serialize();
    assertEquals(hasDeletedText(image), true);
    scrub(image, roots);
    assertEquals(hasDeletedText(image), false);
    using scrubbed = new DatabaseSync(":memory:");
    current(scrubbed).deserialize(image);
    assertEquals(scrubbed.prepare("PRAGMA integrity_check").get()?.integrity_check, "ok");
    assertEquals([digestOfDatabase(scrubbed), readScrubbed(scrubbed), readRecords(scrubbed)], [
      digest,
      2 ** 52 + 1,
      [],
    ]);
  }
});

/** Its ids are varints of one to nine bytes, and some are negative. Returns the deleted ids. */
function deleteRandomIds(database: DatabaseSync, random: Random): Set<bigint> {
  database.exec("PRAGMA page_size = 512");
  createOwnTables(database);
  database.exec("create table people (id integer primary key, name)");
  const deleted = new Set<bigint>();
  for (let i = 0; i < 1500; i++) {
    const id = BigInt(Math.ceil(2 ** (62 * random.next()))) * (random.next() < 0.1 ? -1n : 1n);
    database.prepare("insert or replace into people values (?, zeroblob(100))").run(id);
    if (random.next() < 0.3) deleted.add(id);
  }
  for (const id of deleted) database.prepare("delete from people where id = ?").run(id);
  return deleted;
}

/** The keys in the interior pages of a table. */
function separatorsBelow(image: Uint8Array, page: number): bigint[] {
  const view = new DataView(image.buffer, image.byteOffset + 512 * (page - 1), 512);
  if (view.getUint8(0) !== 5) return [];
  const cells = Array.from({ length: view.getUint16(3) }, (_, i) => view.getUint16(12 + 2 * i));
  const keyAt = (at: number, length = 1, value = 0n): bigint => {
    const byte = BigInt(view.getUint8(at));
    if (length === 9) return BigInt.asIntN(64, 256n * value + byte);
    return byte < 128n ? 128n * value + byte : keyAt(at + 1, length + 1, 128n * value + byte - 128n);
  };
  const children = [...cells, 8].map((at) => view.getUint32(at));
  return [...cells.map((cell) => keyAt(cell + 4)), ...children.flatMap((child) => separatorsBelow(image, child))];
}

Deno.test("a scrub leaves no deleted rowid in an interior page, and the table stays usable", () => {
  for (let seed = 0; seed < times(60, 2); seed++) {
    using database = new DatabaseSync(":memory:");
    const deleted = deleteRandomIds(database, seededRandom(seed));
    const root = Number(database.prepare("select rootpage from sqlite_schema where name = 'people'").get()?.rootpage);
    const roots = prepareScrub(database, 1);
    const image = current(database).serialize();
    const leftovers = () => separatorsBelow(image, root).filter((id) => deleted.has(id));
    assertGreater(leftovers().length, 10);
    scrub(image, roots);
    assertEquals(leftovers(), []);

    using scrubbed = new DatabaseSync(":memory:");
    current(scrubbed).deserialize(image);
    const insert = `insert into people select value, zeroblob(200) from json_each('[${[...deleted]}]')`;
    for (const change of ["select 1", insert, "delete from people where id % 7 > 1"]) {
      for (const one of [database, scrubbed]) one.exec(change);
      assertEquals(scrubbed.prepare("PRAGMA integrity_check").get()?.integrity_check, "ok");
      assertEquals(digestOfDatabase(scrubbed), digestOfDatabase(database));
    }
  }
});

Deno.test("a scrub of damaged pages ends, and fails only with a StateCorruption", () => {
  const random = seededRandom(1);
  using database = churned(random, 512);
  const roots = prepareScrub(database, 1);
  const intact = current(database).serialize();
  let refused = 0;
  for (let i = 0; i < times(20_000, 150); i++) {
    const image = intact.slice();
    const page = 1 + Math.floor(random.next() * (image.length / 512 - 1));
    image[512 * page + Math.floor(random.next() ** 3 * 512)] = 256 * random.next();
    try {
      scrub(image, roots);
    } catch (error) {
      assert(error instanceof StateCorruption, String(error));
      refused++;
    }
  }
  assertGreater(refused, 5);
  assertThrows(() => scrub(intact.slice(), [...roots, roots[1]]), StateCorruption);
});

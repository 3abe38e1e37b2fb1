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

// Fills the small volume at `Deno.args[0]` in many ways, and prints a line for each database that is stuck afterward.
import { hashKey, Memtable } from "../../../effects/kv/store/sqlite/memtable.ts";
import { WritingConnection } from "../../../effects/kv/store/sqlite/writing_connection.ts";
import { concatBytes } from "../../../effects/base/bytes.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { bytes } from "../../support/bytes.ts";

const [volume, seeds] = Deno.args;
const folder = `${volume}/store`;
const path = `${folder}/pairs-1.db`;
const CACHE_BYTES = 1 << 18;

function commit(writer: WritingConnection, rows: readonly (readonly [string, number | null])[]): boolean {
  const memtable = new Memtable();
  for (const [key, size] of rows) {
    memtable.set(0, bytes(key), hashKey(1, 0, bytes(key)), size === null ? null : new Uint8Array(size));
  }
  const index = writer.status.applied + 1;
  return writer.commit(concatBytes([...memtable.copies()]), { cleared: [], index, records: [] });
}

/** Appends zeros to a file until the volume is full. */
function fillVolume(file: string): void {
  using opened = Deno.openSync(file, { append: true, create: true });
  try {
    for (const block = new Uint8Array(1 << 16);;) opened.writeSync(block);
  } catch (error) {
    if (!/No space left/.test(String(error))) throw error;
  }
}

/** A snapshot blocks the checkpoints until the WAL has no more room, and the log takes what is left. */
function checkpointsAfterSnapshot(seed: number): boolean {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const writer = new WritingConnection(path, CACHE_BYTES);
  const rows = () =>
    Array.from({ length: 1 + below(40 * seed) }, () => [`${below(500)}`, below(9_000) || null] as const);
  while (writer.status.hasPending ? writer.writePending() : commit(writer, rows()));
  fillVolume(`${folder}/log`);
  writer.sync({ complete: false });
  const { applied, durable } = writer.status;
  writer.close();
  return applied > 0 && durable === applied;
}

/** A process was killed after it had taken the whole volume for the growth of a transaction. */
function writesAfterKill(): boolean {
  const before = new WritingConnection(path, CACHE_BYTES);
  commit(before, [["key", 9_000]]);
  before.sync();
  before.close();
  Deno.writeFileSync(`${folder}/spare`, new Uint8Array(1 << 15)); // the index of the WAL, which a kill leaves behind
  fillVolume(path);
  Deno.removeSync(`${folder}/spare`);
  const writer = new WritingConnection(path, CACHE_BYTES);
  const isWritten = commit(writer, [["key", null]]);
  writer.close();
  return isWritten;
}

function check(name: string, works: () => boolean): void {
  Deno.mkdirSync(folder);
  if (!works()) console.log(`stuck: ${name}`);
  Deno.removeSync(folder, { recursive: true });
}

for (let seed = 1; seed <= Number(seeds); seed++) check(`seed ${seed}`, () => checkpointsAfterSnapshot(seed));
check("after a kill", writesAfterKill);
console.log("done");

// Builds the files that a power failure can leave, from copies of the real ones. Whatever was not synced may be missing or torn.
import { assertEquals, assertGreaterOrEqual, assertRejects } from "@std/assert";
import fs from "node:fs";
import { basename } from "node:path";
import { managedOf } from "../../../effects/machine/abilities.ts";
import { type Random, seededRandom } from "../../../effects/mod.ts";
import { findDatabase } from "../../../effects/machine/sqlite/file/files.ts";
import { sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import { StateCorruption } from "../../../effects/machine/state_machine.ts";
import { tempDirectory } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";
import { scripted, type Statement } from "./scripted.ts";

const SECTOR = 512;
const DEFINITION = scripted(
  "create table rows (id integer primary key, tag integer, text text); create index tags on rows (tag)",
  "alter table rows add column added integer default 2",
);

/** The entries are: the first switch, commands, the second switch at this index, and more commands. */
const SWITCH_INDEX = 90;
const LAST_INDEX = 120;

/** Drives a machine as a node would. Each entry also changes a record. */
class Replica implements AsyncDisposable {
  readonly directory: string;
  readonly machine;
  index: number;

  constructor(directory: string) {
    this.directory = directory;
    this.machine = sqliteMachineOf(DEFINITION, directory);
    this.index = this.machine.durability!.index;
  }

  /** Commits after every tenth entry. */
  async applyUpTo(last: number): Promise<void> {
    const managed = managedOf(this.machine)!;
    while (this.index < last) {
      const index = ++this.index;
      const records = [{ key: "last", value: Uint8Array.of(index) }];
      const to = index === 1 ? 1 : index === SWITCH_INDEX ? 2 : null;
      const command: readonly Statement[] = [
        ["insert into rows (id, tag, text) values (?, ?, hex(zeroblob(?)))", index, index * 37 % 101, 30 * index],
        ["delete from rows where id = ?", index % 3 === 0 ? index - 20 : 0],
      ];
      if (to !== null) await managed.versions!.switchTo({ from: 1, to, time: 0 }, { index, records });
      else await this.machine.apply({ commands: [command], index, records: () => records });
      if (index % 10 === 0) managed.tick(200);
    }
  }

  files(): { readonly name: string; readonly database: Uint8Array; readonly wal: Uint8Array } {
    const path = findDatabase(this.directory);
    return { name: basename(path), database: fs.readFileSync(path), wal: fs.readFileSync(`${path}-wal`) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await managedOf(this.machine)!.close!();
  }
}

/** Each sector is from `before` or from `after`, and the file has any length between theirs. */
function torn(before: Uint8Array, after: Uint8Array, random: Random): Uint8Array {
  const length = Math.round(before.length + (after.length - before.length) * Math.min(1, 2 * random.next()));
  const bytes = new Uint8Array(length);
  const lossRate = random.next() ** 6;
  for (let at = 0; at < length; at += SECTOR) {
    bytes.set((random.next() < lossRate ? before : after).subarray(at, Math.min(at + SECTOR, length)), at);
  }
  return bytes;
}

Deno.test("after a power failure, the database has all that was synced, and continues to the same state", async () => {
  await using original = new Replica(tempDirectory());
  const { durability } = original.machine;
  await original.applyUpTo(45);
  assertEquals(await durability!.sync(), 45);
  const synced = original.files();
  await original.applyUpTo(80);
  const committed = original.files();
  assertEquals([durability!.durable(), await durability!.sync()], [45, 80]);
  const checkpointed = original.files();
  await original.applyUpTo(SWITCH_INDEX);
  const migrated = original.files();
  await original.applyUpTo(LAST_INDEX);
  const digest = await original.machine.digest!();

  const random = seededRandom(1);
  const recovered = new Set<number>();
  for (let round = 0; round < 18; round++) {
    // SQLite syncs the WAL before a checkpoint writes to the database.
    const [durable, database, wal] = ([
      [45, synced.database, torn(synced.wal, committed.wal, random)],
      [80, torn(committed.database, checkpointed.database, random), committed.wal],
      [80, checkpointed.database, torn(checkpointed.wal, migrated.wal, random)],
    ] as const)[round % 3];
    const directory = tempDirectory();
    fs.writeFileSync(`${directory}/${synced.name}`, database);
    fs.writeFileSync(`${directory}/${synced.name}-wal`, wal);
    await using replica = new Replica(directory);
    recovered.add(replica.index);
    assertGreaterOrEqual(replica.index, durable);
    const { records } = replica.machine.durability!;
    const version = managedOf(replica.machine)?.versions?.inForce;
    assertEquals([records.map(({ value }) => value?.[0]), version], [
      [replica.index],
      replica.index < SWITCH_INDEX ? 1 : 2,
    ]);
    await replica.applyUpTo(LAST_INDEX);
    assertEquals(await replica.machine.digest!(), digest, `round ${round}`);
  }
  assertGreaterOrEqual(recovered.size, 4, [...recovered].join());
});

releaseTest("a snapshot from the database file has the state at its request, also beside another reader", async () => {
  await using donor = new Replica(tempDirectory());
  const managed = managedOf(donor.machine)!;
  managed.adopt(donor.machine);
  for (const [index, hasReader] of [[35, false], [75, true]] as const) {
    await donor.applyUpTo(index);
    const early = hasReader ? donor.machine.digest!() : null;
    const chunks = managed.promptSnapshot!()![Symbol.asyncIterator]();
    const first = chunks.next();
    const digest = early ?? donor.machine.digest!();
    await donor.applyUpTo(index + 12);
    await donor.machine.durability!.sync();
    const { value } = await first;
    const hasCopy = fs.readdirSync(donor.directory).some((name) =>
      name.startsWith("temporary") && fs.statSync(`${donor.directory}/${name}`).size > 0
    );
    assertEquals([(await chunks.next()).done, hasCopy], [true, hasReader]);
    await using replica = new Replica(tempDirectory());
    await replica.machine.restore(ReadableStream.from([value]), { index, records: [] });
    assertEquals(await replica.machine.digest!(), await digest);
  }
  assertEquals(managed.restoresTransientChunks!(), true);
  managed.adopt({ ...donor.machine, snapshot() {}, digest() {}, restore() {} });
  assertEquals([managed.promptSnapshot!(), managed.quickDigest!(), managed.restoresTransientChunks!()], [
    null,
    null,
    false,
  ]);
});

releaseTest("a malformed page enters no snapshot, and the comparison after a restore finds one that has", async () => {
  await using donor = new Replica(tempDirectory());
  await donor.applyUpTo(35);
  const [chunk] = await Array.fromAsync(donor.machine.snapshot());
  chunk.fill(7, 4096 * 5, 4096 * 6);
  for (const path of ["promptSnapshot", "quickDigest", "snapshot"] as const) {
    await using replica = new Replica(tempDirectory());
    const managed = managedOf(replica.machine)!;
    managed.adopt(replica.machine);
    await replica.machine.restore(ReadableStream.from([chunk]), { index: 35, records: [] });
    assertEquals(managed.wasReplaced!(), true);
    const chunks = path === "snapshot" ? replica.machine.snapshot() : managed.promptSnapshot!()!;
    await assertRejects(
      () => path === "quickDigest" ? managed.quickDigest!()! : Array.fromAsync(chunks),
      StateCorruption,
    );
  }
});

Deno.test("a snapshot has the state at its request, and a restore that fails or is interrupted loses nothing", async () => {
  await using donor = new Replica(tempDirectory());
  await donor.applyUpTo(35);
  const digest = donor.machine.digest!();
  const copying = Array.fromAsync(donor.machine.snapshot());
  await donor.applyUpTo(70);
  const [chunk] = await copying;
  const at = { index: 35, records: [{ key: "last", value: Uint8Array.of(35) }] };
  const restore = (replica: Replica, bytes: Uint8Array) => replica.machine.restore(ReadableStream.from([bytes]), at);

  const directory = tempDirectory();
  {
    await using replica = new Replica(directory);
    await replica.applyUpTo(10);
    await assertRejects(
      () => restore(replica, chunk.slice().fill(7, 4096 * 2, 4096 * 4)),
      Error,
      "Cannot use the snapshot",
    );
    await assertRejects(() => restore(replica, new TextEncoder().encode("{}")), Error, "another kind of machine");
    assertEquals(await replica.machine.query({ name: "rows", argument: "select max(id) from rows" }), [[10]]);
    await restore(replica, chunk);
  }
  // The files of a crash before the old database was deleted, and of one during the next restore.
  fs.writeFileSync(`${directory}/state-1.db`, donor.files().database);
  fs.writeFileSync(`${directory}/temporary-1.db`, chunk.subarray(0, 5000));
  await using replica = new Replica(directory);
  assertEquals([replica.index, await replica.machine.digest!()], [35, await digest]);
  assertEquals(fs.readdirSync(directory).filter((name) => name.endsWith(".db")).sort(), [
    "replaced-1.db",
    "state-2.db",
  ]);
});

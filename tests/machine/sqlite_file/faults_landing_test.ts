// Whatever happens to SQLite's files, each of their users opens with the rows of its applied index, or sets the database aside.
import { assertEquals, assertGreater, assertGreaterOrEqual } from "@std/assert";
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { type Random, seededRandom } from "../../../effects/mod.ts";
import { stateAbilities } from "../../../effects/machine/abilities.ts";
import { runOnSmallVolume, volumeTest } from "../../kv/apps/small_volumes.ts";
import { tempDirectory } from "../../support/directory.ts";
import { times } from "../../support/times.ts";
import { type Opened, type User, USERS } from "./users.ts";

const KEYS = [0, 1, 2, 3];
const SUFFIXES = ["", "-wal", "-mark"] as const;
const SECTOR = 512;

type Files = Readonly<Record<typeof SUFFIXES[number], Uint8Array>>;

/** A database with the entries 1 to 4 in its file, and an empty WAL. */
class Run implements AsyncDisposable {
  readonly path: string;
  readonly opened: Opened;
  #reader: DatabaseSync | null = null;

  static async start(user: User): Promise<Run> {
    const directory = tempDirectory();
    {
      await using first = await user.open(directory);
      for (const index of [1, 2, 3, 4]) await first.write(index, index % KEYS.length);
    }
    return new Run(`${directory}/${user.file}`, await user.open(directory));
  }

  constructor(path: string, opened: Opened) {
    this.path = path;
    this.opened = opened;
  }

  async write(...indexes: readonly number[]): Promise<void> {
    for (const index of indexes) await this.opened.write(index, index % KEYS.length);
  }

  /** Opens a transaction, as an operator's `sqlite3` would. */
  beginReading(): void {
    this.#reader = new DatabaseSync(this.path, { readOnly: true });
    this.#reader.exec("BEGIN; SELECT * FROM sqlite_schema");
  }

  endReading(): void {
    this.#reader?.close();
    this.#reader = null;
  }

  /** What a kill would leave now. */
  files(): Files {
    const [database, wal, record] = SUFFIXES.map((suffix) =>
      fs.existsSync(this.path + suffix) ? fs.readFileSync(this.path + suffix) : new Uint8Array()
    );
    return { "": database, "-wal": wal, "-mark": record };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.endReading();
    await this.opened[Symbol.asyncDispose]();
  }
}

/** Opens `files`, checks that the rows belong to the applied index, and returns that. */
async function recover(user: User, files: Files): Promise<number | "corrupt"> {
  const directory = tempDirectory();
  for (const suffix of SUFFIXES) fs.writeFileSync(`${directory}/${user.file}${suffix}`, files[suffix]);
  await using opened = await user.open(directory);
  const { index, wasCorrupt } = opened.durability;
  if (wasCorrupt) return "corrupt";
  const expected = KEYS.map((key) => index - (index + KEYS.length - key) % KEYS.length);
  assertEquals(await Promise.all(KEYS.map((key) => opened.read(key))), expected, `at index ${index}`);
  return index;
}

/** The distinct results of losing the WAL, and of a flipped bit at several places in it. */
async function afterWalDamage(user: User, files: Files): Promise<readonly unknown[]> {
  const wal = files["-wal"];
  const count = times(12, 3);
  const flipped = Array.from({ length: count }, (_, i) => Math.floor(wal.length * (i + 0.5) / count))
    .map((at) => Uint8Array.from(wal, (byte, i) => i === at ? byte ^ 1 : byte));
  const results = new Set<unknown>();
  for (const damaged of [new Uint8Array(), ...flipped]) results.add(await recover(user, { ...files, "-wal": damaged }));
  return [...results].sort();
}

/** Each sector is from `before` or from `after`, and the file has any length between theirs. */
function torn(before: Uint8Array, after: Uint8Array, random: Random): Uint8Array {
  const length = Math.round(before.length + (after.length - before.length) * Math.min(1, 2 * random.next()));
  const bytes = new Uint8Array(length);
  const lossRate = random.next() ** 4;
  for (let at = 0; at < length; at += SECTOR) {
    bytes.set((random.next() < lossRate ? before : after).subarray(at, Math.min(at + SECTOR, length)), at);
  }
  return bytes;
}

for (const [name, user] of Object.entries(USERS)) {
  Deno.test(`in ${name}, a damaged WAL cannot hide part of a completed checkpoint`, async () => {
    await using run = await Run.start(user);
    await run.write(5, 6, 7);
    run.beginReading();
    assertEquals(await run.opened.durability.sync(), 7);
    assertEquals(await afterWalDamage(user, run.files()), [7]);
  });

  Deno.test(`in ${name}, a damaged WAL without a checkpoint loses only its own commits`, async () => {
    await using run = await Run.start(user);
    await run.write(5, 6, 7);
    assertEquals([await afterWalDamage(user, run.files()), await recover(user, run.files())], [[4, 5, 6], 7]);
  });

  Deno.test(`in ${name}, a reader that blocks a checkpoint is named, and damage to that WAL is corruption`, async () => {
    await using run = await Run.start(user);
    const { durability } = run.opened;
    await run.write(5);
    run.beginReading();
    await run.write(6, 7);
    assertEquals([await durability.sync(), await durability.sync()], [7, 7]);
    const { cause, walPath } = stateAbilities(durability).obstacle() ?? {};
    assertEquals([cause, walPath], ["connection", `${fs.realpathSync(run.path)}-wal`]);
    assertEquals([await afterWalDamage(user, run.files()), await recover(user, run.files())], [["corrupt"], 7]);
    run.endReading();
    await run.write(8);
    assertEquals([await durability.sync(), stateAbilities(durability).obstacle()], [8, null]);
  });

  Deno.test(`in ${name}, a power failure loses nothing that was durable`, async () => {
    await using run = await Run.start(user);
    await run.write(5);
    await run.opened.durability.sync();
    await run.write(6); // SQLite syncs the header of a WAL that it reuses.
    const synced = run.files();
    await run.write(7, 8, 9);
    const committed = run.files();
    await run.opened.durability.sync();
    const checkpointed = run.files();
    const random = seededRandom(1);
    for (let round = 0; round < times(12, 2); round++) {
      const wal = torn(synced["-wal"], committed["-wal"], random);
      assertGreaterOrEqual(Number(await recover(user, { ...committed, "-wal": wal })), 5);
      assertEquals(await recover(user, { ...committed, "": torn(committed[""], checkpointed[""], random) }), 9);
    }
  });

  volumeTest(`in ${name}, a full volume leaves room for the checkpoint`, async () => {
    const output = await runOnSmallVolume(12, new URL("full_volume_program.ts", import.meta.url), name);
    const [written, index, wrongRows, walBytes] = JSON.parse(output.trim().split("\n").at(-1) ?? "");
    assertGreater(written, 100, output);
    assertEquals([index >= written, wrongRows, walBytes < 1 << 16], [true, 0, true], output);
  });
}

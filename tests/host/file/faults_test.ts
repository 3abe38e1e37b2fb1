// The file storage on a simulated disk that is killed, loses power, fills up, fails and flips bytes.
import { assert, assertEquals, assertGreater, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { openStorage } from "../../../effects/host/file/file_storage.ts";
import type { Location } from "../../../effects/host/file/location.ts";
import type { HostStorage, HostWrite } from "../../../effects/host/mod.ts";
import { type Disk, DiskError } from "../../../effects/base/disk/disk.ts";
import { type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { times } from "../../support/times.ts";
import { captureWarnings } from "../sole_host.ts";
import { append, snapshot, storedAfter, vote } from "./writes.ts";

const NAME = "node";
/** Some writes span several sectors of 512 bytes. */
const WRITES = [
  vote(1),
  append(1, "é".repeat(700)),
  snapshot(1, "s".repeat(1_200)),
  append(2, "two\nlines"),
  snapshot(2, "short"),
  vote(2),
];

function locationOn(disk: Disk): Location {
  const place = { disk, name: NAME };
  const find: Location["find"] = () => ({ id: "", size: disk.open(NAME).size(), place: () => place });
  const lock: Location["lock"] = () => O.map((release: () => void) => ({ release }))(disk.lock(`${NAME}.lock`));
  return { ...place, path: NAME, find, lock, copyAccess() {}, linkIfShared: () => false };
}

function open(disk: Disk, isNew = false): Promise<HostStorage> {
  return openStorage(locationOn(disk), isNew);
}

async function readFrom(disk: Disk): Promise<readonly unknown[]> {
  const storage = await open(disk);
  try {
    return await storage.read();
  } finally {
    storage.close?.();
  }
}

function bytesOf(disk: Disk): Uint8Array {
  const file = disk.open(NAME);
  const bytes = new Uint8Array(file.size());
  file.read(bytes, 0);
  return bytes;
}

function diskWith(bytes: Uint8Array): MemoryDisk {
  const disk = memoryDisk();
  disk.open(NAME, { create: true }).write(bytes, 0);
  return disk;
}

/** Creates the storage, and makes the writes until one fails. `acknowledged` is -1 if the creation has failed. */
async function writeAll(disk: Disk, writes: readonly HostWrite[]): Promise<{ acknowledged: number; error?: unknown }> {
  let acknowledged = -1;
  let storage: HostStorage | undefined;
  try {
    storage = await open(disk, true);
    acknowledged = 0;
    await storage.read();
    for (; acknowledged < writes.length; acknowledged++) await storage.write(writes[acknowledged]);
    return { acknowledged };
  } catch (error) {
    return { acknowledged, error };
  } finally {
    storage?.close?.();
  }
}

/** The disk as a process sees it that is killed after this many changes. A write consists of three changes. */
function killedAfter(changes: number, disk: Disk): Disk {
  const alive = <A>(change: () => A): A => {
    if (changes-- <= 0) throw new Error("killed");
    return change();
  };
  return {
    ...disk,
    lock: () => O.some(() => {}),
    rename: (from, to) => alive(() => disk.rename(from, to)),
    remove: (path) => alive(() => disk.remove(path)),
    syncFolder: (folder) => alive(() => disk.syncFolder(folder)),
    open(path, options) {
      const file = alive(() => disk.open(path, options));
      return {
        size: () => file.size(),
        read: (into, at) => file.read(into, at),
        close: () => file.close(),
        sync: () => alive(() => file.sync()),
        truncate: (size) => alive(() => file.truncate(size)),
        write(bytes, at) {
          const ends = [0, bytes.length >> 1, bytes.length - 1, bytes.length];
          for (const i of [0, 1, 2]) alive(() => file.write(bytes.subarray(ends[i], ends[i + 1]), at + ends[i]));
        },
      };
    },
  };
}

/** Calls `check` with the disk that a kill at each of its operations leaves. */
async function forEachKill(check: (disk: MemoryDisk, acknowledged: number) => Promise<void>): Promise<void> {
  for (let changes = 0;; changes++) {
    const disk = memoryDisk();
    const { acknowledged, error } = await writeAll(killedAfter(changes, disk), WRITES);
    await check(disk, acknowledged);
    if (error === undefined) return assertGreater(changes, 4 * WRITES.length);
    assertStringIncludes(String(error), "killed");
  }
}

/** The write that was in progress may be stored or not. A node whose file was never created is still new. */
async function assertRecovers(disk: Disk, acknowledged: number): Promise<readonly unknown[]> {
  if (acknowledged < 0 && !disk.list("").includes(NAME)) (await open(disk, true)).close?.();
  const found = await readFrom(disk);
  const allowed = [Math.max(acknowledged, 0), acknowledged + 1].map((count) => storedAfter(WRITES.slice(0, count)));
  assert(allowed.some((writes) => JSON.stringify(writes) === JSON.stringify(found)), `after ${acknowledged} writes`);
  return found;
}

Deno.test("a kill at any disk operation loses no acknowledged write, and what the next start reads is durable", () =>
  forEachKill(async (disk, acknowledged) => {
    const found = await assertRecovers(disk, acknowledged);
    for (let seed = 1; seed <= 8; seed++) assertEquals(await readFrom(disk.crash(seededRandom(seed))), found);
    // A write that no read precedes must find the end of the file too.
    const storage = await open(disk);
    await storage.write(vote(9));
    assertEquals(await storage.read(), [...found, vote(9)]);
    await storage.write(snapshot(9, ""));
    assertEquals(await storage.read(), [snapshot(9, "")]);
  }));

Deno.test("a power failure at any disk operation loses no acknowledged write", async () => {
  using warnings = captureWarnings();
  const counts = { opened: 0, refused: 0 };
  await forEachKill(async (disk, acknowledged) => {
    for (let seed = 1; seed <= times(300, 12); seed++) {
      const crashed = disk.crash(seededRandom(seed));
      const isRefused = crashed.list("").includes(NAME) && hasTornSector(bytesOf(crashed));
      if (isRefused) await assertRejects(() => readFrom(crashed), Error, "node is damaged: line");
      else await assertRecovers(crashed, acknowledged);
      counts[isRefused ? "refused" : "opened"]++;
    }
  });
  assertGreater(counts.opened, 20 * counts.refused);
  assertGreater(warnings.length, 0);
});

/** This disk can also lose a part of a sector. If it has stored the line's end, the line looks like a damaged vote. */
function hasTornSector(bytes: Uint8Array): boolean {
  const lineStart = bytes.lastIndexOf(0x0a, -2) + 1;
  return bytes.at(-1) === 0x0a &&
    bytes.some((byte, at) => at > lineStart && at % 512 > 0 && (byte === 0) !== (bytes[at - 1] === 0));
}

Deno.test("a full disk fails the write, and leaves exactly the acknowledged writes", async () => {
  const failedWrites = new Set<number>();
  for (let capacity = 0;; capacity += times(1, 23)) {
    const disk = memoryDisk({ capacity });
    const { acknowledged, error } = await writeAll(disk, WRITES);
    if (error === undefined) break;
    failedWrites.add(acknowledged);
    assertStringIncludes(String(error), "No space left");
    assertEquals(disk.list("").filter((name) => name.endsWith(".new")), []);
    if (acknowledged >= 0) assertEquals(await readFrom(disk), storedAfter(WRITES.slice(0, acknowledged)));
  }
  assertEquals([...failedWrites], [-1, 0, 1, 2]);
});

Deno.test("after an I/O error in any operation, the next start reads only what is durable", async () => {
  for (const type of ["create", "write", "sync", "truncate", "rename", "syncFolder"] as const) {
    for (let successes = 0;; successes++) {
      const disk = memoryDisk();
      disk.fail(type, successes);
      const { acknowledged, error } = await writeAll(disk, WRITES);
      if (error === undefined) {
        assertGreater(successes, 0, type);
        break;
      }
      const found = await assertRecovers(disk, acknowledged);
      assertEquals(await readFrom(disk.crash(seededRandom(1))), found, `${type} ${successes}`);
    }
  }
});

Deno.test("of two processes that create the file at once, the second does not replace it", async () => {
  const disk = memoryDisk();
  const overtaken: Disk = {
    ...disk,
    lock(path) {
      disk.open(NAME, { create: true }).write(new TextEncoder().encode(`${JSON.stringify(vote(1))}\n`), 0);
      return disk.lock(path);
    },
  };
  await assertRejects(() => open(overtaken, true), Error, "so this node is not new");
  assertEquals(await readFrom(disk), [vote(1)]);
});

Deno.test("a storage refuses calls during a write, after a failed one, and after close", async () => {
  const disk = memoryDisk();
  const storage = await open(disk, true);
  const writing = storage.write(vote(1));
  await assertRejects(async () => await storage.write(vote(2)), Error, "Await each call");
  await writing;
  disk.fail("sync");
  await assertRejects(async () => await storage.write(vote(3)), Error, "Input/output error");
  await assertRejects(async () => await storage.write(vote(4)), Error, "has failed in an earlier call");
  storage.close?.();
  storage.close?.();
  await assertRejects(async () => await storage.read(), Error, "is closed");
  assertEquals(await readFrom(disk), [vote(1)]);
});

Deno.test("a write that hangs past close fails, and does not touch the files of the next owner", async () => {
  for (const write of [vote(2), snapshot(1, "late")]) {
    let nextSync: Promise<void> | null = null;
    const disk = memoryDisk({ onSync: () => nextSync ?? Promise.resolve() });
    const first = await open(disk, true);
    const { promise, resolve } = Promise.withResolvers<void>();
    nextSync = promise;
    const hanging = first.write(write);
    await new Promise((resolve) => setTimeout(resolve)); // until it has reached its fsync
    nextSync = null;
    first.close?.();

    const second = await open(disk);
    const writing = second.write(snapshot(5, "of the next owner"));
    resolve();
    await Promise.all([assertRejects(async () => await hanging, Error, "is closed"), writing]);
    assertEquals(await second.read(), [snapshot(5, "of the next owner")]);
  }
});

Deno.test("a changed byte stops the start and leaves the file alone, unless it is the last line break", async () => {
  for (const writes of [[vote(1), append(1, "café 42")], [snapshot(1, "s")]]) {
    const original = memoryDisk();
    await writeAll(original, writes);
    const bytes = bytesOf(original);
    for (const [at, byte] of bytes.entries()) {
      const flipped = Array.from({ length: times(8, 1) }, (_, i) => byte ^ (1 << (at + i) % 8));
      for (const value of [...flipped, 0x0a, 0x20].filter((value) => value !== byte)) {
        const disk = diskWith(bytes.with(at, value));
        if (at === bytes.length - 1) {
          assertEquals(await readFrom(disk), writes);
          assertEquals(bytesOf(disk), bytes);
        } else {
          await assertRejects(() => readFrom(disk), Error, "node is damaged: line", `${value} at ${at}`);
          assertEquals(bytesOf(disk), bytes.with(at, value));
        }
      }
    }
  }
});

Deno.test("each proper prefix of the last write is a torn write, but a file without any line is damaged", async () => {
  const original = memoryDisk();
  await writeAll(original, [snapshot(1, "s"), append(2, "€")]);
  const bytes = bytesOf(original);
  const firstEnd = bytes.indexOf(0x0a) + 1;
  for (let length = 0; length < bytes.length - 1; length++) {
    const disk = diskWith(bytes.subarray(0, length));
    if (length < firstEnd - 1) await assertRejects(() => readFrom(disk), Error, "it has no complete line");
    else assertEquals(await readFrom(disk), [snapshot(1, "s")]);
    assertEquals(bytesOf(disk).length, length < firstEnd - 1 ? length : firstEnd);
  }
});

Deno.test("random bytes are refused without being quoted, or count as a torn write", async () => {
  using _ = captureWarnings();
  const random = seededRandom(1);
  const pieces = ["\n", "{", "}", '"', '{"lineCrc32":"', "00000000", '",', "secret", "[]", "null", "\0", "é"];
  const pick = (): string => pieces[Math.floor(random.next() * pieces.length)];
  for (let i = 0; i < times(20_000, 300); i++) {
    const text = Array.from({ length: i % 12 }, pick).join("");
    const outcome = await readFrom(diskWith(new TextEncoder().encode(text))).catch(String);
    if (typeof outcome === "string") assertMatch(outcome, /^Error: node is damaged(?!.*secret)/s);
    else assertEquals(outcome, text.split("\n").slice(0, -1).filter(Boolean).map((line) => JSON.parse(line)));
  }
});

Deno.test("an ordinary write costs one write and one fsync", async () => {
  const operations: string[] = [];
  const storage = await open(memoryDisk({ onOperation: ({ type }) => operations.push(type) }), true);
  operations.length = 0;
  await storage.write(append(1, "x".repeat(100_000)));
  assertEquals(operations, ["write", "sync"]);
});

/** The file of these writes, with their fields in the order in which a host passes them. */
async function fileOf(writes: readonly HostWrite[]): Promise<Uint8Array> {
  const disk = memoryDisk();
  const asFromHost = ({ entries, hardState, snapshot }: HostWrite): HostWrite => {
    const write = { type: "Persist", hardState, entries, snapshot, sync: true, then: [] };
    return write;
  };
  await writeAll(disk, writes.map(asFromHost));
  return bytesOf(disk);
}

Deno.test("zeros are refused in a snapshot, in a part of a sector, and over a line break", async () => {
  const long = "x".repeat(2_000);
  const overhead = (await fileOf([append(1, "")])).length;
  const endingAt = (end: number): HostWrite => append(1, "x".repeat(end - overhead));
  const snapshotLine = await fileOf([snapshot(1, long)]);
  const files = {
    "the first line": (await fileOf([append(1, long)])).slice(1).fill(0, 512, 1_024),
    "a snapshot": Uint8Array.of(0x0a, ...snapshotLine).fill(0, 512, 1_024),
    "the start of a sector": (await fileOf([append(1, long)])).fill(0, 512, 1_023),
    "the end of a sector": (await fileOf([append(1, long)])).fill(0, 513, 1_024),
    "before a whole line": (await fileOf([endingAt(1_024), vote(2)])).fill(0, 512, 1_024),
    "before the head of a line": (await fileOf([endingAt(950), vote(2)])).fill(0, 512, 1_024),
    "after a whole line": (await fileOf([endingAt(513), append(2, long)])).fill(0, 512, 1_024),
    "after the entries of a line": (await fileOf([endingAt(530), append(2, long)])).fill(0, 512, 1_024),
    "before a line without its break": (await fileOf([endingAt(1_024), vote(2)])).fill(0, 512, 1_024).slice(0, -1),
  };
  for (const [name, bytes] of Object.entries(files)) {
    await assertRejects(() => readFrom(diskWith(bytes)), Error, "sole voter", name);
  }
});

Deno.test("a whole write is kept, whatever has replaced its line break", async () => {
  using _ = captureWarnings();
  const bytes = (await fileOf([vote(1), append(1, '}"\\')])).slice(0, -1);
  for (const ending of ["", "\r", "  ", "\0\0\0", '?{"lineCrc32":"12']) {
    const disk = diskWith(Uint8Array.of(...bytes, ...new TextEncoder().encode(ending)));
    assertEquals((await readFrom(disk)).length, 2);
    assertEquals(bytesOf(disk), Uint8Array.of(...bytes, 0x0a));
  }
});

Deno.test("a file system that renumbers inodes, caches sizes or forbids a look fails no write", async () => {
  let calls = 0;
  for (const isForbidden of [false, true]) {
    const location = locationOn(memoryDisk());
    const find: Location["find"] = () =>
      isForbidden ? "forbidden" : { id: `${++calls}`, size: 0, place: () => location };
    const storage = await openStorage({ ...location, find }, true);
    for (const write of WRITES) await storage.write(write);
    assertEquals(await storage.read(), storedAfter(WRITES));
  }
});

Deno.test("a snapshot that cannot replace the file names the remedy", async () => {
  const writes = [append(1, "x".repeat(1_000)), snapshot(1, "x".repeat(1_000))];
  const tight = memoryDisk({ capacity: 2_000 });
  const { error } = await writeAll(tight, writes);
  tight.resize(tight.used() + Number(/needs (\d+) bytes of free space/.exec(String(error))?.[1]));
  const storage = await open(tight);
  await storage.write(writes[1]);

  tight.resize(Infinity);
  tight.fail("rename");
  await assertRejects(async () => await storage.write(writes[1]), DiskError, "mount its directory");
});

Deno.test("with the ids of seven members, a torn write is dropped, and zeros over a line break are refused", async () => {
  using _ = captureWarnings();
  const storageIds = [1, 2, 3, 4, 5, 6, 7].map((id) => `${1_000_000 + id}:0123456789a${id}`).join();
  const withIds = (write: HostWrite): HostWrite => ({ ...write, hardState: { ...write.hardState, storageIds } });
  const hardStatesIn = async (bytes: Uint8Array): Promise<unknown[]> =>
    (await readFrom(diskWith(bytes))).map((write) => Object(write).hardState);
  for (let padding = 0; padding < 512; padding += times(1, 29)) {
    const first = withIds(append(1, "x".repeat(1_024 + padding)));
    const start = (await fileOf([first])).length;
    for (const last of [vote(2), append(2, "x".repeat(1_500))].map(withIds)) {
      const bytes = await fileOf([first, last]);
      assertEquals(await hardStatesIn(bytes), [first.hardState, last.hardState]);
      for (let sector = start - start % 512; sector + 512 < bytes.length; sector += 512) {
        const torn = bytes.slice().fill(0, Math.max(sector, start), sector + 512);
        assertEquals(await hardStatesIn(torn), [first.hardState], `${padding}, ${sector}`);
      }
      // The zeros begin among the ids of the first line.
      const sector = start - start % 512;
      if (start % 512 === 0 || start % 512 > storageIds.length || sector + 512 >= bytes.length) continue;
      await assertRejects(() => readFrom(diskWith(bytes.slice().fill(0, sector, sector + 512))), Error, "is damaged");
    }
  }
});

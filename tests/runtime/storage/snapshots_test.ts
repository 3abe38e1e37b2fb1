// How snapshots are made, received, kept and removed.
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows, equal } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../core/entry.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { type OpenStorage, StorageFailure } from "../../../effects/runtime/storage/storage.ts";
import { left, right, some } from "../../support/either.ts";
import { chunksOf, contentOf, fileBytes, FOLDER, foreignFile, make, open, put, refusal } from "./opening.ts";
import { entriesOf, persistOf, snapshotOf } from "./persists.ts";

/** A storage with a log of 20 entries of term 1. */
async function filled(disk = memoryDisk()): Promise<OpenStorage> {
  const storage = await open(disk);
  storage.write([persistOf({ entries: entriesOf(1, 20, 1), hardState: { term: 1, vote: O.none, commit: 20 } })]);
  await storage.sync();
  return storage;
}

function at(index: number, term = 1): EntryId {
  return { index, term };
}

function isStored(storage: OpenStorage, id: EntryId): boolean {
  const file = storage.openSnapshot(id);
  if (O.isSome(file)) file.value.close();
  return O.isSome(file);
}

Deno.test("a snapshot's chunks are read back unchanged, also after a restart", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  const snapshot = { ...snapshotOf(7, 1, 1, 2, 3), data: new Uint8Array([1, 2, 3]) };
  const size = await make(storage, snapshot, "first", "", "third");
  assertEquals(await chunksOf(storage, at(7)), ["first", "", "third"]);
  await storage.close();
  const again = await open(disk);
  assertEquals(again.found.snapshot, O.some(snapshotOf(7, 1, 1, 2, 3)));
  assertEquals(await chunksOf(again, at(7)), ["first", "", "third"]);
  assertEquals(fileBytes(again, at(7)).length, size);
  await again.close();
});

Deno.test("a snapshot may be empty, and one chunk may have a mebibyte, but not more", async () => {
  const storage = await filled();
  await make(storage, snapshotOf(1, 1, 1));
  assertEquals(await chunksOf(storage, at(1)), []);
  const writer = storage.createSnapshot(snapshotOf(2, 1, 1));
  const large = new Uint8Array(1 << 20).map((_, i) => i * 7);
  writer.write(large);
  writer.write(large.subarray(1));
  assertThrows(() => writer.write(new Uint8Array((1 << 20) + 1)), RangeError, "at most 1 MiB");
  await writer.finish();
  const file = some(storage.openSnapshot(at(2)));
  const chunks: Uint8Array[] = [];
  for await (const chunk of file.chunks()) chunks.push(chunk.slice());
  assertEquals(chunks.map((chunk) => chunk.length), [1 << 20, (1 << 20) - 1]);
  for (const [i, chunk] of chunks.entries()) assert(equal(chunk, large.subarray(i)), `chunk ${i} has other bytes`);
  file.close();
  await storage.close();
});

Deno.test("an unfinished snapshot cannot be opened", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  const [first, second] = [storage.createSnapshot(snapshotOf(5, 1, 1)), storage.createSnapshot(snapshotOf(5, 1, 1))];
  first.write(new Uint8Array(10));
  second.write(new Uint8Array(20));
  assert(!isStored(storage, at(5)), "still there");
  first.abandon();
  first.abandon();
  await assertRejects(() => first.finish(), TypeError, "finished or abandoned");
  assertEquals(disk.list(FOLDER).filter((name) => name.endsWith(".part")), ["making-1.part"]);
  await second.finish();
  assertThrows(() => second.write(new Uint8Array(1)), TypeError, "finished or abandoned");
  second.abandon();
  assert(isStored(storage, at(5)), "not there");
  await storage.close();
});

Deno.test("a peer's snapshot is stored byte for byte", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  const file = await foreignFile(snapshotOf(30, 2, 1, 2), "a".repeat(1000), "b");
  const receiver = storage.receiveSnapshot(2, at(30, 2), file.length);
  assertEquals(receiver.offset, 0);
  for (let i = 0; i < file.length; i += 100) receiver.write(file.subarray(i, i + 100));
  assertEquals(await receiver.finish(), E.right(snapshotOf(30, 2, 1, 2)));
  assertEquals(fileBytes(storage, at(30, 2)), file);
  assertEquals(await chunksOf(storage, at(30, 2)), ["a".repeat(1000), "b"]);
  storage.write([persistOf({ snapshot: snapshotOf(30, 2, 1, 2) })]);
  await storage.sync();
  await storage.close();
  const again = await open(disk);
  assertEquals(again.found.snapshot, O.some(snapshotOf(30, 2, 1, 2)));
  assertEquals(again.found.log.snapshot, at(30, 2));
  await again.close();
});

Deno.test("an interrupted transfer resumes, also after a restart", async () => {
  const disk = memoryDisk();
  let storage = await filled(disk);
  const file = await foreignFile(snapshotOf(30, 2, 1), "a".repeat(1000));
  let receiver = storage.receiveSnapshot(2, at(30, 2), file.length);
  receiver.write(file.subarray(0, 300));
  receiver.pause();
  receiver.write(file.subarray(300, 400)); // Ignored after the pause.
  receiver = storage.receiveSnapshot(2, at(30, 2), file.length);
  assertEquals(receiver.offset, 300);
  receiver.write(file.subarray(300, 500));
  await storage.close();
  storage = await open(disk);
  for (const other of [storage.receiveSnapshot(3, at(30, 2), file.length), storage.receiveSnapshot(2, at(30, 2), 9)]) {
    assertEquals(other.offset, 0);
    other.pause();
  }
  receiver = storage.receiveSnapshot(2, at(30, 2), file.length);
  assertEquals(receiver.offset, 500);
  receiver.write(file.subarray(500));
  right(await receiver.finish());
  await storage.close();
});

Deno.test("a second transfer of the same snapshot takes over from the first", async () => {
  const storage = await filled();
  const file = await foreignFile(snapshotOf(30, 2, 1), "a".repeat(1000));
  const first = storage.receiveSnapshot(2, at(30, 2), file.length);
  first.write(file.subarray(0, 300));
  const second = storage.receiveSnapshot(2, at(30, 2), file.length);
  first.write(file.subarray(300, 600));
  second.write(file.subarray(second.offset));
  left(await first.finish());
  const finishing = second.finish();
  const third = storage.receiveSnapshot(2, at(30, 2), file.length);
  assertEquals(third.offset, file.length);
  left(await finishing); // the third one has taken over meanwhile
  right(await third.finish());
  third.pause();
  assert(isStored(storage, at(30, 2)), "not there");
  await storage.close();
});

Deno.test("a corrupt received file is deleted without failing the storage", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  const file = await foreignFile(snapshotOf(30, 2, 1), "a".repeat(50), "b".repeat(50));
  const swapped = file.slice();
  const chunk = 60; // Swap two intact chunks of equal size.
  const first = file.length - 30 - 2 * chunk;
  swapped.set(file.subarray(first + chunk, first + 2 * chunk), first);
  swapped.set(file.subarray(first, first + chunk), first + chunk);
  const bad = [swapped, file.subarray(0, -1), Uint8Array.of(...file, 0), new Uint8Array(file.length)];
  for (let i = 0; i < file.length; i++) {
    bad.push(file.slice());
    bad[bad.length - 1][i] ^= 1 << (i % 8);
  }
  for (const bytes of bad) {
    const receiver = storage.receiveSnapshot(2, at(30, 2), file.length);
    assertEquals(receiver.offset, 0);
    receiver.write(bytes);
    left(await receiver.finish());
    assert(!isStored(storage, at(30, 2)), "still there");
  }
  assertEquals(disk.list(FOLDER), ["lock", "log-0000000001.seg", "synced"]);
  await storage.sync();
  await storage.close();
});

Deno.test("a received snapshot with an unexpected index is rejected", async () => {
  const storage = await filled();
  const file = await foreignFile(snapshotOf(31, 2, 1), "a");
  const receiver = storage.receiveSnapshot(2, at(30, 2), file.length);
  receiver.write(file);
  assertEquals(await receiver.finish(), E.left("The snapshot's index and term differ from the announced ones."));
  await storage.close();
});

Deno.test("a snapshot that was received but never installed is removed at the next start", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  for (const id of [at(30, 2), at(15, 1)]) {
    const file = await foreignFile(snapshotOf(id.index, id.term, 1), "a");
    const receiver = storage.receiveSnapshot(2, id, file.length);
    receiver.write(file);
    await receiver.finish();
    storage.keepSnapshots([]); // It may be about to be installed.
    assert(isStored(storage, id), "not there");
  }
  await storage.close();
  const again = await open(disk);
  assertEquals(again.found.snapshot, O.none);
  assertEquals(again.found.notices, [
    "Removed the snapshot data/received-15-1.snapshot: it was received, but never installed.",
    "Removed the snapshot data/received-30-2.snapshot: it was received, but never installed.",
  ]);
  assertEquals(disk.list(FOLDER), ["lock", "log-0000000001.seg", "synced"]);
  await again.close();
});

Deno.test("keepSnapshots() keeps the listed, the latest and the unfinished snapshots", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  for (const index of [3, 5, 7, 9]) await make(storage, snapshotOf(index, 1, 1), "x");
  const writer = storage.createSnapshot(snapshotOf(10, 1, 1));
  const receiver = storage.receiveSnapshot(2, at(30, 2), 100);
  storage.receiveSnapshot(3, at(30, 2), 100).pause();
  storage.keepSnapshots([at(5)]);
  const here = [3, 5, 7, 9].filter((index) => isStored(storage, at(index)));
  assertEquals(here, [5, 9]);
  assertEquals(disk.list(FOLDER), [
    "incoming-2-30-2-100.part",
    "lock",
    "log-0000000001.seg",
    "making-4.part",
    "snapshot-5-1.snapshot",
    "snapshot-9-1.snapshot",
    "synced",
  ]);
  await writer.finish();
  receiver.pause();
  storage.keepSnapshots([]);
  assertEquals(disk.list(FOLDER), ["lock", "log-0000000001.seg", "snapshot-10-1.snapshot", "synced"]);
  await storage.close();
});

Deno.test("an open snapshot stays readable after it is deleted", async () => {
  const storage = await filled();
  await make(storage, snapshotOf(3, 1, 1), "x");
  const file = some(storage.openSnapshot(at(3)));
  await make(storage, snapshotOf(5, 1, 1), "y");
  storage.keepSnapshots([]);
  assert(!isStored(storage, at(3)), "still there");
  assertEquals((await Array.fromAsync(file.chunks())).length, 1);
  file.close();
  await storage.close();
});

Deno.test("a local snapshot replaces a received one at the same index", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  const file = await foreignFile(snapshotOf(30, 2, 1), "a");
  const receiver = storage.receiveSnapshot(2, at(30, 2), file.length);
  receiver.write(file);
  await receiver.finish();
  storage.write([persistOf({ snapshot: snapshotOf(30, 2, 1) })]);
  await storage.sync();
  await make(storage, snapshotOf(30, 2, 1), "b");
  assertEquals(await chunksOf(storage, at(30, 2)), ["b"]);
  await storage.close();
  assertEquals(disk.list(FOLDER).filter((name) => name.endsWith(".snapshot")), ["snapshot-30-2.snapshot"]);
  const again = await open(disk);
  assertEquals(await chunksOf(again, at(30, 2)), ["b"]);
  await again.close();
});

Deno.test("a received snapshot does not replace a local one at the same index", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  await make(storage, snapshotOf(12, 1, 1), "a");
  const file = await foreignFile(snapshotOf(12, 1, 1), "b");
  const receiver = storage.receiveSnapshot(2, at(12), file.length);
  receiver.write(file);
  assertEquals(await receiver.finish(), E.right(snapshotOf(12, 1, 1)));
  await storage.close();
  assertEquals(disk.list(FOLDER), ["lock", "log-0000000001.seg", "snapshot-12-1.snapshot", "synced"]);
  const again = await open(disk);
  assertEquals(again.found.snapshot, O.some(snapshotOf(12, 1, 1)));
  assertEquals(await chunksOf(again, at(12)), ["a"]);
  await again.close();
});

Deno.test("recovery picks the latest snapshot that the log continues from", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  await make(storage, snapshotOf(12, 1, 1), "x");
  await make(storage, snapshotOf(8, 1, 1), "y");
  storage.compact(at(10));
  await storage.sync();
  await storage.close();
  const again = await open(disk);
  assertEquals(again.found.snapshot, O.some(snapshotOf(12, 1, 1)));
  assert(isStored(again, at(8)), "not there"); // Older snapshots stay until `keepSnapshots`.
  await again.close();
});

Deno.test("a missing snapshot that covers compacted entries is corruption", async () => {
  for (const install of [true, false]) {
    const disk = memoryDisk();
    const storage = await filled(disk);
    await make(storage, snapshotOf(12, 1, 1), "x");
    if (install) storage.write([persistOf({ snapshot: snapshotOf(12, 1, 1) })]);
    else storage.compact(at(12));
    await storage.sync();
    await storage.close();
    const bytes = contentOf(disk, "snapshot-12-1.snapshot");
    disk.remove(`${FOLDER}/snapshot-12-1.snapshot`);
    const error = await refusal(disk);
    assertEquals([error.type, error.path], ["Damaged", "data/snapshot-12-1.snapshot"]);
    put(disk, "snapshot-12-1.snapshot", bytes);
    await (await open(disk)).close();
  }
});

Deno.test("a log compacted without a snapshot, as for a durable state machine, requires none", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  await make(storage, snapshotOf(5, 1, 1), "x");
  storage.compact(at(12));
  await storage.sync();
  await storage.close();
  disk.remove(`${FOLDER}/snapshot-5-1.snapshot`);
  const again = await open(disk);
  assertEquals([again.found.snapshot, again.found.log.snapshot], [O.none, at(12)]);
  await again.close();
});

Deno.test("a snapshot beyond the end of the log reveals lost entries", async () => {
  for (const id of [at(21), at(15, 2)]) {
    const disk = memoryDisk();
    const storage = await filled(disk);
    await make(storage, snapshotOf(id.index, id.term, 1), "x");
    await storage.close();
    const error = await refusal(disk);
    assertEquals([error.type, error.path], ["Damaged", `data/snapshot-${id.index}-${id.term}.snapshot`]);
    assertStringIncludes(error.message, "has lost its entries after index 20, term 1");
  }
});

Deno.test("a snapshot whose file name has the wrong index is ignored, and is missed if the log needs it", async () => {
  for (const isNeeded of [false, true]) {
    const disk = memoryDisk();
    const storage = await filled(disk);
    await make(storage, snapshotOf(12, 1, 1), "x");
    if (isNeeded) storage.compact(at(12));
    await storage.close();
    disk.rename(`${FOLDER}/snapshot-12-1.snapshot`, `${FOLDER}/snapshot-13-1.snapshot`);
    if (isNeeded) {
      const error = await refusal(disk);
      assertEquals([error.type, error.path], ["Damaged", "data/snapshot-12-1.snapshot"]);
    } else {
      const again = await open(disk);
      assertEquals(again.found.snapshot, O.none);
      assertStringIncludes(again.found.notices.join(), "Ignored data/snapshot-13-1.snapshot");
      await again.close();
    }
  }
});

Deno.test("a directory with snapshots but no log is not treated as new", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  await make(storage, snapshotOf(12, 1, 1), "x");
  await storage.close();
  disk.remove(`${FOLDER}/log-0000000001.seg`);
  const error = await refusal(disk);
  assertEquals([error.type, error.path], ["Damaged", "data/log-0000000001.seg"]);
  assertEquals(disk.list(FOLDER), ["lock", "snapshot-12-1.snapshot", "synced"]);
});

Deno.test("a corrupt chunk fails the read but not the storage", async () => {
  const disk = memoryDisk();
  const storage = await filled(disk);
  await make(storage, snapshotOf(12, 1, 1), "x".repeat(100), "y".repeat(100));
  disk.flip(`${FOLDER}/snapshot-12-1.snapshot`, 200);
  const error = await assertRejects(() => chunksOf(storage, at(12)), StorageFailure);
  assertEquals([error.reason.type, error.reason.path], ["Damaged", "data/snapshot-12-1.snapshot"]);
  await storage.sync();
  await storage.close();
});

// A full disk fails the storage cleanly, and all synced data is recovered once there is space.
import { assert, assertEquals, assertGreaterOrEqual } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { DiskError } from "../../../effects/base/disk/disk.ts";
import { type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { StorageFailure } from "../../../effects/runtime/storage/storage.ts";
import { right } from "../../support/either.ts";
import { freshDisk } from "./crash.ts";
import { make, open, refusal, segmentsOn } from "./opening.ts";
import { entriesOf, persistOf, snapshotOf } from "./persists.ts";
import { check, type Guarantees, storageOn, Workload } from "./workload.ts";
import { times } from "../../support/times.ts";
import { landingTest } from "../../support/tiers.ts";

const SMALL = { segmentBytes: 2048 };

landingTest("synced data survives a disk that fills up at any point", async () => {
  let full = 0;
  for (let capacity = 0; capacity < 12_000; capacity += times(capacity < 3200 ? 13 : 101, 307)) {
    const random = seededRandom(7);
    const { disk, guarantees } = freshDisk();
    disk.resize(capacity);
    let left: Guarantees = guarantees;
    const opened = await storageOn(disk, random).open();
    if (E.isLeft(opened)) {
      assertEquals(opened.left.type, "DiskFull");
      full++;
    } else {
      const workload = new Workload(opened.right, random, guarantees);
      try {
        for (let i = 0; i < 50; i++) await workload.step(disk);
      } catch (error) {
        assert(error instanceof StorageFailure, String(error));
        assertEquals(error.reason.type, "DiskFull");
        full++;
      }
      left = workload.guarantees;
      await workload.close();
    }
    const machine = random.next() < 0.5 ? disk : disk.crash(random);
    machine.resize(Infinity);
    const again = right(await storageOn(machine, random).open());
    const workload = new Workload(again, random, await check(again.found, again, left));
    for (let i = 0; i < 5; i++) await workload.step(machine);
    await workload.close();
  }
  assert(full > times(200, 10), `the disk was full ${full} times`);
});

Deno.test("a new segment leaves most of the free space alone", async () => {
  const disk = memoryDisk({ capacity: 900_000 });
  const storage = await open(disk, { segmentBytes: 1 << 20 });
  for (let index = 1; index <= 500; index++) {
    storage.write([persistOf({ entries: entriesOf(index, index, 1, "d".repeat(1_000)) })]);
    await storage.sync();
    assertGreaterOrEqual(900_000 - disk.used(), 200_000);
  }
  await storage.close();
});

Deno.test("a disk that fills up during preallocation can be reopened while still full", async () => {
  const disk = memoryDisk();
  let storage = await open(disk, SMALL);
  let last = 0;
  disk.resize(2500);
  await assertFull(async () => {
    for (;;) {
      storage.write([persistOf({ entries: entriesOf(last + 1, last + 5, 1, "some-data") })]);
      await storage.sync();
      last += 5;
    }
  });
  assertEquals(segmentsOn(disk).length, 2);
  await storage.close();
  storage = await open(disk, SMALL);
  assertGreaterOrEqual(storage.found.log.last.index, last);
  assertEquals(segmentsOn(disk).length, 1);
  await storage.close();
  disk.resize(10_000);
  storage = await open(disk, SMALL);
  storage.write([persistOf({ entries: entriesOf(storage.found.log.last.index + 1, 200, 1, "some-data") })]);
  await storage.sync();
  await storage.close();
});

Deno.test("the log continues if there is no space to overwrite its sync point", async () => {
  let refusals = 0;
  const disk = memoryDisk({
    onOperation({ path, type }) {
      if (type !== "write" || !path.endsWith("synced")) return;
      refusals++;
      throw new DiskError("Full", path, "No space left on device");
    },
  });
  const storage = await open(disk, SMALL);
  for (const index of [1, 2]) {
    storage.write([persistOf({ entries: entriesOf(index, index, 1, "some-data") })]);
    await storage.sync();
  }
  assertGreaterOrEqual(refusals, 2);
  const recovered = await open(disk.crash(seededRandom(1)), SMALL);
  assertEquals(recovered.found.log.last.index, 2);
  await Promise.all([storage.close(), recovered.close()]);
});

Deno.test("open() reports a full disk when it creates the log, and succeeds once there is space", async () => {
  const disk = memoryDisk({ capacity: 1000 });
  const error = await refusal(disk, SMALL);
  assertEquals([error.type, error.path], ["DiskFull", "data/log-0000000001.seg"]);
  disk.resize(5000);
  const storage = await open(disk, SMALL);
  assertEquals(storage.found.log.last.index, 0);
  await storage.close();
});

Deno.test("a snapshot that does not fit is deleted, and the storage keeps working", async () => {
  const disk = memoryDisk({ capacity: 5000 });
  const storage = await open(disk, SMALL);
  storage.write([persistOf({ entries: entriesOf(1, 2, 1) })]);
  await storage.sync();
  const [before, snapshot] = [disk.used(), snapshotOf(2, 1, 1)];
  const room = storage.space!()!.freeBytes;
  // The second size leaves no room for the end of the file.
  for (const size of [room, room - 60]) {
    await assertFull(async () => {
      const writer = storage.createSnapshot(snapshot);
      writer.write(new Uint8Array(size));
      await writer.finish();
    });
    assertEquals(disk.used(), before);
  }
  await assertFull(() => Promise.resolve(storage.receiveSnapshot(2, snapshot, 9000).write(new Uint8Array(9000))));
  assertEquals(disk.used(), before);
  storage.write([persistOf({ entries: entriesOf(3, 3, 1) })]);
  await make(storage, snapshot, "state");
  await storage.close();
});

Deno.test("the log uses up its current segment when the next one does not fit", async () => {
  const disk = memoryDisk();
  const storage = await open(disk, SMALL);
  await storage.sync();
  disk.resize(disk.used() + 100);
  for (let index = 1; index <= 18; index++) {
    storage.write([persistOf({ entries: entriesOf(index, index, 1, "x".repeat(50)) })]);
    await storage.sync();
  }
  const [_current, next] = segmentsOn(disk);
  assertEquals(disk.open(`data/${next}`).size(), 0, "the next segment holds none of the last free space");
  await storage.close();
});

Deno.test("dropping the latest snapshot frees its space, and a crash meanwhile leaves a usable log", async () => {
  const random = seededRandom(3);
  const crashes: MemoryDisk[] = [];
  const disk: MemoryDisk = memoryDisk({ onOperation: () => void crashes.push(disk.crash(random), disk.crash(random)) });
  const storage = await open(disk, SMALL);
  storage.write([persistOf({ entries: entriesOf(1, 3, 1) })]);
  await storage.sync();
  await make(storage, snapshotOf(2, 1, 1), "state");
  storage.compact({ index: 2, term: 1 });
  await storage.sync();
  crashes.length = 0;
  await storage.dropSnapshots!(2);
  assertEquals(disk.list("data").filter((name) => name.endsWith(".snapshot")), []);
  for (const crashed of [...crashes]) assertEquals((await open(crashed, SMALL)).found.log.length, 1);
});

async function assertFull(operation: () => Promise<void>): Promise<void> {
  try {
    await operation();
    throw new Error("The disk is not full.");
  } catch (error) {
    assert(error instanceof StorageFailure, String(error));
    assertEquals(error.reason.type, "DiskFull");
  }
}

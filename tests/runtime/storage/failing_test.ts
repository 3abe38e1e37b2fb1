// Fail-stop: nothing is retried after an I/O error, and synced data is intact at the next start.
import { assert, assertEquals, assertGreater, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type DiskOperationType, type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { type StorageError, StorageFailure } from "../../../effects/runtime/storage/storage.ts";
import { right } from "../../support/either.ts";
import { freshDisk } from "./crash.ts";
import { contentOf, FOLDER, open, watchedDisk } from "./opening.ts";
import { entriesOf, persistOf } from "./persists.ts";
import { check, type Guarantees, storageOn, Workload } from "./workload.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";

const OPERATIONS: readonly DiskOperationType[] = [
  ...["makeFolder", "create", "write", "sync", "rename", "remove", "syncFolder"] as const,
];

const SMALL = { segmentBytes: 1024 };

Deno.test("a failed fsync is not retried and fails all later operations", async () => {
  const { disk, done } = watchedDisk();
  const storage = await open(disk);
  storage.write([persistOf({ entries: entriesOf(1, 1, 1) })]);
  disk.fail("sync");
  const first = await assertRejects(() => storage.sync(), StorageFailure);
  assertEquals(first.reason.type, "Failed");
  assertEquals(first.reason.path, "data/log-0000000001.seg");
  done.length = 0;
  assertEquals(await assertRejects(() => storage.sync(), StorageFailure), first);
  assertEquals(assertThrows(() => storage.write([persistOf({ entries: entriesOf(2, 2, 1) })])), first);
  await storage.close();
  assertEquals(done, []);
});

Deno.test("a failed background fsync of a footer fails the storage", async () => {
  const [first, second] = ["log-0000000001.seg", "log-0000000002.seg"];
  let written = "";
  // The footer is the only write to the first segment after the second one is in use.
  const isFooter = (path: string): boolean =>
    path === `data/${first}` && written === path && disk.list("data").includes(second) &&
    contentOf(disk, second).some((byte) => byte !== 0);
  const disk: MemoryDisk = memoryDisk({
    onOperation: ({ type, path }) => void (written = type === "write" ? path : written),
    onSync: (path) => isFooter(path) ? Promise.reject(new Error("the disk is gone")) : Promise.resolve(),
  });
  const storage = await open(disk, SMALL);
  const failure = await assertRejects(async () => {
    for (let index = 1; index <= 20; index++) {
      storage.write([persistOf({ entries: entriesOf(index, index, 1, "x".repeat(200)) })]);
      await storage.sync();
    }
  }, StorageFailure);
  assertStringIncludes(failure.message, "the disk is gone");
  await storage.close();
});

Deno.test("recovery rewrites data that a failed fsync left only in the page cache", async () => {
  const disk = memoryDisk();
  const storage = await open(disk);
  storage.write([persistOf({ entries: entriesOf(1, 1, 1) })]);
  await storage.sync();
  storage.write([persistOf({ entries: entriesOf(2, 2, 1) })]);
  disk.fail("sync");
  await assertRejects(() => storage.sync(), StorageFailure);
  await storage.close();

  const again = await open(disk);
  assertEquals(again.found.log.last.index, 2); // Recovered entries must be durable.
  again.write([persistOf({ entries: entriesOf(3, 3, 1) })]);
  await again.sync();
  for (let seed = 0; seed < 20; seed++) {
    const after = await open(disk.crash(seededRandom(seed)));
    assertEquals([after.found.log.last.index, after.found.notices], [3, []]);
    await after.close();
  }
  await again.close();
});

Deno.test("state recovered after a failure is durable when open() resolves", async () => {
  for (const type of ["sync", "syncFolder"] as const) {
    for (let after = 0;; after++) {
      const disk = memoryDisk();
      disk.fail(type, after);
      if (await wrote(disk, 300)) {
        assertGreater(after, 3); // The workload has no more operations to fail.
        break;
      }
      const storage = await open(disk, SMALL);
      const { index } = storage.found.log.last;
      await survives(disk, index);
      storage.write([persistOf({ entries: entriesOf(index + 1, index + 1, 1) })]);
      await storage.sync();
      await survives(disk, index + 1);
      await storage.close();
    }
  }
});

/** Asserts that the log ends at `index` after several random crashes. */
async function survives(disk: MemoryDisk, index: number): Promise<void> {
  for (let seed = 0; seed < times(10); seed++) {
    const again = await open(disk.crash(seededRandom(seed)), SMALL);
    assertEquals(again.found.log.last.index, index);
    await again.close();
  }
}

/** Opens a storage and writes entries; false if something failed. */
async function wrote(disk: MemoryDisk, count: number): Promise<boolean> {
  const either = await fileStorage(FOLDER, { disk, ...SMALL }).open();
  if (E.isLeft(either)) return false;
  const storage = either.right;
  try {
    for (let index = 1; index <= count; index += 10) {
      storage.write([persistOf({ entries: entriesOf(index, index + 9, 1, "some-data-") })]);
      await storage.sync();
    }
    return true;
  } catch {
    return false;
  } finally {
    await storage.close();
  }
}

for (const type of OPERATIONS) {
  landingTest(`synced data survives any failed ${type}, and later crashes`, async () => {
    for (let seed = 1; seed <= times(3); seed++) {
      const { disk, done } = watchedDisk();
      await work(disk, seed);
      const count = done.filter((operation) => operation.type === type).length;
      assertGreater(count, 0);
      for (let after = 0; after < count; after++) await failsAt(type, after, seed);
    }
  });
}

interface RunResult {
  readonly guarantees: Guarantees;
  readonly error: StorageError | null;
}

/** Runs a deterministic workload on an empty disk until it ends or fails. */
async function work(disk: MemoryDisk, seed: number): Promise<RunResult> {
  const random = seededRandom(seed);
  const { guarantees } = freshDisk();
  const opened = await storageOn(disk, random).open();
  if (E.isLeft(opened)) return { guarantees, error: opened.left };
  const workload = new Workload(opened.right, random, guarantees);
  let error: StorageError | null = null;
  try {
    for (let i = 0; i < 60; i++) await workload.step(disk);
  } catch (thrown) {
    if (!(thrown instanceof StorageFailure)) throw thrown;
    error = thrown.reason;
  }
  await workload.close();
  return { guarantees: workload.guarantees, error };
}

/** Fails one operation and verifies recovery. A failure during `close` is not reported. */
async function failsAt(type: DiskOperationType, after: number, seed: number): Promise<void> {
  const random = seededRandom(seed);
  let disk = memoryDisk();
  disk.fail(type, after);
  const { error, guarantees: before } = await work(disk, seed);
  assert(error === null || error.type === "Failed", error?.type);
  let guarantees = before;
  for (let start = 0; start < 3; start++) {
    const opened = right(await storageOn(disk, random).open());
    guarantees = await check(opened.found, opened, guarantees);
    const workload = new Workload(opened, random, guarantees);
    for (let i = 0; i < 3; i++) await workload.step(disk);
    guarantees = workload.guarantees;
    await workload.close();
    disk = disk.crash(random);
  }
}

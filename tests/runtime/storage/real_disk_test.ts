// `fileStorage` on the real file system.
import { assertEquals, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { left, right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { chunksOf, foreignFile, make, opened } from "./opening.ts";
import { entriesOf, persistOf, snapshotOf } from "./persists.ts";
import { tempDirectory } from "../../support/directory.ts";

const onDisk = testsThatNeed("read", "write");

async function inFolder(test: (folder: string) => Promise<void>): Promise<void> {
  const root = tempDirectory();
  await test(`${root}/new/folder`);
}

onDisk("a storage creates its directory and recovers its state from it", () =>
  inFolder(async (folder) => {
    const storage = await opened(fileStorage(folder, { segmentBytes: 4096 }));
    for (let from = 1; from <= 500; from += 10) {
      storage.write([persistOf({ entries: entriesOf(from, from + 9, 1, "some-data-") })]);
      await storage.sync();
    }
    await make(storage, snapshotOf(400, 1, 1), "a", "b");
    storage.compact({ index: 400, term: 1 });
    const file = await foreignFile(snapshotOf(600, 2, 1), "c");
    const receiver = storage.receiveSnapshot(2, { index: 600, term: 2 }, file.length);
    receiver.write(file);
    right(await receiver.finish());
    for (let i = 0; i < 10; i++) await storage.sync();
    await storage.close();
    const again = await opened(fileStorage(folder, { segmentBytes: 4096 }));
    const { log, snapshot, notices } = again.found;
    assertEquals([log.snapshot, log.last], [{ index: 400, term: 1 }, { index: 500, term: 1 }]);
    assertEquals(snapshot, O.some(snapshotOf(400, 1, 1)));
    assertEquals(await chunksOf(again, { index: 400, term: 1 }), ["a", "b"]);
    assertEquals(notices.length, 1);
    assertStringIncludes(notices[0], `${folder}/received-600-2.snapshot`);
    await again.close();
  }));

onDisk("lock and corruption errors include the full path", () =>
  inFolder(async (folder) => {
    const storage = await opened(fileStorage(folder));
    const second = left(await fileStorage(folder).open());
    assertEquals([second.type, second.path], ["Locked", `${folder}/lock`]);
    storage.write([persistOf({ entries: entriesOf(1, 10, 1) })]);
    await storage.close();
    Deno.truncateSync(`${folder}/log-0000000001.seg`, 100);
    const third = left(await fileStorage(folder).open());
    assertEquals([third.type, third.path], ["Damaged", `${folder}/log-0000000001.seg`]);
  }));

onDisk("open() fails if the directory cannot be created", () =>
  inFolder(async (folder) => {
    const storage = await opened(fileStorage(folder));
    await storage.close();
    const inside = left(await fileStorage(`${folder}/lock/x`).open());
    assertEquals(inside.type, "Failed");
  }));

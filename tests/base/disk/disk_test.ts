// The contract that the real and the in-memory disk share.
import fs from "node:fs";
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { systemDisk } from "../../../effects/base/disk/system_disk.ts";
import { type Disk, DiskError } from "../../../effects/base/disk/disk.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { some } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runDeno, runProcess } from "../../support/process.ts";

const onDisk = testsThatNeed("read", "write");

/** Registers a test for each disk; the folder `a/b` of the disk exists. */
function everyDisk(name: string, test: (disk: Disk) => void | Promise<void>): void {
  Deno.test(`memoryDisk() ${name}`, async () => {
    const disk = memoryDisk();
    disk.makeFolder("a/b");
    await test(disk);
  });
  onDisk(`systemDisk() ${name}`, async () => {
    const root = tempDirectory();
    const disk = systemDisk(`${root}/disk`);
    disk.makeFolder("a/b");
    await test(disk);
  });
}

everyDisk("writes anywhere in a file, and reads it again", async (disk) => {
  const file = disk.open("a/b/file", { create: true });
  file.write(bytes(1, 2, 3), 0);
  file.write(bytes(4, 5), 3);
  file.write(bytes(9), 1);
  file.write(bytes(7), 8);
  await file.sync();
  assertEquals(file.size(), 9);
  assertEquals(read(disk, "a/b/file"), bytes(1, 9, 3, 4, 5, 0, 0, 0, 7));
  const some = new Uint8Array(3);
  assertEquals(file.read(some, 2), 3);
  assertEquals(some, bytes(3, 4, 5));
  file.close();
});

onDisk("systemDisk() tolerates a directory being created concurrently", () => {
  const root = tempDirectory();
  const { mkdirSync } = fs;
  // Simulate another process winning every race.
  const behind = (path: string, options: fs.MakeDirectoryOptions): void => {
    mkdirSync(path, options);
    mkdirSync(path, options);
  };
  try {
    Object.assign(fs, { mkdirSync: behind });
    systemDisk(`${root}/data/1`).makeFolder("raft");
    assertEquals(systemDisk(root).list("data/1"), ["raft"]);
  } finally {
    Object.assign(fs, { mkdirSync });
  }
});

everyDisk("returns a short read only at the end of a file", (disk) => {
  const file = disk.open("a/b/file", { create: true });
  file.write(bytes(1, 2, 3), 0);
  const into = bytes(0, 0, 0, 0);
  assertEquals(file.read(into, 1), 2);
  assertEquals(into, bytes(2, 3, 0, 0));
  assertEquals(file.read(into, 3), 0);
  assertEquals(file.read(into, 100), 0);
  file.write(bytes(4), 3);
  assertEquals(read(disk, "a/b/file"), bytes(1, 2, 3, 4));
  file.close();
});

everyDisk("truncates and extends a file", (disk) => {
  const file = disk.open("a/b/file", { create: true });
  file.write(bytes(1, 2, 3), 0);
  file.truncate(1);
  file.truncate(3);
  assertEquals(read(disk, "a/b/file"), bytes(1, 0, 0));
  file.close();
});

everyDisk("keeps an existing file's content when opening with `create`", (disk) => {
  put(disk, "a/b/file", bytes(1, 2));
  const again = disk.open("a/b/file", { create: true });
  assertEquals(again.size(), 2);
  again.close();
});

everyDisk("creates a file only with `create`", (disk) => {
  const error = assertThrows(() => disk.open("a/b/file"), DiskError);
  assertEquals(error.kind, "NotFound");
  assert(error.path.endsWith("a/b/file"), error.path);
  assertEquals(disk.list("a/b"), []);
});

everyDisk("lists a directory in sorted order", (disk) => {
  for (const name of ["c", "a", "b"]) put(disk, `a/b/${name}`, bytes());
  assertEquals(disk.list("a/b"), ["a", "b", "c"]);
  assertEquals(disk.list("nowhere"), []);
});

everyDisk("renames over an existing file", (disk) => {
  put(disk, "a/b/old", bytes(1));
  put(disk, "a/b/new", bytes(2));
  disk.rename("a/b/new", "a/b/old");
  disk.syncFolder("a/b");
  assertEquals(disk.list("a/b"), ["old"]);
  assertEquals(read(disk, "a/b/old"), bytes(2));
});

everyDisk("removes a file, also one that is open", (disk) => {
  put(disk, "a/b/file", bytes(1));
  const file = disk.open("a/b/file");
  disk.remove("a/b/file");
  // Older Windows versions and Wine list a deleted file until it is closed.
  if (Deno.build.os !== "windows") assertEquals(disk.list("a/b"), []);
  assertEquals(file.size(), 1);
  file.close();
  assertEquals(disk.list("a/b"), []);
  assertEquals(assertThrows(() => disk.remove("a/b/file"), DiskError).kind, "NotFound");
  assertEquals(assertThrows(() => disk.rename("a/b/file", "a/b/x"), DiskError).kind, "NotFound");
});

everyDisk("leaves an existing directory unchanged", (disk) => {
  put(disk, "a/b/file", bytes(1));
  disk.makeFolder("a/b");
  disk.makeFolder("a/c/d");
  assertEquals(disk.list("a/b"), ["file"]);
});

everyDisk("locks exclusively", (disk) => {
  const first = some(disk.lock("a/b/lock"));
  assertEquals(disk.lock("a/b/lock"), O.none);
  first();
  const second = some(disk.lock("a/b/lock"));
  second();
});

everyDisk("rejects operations on a closed file", (disk) => {
  const file = disk.open("a/b/file", { create: true });
  file.close();
  assertEquals(assertThrows(() => file.write(bytes(1), 0), DiskError).kind, "Failed");
  assertEquals(assertThrows(() => file.size(), DiskError).kind, "Failed");
});

landingTest("under a tight limit, the reserve leaves most descriptors to the program", async () => {
  if (Deno.build.os === "windows") return;
  const program = `
    import fs from "node:fs";
    import { holdSpareFiles } from "${import.meta.resolve("../../../effects/base/platform/spare_files.ts")}";
    function takeAll() {
      const files = [];
      try { for (;;) files.push(fs.openSync(".", "r")); } catch { return files; }
    }
    for (const file of takeAll().slice(0, 16)) fs.closeSync(file);
    holdSpareFiles(".");
    console.log(String(takeAll().length));`;
  const command = [Deno.execPath(), "eval", program];
  const { stderr, stdout } = await runProcess("sh", ["-c", 'ulimit -n 200 && exec "$@"', "sh", ...command]);
  assertEquals(stdout.trim(), "12", stderr);
});

landingTest("systemDisk() reports a full disk", async () => {
  // Deno opens a device only with all permissions, hence the subprocess.
  const disk = new URL("../../../effects/base/disk/system_disk.ts", import.meta.url);
  const code = `import { systemDisk } from "${disk}";
    try {
      systemDisk("/dev").open("full").write(new Uint8Array(1), 0);
    } catch (error) {
      console.log(error.kind);
    }`;
  const { stderr, stdout } = await runDeno(["eval", "--ext=js", code]);
  assertEquals(stdout.trim(), "Full", stderr);
});

onDisk("systemDisk() reports other I/O errors as failures", () => {
  const root = tempDirectory();
  put(systemDisk(root), "file", bytes());
  assertEquals(assertThrows(() => systemDisk(root).makeFolder("file"), DiskError).kind, "Failed");
  const belowFile = Deno.build.os === "windows" ? "NotFound" : "Failed"; // Windows has no ENOTDIR for this
  assertEquals(assertThrows(() => systemDisk(root).open("file/x"), DiskError).kind, belowFile);
  assertEquals(assertThrows(() => systemDisk(root).list("file"), DiskError).kind, "Failed");
});

onDisk("systemDisk() creates its root directory", () => {
  const root = tempDirectory();
  const disk = systemDisk(`${root}/x/y`);
  assertEquals(disk.list(""), []);
  disk.makeFolder("");
  put(disk, "file", bytes(1));
  disk.syncFolder("");
  assertEquals(disk.list(""), ["file"]);
});

landingTest("systemDisk() uses a file during its fsync, and creates others, while no descriptor is free", async () => {
  if (Deno.build.os === "windows") return;
  const program = `
    import { openSync } from "node:fs";
    import { systemDisk } from "${import.meta.resolve("../../../effects/base/disk/system_disk.ts")}";
    const disk = systemDisk(Deno.args[0]);
    disk.lock("lock");
    Deno.addSignalListener("SIGHUP", () => {}); // Deno panics if it sets up its signals later, without a descriptor.
    for (let i = 0; i < 20; i++) {
      try { for (;;) openSync("/dev/null", "r"); } catch {}
      const file = disk.open("file", { create: true });
      const syncs = [file.sync(), file.sync()];
      file.write(new Uint8Array(1), file.size());
      await Promise.all(syncs);
      disk.syncFolder("");
      file.close();
    }
    console.log(disk.open("file").size());`;
  const command = [Deno.execPath(), "eval", program, tempDirectory()];
  const { stderr, stdout } = await runProcess("sh", ["-c", 'ulimit -n 200 && exec "$@"', "sh", ...command]);
  assertEquals(stdout, "20\n", stderr);
});

function bytes(...values: readonly number[]): Uint8Array {
  return new Uint8Array(values);
}

function put(disk: Disk, path: string, content: Uint8Array): void {
  const file = disk.open(path, { create: true });
  file.write(content, 0);
  file.close();
}

function read(disk: Disk, path: string): Uint8Array {
  const file = disk.open(path);
  const content = new Uint8Array(file.size());
  assertEquals(file.read(content, 0), content.length);
  file.close();
  return content;
}

// The errors below were recorded from Deno 2.9, Node 24 and Bun 1.4 on Linux, and from Deno for Windows under Wine.
// Those marked as constructed have the same shape with another system's error number.
import fs from "node:fs";
import { assertEquals } from "@std/assert";
import { diskError } from "../../../effects/base/disk/system_disk.ts";
import { describeFileError } from "../../../effects/base/input/file_error.ts";
import { type SpaceLimit, spaceLimitOf } from "../../../effects/base/input/no_space.ts";
import { storageError } from "../../../effects/runtime/storage/health.ts";
import { tempDirectory } from "../../support/directory.ts";
import { testsThatNeed } from "../../support/permissions.ts";

type Row = readonly [source: string, platform: string, limit: SpaceLimit | null, message: string, fields?: object];

const ERRORS: readonly Row[] = [
  ["Deno", "linux", "volume", "No space left on device (os error 28)", { code: "ENOSPC" }],
  ["Deno", "linux", "quota", "Disk quota exceeded (os error 122)"],
  ["Deno", "linux", "quota", "Disk quota exceeded (os error 122): writefile 'v/z'"],
  ["Deno", "linux", "quota", "UNKNOWN: unknown error, write", { code: "UNKNOWN", errno: -122 }],
  ["Deno", "win32", "volume", "Disk full. (os error 112)"],
  ["Deno", "win32", "volume", "ENOSPC: no space left on device, open 'x'", { code: "ENOSPC", errno: -4055 }],
  ["Node", "linux", "volume", "ENOSPC: no space left on device, write", { code: "ENOSPC", errno: -28 }],
  ["Node", "linux", "quota", "UNKNOWN: unknown error, write", { code: "UNKNOWN", errno: -122 }],
  ["Bun", "linux", "volume", "ENOSPC: no space left on device, write", { code: "ENOSPC", errno: -28 }],
  ["Bun", "linux", "quota", "EDQUOT: unknown error, write", { code: "EDQUOT", errno: -122 }],
  ["SQLite", "linux", "volume", "database or disk is full", { code: "ERR_SQLITE_ERROR" }],
  ["SQLite", "win32", "volume", "database or disk is full", { code: "ERR_SQLITE_ERROR", errcode: 13 }],
  ["constructed", "darwin", "quota", "Disc quota exceeded (os error 69)"],
  ["constructed", "darwin", "quota", "UNKNOWN: unknown error, write", { code: "UNKNOWN", errno: -69 }],
  ["constructed", "win32", "quota", "The requested file operation failed. (os error 1295)"],
  // The same numbers mean something else on another system.
  ["constructed", "linux", null, "Host is down (os error 112)"],
  ["constructed", "linux", null, "Directory not empty (os error 39)", { code: "ENOTEMPTY" }],
  ["constructed", "win32", null, "The data area passed to a system call is too small. (os error 122)"],
  ["constructed", "linux", null, "ENOENT: no such file or directory, open 'No space left'", { code: "ENOENT" }],
  ["constructed", "linux", null, "EIO: i/o error, write", { code: "EIO", errno: -5 }],
];

Deno.test("a full disk and a quota are recognized in the errors of every runtime", () => {
  for (const [source, platform, limit, message, fields] of ERRORS) {
    const error = Object.assign(new Error(message), fields);
    assertEquals(spaceLimitOf(error, { platform }), limit, `${source} on ${platform}: ${message}`);
  }
  for (const thrown of [undefined, null, 28, "text"]) assertEquals(spaceLimitOf(thrown), null);
});

const QUOTA = Object.assign(new Error("EDQUOT: unknown error, write"), { code: "EDQUOT" });

Deno.test("the log and the commands name a quota", () => {
  assertEquals(describeFileError(QUOTA), "the disk quota is exceeded");
  assertEquals(storageError(diskError("data/log", QUOTA)), {
    type: "DiskFull",
    path: "data/log",
    message: "Cannot write: the disk quota is exceeded (data/log).",
  });
});

testsThatNeed("read", "write")("SQLite's I/O error means a lack of space only if a trial write lacks it too", () => {
  const [error, directory, { writeSync }] = [new Error("disk I/O error"), tempDirectory(), fs];
  assertEquals(spaceLimitOf(error, { directory }), null);
  fs.writeSync = () => {
    throw QUOTA;
  };
  try {
    assertEquals(spaceLimitOf(error, { directory }), "quota");
    assertEquals(spaceLimitOf(new Error("database is locked"), { directory }), null);
  } finally {
    fs.writeSync = writeSync;
  }
  assertEquals(fs.readdirSync(directory), []);
});

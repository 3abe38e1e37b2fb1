// Runs the platform-specific code against models of the operating systems' rules.
import childProcess from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import process from "node:process";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { afterEach, beforeEach, describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { DatabaseFiles } from "../../../effects/kv/store/sqlite/database_files.ts";
import { DiskError } from "../../../effects/base/disk/disk.ts";
import { systemDisk } from "../../../effects/base/disk/system_disk.ts";
import { mayReadUser } from "../../../effects/base/platform/permissions.ts";
import { makeDirectory } from "../../../effects/base/input/data_dir.ts";
import { openLock } from "../../../effects/base/platform/lock_file.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { left } from "../../support/either.ts";
import { isGranted } from "../../support/permissions.ts";
import { tempDirectory } from "../../support/directory.ts";

describe("platform differences", { ignore: !isGranted("read", "write") || Deno.build.os === "windows" }, () => {
  let folder = "";
  const restores: (() => void)[] = [];
  beforeEach(() => void (folder = Deno.realPathSync(tempDirectory())));
  afterEach(() => {
    for (const restore of restores.splice(0).reverse()) restore();
  });

  function replace(object: object, name: string, value: unknown): void {
    const original = Object.getOwnPropertyDescriptor(object, name) ?? { value: Reflect.get(object, name) };
    Object.defineProperty(object, name, { value, configurable: true });
    restores.push(() => Object.defineProperty(object, name, original));
  }

  /** Models a system without `flock` on which `lockFlag` locks a file on open. Returns the paths that get synced. */
  function model(platform: string, lockFlag = 0): readonly string[] {
    const { openSync, closeSync } = fs;
    const open = new Map<number, { path: string; flags: number }>();
    const synced: string[] = [];
    const error = (code: string) => Object.assign(new Error(code), { code });
    replace(process, "platform", platform);
    replace(childProcess, "spawnSync", () => ({ status: null, error: error("ENOENT") }));
    replace(fs, "openSync", (path: string, flags: number | string) => {
      if (typeof flags === "string") return openSync(path, flags);
      if ([...open.values()].some((other) => other.path === path && (other.flags & flags & lockFlag))) {
        throw error(platform === "win32" ? "EBUSY" : "EAGAIN");
      }
      const file = openSync(path, flags & (fs.constants.O_RDWR | fs.constants.O_CREAT));
      open.set(file, { path, flags });
      return file;
    });
    replace(fs, "closeSync", (file: number) => {
      open.delete(file);
      closeSync(file);
    });
    replace(fs, "fsyncSync", (file: number) => {
      const { path, flags } = open.get(file)!;
      if (platform === "win32" && !(flags & fs.constants.O_RDWR)) throw error("EPERM");
      synced.push(path.replace(folder, "."));
    });
    const proc = (path: string) => path === "/proc" ? ["1", "self"] : [...open.keys()].map(String);
    replace(fs, "readdirSync", (path: string) => platform === "linux" ? proc(path) : []);
    replace(fs, "readlinkSync", (link: string) => open.get(Number(link.split("/").at(-1)))?.path);
    replace(fs, "lstatSync", () => ({ mode: 0o700 }));
    return synced;
  }

  function assertExclusive(secondIsDeno = false): void {
    const first = openLock(`${folder}/lock`, 0o600, false);
    assert(O.isSome(first), "the lock is held");
    assertEquals(openLock(`${folder}/lock`, 0o600, secondIsDeno), O.none);
    first.value.release();
    const second = openLock(`${folder}/lock`, 0o600, secondIsDeno);
    assert(O.isSome(second), "the lock was not released");
    second.value.release();
  }

  for (const [platform, flag] of [["win32", 0x1000_0000], ["darwin", 0x20]] as const) {
    it(`Node locks on open on ${platform}`, () => {
      model(platform, flag);
      assertExclusive();
      assertEquals(fs.existsSync(`${folder}/lock.db`), false);
    });
  }

  it("SQLite provides the lock if the runtime ignores the flag, and Deno respects it", () => {
    model("win32");
    assertExclusive();
    assertExclusive(true);
  });

  it("Linux without flock or SQLite locks through /proc, with a warning", () => {
    const warnings: string[] = [];
    model("linux");
    replace(process, "getBuiltinModule", undefined);
    replace(process, "emitWarning", (text: string) => warnings.push(text));
    assertExclusive();
    assertEquals(warnings.map((text) => text.includes("other containers")), [true]);
  });

  it("a flock that cannot start means held, except in a directory that is new or has used the fallback", () => {
    const warnings: string[] = [];
    model("linux");
    replace(childProcess, "spawnSync", () => ({ status: null, error: Object.assign(new Error(), { code: "EAGAIN" }) }));
    replace(process, "emitWarning", (text: string) => warnings.push(text));
    assertExclusive();
    Deno.removeSync(`${folder}/lock.db`);
    assertEquals(openLock(`${folder}/lock`, 0o600, false), O.none);
    assert(warnings.at(-1)?.includes("`flock` failed (EAGAIN)"), `${warnings}`);
  });

  it("locking fails if no mechanism is available", () => {
    model("aix");
    replace(process, "getBuiltinModule", undefined);
    assertThrows(() => openLock(`${folder}/lock`, 0o600, false), Error, "Install `flock`");
  });

  for (const [platform, directories] of [["win32", []], ["linux", [".", "."]]] as const) {
    it(`files and directories are synced as ${platform} allows`, () => {
      const files = new DatabaseFiles(folder, { current: 1, next: 0, replaced: [] });
      Deno.writeTextFileSync(files.beginNext(), "");
      const synced = model(platform);
      files.completeNext({ isDiscarded: false });
      systemDisk(folder).syncFolder("");
      assertEquals(synced, ["./pairs-2.db.part", ...directories]);
    });
  }

  for (const [platform, code, attempts] of [["win32", "EPERM", 3], ["win32", "ENOENT", 1], ["linux", "EPERM", 1]]) {
    it(`a rename that fails twice with ${code} takes ${attempts} attempts on ${platform}`, () => {
      let calls = 0;
      replace(process, "platform", platform);
      replace(fs, "renameSync", () => {
        if (++calls < 3) throw Object.assign(new Error("blocked"), { code });
      });
      const rename = () => systemDisk(folder).rename("a", "b");
      if (attempts === 1) assertThrows(rename, DiskError);
      else rename();
      assertEquals(calls, attempts);
    });
  }

  it("sync() calls fdatasync on the file and waits for its result", async () => {
    const file = systemDisk(folder).open("log", { create: true });
    restores.push(() => file.close());
    const inodes: number[] = [];
    replace(fs, "fdatasync", (descriptor: number, done: (error: Error) => void) => {
      inodes.push(fs.fstatSync(descriptor).ino);
      setTimeout(() => done(new Error("I/O error")), 0);
    });
    await assertRejects(() => file.sync(), DiskError);
    assertEquals(inodes, [fs.statSync(`${folder}/log`).ino]);
  });

  it("on Windows, a new data directory loses its inherited permissions, and an existing one keeps them", () => {
    if (!isGranted("run") || !mayReadUser()) return;
    const calls: string[] = [];
    replace(process, "platform", "win32");
    replace(os, "userInfo", () => ({ username: "Ann Lee" }));
    replace(childProcess, "spawnSync", (program: string, args: string[]) => {
      calls.push([program, ...args].join(" "));
      return { status: 0 };
    });
    for (let i = 0; i < 2; i++) makeDirectory(`${folder}/data`);
    const grants = "Ann Lee:(OI)(CI)F *S-1-3-4:(OI)(CI)F *S-1-5-18:(OI)(CI)F *S-1-5-32-544:(OI)(CI)F";
    assertEquals(calls, [`icacls ${folder}/data /inheritance:r /grant:r ${grants}`]);
  });

  it("on Windows, a warning names the flags without which a new data directory stays readable", () => {
    const warnings: string[] = [];
    replace(process, "platform", "win32");
    replace(process, "emitWarning", (text: string) => void warnings.push(text));
    replace(Deno.permissions, "querySync", () => ({ state: "prompt" }));
    makeDirectory(`${folder}/data`);
    assertEquals(warnings.length, 1);
    assertStringIncludes(warnings[0], "--allow-run=icacls and --allow-sys=uid");
  });

  it("in Bun on macOS, every sync flushes the drive's cache, or the storage does not open", async () => {
    const calls: number[] = [];
    let errno = 0;
    const fcntl = (file: number, command: number): number => {
      assertEquals(command, 51);
      calls.push(fs.fstatSync(file).ino);
      return errno === 0 ? 0 : -1;
    };
    const ffi = { dlopen: () => ({ symbols: { fcntl, __error: () => 1 } }), read: { i32: () => errno } };
    replace(process, "platform", "darwin");
    Object.assign(globalThis, { Bun: {} });
    restores.push(() => Reflect.deleteProperty(globalThis, "Bun"));

    replace(process, "getBuiltinModule", () => undefined);
    assertStringIncludes(left(await fileStorage(`${folder}/data`).open()).message, "needs bun:ffi");

    replace(process, "getBuiltinModule", (name: string) => name === "bun:ffi" ? ffi : undefined);
    const disk = systemDisk(folder);
    const file = disk.open("file", { create: true });
    try {
      await file.sync();
      disk.syncFolder("");
      assertEquals(calls, [`${folder}/file`, folder].map((path) => fs.statSync(path).ino));
      errno = 45; // ENOTSUP
      await file.sync();
      errno = 5; // EIO
      await assertRejects(() => file.sync(), DiskError, "F_FULLFSYNC failed");
      assertThrows(() => disk.syncFolder(""), DiskError, "F_FULLFSYNC failed");
    } finally {
      file.close();
    }
  });
});

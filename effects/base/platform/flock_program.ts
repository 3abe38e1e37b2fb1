// Locks a file in Node and Bun on Linux, which have no API for that. The descriptor is passed to the `flock` program, whose lock
// belongs to the open file, and so outlives that program.
import * as O from "fp-ts/lib/Option.js";
import childProcess from "node:child_process";
import fs from "node:fs";
import process from "node:process";
import { FlockFailure, isOutOfFiles } from "./shortage.ts";
import {
  closer,
  codeOf,
  CREATE,
  exists,
  heldBy,
  type Lock,
  type LockedFile,
  lockedFileOf,
  type OpenLock,
  releaser,
} from "./open_lock.ts";
import { descriptorsOf, inspect, usesFallbackLock } from "./fallback_lock.ts";

/** How starting a program fails, and how `flock` exits, if the system has no usable one. */
const FLOCK_IS_MISSING: readonly unknown[] = [
  "ENOENT",
  "ENOTDIR",
  "EACCES",
  "EPERM",
  "ENOEXEC",
  "ENOSYS",
  64,
  126,
  127,
];

export function lockWithFlock(path: string, mode: number): Lock | null {
  // A system on which `flock` never works has used the fallback since it created the file.
  const mayFallBack = !exists(path) || usesFallbackLock(path);
  const file = fs.openSync(path, CREATE, mode);
  let isLocked = false;
  try {
    const result = runFlock(["-n", "0"], file);
    if (result !== "locked") return result === "held" ? O.none : null;
    const lock = ownedByThread(file);
    isLocked = true;
    return O.some(lock);
  } catch (error) {
    if (mayFallBack && error instanceof FlockFailure && !isOutOfFiles(error.cause)) return null;
    throw error;
  } finally {
    if (!isLocked) fs.closeSync(file);
  }
}

export function runFlock(args: readonly string[], file: number): "locked" | "held" | "missing" {
  const { error, signal, status } = childProcess.spawnSync("flock", args, { stdio: [file, "ignore", "ignore"] });
  if (status === 0 || status === 1) return status === 0 ? "locked" : "held";
  const outcome = codeOf(error) ?? signal ?? status;
  if (FLOCK_IS_MISSING.includes(outcome)) return "missing";
  throw new FlockFailure(`the program \`flock\` failed (${outcome})`, { cause: error });
}

/**
 * Bun leaves the descriptors of an ended worker thread open, so its locks would stay. It does close the duplicate that a
 * writer makes. That duplicate is undocumented, so it replaces the original only if `/proc` shows it.
 */
function ownedByThread(file: number): OpenLock {
  const bun = Reflect.get(globalThis, "Bun");
  const path = bun?.isMainThread === false ? inspect(() => fs.readlinkSync(`/proc/self/fd/${file}`)) : undefined;
  if (path === undefined) {
    return {
      ...heldBy(file),
      release: releaser(() => runFlock(["-u", "0"], file), closer(file)),
    };
  }
  const writer = bun.file(file).writer();
  const holdsLock = (link: string): boolean =>
    inspect(() => fs.readFileSync(link.replace("/fd/", "/fdinfo/"), "utf8").includes("FLOCK")) ?? false;
  let isDuplicated: boolean;
  try {
    isDuplicated = descriptorsOf(process.pid, path).filter(holdsLock).length > 1;
  } catch (error) {
    writer.end(); // A shortage fails this attempt, because a lock on the original would outlast the thread.
    throw error;
  }
  if (isDuplicated) fs.closeSync(file);
  return {
    file: reopenedFile(path),
    release(): void {
      writer.end();
      if (!isDuplicated) fs.closeSync(file);
    },
  };
}

/** For a lock whose descriptor is hidden. On Linux, a lock does not keep other descriptors from using the file. */
function reopenedFile(path: string): LockedFile {
  function use<A>(operation: (file: LockedFile) => A): A {
    const descriptor = fs.openSync(path, fs.constants.O_RDWR);
    try {
      return operation(lockedFileOf(descriptor));
    } finally {
      fs.closeSync(descriptor);
    }
  }
  return {
    read: (length) => use((file) => file.read(length)),
    write: (bytes) => use((file) => file.write(bytes)),
    clear: () => use((file) => file.clear()),
  };
}

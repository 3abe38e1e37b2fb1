// Flushes the drive's cache in Bun on macOS. There, `fsync` only hands the data to the drive, which can lose it in a
// power failure. Deno and Node use `F_FULLFSYNC` by themselves, and Bun does not.
import process from "node:process";
import { reasonOf } from "../problem.ts";

const F_FULLFSYNC = 51;

/** `EINVAL`, `ENOTTY`, `ENOTSUP` and `EOPNOTSUPP`: the file system has nothing stronger than `fsync`, as with SMB. */
const UNSUPPORTED: readonly number[] = [22, 25, 45, 102];

const NO_SPACE: Readonly<Record<number, string>> = { 28: "ENOSPC", 69: "EDQUOT" };

const SYMBOLS = {
  fcntl: { args: ["i32", "i32"], returns: "i32" },
  __error: { args: [], returns: "ptr" },
};

/** The part of `bun:ffi` that is used. */
interface BunFfi {
  dlopen(path: string, symbols: typeof SYMBOLS): {
    readonly symbols: { fcntl(file: number, command: number): number; __error(): number };
  };
  readonly read: { i32(pointer: number): number };
}

/** Returns 0, or the value of `errno`. */
type FullSync = (file: number) => number;

let fullSync: FullSync | undefined;

/** Call after `fsync`. Throws if the flush fails or is impossible, so a storage that cannot flush never opens. */
export function flushDriveCache(file: number): void {
  if (process.platform !== "darwin" || !("Bun" in globalThis)) return;
  const errno = (fullSync ??= loadFullSync())(file);
  if (errno === 0 || UNSUPPORTED.includes(errno)) return;
  throw Object.assign(new Error(`F_FULLFSYNC failed with errno ${errno}`), { code: NO_SPACE[errno] ?? "EIO" });
}

function loadFullSync(): FullSync {
  try {
    const ffi = process.getBuiltinModule("bun:ffi") as BunFfi;
    const { fcntl, __error } = ffi.dlopen("/usr/lib/libSystem.B.dylib", SYMBOLS).symbols;
    const errno = __error();
    return (file) => fcntl(file, F_FULLFSYNC) === -1 ? ffi.read.i32(errno) : 0;
  } catch (error) {
    throw new Error(
      `Bun on macOS needs bun:ffi to flush the drive's cache, and cannot load it ` +
        `(${reasonOf(error)}). Use Deno or Node`,
    );
  }
}

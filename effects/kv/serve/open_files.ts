// Reads the process's file descriptor count and limit.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";

/** File descriptor usage. */
export interface OpenFiles {
  /** The limit (`ulimit -n`). */
  readonly max: number;
  /** Counts the open descriptors. */
  readonly count: () => number;
}

/** Returns none on platforms that do not list open descriptors. */
export function openFiles(): Option<OpenFiles> {
  try {
    const folder = Deno.build.os === "linux" ? "/proc/self/fd" : "/dev/fd";
    const count = (): number => countIn(folder);
    const max = Deno.build.os === "linux" ? limitFromProc() : limitFromShell();
    return count() > 0 && max > 0 ? O.some({ max, count }) : O.none;
  } catch { // unsupported platform or missing permission
    return O.none;
  }
}

/** Since version 6.2, Linux reports the count as the directory's size, which is much faster than listing it. */
function countIn(folder: string): number {
  const size = Deno.build.os === "linux" ? Deno.statSync(folder).size : 0;
  return size > 0 ? size : Array.from(Deno.readDirSync(folder)).length;
}

function limitFromProc(): number {
  return Number(/^Max open files\s+(\d+)/m.exec(Deno.readTextFileSync("/proc/self/limits"))?.[1]);
}

/** A child shell inherits this process's limits. */
function limitFromShell(): number {
  const { stdout } = new Deno.Command("sh", { args: ["-c", "ulimit -n"] }).outputSync();
  return Number(new TextDecoder().decode(stdout));
}

// Divides one memory budget among a node's log, store and buffers.
import { readFileSync } from "node:fs";
import process from "node:process";
import { cgroupMemoryLimit } from "../../../base/platform/cgroup.ts";

const MIB = 2 ** 20;

/** The smallest budget that a node accepts. */
export const MIN_MEMORY_BYTES: number = 256 * MIB;

/** The JavaScript runtime, its heaps and uncollected garbage. */
const RUNTIME_BYTES = 160 * MIB;

/** Limits in bytes. */
export interface MemoryShares {
  /** Applied entries in the log. */
  readonly log: number;
  /** Proposals that are not in the log yet. Further ones are rejected as `Overloaded`. */
  readonly queued: number;
  /** Entries that are not committed or not applied yet, each. Beyond it, the node stops appending. */
  readonly backlog: number;
  /** RaftKV's memtables and page caches. */
  readonly store: number;
  /** Replies that the clients of one server have not read yet. */
  readonly unreadReplies: number;
}

/** The maximums apply without a budget. The minimums let one command or reply of the largest size through. */
export function memoryShares(budget: number): MemoryShares {
  const share = (fraction: number, minMib: number, maxMib: number): number =>
    Math.floor(Math.min(Math.max((budget - RUNTIME_BYTES) * fraction, minMib * MIB), maxMib * MIB));
  return {
    log: share(1 / 6, 16, 256),
    queued: share(1 / 8, 16, 256),
    backlog: share(1 / 8, 16, 1024),
    store: share(1 / 4, 24, 48),
    unreadReplies: share(1 / 8, 16, Infinity),
  };
}

/** An upper estimate of what Deno's HTTP server holds for a busy connection, with its garbage. */
const HTTP_CONNECTION_BYTES = 384 * 1_024;

/** How many HTTP connections `serve` keeps open at once. */
export function maxHttpConnections(budget: number): number {
  return Math.floor((budget - RUNTIME_BYTES) / HTTP_CONNECTION_BYTES);
}

/** The container's memory limit in bytes, but at least the minimum budget. `Infinity` if there is none or it is unknown. */
export function containerMemory(): number {
  const limit = Math.min(cgroupMemoryLimit(readSystemFile), runtimeLimit());
  return Math.max(limit, MIN_MEMORY_BYTES);
}

/** Deno reads /proc and /sys only with all permissions, and must not prompt for them. */
function readSystemFile(path: string): string {
  try {
    return isGranted("read") && isGranted("sys") && isGranted("run") && isGranted("ffi")
      ? readFileSync(path, "utf8")
      : "";
  } catch {
    return "";
  }
}

/** The runtime's own answer, which needs fewer permissions. */
function runtimeLimit(): number {
  try {
    const limit = isGranted("read") && isGranted("sys") ? process.constrainedMemory() : 0;
    return limit > 0 && Number.isSafeInteger(limit) ? limit : Infinity;
  } catch {
    return Infinity;
  }
}

/** Whether a permission is granted, without prompting for it. */
export function isGranted(name: "read" | "sys" | "run" | "ffi"): boolean {
  return !("Deno" in globalThis) || Deno.permissions.querySync({ name }).state === "granted";
}

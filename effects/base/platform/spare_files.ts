// Reserves file descriptors for storage. A client that cannot connect can retry, but a node that cannot open its next
// log segment has to stop.
import { closeSync, openSync } from "node:fs";
import process from "node:process";
import { isMainThread } from "node:worker_threads";
import { isInstance } from "../realm.ts";
import { isOutOfFiles } from "./shortage.ts";

/** Enough for new log segments, a snapshot that is written and one that is read, at two descriptors for each file. */
const SPARE_COUNT = 16;

/** Under a tight limit, the reserve takes only this share of the free descriptors, so that the program still starts. */
const MAX_SHARE = 1 / 4;

/** An open storage. The spare descriptors refer to its directory, which needs no further permission in Deno. */
interface Holder {
  readonly directory: string;
  readonly spares: number[];
  readonly count: number;
}

/** All storages of a thread share one reserve, which the oldest holds. */
const HOLDERS: Holder[] = [];

/** A worker without a reserve can wait while the main thread closes idle connections. */
const RETRY_MS = 10;

/** SQLite does not say why it cannot open a file, so its error is retried only briefly. */
const MAX_RETRIES = { outOfFiles: 6_000, sqlite: 200 };

let mayWait = !isMainThread;

/** Keeps descriptors in reserve until the returned function is called. */
export function holdSpareFiles(directory: string): () => void {
  // Windows has no practical limit, and an open directory would block the renaming of its parents.
  if (process.platform === "win32") return () => {};
  const holder: Holder = { directory, spares: [], count: HOLDERS.at(0)?.count ?? affordableCount(directory) };
  HOLDERS.push(holder);
  refill();
  return () => {
    if (HOLDERS.includes(holder)) HOLDERS.splice(HOLDERS.indexOf(holder), 1);
    for (const spare of holder.spares.splice(0)) closeSync(spare);
    refill();
  };
}

function affordableCount(directory: string): number {
  const spares: number[] = [];
  refill({ directory, spares, count: SPARE_COUNT / MAX_SHARE });
  for (const spare of spares) closeSync(spare);
  return Math.floor(spares.length * MAX_SHARE);
}

function refill(holder: Holder | undefined = HOLDERS.at(0)): void {
  try {
    while (holder && holder.spares.length < holder.count) holder.spares.push(openSync(holder.directory, "r"));
  } catch {
    // No descriptor is free. The next file operation tries again.
  }
}

/**
 * Calls `operation`, and retries if the process has run out of descriptors. Any that it frees return to the reserve
 * before a client can take them.
 */
export function withSpareFiles<A>(operation: () => A): A {
  for (let retries = 0;; retries++) {
    try {
      const result = operation();
      refill();
      return result;
    } catch (error) {
      if (retries >= maxRetriesOf(error)) throw error;
      const spare = HOLDERS.at(0)?.spares.pop();
      if (spare !== undefined) closeSync(spare);
      else if (!mayWait) throw error;
      else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
}

/** For a caller that retries later. Its thread may be the only one that can free a descriptor, so it must not block. */
export function withoutWaitingForFiles<A>(operation: () => A): A {
  const before = mayWait;
  mayWait = false;
  try {
    return operation();
  } finally {
    mayWait = before;
  }
}

function maxRetriesOf(error: unknown): number {
  if (!isInstance(error, Error)) return 0;
  if (isOutOfFiles(error)) return MAX_RETRIES.outOfFiles;
  // Deno omits SQLite's error code when a database cannot be opened.
  return error.message.startsWith("unable to open database file") ? MAX_RETRIES.sqlite : 0;
}

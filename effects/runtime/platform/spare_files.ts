// Reserves file descriptors for storage. A client that cannot connect can retry, but a node that cannot open its next
// log segment has to stop.
import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import { isMainThread } from "node:worker_threads";
import { isInstance } from "../realm.ts";

const SPARE_DESCRIPTORS: number[] = [];

/** A worker has no reserve, but it can wait while the main thread closes idle connections. */
const RETRY_MS = 10;

/** SQLite does not say why it cannot open a file, so its error is retried only briefly. */
const MAX_RETRIES = { outOfFiles: 6_000, sqlite: 200 };

/** Sets the number of reserved descriptors. 0 releases all of them. */
export function holdSpareFiles(count: number): void {
  SPARE_DESCRIPTORS.splice(count).forEach((file) => closeSync(file));
  while (SPARE_DESCRIPTORS.length < count) SPARE_DESCRIPTORS.push(openSync(devNull, "r"));
}

/** Calls `open`, and retries if the process has run out of descriptors. */
export function withSpareFiles<A>(open: () => A): A {
  for (let retries = 0;; retries++) {
    try {
      return open();
    } catch (error) {
      if (retries >= maxRetriesOf(error)) throw error;
      const spare = SPARE_DESCRIPTORS.pop();
      if (spare !== undefined) closeSync(spare);
      else if (isMainThread) throw error;
      else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
}

function maxRetriesOf(error: unknown): number {
  if (!isInstance(error, Error)) return 0;
  if ("code" in error && (error.code === "EMFILE" || error.code === "ENFILE")) return MAX_RETRIES.outOfFiles;
  // Deno omits SQLite's error code when a database cannot be opened.
  return error.message.startsWith("unable to open database file") ? MAX_RETRIES.sqlite : 0;
}

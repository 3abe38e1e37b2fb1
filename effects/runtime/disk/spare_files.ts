/**
 * Reserves file descriptors for storage. A client that cannot connect can retry, but a node that cannot open its next
 * log segment has to stop.
 *
 * @module
 */
import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";

const SPARES: number[] = [];

/** Sets the number of reserved descriptors. 0 releases all of them. */
export function holdSpareFiles(count: number): void {
  SPARES.splice(count).forEach((file) => closeSync(file));
  while (SPARES.length < count) SPARES.push(openSync(devNull, "r"));
}

/** Calls `open`, releasing reserved descriptors and retrying if the process has run out. */
export function withSpareFiles<A>(open: () => A): A {
  for (;;) {
    try {
      return open();
    } catch (error) {
      const spare = isOutOfFiles(error) ? SPARES.pop() : undefined;
      if (spare === undefined) throw error;
      closeSync(spare);
    }
  }
}

function isOutOfFiles(error: unknown): boolean {
  return error instanceof Error && "code" in error && (error.code === "EMFILE" || error.code === "ENFILE");
}

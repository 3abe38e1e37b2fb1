// Reserves file descriptors for storage. A client that cannot connect can retry, but a node that cannot open its next
// log segment has to stop.
import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";

const SPARE_DESCRIPTORS: number[] = [];

/** Sets the number of reserved descriptors. 0 releases all of them. */
export function holdSpareFiles(count: number): void {
  SPARE_DESCRIPTORS.splice(count).forEach((file) => closeSync(file));
  while (SPARE_DESCRIPTORS.length < count) SPARE_DESCRIPTORS.push(openSync(devNull, "r"));
}

/** Calls `open`, releasing reserved descriptors and retrying if the process has run out. */
export function withSpareFiles<A>(open: () => A): A {
  for (;;) {
    try {
      return open();
    } catch (error) {
      const spare = isOutOfFiles(error) ? SPARE_DESCRIPTORS.pop() : undefined;
      if (spare === undefined) throw error;
      closeSync(spare);
    }
  }
}

function isOutOfFiles(error: unknown): boolean {
  return error instanceof Error && "code" in error && (error.code === "EMFILE" || error.code === "ENFILE");
}

// Builds valid backup files.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { right } from "../../support/either.ts";

/** The backup's log position and configuration. */
export const SNAPSHOT: Snapshot = {
  index: 9,
  term: 7,
  configuration: { ...NO_MEMBERS, voters: [1, 2] },
  data: new Uint8Array(0),
};

/** Builds a backup from `chunks`, which default to filler bytes. */
export async function soundBackup(
  chunks: readonly Uint8Array[] = Array.from({ length: 40 }, (_, i) => new Uint8Array(1_000).fill(i)),
): Promise<Uint8Array<ArrayBuffer>> {
  const storage = right(await fileStorage("data", { disk: memoryDisk() }).open());
  const writer = storage.createSnapshot(SNAPSHOT);
  for (const chunk of chunks) writer.write(chunk);
  const bytes = new Uint8Array(await writer.finish());
  const file = storage.openSnapshot(SNAPSHOT);
  if (O.isNone(file)) throw new Error("The snapshot is not there.");
  file.value.read(bytes, 0);
  file.value.close();
  await storage.close();
  return bytes;
}

// In-memory storage for application tests.
import { memoryDisk } from "../../base/disk/memory_disk.ts";
import { fileStorage } from "./file_storage.ts";
import type { Storage } from "./storage.ts";

/**
 * Returns a storage that keeps its data in memory. It can be closed and reopened, by one node at a time.
 *
 * @category Testing
 */
export function memoryStorage(): Storage {
  return fileStorage("memory", { disk: memoryDisk() });
}

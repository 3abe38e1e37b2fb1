/**
 * The real file system, and an in-memory disk with fault injection.
 *
 * @module
 */
export { denoDisk, systemDisk } from "./system_disk.ts";
export * from "./disk.ts";
export {
  type DiskOperation,
  type DiskOperationType,
  type MemoryDisk,
  memoryDisk,
  type MemoryDiskOptions,
} from "./memory_disk.ts";

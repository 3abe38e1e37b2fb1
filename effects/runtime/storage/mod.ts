/**
 * A node's persistent state: a segmented write-ahead log and snapshot files.
 *
 * Everything between two fsyncs is one record (`log/record.ts`), appended to a preallocated segment (`log/segment.ts`).
 * Opening replays the records (`log/replay_records.ts`), distinguishes a torn tail from corruption and
 * makes the recovered state durable (`log/recover_log.ts`). A corrupt log is rebuilt by `rebuild_folder.ts`.
 *
 * @module
 */
export { fileStorage, type FileStorageOptions } from "./file_storage.ts";
export { memoryStorage } from "./memory_storage.ts";
export * from "./storage.ts";

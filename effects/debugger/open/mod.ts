// Finds recordings and message logs in the file system, and reads both as the records of each node.
export { ARCHIVE } from "./archives.ts";
export { classifyPath, findAll, findRecordings } from "./find_recordings.ts";
export { findLogs, findSkippedLogs } from "./log_files.ts";
export { isPipe, readLogLines } from "./log_lines.ts";
export { openFound, type OpenRecording, openRecordings, remainingBytes, sizeOf } from "./open_recordings.ts";
export {
  foreignLogOf,
  type FoundRecording,
  type NodeRecording,
  reportsOf,
  type SkippedFile,
} from "./read_recordings.ts";
export { clustersBelow } from "./search_folder.ts";
export { findingsBehind } from "./translate_log.ts";
export { withLoggedTimes } from "./log_records.ts";
export { unreadRecordings } from "./unread_recordings.ts";

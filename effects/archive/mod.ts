/**
 * Reads what the option `archive` of `startNode` has written, and converts between backups and plain SQLite files. Nothing
 * here needs a running node. See `docs/guides/archive.md`.
 *
 * @module
 */
export { exportDatabase, importDatabase } from "./plain_file.ts";
export {
  type ArchivedCommand,
  replayArchive,
  type ReplayedState,
  type ReplayOptions,
  type ReplayResult,
} from "./replay.ts";

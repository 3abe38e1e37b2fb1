// Selects the files that the viewer shows for running nodes: only the newest segments, because the page reloads them all at
// each update.
import { stat } from "node:fs/promises";
import { classifyPath, findRecordings } from "../open/find_recordings.ts";
import type { FoundRecording } from "../open/read_recordings.ts";

/** The last segments of each live recording. Skips paths without a recording yet. Throws a `Problem` on failure. */
export async function newestSegments(paths: readonly string[]): Promise<readonly FoundRecording[]> {
  const found: FoundRecording[] = [];
  for (const path of paths) {
    if (await classifyPath(path) !== "other") found.push(...await findRecordings([path]));
  }
  return await Promise.all(found.map(withNewestFiles));
}

/** The active segment may have only just begun, so its predecessor is shown whatever its size. */
const MIN_SEGMENTS = 2;
/** The limit is on bytes and not on files, because each restart begins a new file, however small. */
const MAX_BYTES_PER_NODE = 32 * 2 ** 20;

async function withNewestFiles(recording: FoundRecording): Promise<FoundRecording> {
  const files: string[] = [];
  let bytes = 0;
  for (const file of recording.files.toReversed()) {
    // The recorder may have deleted its oldest file meanwhile.
    bytes += await stat(file).then(({ size }) => size, () => Infinity);
    if (files.length >= MIN_SEGMENTS && bytes > MAX_BYTES_PER_NODE) break;
    files.unshift(file);
  }
  return { ...recording, files };
}

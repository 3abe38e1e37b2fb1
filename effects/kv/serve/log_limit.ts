// The default log size limit, which must leave room for the data on a small volume.
import { volumeSpace } from "../../runtime/platform/volume.ts";

/** The log may take one eighth of a small volume. */
const VOLUME_TO_LOG_RATIO = 8;

/** Volumes of at least this many bytes use the normal limit. */
const LARGE_VOLUME_BYTES = 2 ** 31;

/** The compaction threshold in bytes if `folder` is on a small volume, otherwise undefined. */
export function logLimitIn(folder: string): number | undefined {
  return logLimitOf(volumeSpace(folder)?.totalBytes ?? 0);
}

/** The compaction threshold for a volume of `size` bytes. */
export function logLimitOf(size: number): number | undefined {
  return size > 0 && size < LARGE_VOLUME_BYTES ? Math.floor(size / VOLUME_TO_LOG_RATIO) : undefined;
}

/** Segments are deleted only as a whole, so a small log needs small segments. */
export function segmentBytesOf(logLimit: number | undefined): number | undefined {
  return logLimit === undefined ? undefined : Math.min(Math.max(Math.floor(logLimit / 8), 2 ** 20), 2 ** 24);
}

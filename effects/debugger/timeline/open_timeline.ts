// Opens recording files as one timeline.
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { openRecordings } from "../open/open_recordings.ts";
import type { Timeline, TimelineError, TimelineOptions } from "./timeline.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { buildTimeline, TIMELINE_OPTIONS } from "./build_timeline.ts";
import { attempt } from "../../base/problem.ts";

/**
 * Opens the recordings of one cluster as a timeline. `paths` may name segment files, directories, JSON Lines, a message
 * log. Returns the first error as a `Left`.
 */
export function openTimeline(
  paths: readonly string[],
  given: TimelineOptions = {},
): Promise<Either<TimelineError, Timeline>> {
  const options = decodeOrThrow(given, TIMELINE_OPTIONS);
  return pipe(
    attempt(() => openRecordings(paths, options)),
    TE.flatMap((recordings) => () => buildTimeline(recordings, options)),
  )();
}

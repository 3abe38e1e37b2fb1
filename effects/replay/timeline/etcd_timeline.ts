// Builds a timeline from an etcd-io/raft conformance recording. Uses no file system, so it also runs in browsers.
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { attempt } from "../../runtime/problem.ts";
import { translateRun } from "../etcd/translate.ts";
import type { Timeline, TimelineError, TimelineOptions } from "./timeline.ts";
import { buildTimeline } from "./build_timeline.ts";

/** Builds a timeline from the lines of a conformance recording. `file` is used in error messages. */
export function buildEtcdTimeline(
  file: string,
  lines: AsyncIterable<readonly string[]> | Iterable<readonly string[]>,
  options: TimelineOptions = {},
): Promise<Either<TimelineError, Timeline>> {
  return pipe(
    attempt(() => translateRun(file, lines, options)),
    TE.flatMap(({ recordings }) => () => buildTimeline(recordings, options)),
  )();
}

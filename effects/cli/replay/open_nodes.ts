// Opens recordings and timelines with a progress bar.
import type { Either } from "fp-ts/lib/Either.js";
import * as A from "fp-ts/lib/ReadonlyArray.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { findRecordings } from "../../replay/open/find_recordings.ts";
import { openFound, type OpenRecording, sizeOf } from "../../replay/open/open_recordings.ts";
import type { FoundRecording } from "../../replay/open/read_recordings.ts";
import type { ReadCount } from "../../runtime/input/read_count.ts";
import type { Timeline, TimelineOptions } from "../../replay/timeline/timeline.ts";
import { buildTimeline, buildTimelines } from "../../replay/timeline/build_timeline.ts";
import { attempt, type Problem } from "../../runtime/problem.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, withProgress } from "../terminal/progress.ts";
import { withHint } from "./failures.ts";
import { UnfinishedRuns } from "./unfinished.ts";

export interface OpenNodesOptions {
  /** The run to read from an etcd conformance recording. */
  readonly run?: string | undefined;
  /** Fail if the reducer diverges from that run. Default: true. */
  readonly verify?: boolean;
}

export function openNodes(
  paths: readonly string[],
  output: Output,
  { run, verify }: OpenNodesOptions = {},
): TaskEither<Problem, readonly OpenRecording[]> {
  return pipe(findRecordings(paths, run), TE.flatMap((found) => openAll(found, output, verify)));
}

export function openAll(
  found: readonly FoundRecording[],
  output: Output,
  verify?: boolean,
): TaskEither<Problem, readonly OpenRecording[]> {
  return pipe(
    attempt(() => Promise.all(found.map(sizeOf))),
    TE.flatMap((sizes) =>
      withProgress(output, sum(sizes), (bar) => openFound(found, { verify, count: progressCounter(bar) }))
    ),
    TE.mapLeft(withHint(`conform ${found[0].files[0]} shows what differs.`)),
  );
}

type ReadOptions = Pick<TimelineOptions, "step" | "verify" | "withoutPayloads">;

/** Builds the timeline, and prints a note about runs without an end record. */
export function readTimeline(
  recordings: readonly OpenRecording[],
  options: ReadOptions,
  output: Output,
): TaskEither<Problem, Timeline> {
  return readWith(buildTimeline, recordings, options, output);
}

/** Like {@linkcode readTimeline}, with one timeline for each cluster. */
export function readTimelines(
  recordings: readonly OpenRecording[],
  options: ReadOptions,
  output: Output,
): TaskEither<Problem, readonly Timeline[]> {
  return readWith(buildTimelines, recordings, options, output);
}

function readWith<A>(
  build: (recordings: readonly OpenRecording[], options: TimelineOptions) => Promise<Either<Problem, A>>,
  recordings: readonly OpenRecording[],
  options: ReadOptions,
  output: Output,
): TaskEither<Problem, A> {
  const unfinished = new UnfinishedRuns();
  return pipe(
    withProgress(
      output,
      remainingBytes(recordings),
      (bar) => () => build(unfinished.in(recordings), { ...options, count: progressCounter(bar) }),
    ),
    TE.bimap(
      withHint("replay shows what differs, and replay --with <module> tries another reducer version."),
      (timeline) => {
        unfinished.warn(output);
        return timeline;
      },
    ),
  );
}

/** The number of bytes left to read. */
export function remainingBytes(recordings: readonly OpenRecording[]): number {
  return sum(recordings.map(({ bytes }) => bytes));
}

const sum = A.reduce(0, (total: number, size: number) => total + size);

/** A byte counter that updates `bar`. */
export function progressCounter(bar: Progress): ReadCount {
  let read = 0;
  return {
    get bytes(): number {
      return read;
    },
    set bytes(bytes: number) {
      read = bytes;
      void bar.update(bytes, bytes);
    },
  };
}

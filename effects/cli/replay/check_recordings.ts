/**
 * Validates recordings before the viewer serves them, so that errors and violations appear in the terminal.
 *
 * @module
 */
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import { linesOfSentences } from "../../replay/explain/sentence.ts";
import { describeReport } from "../../replay/message_log/report.ts";
import { foreignLogOf, type FoundRecording, reportsOf } from "../../replay/open/read_recordings.ts";
import { SegmentDecoder } from "../../replay/recording/segment_decoder.ts";
import { newestSegments } from "../../replay/viewer/recordings.ts";
import { attempt, attemptNow, type Problem } from "../../runtime/problem.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, withProgress } from "../terminal/progress.ts";
import { openAll, remainingBytes } from "./open_nodes.ts";
import { UnfinishedRuns } from "./unfinished.ts";

/** Reads all recordings and returns the first error. */
export function checkRecordings(found: readonly FoundRecording[], output: Output): TaskEither<Problem, void> {
  const unfinished = new UnfinishedRuns();
  return pipe(
    openAll(found, output),
    TE.tapEither((recordings) => attemptNow(() => foreignLogOf(recordings))),
    TE.map((recordings) => {
      const faulty = reportsOf(recordings).filter(({ violations }) => violations.length > 0);
      for (const line of linesOfSentences(faulty.flatMap(describeReport))) output.err(line);
      return unfinished.in(recordings);
    }),
    TE.flatMap((recordings) =>
      withProgress(output, remainingBytes(recordings), (bar) => attempt(() => readAll(recordings, bar)))
    ),
    TE.map(() => unfinished.warn(output)),
  );
}

async function readAll(recordings: readonly OpenRecording[], bar: Progress): Promise<void> {
  const count = { bytes: 0 };
  let steps = 0;
  for (const { records } of recordings) {
    for await (const some of records(count)) {
      for (const { record } of some) if (record.type === "Steps") steps += record.messages.length;
      await bar.update(count.bytes, steps);
    }
  }
}

/** Decodes the newest segments at `paths` individually, because they may still be growing. */
export function checkSegments(paths: readonly string[]): TaskEither<Problem, void> {
  return attempt(async () => {
    for (const { files, format } of await newestSegments(paths)) {
      if (format !== "segments") continue;
      for (const path of files) {
        const decoder = new SegmentDecoder(path);
        for await (const chunk of (await Deno.open(path)).readable) decoder.push(chunk);
      }
    }
  });
}

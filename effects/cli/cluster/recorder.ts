/**
 * Opens the recorder for `serve --record`.
 *
 * @module
 */
import { pipe } from "fp-ts/lib/function.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { fileRecorder } from "../../replay/recording/file_recorder.ts";
import { systemClock } from "../../runtime/clock/clock.ts";
import { systemDisk } from "../../runtime/disk/system_disk.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { createDataDir } from "../../runtime/input/data_dir.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import type { Recorder } from "../../runtime/node/settings.ts";
import { attempt, type Problem } from "../../runtime/problem.ts";
import type { ServeOptions } from "./serve_options.ts";

/** A size-limited recording has this many segments, so that the viewer can load just the newest ones. */
const SEGMENTS = 64;

/** Returns undefined if `--record` is not given. */
export function openRecorder(
  { record, recordMib, recordPayloads }: Pick<ServeOptions, "record" | "recordMib" | "recordPayloads">,
  logger: Logger,
): TaskEither<Problem, Recorder | undefined> {
  if (record === undefined) return TE.right(undefined);
  const maxBytes = (recordMib ?? 0) * 2 ** 20;
  const open = (): Recorder =>
    fileRecorder({
      disk: systemDisk(record),
      clock: systemClock,
      payloads: recordPayloads,
      logger,
      wall: () => new Date().toISOString(),
      ...(recordMib === undefined ? {} : { maxBytes, segmentBytes: maxBytes / SEGMENTS, maxLogBytes: maxBytes / 4 }),
    });
  return pipe(
    TE.fromEither(createDataDir(record, "--record")),
    TE.flatMap(() => attempt(open)),
    TE.mapLeft((problem) =>
      problem instanceof BadInput ? problem : new BadInput(`Cannot use --record: ${record}: ${problem.message}.`)
    ),
  );
}

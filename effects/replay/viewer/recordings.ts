/**
 * Finds the recordings of running nodes.
 *
 * @module
 */
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { orThrow } from "../../runtime/problem.ts";
import { findRecordings, kindOf } from "../open/find_recordings.ts";
import type { FoundRecording } from "../open/read_recordings.ts";

/** The last segments of each live recording. Skips paths without a recording yet. Throws a `Problem` on failure. */
export function newestSegments(paths: readonly string[]): Promise<readonly FoundRecording[]> {
  return pipe(
    paths,
    TE.traverseSeqArray((path) =>
      pipe(
        TE.fromTask(() => kindOf(path)),
        TE.flatMap((kind) => kind === "other" || kind === "etcd" ? TE.right([]) : findRecordings([path])),
      )
    ),
    TE.map((found) => found.flat().map((one) => ({ ...one, files: one.files.slice(-SEGMENTS) }))),
  )().then(orThrow);
}

/** The number of segments shown per node: the active one and its predecessor. */
const SEGMENTS = 2;

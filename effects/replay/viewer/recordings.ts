// Finds the recordings of running nodes.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { orThrow } from "../../base/problem.ts";
import { classifyPath, findRecordings } from "../open/find_recordings.ts";
import type { FoundRecording } from "../open/read_recordings.ts";

/** The last segments of each live recording. Skips paths without a recording yet. Throws a `Problem` on failure. */
export function newestSegments(paths: readonly string[]): Promise<readonly FoundRecording[]> {
  return pipe(
    paths,
    TE.traverseSeqArray((path) =>
      pipe(
        TE.fromTask(() => classifyPath(path)),
        TE.flatMap((kind) => kind === "other" || kind === "etcd" ? TE.right([]) : findRecordings([path])),
      )
    ),
    TE.map((found) => found.flat().map((one) => ({ ...one, files: one.files.slice(-SEGMENTS_PER_NODE) }))),
  )().then(orThrow);
}

/** The number of segments shown per node: the active one and its predecessor. */
const SEGMENTS_PER_NODE = 2;

/**
 * Resolves paths to recordings.
 *
 * @module
 */
import { stat } from "node:fs/promises";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { groupBy } from "../../runtime/group_by.ts";
import { refused } from "../../runtime/input/bad_input.ts";
import { attempt, type Problem } from "../../runtime/problem.ts";
import type { FileKind } from "./content_kind.ts";
import { kindOfFile } from "./file_kind.ts";
import { noRecordingError } from "./no_recording.ts";
import type { FoundRecording } from "./read_recordings.ts";
import { parentDirectory, recordingsIn } from "./search_folder.ts";

export type PathKind = FileKind | "folder";

interface ClassifiedPath {
  readonly path: string;
  readonly kind: PathKind;
}

/**
 * Finds the recordings at `paths`. A directory of segments is one recording, and a directory of such directories is
 * several. Segments named individually are grouped by directory, in the given order.
 */
export function findAll(paths: readonly string[]): TaskEither<Problem, readonly FoundRecording[]> {
  return pipe(
    attempt(() =>
      Promise.all(paths.map(async (path): Promise<ClassifiedPath> => ({ path, kind: await classifyPath(path) })))
    ),
    TE.flatMap((named) => {
      const segments = named.flatMap(({ kind, path }) => kind === "segment" ? [path] : []);
      return pipe(
        named.filter(({ kind }) => kind !== "segment"),
        TE.traverseSeqArray(recordingsAt),
        TE.map((found): readonly FoundRecording[] => [
          ...found.flat(),
          ...[...groupBy(segments, parentDirectory)].map(([name, files]) =>
            ({ name, format: "segments", files }) as const
          ),
        ]),
      );
    }),
  );
}

/**
 * Finds the recordings of one cluster. An etcd conformance recording holds whole clusters, so it must be the only path,
 * and `run` selects one of its runs.
 */
export function findRecordings(
  paths: readonly string[],
  run?: string,
): TaskEither<Problem, readonly FoundRecording[]> {
  return pipe(
    findAll(paths),
    TE.flatMapEither((found): Either<Problem, readonly FoundRecording[]> => {
      const etcd = found.find(({ format }) => format === "etcd");
      if (found.length > 0 && found.every(({ format }) => format === "log")) {
        const files = found.flatMap(({ files }) => files);
        return E.right([{ name: files.join(", "), format: "log", files, ...run === undefined ? {} : { run } }]);
      }
      if (etcd === undefined) return run === undefined ? E.right(found) : refused(RUN_NEEDS_ETCD);
      if (found.length === 1) return E.right([run === undefined ? etcd : { ...etcd, run }]);
      return refused(
        `${etcd.name}: this is a recording of a whole cluster. It cannot be opened together with other recordings.`,
      );
    }),
  );
}

const RUN_NEEDS_ETCD =
  "--run <name> applies only to etcd-io/raft conformance recordings and Go test logs, not to recordings of nodes.";

function recordingsAt({ kind, path }: ClassifiedPath): TaskEither<Problem, readonly FoundRecording[]> {
  if (kind === "other") return pipe(attempt(() => noRecordingError(path)), TE.flatMap(TE.left));
  return kind === "folder" || kind === "segment"
    ? attempt(() => recordingsIn(path))
    : TE.right([{ name: path, format: kind, files: [path] }]);
}

/** Classifies `path`. Returns "other" if it holds no recording. */
export async function classifyPath(path: string): Promise<PathKind> {
  const info = await stat(path).catch(() => null);
  if (info === null) return "other";
  if (info.isDirectory()) return (await recordingsIn(path)).length > 0 ? "folder" : "other";
  return await kindOfFile(path);
}

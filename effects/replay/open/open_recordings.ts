/**
 * Opens recordings among the files of this machine.
 *
 * @module
 */
import { open, stat } from "node:fs/promises";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../core/entry.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { checkFile, readLines } from "../../runtime/input/reader.ts";
import { attempt, orThrow, type Problem } from "../../runtime/problem.ts";
import { translateRuns } from "../etcd/translate.ts";
import { findRecordings } from "./find_recordings.ts";
import {
  type FileReader,
  type FoundRecording,
  type NodeRecording,
  type ReadOptions,
  readRecordings,
} from "./read_recordings.ts";
import type { ReadCount } from "../../runtime/input/read_count.ts";

/** The recording of one node, and its files. */
export interface OpenRecording extends NodeRecording {
  /** The paths of its files, in order. */
  readonly files: readonly string[];
  /** How many bytes are still to be read. */
  readonly bytes: number;
}

/** Which recordings to open, and how. */
export interface OpenOptions extends ReadOptions {
  /** Of a recording of etcd's library, the name of the run; needed if there are several. */
  readonly run?: string | undefined;
}

/** The recordings of nodes at `paths`, as {@linkcode findRecordings} finds them. */
export function openRecordings(
  paths: readonly string[],
  { run, ...options }: OpenOptions = {},
): TaskEither<Problem, readonly OpenRecording[]> {
  return pipe(findRecordings(paths, run), TE.flatMap((found) => openFound(found, options)));
}

/** The recordings of nodes in what was found. */
export function openFound(
  found: readonly FoundRecording[],
  options: ReadOptions = {},
): TaskEither<Problem, readonly OpenRecording[]> {
  return pipe(
    found,
    TE.traverseSeqArray((one) =>
      attempt(async () => {
        const bytes = await sizeOf(one);
        const recordings = await readRecordings(one, FILES, options);
        // What is sequenced was read to put the steps of all nodes in order.
        return recordings.map((read) => ({ ...read, files: one.files, bytes: read.sequenced ? 0 : bytes }));
      })
    ),
    TE.map((opened) => opened.flat()),
  );
}

/** The recordings of one cluster. */
export interface OpenCluster {
  /** The name of the run, if the files hold several: each is that of a cluster of its own. */
  readonly run: string | null;
  /** One for each node. */
  readonly recordings: readonly OpenRecording[];
}

/** All runs in what was found, one after the other, whether the reducer agrees with them or not. Throws a {@linkcode Problem}. */
export async function* openEveryRun(found: readonly FoundRecording[], count?: ReadCount): AsyncGenerator<OpenCluster> {
  const [{ files, format, name, run }] = found;
  if (format !== "etcd") yield { run: null, recordings: orThrow(await openFound(found)()) };
  else if (run !== undefined) yield { run, recordings: orThrow(await openFound(found, { verify: false, count })()) };
  else {
    for await (const { recordings, run } of translateRuns(name, readLines(files[0], count))) {
      yield { run, recordings: recordings.map((read) => ({ ...read, files, bytes: 0 })) };
    }
  }
}

/** How many bytes the files have. Throws {@linkcode BadInput} if a text is missing or empty; segments may be. */
export async function sizeOf({ files, format }: FoundRecording): Promise<number> {
  const sizes = files.map(async (file) => format === "segments" ? (await stat(file)).size : await checkFile(file));
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

const FILES: FileReader = { canReread: true, chunks: chunksOf, lines: readLines, nameOf: (path) => path };

const CHUNK = 1 << 17;

async function* chunksOf(path: string, count: ReadCount = { bytes: 0 }): AsyncGenerator<Bytes> {
  const file = await open(path).catch((error) => {
    throw new BadInput(`${path}: this file cannot be read (${error.message}). Check its permissions.`);
  });
  try {
    for (;;) {
      const chunk = new Uint8Array(CHUNK);
      const { bytesRead } = await file.read(chunk);
      if (bytesRead === 0) return;
      count.bytes += bytesRead;
      yield chunk.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}

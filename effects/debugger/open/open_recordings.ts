// Opens recordings from the file system.
import { open } from "node:fs/promises";
import type { Bytes } from "../../../core/entry.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { checkFile, readLines } from "../../base/input/reader.ts";
import { findRecordings } from "./find_recordings.ts";
import {
  type FileReader,
  type FoundRecording,
  type NodeRecording,
  type ReadOptions,
  readRecordings,
} from "./read_recordings.ts";
import type { ReadCount } from "../../base/input/read_count.ts";

export interface OpenRecording extends NodeRecording {
  /** The file paths, in order. */
  readonly files: readonly string[];
  /** The number of bytes left to read, for progress bars. */
  readonly bytes: number;
}

export interface OpenOptions extends ReadOptions {
  /** The test to read from a message log. */
  readonly run?: string | undefined;
}

/** Finds and opens the recordings at `paths`. */
export async function openRecordings(
  paths: readonly string[],
  { run, ...options }: OpenOptions = {},
): Promise<readonly OpenRecording[]> {
  return await openFound(await findRecordings(paths, run), options);
}

/** Opens each found recording, which yields one or more node recordings. */
export async function openFound(
  found: readonly FoundRecording[],
  options: ReadOptions = {},
): Promise<readonly OpenRecording[]> {
  const opened: OpenRecording[] = [];
  for (const source of found) {
    const bytes = await sizeOf(source);
    for (const recording of await readRecordings(source, FILE_READER, options)) {
      // Message logs were already read completely.
      opened.push({ ...recording, files: source.files, bytes: recording.report ? 0 : bytes });
    }
  }
  return opened;
}

/** The total file size. Throws {@linkcode BadInput} for a missing file, or an empty one that must have a header. */
export async function sizeOf({ files, format }: FoundRecording): Promise<number> {
  const sizes = files.map((file) => checkFile(file, { mayBeEmpty: format === "segments" || format === "log" }));
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

const FILE_READER: FileReader = { canReread: true, chunks: readChunks, lines: readLines, nameOf: (path) => path };

const CHUNK_BYTES = 1 << 17;

async function* readChunks(path: string, count: ReadCount = { bytes: 0 }): AsyncGenerator<Bytes> {
  const file = await open(path).catch((error) => {
    throw new BadInput(`${path}: this file cannot be read (${error.message}). Check its permissions.`);
  });
  try {
    for (;;) {
      const chunk = new Uint8Array(CHUNK_BYTES);
      const { bytesRead } = await file.read(chunk);
      if (bytesRead === 0) return;
      count.bytes += bytesRead;
      yield chunk.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}

/** The number of bytes left to read. */
export function remainingBytes(recordings: readonly OpenRecording[]): number {
  return recordings.reduce((sum, { bytes }) => sum + bytes, 0);
}

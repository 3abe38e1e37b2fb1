// Finds the numbered logs in a directory, whatever their names are.
//
// With `numbered: true`, `recordLog` marks each line with a sequence number. Such lines can be put in order from any set of
// files, and a missing line shows as a gap. So a file with numbered lines is always read, even if `folder_logs.ts` skipped it.
import { readdir } from "node:fs/promises";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import { hasMarker, type LogSource, patternOf, runPasses } from "../../logs/mod.ts";
import { contentHead } from "./file_kind.ts";
import type { FolderLogs } from "./folder_logs.ts";
import { isBinary } from "./log_files.ts";
import { readFileLines } from "./log_lines.ts";
import type { SkippedFile } from "./read_recordings.ts";
import { parentDirectory } from "./segment_files.ts";
import type { Dirent } from "node:fs";

/** A file whose name does not suggest a log is searched only this far. */
const MAX_SEARCHED_LINES = 1_000;
const MAX_LINE_CHARS = 2 ** 24;

/** Hidden files, and source code or documents, which may quote numbered lines. */
const IGNORED_NAME = /^\.|\.(?:[cm]?[jt]sx?|md|html|snap)$/;

/** Searches `folder`, its subdirectories that are not skipped, and the deeper ones from which logs are read anyway. */
export async function withNumberedLogs(folder: string, { files, skipped }: FolderLogs): Promise<FolderLogs> {
  const read = new Set(files);
  const skippedPaths = new Set(skipped.map(({ file }) => file));
  const likelyLogs = new Set(skipped.filter(({ mayHoldMessages }) => mayHoldMessages).map(({ file }) => file));
  for await (const path of candidateFiles(folder.replace(/[\\/]+$/, ""), files, skippedPaths)) {
    if (read.has(path)) continue;
    if (await isNumbered(path, likelyLogs.has(path) ? Infinity : MAX_SEARCHED_LINES)) read.add(path);
  }
  return { files: [...read].sort(), skipped: skipped.filter(({ file }) => !read.has(file)) };
}

async function* candidateFiles(
  top: string,
  logs: readonly string[],
  skipped: ReadonlySet<string>,
): AsyncGenerator<string> {
  const subdirectories = (await entriesOf(top)).filter((entry) => entry.isDirectory()).map(({ name }) =>
    `${top}/${name}`
  );
  for (
    const directory of new Set([
      top,
      ...logs.map(parentDirectory),
      ...subdirectories.filter((path) => !skipped.has(path)),
    ])
  ) {
    const files = (await entriesOf(directory)).filter((entry) => entry.isFile() && !IGNORED_NAME.test(entry.name));
    yield* files.map(({ name }) => `${directory}/${name}`);
  }
}

/** An unreadable directory counts as empty. */
function entriesOf(directory: string): Promise<readonly Dirent[]> {
  return readdir(directory, { withFileTypes: true }).catch(() => []);
}

/**
 * Clears the warning about an empty file if a similarly named log is numbered. The file may have lost messages, but the
 * numbers in the other logs would then show a gap.
 */
export async function withHarmlessEmptyFiles(
  skipped: readonly SkippedFile[],
  read: readonly string[],
): Promise<readonly SkippedFile[]> {
  const result: SkippedFile[] = [];
  for (const entry of skipped) {
    const isSuspect = entry.isEmpty && entry.mayHoldMessages;
    const sibling = isSuspect ? read.find((file) => patternOf(file) === patternOf(entry.file)) : undefined;
    const isHarmless = sibling !== undefined && await isNumbered(sibling, MAX_SEARCHED_LINES);
    result.push(isHarmless ? { ...entry, mayHoldMessages: false } : entry);
  }
  return result;
}

async function isNumbered(name: string, maxLines: number): Promise<boolean> {
  const head = await contentHead(name);
  if (head.length === 0 || describeOtherCompression(head) !== null || await isBinary(name)) return false;
  const source: LogSource = { name, open: (decoding) => readFileLines(name, decoding) };
  return await runPasses(hasMarker({ file: 0, name }, MAX_LINE_CHARS, maxLines), [source]);
}

// Adds the files with numbered lines to the logs of a directory, whatever their names are.
import { readdir } from "node:fs/promises";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import { hasMarker, type LogSource, patternOf, runPasses } from "../../logs/mod.ts";
import { contentHead } from "./file_kind.ts";
import type { FolderLogs } from "./folder_logs.ts";
import { isBinary, readFileLines } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import { parentDirectory } from "./search_folder.ts";

/** A file whose name does not suggest a log is searched only this far. */
const MAX_SEARCHED_LINES = 1_000;
const MAX_LINE_CHARS = 2 ** 24;

/** Hidden files, and those that only quote numbered lines. */
const NO_LOG = /^\.|\.(?:[cm]?[jt]sx?|md|html|snap)$/;

/** Searches `folder`, its subdirectories that are not skipped, and the deeper ones from which logs are read anyway. */
export async function withNumberedLogs(folder: string, { files, skipped }: FolderLogs): Promise<FolderLogs> {
  const read = new Set(files);
  const unread = new Set(skipped.flatMap(({ file, mayHoldMessages }) => mayHoldMessages ? file : []));
  const top = folder.replace(/[\\/]+$/, "");
  const directories = new Set([top, ...files.map(parentDirectory)]);
  for (const directory of directories) {
    for (const entry of await readdir(directory, { withFileTypes: true }).catch(() => [])) {
      const file = `${directory}/${entry.name}`;
      if (directory === top && entry.isDirectory() && !skipped.some((one) => one.file === file)) directories.add(file);
      if (!entry.isFile() || NO_LOG.test(entry.name) || read.has(file)) continue;
      if (await isNumbered(file, unread.has(file) ? Infinity : MAX_SEARCHED_LINES)) read.add(file);
    }
  }
  return { files: [...read].sort(), skipped: skipped.filter(({ file }) => !read.has(file)) };
}

/** A file without messages may be a log that has lost them. If the logs like it are numbered, they would show that. */
export async function withHarmlessEmptyFiles(
  skipped: readonly SkippedFile[],
  read: readonly string[],
): Promise<readonly SkippedFile[]> {
  const result: SkippedFile[] = [];
  for (const one of skipped) {
    const like = one.isEmpty && one.mayHoldMessages && read.find((file) => patternOf(file) === patternOf(one.file));
    result.push(like && await isNumbered(like, MAX_SEARCHED_LINES) ? { ...one, mayHoldMessages: false } : one);
  }
  return result;
}

async function isNumbered(name: string, maxLines: number): Promise<boolean> {
  const head = await contentHead(name);
  if (head.length === 0 || describeOtherCompression(head) !== null || await isBinary(name)) return false;
  const source: LogSource = { name, open: (decoding) => readFileLines(name, decoding) };
  return await runPasses(hasMarker({ file: 0, name }, MAX_LINE_CHARS, maxLines), [source]);
}

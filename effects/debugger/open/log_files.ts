// Finds and reads logs, which may be rotated, compressed, truncated or in UTF-16.
import { readdir, realpath, stat } from "node:fs/promises";
import { BadInput } from "../../base/input/bad_input.ts";
import { readChunks, readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeFileError } from "../../base/input/file_error.ts";
import { describeOtherCompression, isGzip } from "../../base/input/gzip.ts";
import { MixedEncodings } from "../../base/input/text_decoder.ts";
import { firstLinesOf, TextLines, type TextLinesOptions } from "../../base/input/text_lines.ts";
import { LineRestorer } from "../../logs/mod.ts";
import { contentHead } from "./file_kind.ts";
import { expandPatterns } from "./path_patterns.ts";

/** The maximum directory depth searched. `start` writes to `<data>/<node>/node.log`. */
const MAX_SEARCH_DEPTH = 4;
/** Longer lines are truncated. */
const MAX_LINE_CHARS = 1 << 16;

/** Typical log file names: `node.log`, `node.log.2.gz`, `messages-20261218`, `raftfold.err`. */
const LOG_NAME_PATTERN = /log|\.(?:txt|out|err|json|jsonl|ndjson)\b|^(?:messages|syslog|journal|std(?:out|err))/i;

export const LINK_NOT_FOLLOWED = "it is a symbolic link, which is read only if you pass it by name";

/** Returns the named files, and the text files with log-like names in the named directories. */
export async function findLogs(paths: readonly string[]): Promise<readonly string[]> {
  const found: string[] = [];
  for (const path of await expandPatterns(paths)) {
    const info = await stat(path).catch((error) => {
      throw new BadInput(`--logs: ${path}: ${describeFileError(error)}.`);
    });
    const inFolder = info.isDirectory() ? await textLogsIn(path.replace(/\/+$/, "")) : [path];
    if (inFolder.length === 0) {
      throw new BadInput(`--logs: ${path}: no log files were found in this directory. Pass the files by name.`);
    }
    found.push(...inFolder);
  }
  return [...new Set(found)];
}

async function textLogsIn(folder: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const path of (await logNamesIn(folder, MAX_SEARCH_DEPTH)).files) {
    const head = await contentHead(path);
    if (head.length > 0 && describeOtherCompression(head) === null) found.push(path);
  }
  return found;
}

interface SkippedLog {
  readonly file: string;
  readonly reason: string;
}

/** The symbolic links and the compressed files that `findLogs` leaves out, with the reasons. */
export async function findSkippedLogs(paths: readonly string[]): Promise<readonly SkippedLog[]> {
  const named = await expandPatterns(paths);
  const skipped: SkippedLog[] = [];
  for (const path of named) {
    const names = await logNamesIn(path.replace(/\/+$/, ""), MAX_SEARCH_DEPTH).catch(() => null);
    if (names === null) continue;
    const { files, links } = names;
    for (const file of links) if (!named.includes(file)) skipped.push({ file, reason: LINK_NOT_FOLLOWED });
    for (const file of files) {
      const reason = describeOtherCompression(await contentHead(file));
      if (reason !== null) skipped.push({ file, reason });
    }
  }
  return skipped;
}

/** Yields the lines that a program wrote to a log, each after its collector's prefix. */
export async function* readLogLines(path: string): AsyncGenerator<readonly string[]> {
  const restored: string[] = [];
  const restorer = new LineRestorer(({ prefix, text }) => restored.push(prefix + text), Infinity);
  for await (const lines of readFileLines(path, { escapesBytes: true, longest: MAX_LINE_CHARS })) {
    for (const line of lines) restorer.push(line);
    yield restored.splice(0);
  }
  restorer.finish();
  yield restored;
}

/** Whether the path can be read only once. A terminal counts, but `/dev/null` is empty every time. */
export async function isPipe(path: string): Promise<boolean> {
  const info = await stat(path).catch(() => null);
  return info !== null && !info.isFile() && !info.isDirectory() &&
    await realpath(path).catch(() => path) !== "/dev/null";
}

/** Yields the lines of a file in batches, tolerating invalid text and truncated gzip data. */
export async function* readFileLines(path: string, options: TextLinesOptions): AsyncGenerator<readonly string[]> {
  const text = new TextLines({ ...options, fatal: false });
  const head = await isPipe(path) ? null : await readFirstBytes(path);
  try {
    for await (const chunk of readChunks(path, head)) yield text.push(chunk);
  } catch (error) {
    if (error instanceof MixedEncodings) throw new BadInput(`${path}: ${error.message}.`);
    // A gzip file that is truncated or still being written fails here, but its earlier lines are valid.
    if (head === null || !isGzip(head)) throw new BadInput(`${path}: ${describeFileError(error)}.`);
  }
  yield text.end();
}

export interface LogNames {
  /** They are text, compressed or empty. */
  readonly files: readonly string[];
  /** Symbolic links are not read, because they often lead to the log of another run. */
  readonly links: readonly string[];
}

/** The entries with log-like names, down to `depth` subdirectories. */
export async function logNamesIn(folder: string, depth: number): Promise<LogNames> {
  const found: { files: string[]; links: string[] } = { files: [], links: [] };
  const entries = await readdir(folder, { withFileTypes: true });
  for (const entry of entries.sort((a, b) => a.name < b.name ? -1 : 1)) {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory() && depth > 0 && !entry.name.startsWith(".")) {
      const { files, links } = await logNamesIn(path, depth - 1);
      found.files = found.files.concat(files);
      found.links = found.links.concat(links);
    } else if (LOG_NAME_PATTERN.test(entry.name)) {
      if (entry.isFile() && !await isBinary(path)) found.files.push(path);
      if (entry.isSymbolicLink()) found.links.push(path);
    }
  }
  return found;
}

/** Binary files such as Raft log segments have zero bytes near the start. A compressed file may be a log. */
export async function isBinary(path: string): Promise<boolean> {
  const head = await contentHead(path, 512);
  return describeOtherCompression(head) === null &&
    firstLinesOf(head).some((line) => line.includes("\0", 1));
}

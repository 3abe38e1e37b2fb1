// Finds the log files in directories, by their names and first bytes. `log_lines.ts` reads them.
import { readdir, stat } from "node:fs/promises";
import { BadInput } from "../../base/input/bad_input.ts";
import { describeFileError } from "../../base/input/file_error.ts";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import { firstLinesOf } from "../../base/input/text_lines.ts";
import { contentHead } from "./file_kind.ts";
import { expandPatterns } from "./path_patterns.ts";

/** The maximum directory depth searched. `start` writes to `<data>/<node>/node.log`. */
const MAX_SEARCH_DEPTH = 4;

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

export interface LogNames {
  /** They are text, compressed or empty. */
  readonly files: readonly string[];
  /** Symbolic links are not read, because they often lead to the log of another run. */
  readonly links: readonly string[];
}

/** The entries with log-like names, down to `depth` subdirectories. */
export async function logNamesIn(folder: string, depth: number): Promise<LogNames> {
  const entries = await readdir(folder, { withFileTypes: true });
  const found: LogNames[] = [];
  for (const entry of entries.sort((a, b) => a.name < b.name ? -1 : 1)) {
    const path = `${folder}/${entry.name}`;
    const isSearched = entry.isDirectory() && depth > 0 && !entry.name.startsWith(".");
    if (isSearched) found.push(await logNamesIn(path, depth - 1));
    else if (LOG_NAME_PATTERN.test(entry.name)) {
      const isText = entry.isFile() && !await isBinary(path);
      found.push({ files: isText ? [path] : [], links: entry.isSymbolicLink() ? [path] : [] });
    }
  }
  return { files: found.flatMap(({ files }) => files), links: found.flatMap(({ links }) => links) };
}

/** Binary files such as Raft log segments have zero bytes near the start. A compressed file may be a log. */
export async function isBinary(path: string): Promise<boolean> {
  const head = await contentHead(path, 512);
  return describeOtherCompression(head) === null &&
    firstLinesOf(head).some((line) => line.includes("\0", 1));
}

// Lists the subdirectories that a command does not read, and looks into them for message logs that the user may have meant.
import { readdir, stat } from "node:fs/promises";
import { rotationsIn } from "../../logs/mod.ts";
import { hasLogHeader, kindOfFile } from "./file_kind.ts";
import { logNamesIn } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import { hasMessages, MAX_LOG_DEPTH, NATIVE_NAME, NO_NAMES, openCandidates } from "./log_candidates.ts";

const NOT_SEARCHED = "it is a subdirectory, which is read only if you pass it by name";

/**
 * The subdirectories below `readDepth` levels, and the hidden and linked ones. The `known` files are read or named
 * anyway. `level` is that of the entries of `directory`.
 */
export async function skippedDirectories(
  directory: string,
  readDepth: number,
  known: readonly string[],
  level: number = 1,
): Promise<readonly SkippedFile[]> {
  const skipped: (readonly SkippedFile[])[] = [];
  const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
  for (const entry of entries.sort((a, b) => a.name < b.name ? -1 : 1)) {
    const file = `${directory}/${entry.name}`;
    const target = entry.isSymbolicLink() ? await stat(file).catch(() => null) : entry;
    if (!target?.isDirectory()) continue;
    const isSearched = entry.isDirectory() && !entry.name.startsWith(".") && level <= MAX_LOG_DEPTH;
    const knownInside = known.filter((name) => name.startsWith(`${file}/`));
    if (isSearched && level <= readDepth) {
      skipped.push(await skippedDirectories(file, readDepth, knownInside, level + 1));
      continue;
    }
    const logs = isSearched ? await otherLogsIn(file, MAX_LOG_DEPTH - level, new Set(knownInside)) : [];
    if (logs.length > 0 || knownInside.length === 0) skipped.push([unreadDirectory(file, logs)]);
  }
  return skipped.flat();
}

function unreadDirectory(file: string, logs: readonly string[]): SkippedFile {
  const mayHoldMessages = logs.length > 0;
  const reason = mayHoldMessages ? `${NOT_SEARCHED}. It has the message log ${logs[0]}` : NOT_SEARCHED;
  return { file, reason, mayHoldMessages, logs };
}

async function otherLogsIn(directory: string, depth: number, known: ReadonlySet<string>): Promise<readonly string[]> {
  const { files } = await logNamesIn(directory, depth).catch(() => logNamesIn(directory, 0)).catch(() => NO_NAMES);
  const logs: string[] = [];
  for (const name of files.filter((name) => !known.has(name))) {
    // A file outside the run must not stop its check.
    if (await isMessageLog(name).catch(() => false)) logs.push(name);
  }
  return logs;
}

async function isMessageLog(name: string): Promise<boolean> {
  if (await kindOfFile(name) !== "log") return false;
  if (NATIVE_NAME.test(name) && await hasLogHeader(name)) return true;
  return (await openCandidates(rotationsIn([name]).flat())).some(hasMessages);
}

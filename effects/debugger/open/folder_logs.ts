// Chooses the message logs of a directory. `log_candidates.ts` defines the terms, and `skipped_logs.ts` explains to the user
// why each other file is left out.
//
// If the directory has `*.jsonl` logs in the native format, those are its current run. Other files are then read only if
// they complete that run, because `explain` would refuse an earlier run beside the current one.
import { isCurrent, isStandaloneLog, rotationsIn } from "../../logs/mod.ts";
import { type LogNames, logNamesIn } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import {
  type Candidate,
  hasMessages,
  MAX_LOG_DEPTH,
  NO_NAMES,
  openCandidates,
  type Rotation,
} from "./log_candidates.ts";
import { skippedIn, skippedLinks } from "./skipped_logs.ts";
import { skippedDirectories } from "./skipped_directories.ts";
import { currentRunIn } from "./current_run.ts";

export interface FolderLogs {
  readonly files: readonly string[];
  readonly skipped: readonly SkippedFile[];
}

/** `nativeLogs` are the files `*.jsonl` in `folder` that begin with a header. */
export async function logsInFolder(folder: string, nativeLogs: readonly string[]): Promise<FolderLogs> {
  const directory = folder.replace(/[\\/]+$/, "");
  const native = new Set(nativeLogs);
  const isInScope = (name: string): boolean => native.size === 0 || !name.includes("/", directory.length + 1);
  const { depth, names, rotations } = await searchLevels(directory, native.size > 0 ? 1 : MAX_LOG_DEPTH, isInScope);

  const files = chooseLogs(rotations, native).filter(({ obstacle }) => obstacle === null).map(({ name }) => name);

  const links = await skippedLinks(names.links.filter(isInScope), files);
  const known = rotations.flat().map(({ name }) => name);
  const directories = await skippedDirectories(directory, native.size > 0 ? 0 : depth, known);
  return {
    files: [...new Set([...nativeLogs, ...files])].sort(),
    skipped: [...skippedIn(rotations, new Set(files)), ...links, ...directories],
  };
}

/** The files of the current run, or all logs if the directory has no such run. */
function chooseLogs(rotations: readonly Rotation[], native: ReadonlySet<string>): readonly Candidate[] {
  const hasNative = native.size > 0;
  // Without a native log, a `*.jsonl` file that continues a rotated one stands in for it.
  const isCurrentRun = (candidate: Candidate): boolean =>
    hasNative ? native.has(candidate.name) : isCurrent(candidate) && isHeadlessNativeLog(candidate);
  const mayBelongToRun = (candidate: Candidate, rotation: Rotation): boolean =>
    !hasNative || isCurrentRun(candidate) || !isStandaloneLog(candidate.opening, rotation);
  const logs = rotations
    .filter((rotation) => rotation.some(hasMessages) || rotation.some(isCurrentRun))
    .map((rotation) => rotation.filter((candidate) => mayBelongToRun(candidate, rotation)));
  const hasRun = hasNative || logs.some((rotation) => rotation.length > 1 && rotation.some(isCurrentRun));
  return [...new Set(hasRun ? currentRunIn(logs, isCurrentRun, hasNative ? "exclude" : "include") : logs.flat())];
}

function isHeadlessNativeLog({ name, opening }: Candidate): boolean {
  return name.endsWith(".jsonl") && opening.kind === "steps";
}

/** Searches ever deeper, until a level has messages or `maxDepth` is reached. */
async function searchLevels(
  directory: string,
  maxDepth: number,
  isInScope: (name: string) => boolean,
): Promise<{ readonly depth: number; readonly names: LogNames; readonly rotations: readonly Rotation[] }> {
  for (let depth = 1;; depth++) {
    const names = await logNamesIn(directory, depth).catch(() => NO_NAMES);
    const rotations: Rotation[] = [];
    for (const files of rotationsIn(names.files)) {
      if (files.some(({ name }) => isInScope(name))) rotations.push(await openCandidates(files));
    }
    if (depth === maxDepth || rotations.flat().some(hasMessages)) return { depth, names, rotations };
  }
}

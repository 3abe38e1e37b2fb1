// Chooses the message logs of a directory. `log_candidates.ts` defines the terms, and `skipped_logs.ts` explains to the user
// why each other file is left out.
//
// If the directory has `*.jsonl` logs in the native format, those are its current run. Other files are then read only if
// they complete that run, because `explain` would refuse an earlier run beside the current one.
import type { NodeId } from "../../../core/entry.ts";
import { isCurrent, isStandaloneLog, rotationsIn } from "../../logs/mod.ts";
import { type LogNames, logNamesIn } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import {
  type Candidate,
  hasMessages,
  isNative,
  MAX_LOG_DEPTH,
  NATIVE_NAME,
  NO_NAMES,
  openCandidates,
  type Rotation,
} from "./log_candidates.ts";
import { skippedDirectories, skippedIn, skippedLinks } from "./skipped_logs.ts";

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
  const chosen = new Set(hasRun ? currentRunIn(logs, isCurrentRun, hasNative ? "exclude" : "include") : logs.flat());
  const files = [...chosen].filter(({ obstacle }) => obstacle === null).map(({ name }) => name);

  const links = await skippedLinks(names.links.filter(isInScope), files);
  const known = rotations.flat().map(({ name }) => name);
  const directories = await skippedDirectories(directory, hasNative ? 0 : depth, known);
  return {
    files: [...new Set([...nativeLogs, ...files])].sort(),
    skipped: [...skippedIn(rotations, new Set(files)), ...links, ...directories],
  };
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

/**
 * The files of the current run: back from the newest of each log, until each node's first start. `otherNames` says whether
 * logs that are not named `*.jsonl` may belong to it.
 */
function currentRunIn(
  logs: readonly Rotation[],
  isCurrentRun: (candidate: Candidate) => boolean,
  otherNames: "include" | "exclude",
): readonly Candidate[] {
  const chosen: Candidate[] = [];
  /** The nodes for which no older file can continue the run backwards. */
  const finished = new Set<NodeId>();
  const choose = (files: Rotation): void => {
    chosen.push(...files);
    const first = files.find(isNative);
    if (!first?.opening.isFirstStart) return;
    for (const node of first.opening.nodes) finished.add(node);
  };
  const stretches = logs.flatMap((rotation) =>
    splitAtHeaders(rotation).map((files, age) => ({ files, age, rotation }))
  );
  const isKept = ({ files, rotation }: typeof stretches[number]): boolean =>
    files.some(isCurrentRun) || (otherNames === "include" && !rotation.some(isCurrentRun));
  for (const { files } of stretches.filter(isKept)) choose(files);
  // Only the logs of `recordLog` are joined.
  if (chosen.some((candidate) => isCurrentRun(candidate) && !candidate.opening.isRecorded)) return chosen;
  for (const { files } of stretches.filter((stretch) => !isKept(stretch)).sort((a, b) => a.age - b.age)) {
    // Beside `*.jsonl` logs, a file with another name is usually a copy, or is from another run.
    if (otherNames === "exclude" && !NATIVE_NAME.test(files[0].original)) continue;
    const nodes = files.flatMap(({ opening }) => opening.nodes);
    if (nodes.length > 0 && !nodes.some((node) => finished.has(node))) choose(files);
  }
  return chosen;
}

/** Each file with a header, together with the files that continue it. The newest come first. */
function splitAtHeaders(rotation: Rotation): readonly Rotation[] {
  const stretches: Candidate[][] = [];
  for (const candidate of rotation) {
    if (stretches.length === 0 || candidate.opening.kind === "header") stretches.unshift([]);
    stretches[0].push(candidate);
  }
  return stretches;
}

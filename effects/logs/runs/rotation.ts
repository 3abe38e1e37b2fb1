// Decides which files are the parts of one rotated log.
//
// The names give the candidates and their order. A file with a header is a log of its own, which the rules for joining
// may still add to a run. A file without one continues the file before it, unless their contents show that the names
// mean something else: the files of different nodes, or of separate runs. A `Chain` is the files of one log, oldest first.
import { rotationsIn } from "../lines/file_names.ts";
import { type LogPart, type Passes, SavedLog } from "../lines/saved_log.ts";
import type { Chain } from "./chains.ts";
import { examineRotation } from "./rotation_files.ts";

export interface FoundLogs {
  /** In the order of the given files. */
  readonly logs: readonly SavedLog[];
  /** By the index of a log: why it is checked apart from the file before it, although it may continue that file. */
  readonly doubts: ReadonlyMap<number, string>;
  /** The rotated logs of other implementations. They have no headers, so their parts may also be separate runs. */
  readonly assumed: ReadonlySet<SavedLog>;
  /** The rotated files that belong to no log, because they have only unrelated text. */
  readonly unrelated: readonly string[];
}

/**
 * Groups the files into logs. Numbered lines are read elsewhere, so for each file that has some, `unnumbered` has a filter
 * for its remaining lines, or null if none remain.
 */
export function* findLogs(
  names: readonly string[],
  unnumbered: ReadonlyMap<number, LogPart["hasLine"] | null>,
  maxLineChars?: number,
): Passes<FoundLogs> {
  const logOf = (parts: readonly LogPart[]): SavedLog =>
    new SavedLog(parts.map((part) => ({ ...part, hasLine: unnumbered.get(part.file) ?? undefined })), maxLineChars);
  const chains: Chain[] = [];
  const doubts = new Map<number, string>();
  const unrelated: string[] = [];
  for (const rotation of rotationsIn(names)) {
    const generations = rotation.filter(({ file }) => unnumbered.get(file) !== null);
    if (generations.length === 1) chains.push(generations);
    if (generations.length <= 1) continue;

    const found = yield* examineRotation(generations, logOf);
    unrelated.push(...found.unrelated);
    chains.push(...found.chains);
    for (const [file, doubt] of found.doubts) doubts.set(file, doubt);
  }

  const split = splitWithPeers(chains).toSorted(([a], [b]) => a.file - b.file);
  const logs = split.map(logOf);
  const assumed = new Set(logs.filter((log, i) => log.isRotated && split[i][0].isForeign));
  return { logs, doubts, assumed, unrelated };
}

/** The files of one node may not show that a new run has begun, while those of another node do. */
function splitWithPeers(chains: readonly Chain[]): readonly Chain[] {
  const runStarts = new Set<string>();
  for (const [{ beginsRun, peerKey }] of chains) if (beginsRun && peerKey !== undefined) runStarts.add(peerKey);
  return chains.flatMap((chain) => {
    const starts = [...chain.keys()].filter((i) => i === 0 || runStarts.has(chain[i].peerKey ?? ""));
    return starts.map((start, i) => chain.slice(start, starts[i + 1]));
  });
}

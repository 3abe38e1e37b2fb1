// Decides which files are the parts of one rotated log.
//
// The names give the candidates and their order. A file with a header is a log of its own, which the rules for joining
// may still add to a run. A file without one continues the file before it, unless their contents show that the names
// mean something else: the files of different nodes, or of separate runs.
import { chooseReader, NoMessages } from "../classify/choose_reader.ts";
import { isWholeHandwrittenLog } from "../classify/handwritten.ts";
import { openingOf } from "../classify/opening.ts";
import { MIN_UNIX_MS } from "../events/log_event.ts";
import { type Generation, isCurrent, rotationsIn } from "../lines/file_names.ts";
import { type LogPart, type Passes, SavedLog } from "../lines/saved_log.ts";
import { type Candidate, type Chain, type Chains, chainsOf, type LogOf } from "./chains.ts";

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

/** Reads the start of each file of one rotation, and divides the files into chains. */
function* examineRotation(
  generations: readonly Generation[],
  logOf: LogOf,
): Passes<Chains & { readonly unrelated: ReadonlySet<string> }> {
  const candidates: Candidate[] = [];
  for (const file of generations) candidates.push({ ...file, opening: yield* openingOf(logOf([file])) });
  const unrelated = yield* findUnrelated(inOrder(candidates), logOf);
  const ordered = yield* withHandwritten(inOrder(candidates, unrelated), logOf);
  const { chains, doubts } = yield* chainsOf(ordered, logOf);
  return { chains, doubts, unrelated };
}

/**
 * The names of the files that have only unrelated text. A part of a split line, or a test's failure, is not unrelated.
 */
function* findUnrelated(
  ordered: readonly Candidate[],
  logOf: LogOf,
): Passes<ReadonlySet<string>> {
  const names = new Set<string>();
  let mayBeContinued = false;
  for (const one of ordered.toReversed()) {
    const { beginsWithinLine, kind } = one.opening;
    const standsAlone = kind === "text" && !beginsWithinLine && !mayBeContinued;
    if (standsAlone && (yield* hasNothingToCheck(logOf([one])))) {
      names.add(one.name);
    } else {
      // A file that has no beginning of its own may need the end of the file before it.
      mayBeContinued = beginsWithinLine || (kind !== "header" && kind !== "foreign");
    }
  }
  return names.size < ordered.length ? names : new Set();
}

function* hasNothingToCheck(log: SavedLog): Passes<boolean> {
  try {
    yield* chooseReader(log, false);
    return false;
  } catch (error) {
    if (error instanceof NoMessages) return !error.hasDamagedMessage;
    throw error;
  }
}

/**
 * A handwritten log continues no file, whatever its name is. A part of a recorded log may pass for one by itself, so
 * files that begin with a step count only if all of them do.
 */
function* withHandwritten(
  candidates: readonly Candidate[],
  logOf: LogOf,
): Passes<readonly Candidate[]> {
  const handwritten = new Set<Candidate>();
  for (const one of candidates) if (yield* isWholeHandwrittenLog(logOf([one]))) handwritten.add(one);
  return candidates.map((one) =>
    handwritten.has(one) && (one.opening.kind !== "steps" || handwritten.size === candidates.length)
      ? { ...one, opening: { ...one.opening, kind: "header", nodes: [] } }
      : one
  );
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

/** Sorts the files from oldest to newest, marks where one is missing, and leaves out the empty and `omitted` ones. */
function inOrder(byName: readonly Candidate[], omitted?: ReadonlySet<string>): readonly Candidate[] {
  const rotated = byName.filter((file) => !isCurrent(file));
  const ordered = [...sortedByTime(rotated), ...byName.filter(isCurrent)];
  const lowest = Math.min(...rotated.map(({ number }) => number ?? Infinity));

  const kept: Candidate[] = [];
  let followsGap = false;
  for (const [i, file] of ordered.entries()) {
    const previous = ordered[i - 1]?.number ?? null;
    // The current file has no number. It follows the file with the number 0 or 1.
    if (previous !== null) followsGap ||= file.number === null ? lowest > 1 : Math.abs(file.number - previous) > 1;
    if (file.opening.kind === "empty" || omitted?.has(file.name)) continue;
    kept.push({ ...file, followsGap });
    followsGap = false;
  }
  return kept.length > 0 ? kept : ordered.slice(-1);
}

/** Some programs number their files upwards, so the times overrule the names if all are dates from one clock. */
function sortedByTime(files: readonly Candidate[]): readonly Candidate[] {
  const hasDates = files.every(({ opening: { at, clock } }) =>
    Number(at) >= MIN_UNIX_MS && clock === files[0].opening.clock
  );
  return hasDates ? files.toSorted((a, b) => Number(a.opening.at) - Number(b.opening.at)) : files;
}

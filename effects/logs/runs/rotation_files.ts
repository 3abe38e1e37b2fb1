// Prepares the files whose names suggest one rotated log, such as `node.log.2`, `node.log.1` and `node.log`. It reads
// the start of each file (its `opening`), sorts the files from oldest to newest, and leaves out those with only
// unrelated text. `chainsOf` then decides which files really continue each other.
//
// The functions are generators because reading a file is a pass that the caller runs (see `Passes`).
import { chooseReader, NoMessages } from "../classify/choose_reader.ts";
import { isWholeHandwrittenLog } from "../classify/handwritten.ts";
import { openingOf } from "../classify/opening.ts";
import { MIN_UNIX_MS } from "../events/log_event.ts";
import { type Generation, isCurrent } from "../lines/file_names.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { type Candidate, type Chains, chainsOf, type LogOf } from "./chains.ts";

/** Reads the start of each file of one rotation, and divides the files into chains. */
export function* examineRotation(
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
  // The files are visited from newest to oldest. This says whether the newer file may continue the current one.
  let mayBeContinued = false;
  for (const file of ordered.toReversed()) {
    const { beginsWithinLine, kind } = file.opening;
    const standsAlone = kind === "text" && !beginsWithinLine && !mayBeContinued;
    if (standsAlone && (yield* hasNothingToCheck(logOf([file])))) {
      names.add(file.name);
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
  for (const file of candidates) {
    if (yield* isWholeHandwrittenLog(logOf([file]))) handwritten.add(file);
  }
  const areAllHandwritten = handwritten.size === candidates.length;
  return candidates.map((file) => {
    const isOwnLog = handwritten.has(file) && (file.opening.kind !== "steps" || areAllHandwritten);
    return isOwnLog ? { ...file, opening: { ...file.opening, kind: "header", nodes: [] } } : file;
  });
}

/** Sorts the files from oldest to newest, marks where one is missing, and leaves out the empty and `omitted` ones. */
function inOrder(byName: readonly Candidate[], omitted?: ReadonlySet<string>): readonly Candidate[] {
  const rotated = byName.filter((file) => !isCurrent(file));
  const ordered = [...sortedByTime(rotated), ...byName.filter(isCurrent)];
  const lowest = Math.min(...rotated.map(({ number }) => number ?? Infinity));

  const kept: Candidate[] = [];
  // A gap before a file that is left out passes to the next file.
  let followsGap = false;
  for (const [i, file] of ordered.entries()) {
    if (i > 0 && isNumberMissing(ordered[i - 1], file, lowest)) followsGap = true;
    if (file.opening.kind === "empty" || omitted?.has(file.name)) continue;
    kept.push({ ...file, followsGap });
    followsGap = false;
  }
  return kept.length > 0 ? kept : ordered.slice(-1);
}

/** Whether the numbers in the names of two neighbors skip one. `lowest` is the lowest number of any rotated file. */
function isNumberMissing(previous: Candidate, file: Candidate, lowest: number): boolean {
  if (previous.number === null) return false;
  // The current file has no number. It follows the file with the number 0 or 1.
  return file.number === null ? lowest > 1 : Math.abs(file.number - previous.number) > 1;
}

/** Some programs number their files upwards, so the times overrule the names if all are dates from one clock. */
function sortedByTime(files: readonly Candidate[]): readonly Candidate[] {
  const hasDates = files.every(({ opening: { at, clock } }) =>
    Number(at) >= MIN_UNIX_MS && clock === files[0].opening.clock
  );
  return hasDates ? files.toSorted((a, b) => Number(a.opening.at) - Number(b.opening.at)) : files;
}

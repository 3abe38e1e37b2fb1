// Divides the files of one rotation, oldest first, into chains. In a chain, each file continues the one before it, so a
// chain is read as one log.
//
// Names such as `raft.log.1` and `raft.log.2` may also be the files of different nodes, or of separate runs. For
// raftfold's own format, the first lines of each file decide. For another Raft, the files must be read to see whether
// their terms and indexes continue each other. Where a split is only a guess, a "doubt" is recorded for the report.
import type { NodeId } from "../../../core/entry.ts";
import { type Opening, opensAsNative } from "../classify/opening.ts";
import { writersOf } from "../events/event_nodes.ts";
import { NodeNames, writerOf } from "../events/log_event.ts";
import { type Generation, isCurrent, patternOf } from "../lines/file_names.ts";
import type { LogPart, Passes, SavedLog } from "../lines/saved_log.ts";
import { RECORDED_STEP } from "../native/log_line.ts";
import { type Content, contentOf, isSeparateRun, RunProgress } from "./foreign_content.ts";

/** A file of the rotation, with what its first lines show. */
export interface Candidate extends Generation {
  readonly opening: Opening;
}

interface Part extends Generation {
  /** If one node of another implementation wrote the file: what it has in common with the other nodes' files. */
  readonly peerKey?: string;
  readonly beginsRun?: boolean;
  readonly isForeign?: boolean;
}

export type Chain = readonly Part[];

/** Opens files as one log. */
export type LogOf = (parts: readonly LogPart[]) => SavedLog;

export interface Chains {
  readonly chains: readonly Chain[];
  /** By the index of a file: why it begins a chain, although it may continue the file before it. */
  readonly doubts: ReadonlyMap<number, string>;
}

export function chainsOf(candidates: readonly Candidate[], logOf: LogOf): Passes<Chains> {
  const isNative = candidates.some(({ opening }) => opensAsNative(opening));
  return isNative ? nativeChains(candidates, logOf) : foreignChains(candidates, logOf);
}

function* nativeChains(candidates: readonly Candidate[], logOf: LogOf): Passes<Chains> {
  const writers = candidates.map(({ opening }) => opening.nodes);
  if (!candidates.some(isCurrent) && areOfDifferentNodes(writers)) return unchained(candidates);
  const hasRecorded = candidates.some(({ opening }) => opening.isProgramOutput || opening.beginsWithinLine);
  const builder = new ChainBuilder();
  for (const file of candidates) {
    if (builder.addIfCopy(file)) continue;
    const beginsRun = builder.current.length > 0 && (yield* isOtherLog(logOf([file]), file.opening, hasRecorded));
    if (beginsRun) builder.noteDoubt(file);
    builder.add({ ...file, beginsRun, isForeign: false });
  }
  return builder;
}

function* foreignChains(candidates: readonly Candidate[], logOf: LogOf): Passes<Chains> {
  const names = new NodeNames();
  const contents: Content[] = [];
  for (const file of candidates) contents.push(yield* contentOf(logOf([file]), names));
  const hasCurrent = candidates.some(isCurrent);
  const writers = contents.map((content) => writersOfFile(content, { hasCurrent }));
  if (areOfDifferentNodes(writers)) return unchained(candidates);

  const builder = new ChainBuilder();
  let progress = new RunProgress();
  for (const [i, file] of candidates.entries()) {
    if (builder.addIfCopy(file)) continue;
    const { events, hasTitle } = contents[i];
    const isOfOneNode = writers[i].length <= 1;
    // A test's title begins a run in the output of a whole cluster. In one node's file, it is part of the same log.
    const beginsRun = hasTitle && writers[i].length > 0 ? !isOfOneNode : progress.isAheadOf(events, isOfOneNode);
    const currentChain = contents.slice(i - builder.current.length, i);
    if (beginsRun && !isSeparateRun(currentChain, contents[i])) builder.noteDoubt(file);

    const peerKey = isOfOneNode ? `${patternOf(file.name)} ${file.number} ${file.date}` : undefined;
    builder.add({ ...file, beginsRun, isForeign: true, peerKey });
    if (builder.current.length === 1) progress = new RunProgress();
    progress.add(events);
  }
  return builder;
}

/**
 * A short part of a cluster's log may have only the calls of one leader, and so look like that node's file. If the
 * rotation `hasCurrent`, a file without a number, every node that any event names as its writer counts.
 */
function writersOfFile({ events }: Content, { hasCurrent }: { readonly hasCurrent: boolean }): readonly NodeId[] {
  const ids = hasCurrent ? new Set(events.map(writerOf)) : writersOf(events);
  return [...ids].filter((id) => id !== 0);
}

/** Whether the numbers in the names are those of nodes, as in `raft.log.1` to `raft.log.3`. */
function areOfDifferentNodes(writersByFile: readonly (readonly NodeId[])[]): boolean {
  const all = writersByFile.flat();
  return writersByFile.filter(({ length }) => length > 0).length > 1 && new Set(all).size === all.length;
}

function unchained(files: readonly Candidate[]): Chains {
  return { chains: files.map((file) => [file]), doubts: new Map() };
}

class ChainBuilder implements Chains {
  readonly chains: (Candidate & Part)[][] = [];
  readonly doubts: Map<number, string> = new Map();
  /** The chain that the next file may continue. */
  current: (Candidate & Part)[] = [];

  /**
   * A file of the same generation as the previous one is a copy, as `gunzip --keep` leaves it. It gets a chain of its
   * own.
   */
  addIfCopy(file: Candidate): boolean {
    const previous = this.current.at(-1);
    const isCopy = previous !== undefined && previous.number === file.number && previous.date === file.date;
    if (isCopy) this.chains.unshift([file]);
    return isCopy;
  }

  /** Continues the current chain, unless the file begins a run or has the header of a second log. */
  add(part: Candidate & Part): void {
    const hasLog = this.current.some(({ opening }) => opening.kind !== "text");
    if (this.current.length === 0 || part.beginsRun || (part.opening.kind === "header" && hasLog)) {
      this.current = [];
      this.chains.push(this.current);
    }
    this.current.push(part);
  }

  /** Call before adding a file that only seems to begin a run. */
  noteDoubt({ file, name }: Candidate): void {
    this.doubts.set(
      file,
      `${name} seems to begin a new run, so it is checked apart from ${this.current.at(-1)?.name}. ` +
        "If the log was rotated during one run, concatenate the files.",
    );
  }
}

/** Whether a file without a header has messages that `recordLog` did not write. `hasRecorded` covers its whole rotation. */
function* isOtherLog(log: SavedLog, { beginsWithinLine, kind }: Opening, hasRecorded: boolean): Passes<boolean> {
  if (kind === "steps") return !hasRecorded;
  if (kind !== "foreign" || beginsWithinLine) return false;
  let hasStep = false;
  yield* log.read(({ text }) => {
    hasStep ||= RECORDED_STEP.test(text);
    return !hasStep;
  });
  return !hasStep;
}

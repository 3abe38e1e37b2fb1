// Shrinks a log by leaving out lines, for `raftfold shrink`. This is the method for logs that cannot be played again, such
// as those of another Raft implementation: the reducer cannot say what that one would have sent in a shorter run.
//
// The target is the violation or hint that the excerpt must still show. The search first reads ever larger windows around
// the lines that the target cites, until they reproduce it. Delta debugging then removes the lines that are not needed.
import * as E from "fp-ts/lib/Either.js";
import { groupBy } from "../../base/group_by.ts";
import { attempt } from "../../base/problem.ts";
import { describeViolation } from "../../checks/mod.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import {
  asCollectedLine,
  asPlainLine,
  detached,
  isFromRecorder,
  type LogSource,
  MAX_SAVED_LINE_CHARS,
  type Passes,
  plainLine,
  RECORDED_HEADER,
  replayLogs,
  runPasses,
  type SavedLine,
  type SavedLog,
} from "../../logs/mod.ts";
import { partsOf, type Tries } from "../../base/collections/minimize.ts";
import { eventsOfLog } from "./run_events.ts";
import { wasSent } from "./scenario/scenario.ts";
import { scenarioOf } from "./scenario/build_scenario.ts";
import { beginsAlike, citedLines, countNewKinds, type Target, targetOf, withoutNewKinds } from "./target.ts";

export interface LogFile {
  readonly name: string;
  readonly lines: readonly string[];
}

export interface ExcerptContext {
  /** The logs that have the target, and the files from which they were read. */
  readonly saved: readonly SavedLog[];
  readonly sources: readonly LogSource[];
  /** The name of the result's file `i` of `count`. Names decide how files are joined, so each attempt has them too. */
  readonly nameOf: (i: number, count: number) => string;
  /** Throws if too little memory is left. */
  readonly checkMemory: () => void;
}

/** A line as the readers get it. It may have been saved as several lines, or as a part of one. */
interface Line {
  readonly log: SavedLog;
  /** Its position among the lines of its log, from 1. */
  readonly number: number;
  readonly saved: SavedLine;
}

/** An attempt counts once per this number of lines, so that the limit of tries also limits the time. */
const LINES_PER_TRY = 100;

/** Besides the quoted lines, a proof usually needs only the start of the log, and the lines shortly before them. */
const WINDOWS = [0, 8, 64, 512, 4_096];

/**
 * Returns the fewest lines that have the target's findings. They form one file, unless the findings depend on which node
 * has written which line. Null if no selection of lines has the findings.
 */
export async function shrinkToExcerpt(
  target: Target,
  context: ExcerptContext,
  tries: Tries,
): Promise<readonly LogFile[] | null> {
  const exact = new ExcerptSearch(target, context, tries, "exact");
  for (const mode of MODES) {
    const search = mode === "exact" ? exact : new ExcerptSearch(target, context, tries, mode);
    const start = await search.findStart();
    const files = start === null ? null : await exact.simplestForm(await search.minimize(start));
    if (files !== null) return files;
  }
  return null;
}

/**
 * The searches, in the order in which they are tried. The later ones are for logs that have lost lines.
 * - `exact`: the lines that the program wrote must have the same findings.
 * - `anyOtherKinds`: they may also break a rule that was skipped, until enough of them are left out.
 * - `asSaved`: it selects from the lines of the files themselves, which still show where one was lost.
 */
const MODES = ["exact", "anyOtherKinds", "asSaved"] as const;

/** The lines from which minimizing starts. They show the target, and the `quoted` ones prove it, so they must stay. */
interface Start {
  readonly lines: readonly Line[];
  readonly quoted: ReadonlySet<Line>;
}

class ExcerptSearch {
  /** The logs that begin with the header of `recordLog`. */
  readonly #logsWithHeader = new Set<SavedLog>();
  readonly #logs: readonly SavedLog[];
  #unsentInTarget: number | undefined;

  constructor(
    readonly target: Target,
    readonly context: ExcerptContext,
    readonly tries: Tries,
    readonly mode: typeof MODES[number],
  ) {
    this.#logs = mode === "asSaved" ? context.saved.flatMap((log) => log.split()) : context.saved;
  }

  /** Finds lines that show the target. It reads ever more of the logs, because their whole text may not fit into memory. */
  async findStart(): Promise<Start | null> {
    const places = citedLines(this.target).map(this.target.findings.story.locate);
    const isCited = ({ log, saved }: Line): boolean => {
      const { file, line } = log.locate(saved.line);
      return places.some((place) => place.line === line && place.file === file);
    };
    const cited = await this.#read(isCited);
    // The elements of an array can share a place, so a place is a range of lines.
    const ranges = [...groupBy(cited, placeOf).values()].map((lines) => ({
      log: lines[0].log,
      first: lines[0].number,
      last: lines[lines.length - 1].number,
    }));
    const isWithin = (window: number) => ({ log, number }: Line): boolean =>
      number <= window ||
      ranges.some((range) => range.log === log && number >= range.first - window && number <= range.last);
    const ends = new Map(ranges.map(({ last, log }) => [log, last]));
    const isBeforeEnd = ({ log, number }: Line): boolean => number <= (ends.get(log) ?? Infinity);

    let previousCount = 0;
    for (const isWanted of [...WINDOWS.map(isWithin), isBeforeEnd, () => true]) {
      const lines = await this.#read(isWanted);
      if (lines.length === previousCount) continue;
      previousCount = lines.length;
      if (!await this.#reproduces(lines, lines.length)) continue;

      const shorter = lines.filter(isBeforeEnd);
      const isShorterEnough = shorter.length < lines.length && await this.#reproduces(shorter, lines.length);
      return await this.#withQuoted(isShorterEnough ? shorter : lines, isCited);
    }
    return null;
  }

  /** Repeats delta debugging on the lines that are not quoted, until a whole round removes nothing. */
  async minimize({ lines, quoted }: Start): Promise<readonly Line[]> {
    let best = lines;
    let lengthBefore = Infinity;
    while (best.length < lengthBefore) {
      lengthBefore = best.length;
      const parts = partsOf(best.filter((line) => !quoted.has(line)));
      for (let next = parts.next(); !next.done && !this.tries.over;) {
        const kept = new Set(next.value);
        const fewer = best.filter((line) => kept.has(line) || quoted.has(line));
        const isEnough = fewer.length < best.length && await this.#reproduces(fewer, best.length);
        if (isEnough) best = fewer;
        next = parts.next(isEnough ? next.value : null);
      }
    }
    return best;
  }

  /** Writes `lines` in the plainest form that keeps the target: preferably one file, without the wrappers of Docker or journald. */
  async simplestForm(lines: readonly Line[]): Promise<readonly LogFile[] | null> {
    const sortedBySource = [...groupBy(lines, ({ log, saved }) => `${log.index} ${saved.source}`).values()].flat();
    const forms = [
      this.#filesOf([lines], asPlainLine),
      this.#filesOf([sortedBySource], asPlainLine),
      this.#filesOf(byLog(lines), asPlainLine),
      this.#filesOf(byLog(lines), asCollectedLine),
    ];
    for (const files of forms) {
      if (await this.#targetIn(files) !== null) return files;
    }
    return null;
  }

  /**
   * Pins the lines that prove the target. Otherwise removing a line could create a new "message is missing" violation,
   * which the search would mistake for the original one.
   */
  async #withQuoted(lines: readonly Line[], isCited: (line: Line) => boolean): Promise<Start> {
    const parts = byLog(lines);
    const files = this.#filesOf(parts);
    const found = await this.#targetIn(files);
    const places = found === null ? [] : citedLines(found).map(found.findings.story.locate);
    const proof = new Set(
      places.map(({ file, line }) => parts[files.findIndex(({ name }) => name === file)][line - 1]),
    );
    const quoted = [...groupBy(lines.filter(isCited), placeOf).values()]
      .flatMap((atPlace) => atPlace.length === 1 ? atPlace : atPlace.filter((line) => proof.has(line)));
    return { lines, quoted: new Set(quoted) };
  }

  async #read(isWanted: (line: Line) => boolean): Promise<readonly Line[]> {
    const { checkMemory, sources } = this.context;
    const lines: Line[] = [];
    for (const log of this.#logs) {
      let number = 0;
      const positionOf = log.positions();
      const take = (saved: SavedLine): boolean => {
        if (saved.interruption !== undefined) return true;
        number = positionOf?.(saved.line) ?? number + 1;
        if (number === 0) return true;
        const line = { log, number, saved };
        if (number === 1 && isHeader(line)) this.#logsWithHeader.add(log);
        if (isWanted(line)) lines.push({ ...line, saved: { ...saved, text: detached(saved.text) } });
        return true;
      };
      await runPasses(this.mode === "asSaved" ? readAsSaved(log, take) : log.read(take), sources, checkMemory);
    }
    return byLog(lines).flatMap((ofLog) => ofLog.toSorted((a, b) => a.number - b.number));
  }

  /** Whether `lines` alone still show the target. Counts as a try. `bestLength` is the size of the best result so far. */
  async #reproduces(lines: readonly Line[], bestLength: number): Promise<boolean> {
    const parts = byLog(lines);
    // Without its header, a file would be checked only in part, and could not be appended to another.
    if (parts.some(([first]) => this.#logsWithHeader.has(first.log) && !isHeader(first))) return false;
    if (!this.tries.over) this.tries.take(bestLength, Math.ceil(lines.length / LINES_PER_TRY));
    return await this.#targetIn(this.#filesOf(parts)) !== null;
  }

  #filesOf(parts: readonly (readonly Line[])[], write = asCollectedLine): readonly LogFile[] {
    return parts.map((lines, i) => ({
      name: this.context.nameOf(i, parts.length),
      lines: lines.map(({ saved }) => write(saved)),
    }));
  }

  /** Null unless the files have the findings of the original. */
  async #targetIn(files: readonly LogFile[]): Promise<Target | null> {
    const { target } = this;
    const sources = files.map(({ lines, name }) => ({ name, open: () => [lines] }));
    const options = { maxPayloadBytes: Infinity };
    const logs = await attempt(() => replayLogs(sources, () => ({ defersCauses: true }), options))();
    if (E.isLeft(logs) || logs.right.length !== 1) return null;
    const [{ findings }] = logs.right;
    const found = targetOf(this.mode === "anyOtherKinds" ? withoutNewKinds(target, findings) : findings);
    if (found === null || !beginsAlike(target, found) || countNewKinds(target, found) > 0) return null;
    if (describeTarget(found) !== describeTarget(target)) return null;
    const unsent = this.#countUnsent(found);
    if (unsent === 0) return found;
    // Removing a send must not turn its delivery into a message from nowhere.
    this.#unsentInTarget ??= this.#countUnsent(target);
    return unsent <= this.#unsentInTarget ? found : null;
  }

  /** The deliveries in a recorded log that no step of it has sent. Other logs do not show what is sent. */
  #countUnsent({ findings: { log: { origin } }, group }: Target): number {
    if (!isFromRecorder(origin)) return 0;
    const { actions } = scenarioOf(() => eventsOfLog(group.events, origin.disk, this.context.checkMemory));
    return actions.filter((action) => action.type === "input" ? isFromPeer(action.message) : !wasSent(action)).length;
  }
}

/** Passes the lines of a log's only file to `take`, without restoring them. */
function* readAsSaved({ index: file }: SavedLog, take: (line: SavedLine) => boolean): Passes<number> {
  let count = 0;
  const decoding = { fatal: false, longest: MAX_SAVED_LINE_CHARS, mayBeEmpty: true };
  yield { file, decoding, take: (text) => take(plainLine(text, ++count)) };
  return count;
}

function byLog(lines: readonly Line[]): readonly (readonly Line[])[] {
  return [...groupBy(lines, ({ log }) => log).values()];
}

function isHeader({ saved }: Line): boolean {
  return RECORDED_HEADER.test(saved.text);
}

function placeOf({ log, saved }: Line): string {
  return log.describe(saved.line);
}

function describeTarget({ findings, hint, violation }: Target): string {
  return findings.story.names.inText(violation === null ? hint?.message ?? "" : describeViolation(violation.facts));
}

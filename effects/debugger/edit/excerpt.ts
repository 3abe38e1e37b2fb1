// Shrinks a log by leaving out lines, for `raftfold shrink`. This is the method for logs that cannot be played again, such
// as those of another Raft implementation: the reducer cannot say what that one would have sent in a shorter run.
//
// The target is the violation or hint that the excerpt must still show. The search first reads ever larger windows around
// the lines that the target cites, until they reproduce it. Delta debugging then removes the lines that are not needed.
import { groupBy } from "../../base/group_by.ts";
import { asCollectedLine, asPlainLine, type SavedLog } from "../../logs/mod.ts";
import { partsOf, type Tries } from "../../base/collections/minimize.ts";
import { citedLines, type Target } from "./target.ts";
import { isHeader, type Line, LineReader, type SavedLogs } from "./excerpt_lines.ts";
import { ExcerptCheck, type LogFile } from "./excerpt_check.ts";

export interface ExcerptContext extends SavedLogs {
  /** The name of the result's file `i` of `count`. Names decide how files are joined, so each attempt has them too. */
  readonly nameOf: (i: number, count: number) => string;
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
  readonly #reader: LineReader;
  readonly #check: ExcerptCheck;

  constructor(
    readonly target: Target,
    readonly context: ExcerptContext,
    readonly tries: Tries,
    mode: typeof MODES[number],
  ) {
    this.#reader = new LineReader(context, mode === "asSaved" ? "asSaved" : "restored");
    this.#check = new ExcerptCheck(target, context.checkMemory, { allowsOtherKinds: mode === "anyOtherKinds" });
  }

  /** Finds lines that show the target. It reads ever more of the logs, because their whole text may not fit into memory. */
  async findStart(): Promise<Start | null> {
    const places = citedLines(this.target).map(this.target.findings.story.locate);
    const isCited = ({ log, saved }: Line): boolean => {
      const { file, line } = log.locate(saved.line);
      return places.some((place) => place.line === line && place.file === file);
    };
    const ranges = rangesOf(await this.#reader.read(isCited));
    const ends = new Map(ranges.map(({ last, log }) => [log, last]));
    const isBeforeEnd = ({ log, number }: Line): boolean => number <= (ends.get(log) ?? Infinity);
    const windows = WINDOWS.map((size) => (line: Line) => isInWindow(line, ranges, size));

    let previousCount = 0;
    for (const isWanted of [...windows, isBeforeEnd, () => true]) {
      const lines = await this.#reader.read(isWanted);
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
    while (true) {
      const fewer = await this.#removeLines(best, quoted);
      if (fewer.length === best.length) return best;
      best = fewer;
    }
  }

  /** One round of delta debugging. The generator proposes lines to keep, and is told whether they were enough. */
  async #removeLines(lines: readonly Line[], quoted: ReadonlySet<Line>): Promise<readonly Line[]> {
    let best = lines;
    const parts = partsOf(best.filter((line) => !quoted.has(line)));
    let next = parts.next();
    while (!next.done && !this.tries.over) {
      const kept = new Set(next.value);
      const fewer = best.filter((line) => kept.has(line) || quoted.has(line));
      const isEnough = fewer.length < best.length && await this.#reproduces(fewer, best.length);
      if (isEnough) best = fewer;
      next = parts.next(isEnough ? next.value : null);
    }
    return best;
  }

  /**
   * Writes `lines` in the plainest form that keeps the target: preferably one file, without the wrappers of Docker or
   * journald.
   */
  async simplestForm(lines: readonly Line[]): Promise<readonly LogFile[] | null> {
    const sortedBySource = [...groupBy(lines, ({ log, saved }) => `${log.index} ${saved.source}`).values()].flat();
    const forms = [
      this.#filesOf([lines], asPlainLine),
      this.#filesOf([sortedBySource], asPlainLine),
      this.#filesOf(byLog(lines), asPlainLine),
      this.#filesOf(byLog(lines), asCollectedLine),
    ];
    for (const files of forms) {
      if (await this.#check.targetIn(files) !== null) return files;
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
    const found = await this.#check.targetIn(files);
    const places = found === null ? [] : citedLines(found).map(found.findings.story.locate);
    const proof = new Set(
      places.map(({ file, line }) => parts[files.findIndex(({ name }) => name === file)][line - 1]),
    );
    const quoted = [...groupBy(lines.filter(isCited), placeOf).values()]
      .flatMap((atPlace) => atPlace.length === 1 ? atPlace : atPlace.filter((line) => proof.has(line)));
    return { lines, quoted: new Set(quoted) };
  }

  /** Whether `lines` alone still show the target. Counts as a try. `bestLength` is the size of the best result so far. */
  async #reproduces(lines: readonly Line[], bestLength: number): Promise<boolean> {
    const parts = byLog(lines);
    // Without its header, a file would be checked only in part, and could not be appended to another.
    if (parts.some(([first]) => this.#reader.logsWithHeader.has(first.log) && !isHeader(first))) return false;
    if (!this.tries.over) this.tries.take(bestLength, Math.ceil(lines.length / LINES_PER_TRY));
    return await this.#check.targetIn(this.#filesOf(parts)) !== null;
  }

  #filesOf(parts: readonly (readonly Line[])[], write = asCollectedLine): readonly LogFile[] {
    return parts.map((lines, i) => ({
      name: this.context.nameOf(i, parts.length),
      lines: lines.map(({ saved }) => write(saved)),
    }));
  }
}

/** The lines of one log from `first` to `last`. */
interface LineRange {
  readonly log: SavedLog;
  readonly first: number;
  readonly last: number;
}

/** The elements of an array can share a place, so a place is a range of lines. */
function rangesOf(lines: readonly Line[]): readonly LineRange[] {
  return [...groupBy(lines, placeOf).values()].map((atPlace) => ({
    log: atPlace[0].log,
    first: atPlace[0].number,
    last: atPlace[atPlace.length - 1].number,
  }));
}

/** Whether a line is among the first `size` of its log, in a range, or at most `size` lines before one. */
function isInWindow({ log, number }: Line, ranges: readonly LineRange[], size: number): boolean {
  return number <= size ||
    ranges.some((range) => range.log === log && number >= range.first - size && number <= range.last);
}

function byLog(lines: readonly Line[]): readonly (readonly Line[])[] {
  return [...groupBy(lines, ({ log }) => log).values()];
}

function placeOf({ log, saved }: Line): string {
  return log.describe(saved.line);
}

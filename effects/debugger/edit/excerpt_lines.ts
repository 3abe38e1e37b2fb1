// Reads selected lines of logs for `excerpt.ts`. Only those lines are kept, because a whole log may not fit into memory.
import {
  detached,
  type LogSource,
  MAX_SAVED_LINE_CHARS,
  type Passes,
  plainLine,
  RECORDED_HEADER,
  runPasses,
  type SavedLine,
  type SavedLog,
} from "../../logs/mod.ts";

export interface SavedLogs {
  /** The logs that have the target, and the files from which they were read. */
  readonly saved: readonly SavedLog[];
  readonly sources: readonly LogSource[];
  /** Throws if too little memory is left. */
  readonly checkMemory: () => void;
}

/** A line as the readers get it. It may have been saved as several lines, or as a part of one. */
export interface Line {
  readonly log: SavedLog;
  /** Its position among the lines of its log, from 1. */
  readonly number: number;
  readonly saved: SavedLine;
}

export class LineReader {
  /** The logs that begin with the header of `recordLog`. It is filled by `read`. */
  readonly logsWithHeader = new Set<SavedLog>();
  readonly #input: SavedLogs;
  readonly #logs: readonly SavedLog[];
  readonly #isAsSaved: boolean;

  /** `form` selects the lines that the program wrote, or the lines of the files themselves. */
  constructor(input: SavedLogs, form: "restored" | "asSaved") {
    this.#input = input;
    this.#isAsSaved = form === "asSaved";
    this.#logs = this.#isAsSaved ? input.saved.flatMap((log) => log.split()) : input.saved;
  }

  /** Reads all logs again, and returns the wanted lines, log by log. */
  async read(isWanted: (line: Line) => boolean): Promise<readonly Line[]> {
    const linesByLog: (readonly Line[])[] = [];
    for (const log of this.#logs) linesByLog.push(await this.#readLog(log, isWanted));
    return linesByLog.flat();
  }

  async #readLog(log: SavedLog, isWanted: (line: Line) => boolean): Promise<readonly Line[]> {
    const lines: Line[] = [];
    const positionOf = log.positions();
    let number = 0;
    // It always returns true, which asks for the next line.
    const take = (saved: SavedLine): boolean => {
      if (saved.interruption !== undefined) return true;
      number = positionOf?.(saved.line) ?? number + 1;
      if (number === 0) return true;
      const line = { log, number, saved };
      if (number === 1 && isHeader(line)) this.logsWithHeader.add(log);
      if (isWanted(line)) lines.push({ ...line, saved: { ...saved, text: detached(saved.text) } });
      return true;
    };
    const { checkMemory, sources } = this.#input;
    await runPasses(this.#isAsSaved ? readAsSaved(log, take) : log.read(take), sources, checkMemory);
    return lines.sort((a, b) => a.number - b.number);
  }
}

/** Passes the lines of a log's only file to `take`, without restoring them. */
function* readAsSaved({ index: file }: SavedLog, take: (line: SavedLine) => boolean): Passes<number> {
  let count = 0;
  const decoding = { fatal: false, longest: MAX_SAVED_LINE_CHARS, mayBeEmpty: true };
  const takeText = (text: string): boolean => {
    count++;
    return take(plainLine(text, count));
  };
  yield { file, decoding, take: takeText };
  return count;
}

export function isHeader({ saved }: Line): boolean {
  return RECORDED_HEADER.test(saved.text);
}

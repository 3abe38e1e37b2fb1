// Presents the files that share recorders as one `SavedLog`. A report reads it once more to quote lines, and `shrink`
// to copy them. Unlike a plain saved log, it yields only the numbered lines, without their markers.
import { plainLine, type SavedLine } from "../../lines/saved_line.ts";
import { type Passes, SavedLog } from "../../lines/saved_log.ts";
import { LineScanner } from "../../lines/line_scanner.ts";
import type { NumberedLine } from "../../../recorder/mod.ts";
import type { NumberedFile, NumberedFiles } from "./numbered_files.ts";
import type { ProcessLogs } from "../process_log.ts";

interface NumberedPart extends NumberedFile {
  readonly lines: number;
  /** The lines that begin in this file and end in another. */
  readonly lastLines: readonly NumberedLine[];
}

export class NumberedLog extends SavedLog {
  override readonly locate: SavedLog["locate"];
  /** What the lines hold. Set once they are decoded. */
  processes: ProcessLogs = { logs: [], excerpts: [] };

  constructor(
    override readonly parts: readonly NumberedPart[],
    override readonly index: number,
    { locate }: NumberedFiles,
    readonly maxLineChars: number,
  ) {
    super(parts, maxLineChars);
    this.locate = locate;
  }

  /** The order of a log without numbers: the steps that lack a header, and then each process in one piece. */
  override positions(): (line: number) => number {
    const { excerpts, logs } = this.processes;
    const { offset } = this.parts[0];
    const last = this.parts[this.parts.length - 1];
    const positions = new Uint32Array(last.offset + last.lines - offset + 1);
    let count = 0;
    // Several events may come from one line, which keeps its first position.
    const assignPosition = (line: number): void => {
      positions[line - offset] ||= ++count;
    };
    for (const { events } of excerpts) events.forEach(({ line }) => assignPosition(line));
    for (const { events, headerLine } of logs) {
      assignPosition(headerLine);
      events.forEach(({ line }) => assignPosition(line));
    }
    return (line) => positions[line - offset] ?? 0;
  }

  /** Passes the numbered lines without their markers, and the applied commands, in the order of the files. */
  override *read(take: (line: SavedLine) => boolean): Passes<number> {
    let wantsMore = true;
    let last = 0;
    for (const part of this.parts) {
      if (!wantsMore) break;
      const emit = (text: string, line: number): void => {
        wantsMore &&= take(plainLine(text, part.offset + line));
      };
      const scanner = new LineScanner({
        intact: ({ text }, { line }) => emit(text, line),
        applied: (text, { line }) => emit(text, line),
      }, this.maxLineChars);
      const lines = yield* new SavedLog([part], this.maxLineChars).read((line) => {
        scanner.take(line);
        return wantsMore;
      });
      for (const { text } of part.lastLines) emit(text, lines);
      last = part.offset + lines;
    }
    return last;
  }
}

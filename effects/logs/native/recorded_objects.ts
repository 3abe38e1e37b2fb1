// Splits the lines of a native log into JSON objects, and tolerates what a killed process leaves behind.
//
// Such a process may write only half of its last line. The file then ends there, or the next process appends its header
// to the same line. A half line is ignored. Any other unfinished line means that text is lost, and becomes an
// interruption.
import { type JsonObject, JsonObjectSplitter, valueEnd } from "./json_objects.ts";
import type { Interruption } from "../events/native_event.ts";
import { endsLikeRecordedHeader, RECORDED_HEADER_START, recordedHeaderStart } from "./log_line.ts";

/** What `recordedHeaderStart` returns for a line without a header. */
const NO_HEADER = -1;

/** What is known about the log at the current line. */
interface LineContext {
  /** Whether the header of another process may begin on this line. */
  readonly mayHaveHeader: boolean;
  /** Whether an object that its line leaves open is truncated, and not continued on the next line. */
  readonly hasOneObjectPerLine: boolean;
}

export class RecordedObjects {
  /** The lines that their process did not finish, and that were ignored. */
  readonly halfLines: number[] = [];
  /** The places at which lines may be missing. */
  readonly interruptions: Interruption[] = [];
  /** The text of the latest line that is not blank. */
  lastText = "";
  #lastLine = 0;
  readonly #splitter: JsonObjectSplitter;

  constructor(fail: (reason: string, line: number) => Error) {
    this.#splitter = new JsonObjectSplitter(fail);
  }

  /** Whether the latest line begins like a header of `recordLog`, however little of it was written. */
  get mayEndInHeader(): boolean {
    return RECORDED_HEADER_START.startsWith(this.lastText.slice(0, RECORDED_HEADER_START.length));
  }

  /** Returns the objects that end on this line. */
  take(text: string, line: number, { hasOneObjectPerLine, mayHaveHeader }: LineContext): readonly JsonObject[] {
    const headerAt = mayHaveHeader && endsLikeRecordedHeader(text) ? recordedHeaderStart(text) : NO_HEADER;
    if (headerAt !== NO_HEADER) this.#dropHalfLine();
    else if (hasOneObjectPerLine) this.#dropTruncatedLine();
    if (text !== "") {
      this.#lastLine = line;
      this.lastText = text;
    }
    const isHeaderAfterObject = headerAt > 0 && text.startsWith("{");
    return isHeaderAfterObject ? this.#takeSharedLine(text, line, headerAt) : this.#splitter.take(text, line);
  }

  /** Notes that lines may be missing here. They certainly are if the previous line is unfinished. */
  interrupt(interruption: Interruption): void {
    if (!interruption.isCertain) this.#dropTruncatedLine();
    this.interruptions.push(interruption);
    this.#splitter.discard();
  }

  /** Throws if an object is still open, unless that is the last line and `allowsHalfLine` is set. */
  finish({ allowsHalfLine }: { readonly allowsHalfLine: boolean }): void {
    if (allowsHalfLine) this.#dropHalfLine();
    this.#splitter.finish();
  }

  /**
   * A line on which a header follows what an earlier process has left. That process may have written all but the line
   * break, and the processes after it only a part of their headers.
   */
  #takeSharedLine(text: string, line: number, headerAt: number): readonly JsonObject[] {
    const end = valueEnd(text.slice(0, headerAt), 0);
    const isWhole = end !== null && !text.slice(1, end).includes(RECORDED_HEADER_START);
    const kept = isWhole ? text.slice(0, end) : "";
    if (kept.length < headerAt) this.halfLines.push(line);
    return [...this.#splitter.take(kept, line), ...this.#splitter.take(text.slice(headerAt), line)];
  }

  /** Ignores the open object if it has begun on the latest line. */
  #dropHalfLine(): void {
    const line = this.#splitter.openLine;
    if (line === 0 || line < this.#lastLine) return;
    this.halfLines.push(line);
    this.#splitter.discard();
  }

  #dropTruncatedLine(): void {
    const line = this.#splitter.openLine;
    if (line > 0) this.interrupt({ line, cause: "a line is truncated", isCertain: true });
  }
}

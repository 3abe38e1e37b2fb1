// Joins the lines of `recordLog` that a console has wrapped, or that journald or a rotation has split. This is one
// stage of `LineRestorer`: lines are pushed in, and whole lines come out through a callback.
//
// Each line of `recordLog` is one JSON object, so a line is held until its braces balance. The lines of other
// implementations do not show where they end, so their reader only reports them as truncated.
import { RECORDED_HEADER_START } from "../native/log_line.ts";
import { areJournalParts, joinJournalParts, STRIPPED_SPACES } from "./journal_parts.ts";
import { lossAt, type SavedLine } from "./saved_line.ts";
import { orNull } from "../../base/or_null.ts";

const STEP_START = '{"node":';

/** A part of this length was split by a limit in bytes, and not by a console, which may drop the spaces at a break. */
const MIN_UNTRIMMED_CHARS = 4_096;

export class WrappedLines {
  readonly #emit: (line: SavedLine) => void;
  /** The latest line that begins like one of `recordLog`, and the lines after it until its object closes. */
  #held: SavedLine[] = [];
  /** The held line's object. It is scanned lazily, when a line follows that may continue it. */
  #object: OpenObject | null = null;
  /** The length of the longest line so far, which estimates the width of the console. */
  #width = 0;

  constructor(emit: (line: SavedLine) => void) {
    this.#emit = emit;
  }

  /** Whether the object of an earlier line is still open. */
  get isWithinLine(): boolean {
    if (this.#held.length === 0) return false;
    this.#object ??= new OpenObject(this.#held[0].text);
    return !this.#object.isClosed;
  }

  push(line: SavedLine): void {
    const { prefix, source, text } = line;
    const isStart = startsRecordedLine(text);
    if (!isStart && this.#continuesHeldLine(source)) {
      this.#held.push(line);
      this.#object?.add(text);
      if (!this.isWithinLine) this.#held = this.#join();
    } else {
      this.flush();
      if (isStart) this.#held.push(line);
      else this.#emit(line);
    }
    this.#width = Math.max(this.#width, prefix.length + text.length);
  }

  /** A faster `push` for a line without a prefix that is known to begin a step. */
  pushStep(line: SavedLine): void {
    if (this.#held.length !== 1 || this.#object !== null) return this.push(line);
    this.#emit(this.#held[0]);
    this.#held[0] = line;
    this.#width = Math.max(this.#width, line.text.length);
  }

  /** A faster `push` for a line that neither continues another nor is continued here. */
  pushWhole(line: SavedLine): void {
    if (this.#held.length > 0) this.flush();
    this.#emit(line);
  }

  flush(): void {
    for (const line of this.#held) this.#emit(line);
    this.#held = [];
    this.#object = null;
  }

  /** A console does not repeat the prefix when it wraps, so a line without a source can be a continuation too. */
  #continuesHeldLine(source: string | null): boolean {
    return this.isWithinLine && (source === null || source === this.#held[0].source);
  }

  /** Joins the held parts of a closed object. If the original text is uncertain, the line is reported as lost. */
  #join(): SavedLine[] {
    const [first] = this.#held;
    const parts = this.#held.filter(({ text }) => text !== "");
    const interruptions = this.#held.filter(({ interruption }) => interruption !== undefined);
    const texts = parts.map(({ text }) => text);
    const text = texts.join("");
    // Invalid JSON is left to the reader, which ignores an unfinished line and reports any other.
    if (!isJson(text)) return this.#held;

    const isSplitByRotation = interruptions.length > 0;
    const isExact = isSplitByRotation || this.#keepsAllSpaces(parts);
    if (!isExact || splitsCharacter(texts)) {
      return [lossAt(first, "a line is wrapped, which may have changed its text"), ...interruptions];
    }
    const restored = !isSplitByRotation && areJournalParts(parts) ? joinJournalParts(texts) : text;
    return [restored === null ? lossAt(first, STRIPPED_SPACES) : { ...first, text: restored }, ...interruptions];
  }

  /** No space was dropped if each part fills its row, and none matters if all breaks are outside of strings. */
  #keepsAllSpaces(parts: readonly SavedLine[]): boolean {
    const rowWidth = Math.min(this.#width, MIN_UNTRIMMED_CHARS);
    const fillRows = parts.slice(0, -1).every(({ prefix, text }) => prefix.length + text.length >= rowWidth);
    return fillRows || isJson(parts.map(({ text }) => text).join("\n"));
  }
}

/** Whether `text` begins like a step or a header, even if it was split within those first characters. */
function startsRecordedLine(text: string): boolean {
  if (text.startsWith(STEP_START) || text.startsWith(RECORDED_HEADER_START)) return true;
  return text.length > 1 && (STEP_START.startsWith(text) || RECORDED_HEADER_START.startsWith(text));
}

/** Whether a split fell inside a multi-byte character, which leaves a replacement character on both sides. */
export function splitsCharacter(parts: readonly string[]): boolean {
  return parts.some((part, i) => i > 0 && part.startsWith("\ufffd") && parts[i - 1].endsWith("\ufffd"));
}

/** For text that begins like an object, and so cannot be the JSON `null`. */
function isJson(text: string): boolean {
  return orNull(() => JSON.parse(text)) !== null;
}

/** Follows the braces of a JSON object that arrives in parts. */
export class OpenObject {
  #depth = 0;
  #position: "outside" | "inString" | "afterBackslash" = "outside";

  constructor(start: string) {
    this.add(start);
  }

  get isClosed(): boolean {
    return this.#depth <= 0;
  }

  add(part: string): void {
    for (let at = 0; at < part.length; at++) {
      const char = part[at];
      switch (this.#position) {
        case "outside":
          if (char === "{") this.#depth++;
          else if (char === "}") this.#depth--;
          else if (char === '"') this.#position = "inString";
          break;
        case "inString":
          if (char === "\\") this.#position = "afterBackslash";
          else if (char === '"') this.#position = "outside";
          break;
        case "afterBackslash":
          this.#position = "inString";
      }
    }
  }
}

// Joins the lines of `recordLog` that a console has wrapped, or that journald or a rotation has split.
//
// Each such line is one JSON object, which shows where it ends. The lines of other implementations do not, so their
// reader only reports them as cut.
import { RECORDED_HEADER_START } from "../native/log_line.ts";
import { areJournalParts, joinJournalParts, STRIPPED_SPACES } from "./journal_parts.ts";
import { lossAt, type SavedLine } from "./saved_line.ts";
import { orNull } from "../../base/or_null.ts";

const STEP_START = '{"node":';

/** A part of this length was split by a limit in bytes, and not by a console, which may drop the spaces at a break. */
const MIN_UNTRIMMED_CHARS = 4_096;

export class WrappedLines {
  readonly #take: (line: SavedLine) => void;
  /** The latest line that begins like one of `recordLog`, and the lines after it until its object closes. */
  #held: SavedLine[] = [];
  /** Null until a line follows that may continue the held one. */
  #object: OpenObject | null = null;
  /** The length of the longest line so far. */
  #width = 0;

  constructor(take: (line: SavedLine) => void) {
    this.#take = take;
  }

  /** Whether the object of an earlier line is still open. */
  get isWithinLine(): boolean {
    return this.#held.length > 0 && !(this.#object ??= new OpenObject(this.#held[0].text)).isClosed;
  }

  push(line: SavedLine): void {
    const { prefix, source, text } = line;
    const isStart = text.startsWith(STEP_START) || text.startsWith(RECORDED_HEADER_START) ||
      (text.length > 1 && (STEP_START.startsWith(text) || RECORDED_HEADER_START.startsWith(text)));
    // A console repeats no prefix.
    if (!isStart && this.isWithinLine && (source === null || source === this.#held[0].source)) {
      this.#held.push(line);
      this.#object?.add(text);
      if (!this.isWithinLine) this.#held = this.#joined();
    } else {
      this.flush();
      if (isStart) this.#held.push(line);
      else this.#take(line);
    }
    this.#width = Math.max(this.#width, prefix.length + text.length);
  }

  /** A faster `push` for a line without a prefix that is known to begin a step. */
  pushStep(line: SavedLine): void {
    if (this.#held.length !== 1 || this.#object !== null) return this.push(line);
    this.#take(this.#held[0]);
    this.#held[0] = line;
    this.#width = Math.max(this.#width, line.text.length);
  }

  /** A faster `push` for a line that neither continues another nor is continued here. */
  pushWhole(line: SavedLine): void {
    if (this.#held.length > 0) this.flush();
    this.#take(line);
  }

  flush(): void {
    for (const line of this.#held) this.#take(line);
    this.#held = [];
    this.#object = null;
  }

  #joined(): SavedLine[] {
    const [first] = this.#held;
    const parts = this.#held.filter(({ text }) => text !== "");
    const interruptions = this.#held.filter(({ interruption }) => interruption !== undefined);
    const texts = parts.map(({ text }) => text);
    const text = texts.join("");
    // The reader ignores half a line, and reports any other invalid one.
    if (!isJson(text)) return this.#held;
    const isFull = ({ prefix, text }: SavedLine): boolean =>
      prefix.length + text.length >= Math.min(this.#width, MIN_UNTRIMMED_CHARS);
    const isExact = interruptions.length > 0 || parts.slice(0, -1).every(isFull) || isJson(texts.join("\n"));
    if (!isExact || splitsCharacter(texts)) {
      return [lossAt(first, "a line is wrapped, which may have changed its text"), ...interruptions];
    }
    const restored = interruptions.length === 0 && areJournalParts(parts) ? joinJournalParts(texts) : text;
    return [restored === null ? lossAt(first, STRIPPED_SPACES) : { ...first, text: restored }, ...interruptions];
  }
}

/** Whether each of two adjacent parts has lost its half of a character. */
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
      if (this.#position === "afterBackslash") this.#position = "inString";
      else if (char === '"') this.#position = this.#position === "outside" ? "inString" : "outside";
      else if (this.#position === "outside") this.#depth += char === "{" ? 1 : char === "}" ? -1 : 0;
      else if (char === "\\") this.#position = "afterBackslash";
    }
  }
}

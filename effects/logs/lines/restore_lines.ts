// Turns the lines of a saved log into the lines that its program wrote.
//
// A line passes these steps, each of which does nothing to a clean log:
//
//   1. An array becomes its elements.
//   2. Colors, and the prefixes and records of collectors, are removed. They may be nested.
//   3. The parts of a line that a collector has split are joined.
//   4. Any other prefix is removed, if the header of `recordLog` has one.
//   5. Wrapped lines of `recordLog` are joined.
//   6. The bytes of a character that was split are decoded.
//
// A collector is a program that stores a process's output, such as Docker's log driver or journald. Where a step finds
// that something is missing, it passes on an interruption instead: a "loss" if lines are certainly missing there, and a
// "seam" if they may be, as at a rotation.
import { withoutEscapes } from "../../base/input/escaped_bytes.ts";
import { splitLines } from "../../base/input/text_lines.ts";
import { TIMESTAMP } from "../foreign/formats/timestamp.ts";
import { valueEnd } from "../native/json_objects.ts";
import { endsLikeRecordedHeader, isRecordedLine, RECORDED_HEADER, RECORDED_STEP } from "../native/log_line.ts";
import { type Collected, withoutPrefix } from "./collectors.ts";
import { RECORD_START, RecordReader } from "./collector_records.ts";
import { lossAt, plainLine, type SavedLine, seamAt } from "./saved_line.ts";
import { WrappedLines } from "./wrapped_lines.ts";
import { EXACT_MARKER } from "../../recorder/mod.ts";
import { orNull } from "../../base/or_null.ts";
import { CollectedParts, tooLong } from "./collected_parts.ts";

/** How deeply collectors may be nested. For example, Compose adds a name and a time to a line that is itself a record. */
const MAX_COLLECTORS = 4;

// This file also runs in browsers, which lack `stripVTControlCharacters`.
// deno-lint-ignore no-control-regex
const COLOR = /\x1b\[[\d;]{0,40}[mK]/g;

/** Concatenated files have their byte order marks, and their zero bytes, at the start of a line. */
const LEADING_MARKS = /^[\0\ufeff]+/;

const ARRAY_OF_OBJECTS = /^\s*\[\s*\{\s*"/;
/** A file that begins like this is an array of lines. */
const ARRAY_OF_STRINGS = /^\s*\[\s*(?:$|"(?:[^"\\]|\\.){20})/;
/** After such a line, an array is a part of a larger value. */
const UNFINISHED = /[:=,{[(]\s*$/;

/** Only this much of the end of a line is searched for that. */
const MAX_TAIL_CHARS = 80;

/** A longer array is not parsed to learn whether it holds lines. */
const MAX_LIST_CHARS = 2 ** 16;

const SUPPRESSION = /\bSuppressed \d+ messages\b/;

/** Comments, and what the native reader takes for the text between two objects. */
const NO_PREFIX = /^\s*(?:#|\/[/*]|\{|[\s,[]*$)/;
/** The parts of a prefix that change from line to line: a line number, and a time in seconds or finer units. */
const COUNTER = /^\s*\d+[:\t]|\d{10,}(?:\.\d+)?|\d+\.\d{3,}\b(?!\.)/g;

/** The text before the next element of an array, and the text after the last one. */
const BEFORE_ELEMENT = /[\s,[]*(?=["{])/y;
const AFTER_ELEMENTS = /^[\s,[\]]*$/;

/** Takes the lines of a saved log one by one, and passes the restored lines to a callback. */
export class LineRestorer {
  /** The number of the latest line. */
  line = 0;
  readonly #maxChars: number;
  readonly #records = new RecordReader();
  readonly #wrapped: WrappedLines;
  readonly #split: CollectedParts;
  /** The latest line of the current file that is not blank. */
  #previous = "";
  #isInArray = false;
  /** Whether the lines of `recordLog` have a prefix that no collector is known to write. Null before the first. */
  #hasOwnPrefix: boolean | null = null;
  /** Whether the current file continues another one, and has had no text yet. */
  #isAtSeam = false;

  /** A line of `maxChars` characters may have been truncated. */
  constructor(take: (line: SavedLine) => void, maxChars: number) {
    this.#wrapped = new WrappedLines((line) => take(this.#decoded(line)));
    this.#maxChars = maxChars;
    this.#split = new CollectedParts(maxChars);
  }

  /** Whether `recordLog` has written some of the lines so far. */
  get isRecorded(): boolean {
    return this.#hasOwnPrefix !== null;
  }

  /** Call before each file but the first. The kind is "loss" if a file is missing before this one. */
  continueIn(cause: string, kind: "loss" | "seam"): void {
    this.#split.interrupt(kind);
    const place = plainLine("", this.line + 1);
    this.#wrapped.push(kind === "loss" ? lossAt(place, cause) : seamAt(place, cause));
    this.#previous = "";
    this.#isInArray = false;
    this.#isAtSeam = true;
  }

  push(raw: string): void {
    this.line++;
    const line = plainLine(raw, this.line);
    if (raw.length >= this.#maxChars) return this.#wrapped.push(tooLong(line, this.#maxChars));

    // Nearly all lines of a long log are clean, and take one of these two shortcuts.
    const isCleanSoFar = this.#hasOwnPrefix === false && !this.#isAtSeam;
    if (isCleanSoFar && raw.startsWith('{"node":') && raw.endsWith("}}")) {
      this.#previous = raw;
      return this.#wrapped.pushStep(line);
    }
    if (EXACT_MARKER.test(raw) && raw.endsWith("}}") && !raw.includes("\x1b")) {
      this.#previous = raw;
      return this.#wrapped.pushWhole(line);
    }

    const text = raw.replace(LEADING_MARKS, "");
    if (raw.startsWith("\0") && this.line > 1) this.#wrapped.push(seamAt(line, "the file has zero bytes"));
    this.#takeElements({ ...line, text });
    if (text.trim() !== "") this.#previous = text;
  }

  /** Call after the last line. */
  finish(): void {
    for (const line of this.#split.unfinished()) this.#takeWhole(line);
    this.#wrapped.flush();
  }

  /** Step 6. */
  #decoded(line: SavedLine): SavedLine {
    const prefix = withoutEscapes(line.prefix);
    const text = withoutEscapes(line.text);
    return text === line.text && prefix === line.prefix ? line : { ...line, prefix, text };
  }

  /** Step 1. */
  #takeElements(line: SavedLine): void {
    const { text } = line;
    if (this.#previous === "") this.#isInArray = ARRAY_OF_STRINGS.test(text) && !isPrintedList(text);
    const isArray = ARRAY_OF_OBJECTS.test(text) && !UNFINISHED.test(this.#previous.slice(-MAX_TAIL_CHARS));
    if (!isArray && !this.#isInArray) return this.#unwrap(line, 0);

    const { elements, rest } = splitElements(text);
    let hasUsedLineNumber = false;
    for (const element of elements) {
      const string = element.startsWith('"') ? orNull((): string => JSON.parse(element)) : null;
      // The checks of tests and of hosts compare line numbers, so each of their lines gets its own.
      const needsOwnNumber = string !== null || isRecordedLine(element) || EXACT_MARKER.test(element);
      if (needsOwnNumber) {
        if (hasUsedLineNumber) this.line++;
        hasUsedLineNumber = true;
      }
      this.#unwrap(plainLine(string ?? element, this.line), 0);
    }

    if (AFTER_ELEMENTS.test(rest)) return;
    // The elements span several lines, so the readers must join them.
    if (rest.includes("{")) this.#isInArray = false;
    this.#unwrap({ ...line, text: rest }, 0);
  }

  /** Step 2. `depth` is the number of collectors that have been removed from the line. */
  #unwrap(line: SavedLine, depth: number): void {
    const text = withoutColors(line.text);
    const collected = depth < MAX_COLLECTORS ? this.#records.read(text) ?? withoutPrefix(text) : null;
    if (collected !== null) return this.#takeCollected(line, collected, depth);
    if (RECORD_START.test(text) && !text.trimEnd().endsWith("}")) {
      return this.#wrapped.push(lossAt(line, "a record of the log driver is truncated"));
    }
    this.#takeWhole(text === line.text ? line : { ...line, text });
  }

  /** Step 3. */
  #takeCollected(outer: SavedLine, collected: Collected, depth: number): void {
    const whole = this.#split.add(originOf(outer, collected), collected, depth);
    if (whole === null) return;
    if (whole.interruption !== undefined) return this.#wrapped.push(whole);
    // A terminal adds a carriage return, and journald keeps a message of several lines in one record.
    for (const text of splitLines(whole.text.replace(/\r+$/, ""))) this.#unwrap({ ...whole, text }, depth + 1);
  }

  /** Passes a line on to step 5, after any interruption that its text reveals. */
  #takeWhole(whole: SavedLine): void {
    const line = this.#withoutOwnPrefix(whole);
    const { source, text } = line;
    const isAtSeam = this.#isAtSeam;
    if (text !== "") this.#isAtSeam = false;

    if (isRecordedLine(text)) {
      this.#hasOwnPrefix ??= false;
    } else if (source !== null && SUPPRESSION.test(text)) {
      this.#wrapped.push(lossAt({ ...line, source: null }, "journald has suppressed lines, because of its rate limit"));
    } else if (this.#hasOwnPrefix !== null && !this.#wrapped.isWithinLine) {
      if (isAtSeam && isEndOfObject(text)) return this.#wrapped.push(lossAt(line, "the file begins within a line"));
      // It is usually an echo of another line.
      if (RECORDED_STEP.test(text)) this.#wrapped.push(seamAt(line, "other text precedes a step"));
    }
    this.#wrapped.push(line);
  }

  /** Step 4. The prefix comes from the program's own logger, and tells the processes of one file apart. */
  #withoutOwnPrefix(line: SavedLine): SavedLine {
    if (this.#hasOwnPrefix === false) return line;
    const { source, text } = line;
    const prefix = this.#hasOwnPrefix
      ? textBefore(text, RECORDED_STEP) ?? textBefore(text, RECORDED_HEADER) ?? ""
      : prefixOfHeader(text);
    if (NO_PREFIX.test(prefix)) return line;
    this.#hasOwnPrefix = true;
    return {
      ...line,
      text: text.slice(prefix.length),
      prefix: line.prefix + prefix,
      isRelayed: true,
      source: (source ?? "") + prefix.replace(TIMESTAMP, "").replace(COUNTER, "").replace(/\s+/g, " "),
    };
  }
}

/** The text before the first match of the pattern, or null if there is none. */
function textBefore(text: string, pattern: RegExp): string | null {
  const start = text.search(pattern);
  return start < 0 ? null : text.slice(0, start);
}

/** The text before a header of `recordLog`. Empty if the line has no header. */
function prefixOfHeader(text: string): string {
  return endsLikeRecordedHeader(text) ? textBefore(text, RECORDED_HEADER) ?? "" : "";
}

/** The complete strings and objects at the start of a part of a JSON array, and the text after them. */
function splitElements(text: string): { readonly elements: readonly string[]; readonly rest: string } {
  const elements: string[] = [];
  let offset = 0;
  while (true) {
    BEFORE_ELEMENT.lastIndex = offset;
    const end = BEFORE_ELEMENT.test(text) ? valueEnd(text, BEFORE_ELEMENT.lastIndex) : null;
    if (end === null) return { elements, rest: text.slice(offset) };
    elements.push(text.slice(BEFORE_ELEMENT.lastIndex, end));
    offset = end;
  }
}

/** A line without text, which has what the collectors so far say about its source and its time. */
function originOf(outer: SavedLine, { at, isRelayed = false, mayBeOwn, prefix, source }: Collected): SavedLine {
  return {
    text: "",
    line: outer.line,
    prefix: outer.prefix + prefix,
    source: (outer.source ?? "") + source,
    certainSource: (outer.certainSource ?? "") + (mayBeOwn ? "" : source),
    at: outer.at ?? at,
    isRelayed: outer.isRelayed || isRelayed,
  };
}

export function withoutColors(text: string): string {
  return text.includes("\x1b") ? text.replace(COLOR, "") : text;
}

/** Whether a line is an array that the program itself has printed, such as its arguments, or a time and a message. */
function isPrintedList(text: string): boolean {
  const list = text.length > MAX_LIST_CHARS ? null : orNull((): unknown[] => JSON.parse(text));
  return list !== null && (list.some((element) => typeof element !== "string") || !/[ {]/.test(list.join()));
}

/** Whether a line closes a JSON object that it has not opened, as the second half of a line of `recordLog` does. */
export function isEndOfObject(text: string): boolean {
  return text.endsWith("}") && text.split("}").length > text.split("{").length;
}

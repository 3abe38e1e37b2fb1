// Finds the numbered lines of `recordLog` in a program's output: after any prefix, before any suffix, inside JSON
// strings, CSV or XML, and spread over several lines. The checksum decides whether a line was found whole, so nothing
// here knows any logger.
//
// A numbered line is a JSON object whose first key, the "marker", is `"raftfold"`. The scanner looks for that key. If
// it is inside a string, the scanner unquotes the string and scans it again. If the object does not end on its line, it
// becomes a "fragment", to which the next lines from the same source are added.
import { splitLines } from "../../base/input/text_lines.ts";
import { valueEnd } from "../native/json_objects.ts";
import { withoutColors } from "./restore_lines.ts";
import type { SavedLine } from "./saved_line.ts";
import { SplitLine } from "./split_line.ts";
import {
  ANY_MARKER,
  claimedIdOf,
  type LineId,
  type NumberedLine,
  readExact,
  readReformatted,
} from "../../recorder/mod.ts";
import { quotingOf, readInspected, readWithEscapedQuotes, readXmlText, type Unquote } from "./requoted_lines.ts";
import { orNull } from "../../base/or_null.ts";
import {
  appliedKeywordIn,
  isInCommand,
  KEYWORD,
  MARKER_FIELD,
  precedesCommand,
  startOfString,
  TEST_LINE,
  textBeforeObject,
} from "./keywords.ts";

/** Receives what a scanner finds. `saved` is the line of the file on which it begins. */
export interface ScanListener {
  intact?(found: NumberedLine, saved: SavedLine, suffix: string): void;
  /** `cause` is a clause, and `text` is what remains of the line. */
  damaged?(claimed: LineId, saved: SavedLine, cause: string, text: string): void;
  /** `text` begins with `raftfold: applied`. It has only those words if the rest is damaged. */
  applied?(text: string, saved: SavedLine): void;
  /** `text` follows the words `raftfold: test`. The line also counts as unrelated. */
  test?(text: string, saved: SavedLine): void;
  /** A line of `recordLog` without a number. */
  unnumbered?(saved: SavedLine): void;
  unrelated?(): void;
}

/** A collector's record may wrap a logger's, and so on. */
const MAX_NESTED_STRINGS = 4;

/** Another process may write this many lines between two parts of a line in the same pipe. */
const MAX_INTERVENING_LINES = 1_000;

const UNKNOWN_QUOTING = "is quoted in another way than in JSON, CSV or XML";

interface KeywordInString {
  /** The offset of the string's opening quote. */
  readonly start: number;
  readonly keywordAt: number;
  /** The keyword, if it is that of an applied command. */
  readonly applied: string | undefined;
}

/** A numbered line whose object is still open. */
interface Fragment {
  readonly saved: SavedLine;
  readonly parts: SplitLine;
  /**
   * Null if the parts are the numbered line itself. Otherwise they are a logger's record with the line in a string, which
   * is scanned again once it is whole, and this is the number of strings around that record.
   */
  readonly depth: number | null;
  readonly intactLinesBefore: number;
}

export class LineScanner {
  /** Whether some numbered line does not end on the line on which it begins. */
  hasBrokenLines = false;
  /** The quoting of the file's format. Statements have no checksum, so a numbered line must confirm it for them. */
  quoting: Unquote | null = null;
  readonly #listener: ScanListener;
  readonly #maxChars: number;
  /** By source. */
  readonly #fragments = new Map<string | null, Fragment>();
  #latestSource: string | null = null;
  #intactLines = 0;

  constructor(listener: ScanListener, maxChars: number) {
    this.#listener = listener;
    this.#maxChars = maxChars;
  }

  take(saved: SavedLine): void {
    const { text } = saved;
    const mayBeStatement = text.includes("raftfold: ") && !ANY_MARKER.test(text);
    if (this.quoting === null || !mayBeStatement) return this.#scan(text, saved, 0);
    for (const line of this.quoting(text)) this.#scan(line, saved, 1);
  }

  /** Call after the last line. */
  finish(): void {
    for (const source of this.#fragments.keys()) this.#abandon(source);
  }

  /** Scans a line, or the contents of a string that is nested `depth` strings deep in it. */
  #scan(text: string, saved: SavedLine, depth: number): void {
    const exact = readExact(text);
    if (exact !== null) return this.#addIntact(exact, saved, "");

    let rest: string | null = text;
    while (rest !== null) {
      const match = KEYWORD.exec(rest);
      if (match === null || isInCommand(match, rest)) break;
      rest = this.#takeKeyword(rest, match, saved, depth);
    }
    if (rest === text) this.#takeLineWithoutKeyword(text, saved);
  }

  #takeLineWithoutKeyword(text: string, saved: SavedLine): void {
    const test = TEST_LINE.exec(text);
    if (test === null || precedesCommand(text.slice(0, test.index))) return this.#continueFragment(text, saved);
    this.#listener.test?.(test[1].trim(), saved);
    this.#listener.unrelated?.();
  }

  /** Returns the text after the keyword's string, or null if the keyword concerns the whole rest of the line. */
  #takeKeyword(text: string, { groups = {}, index }: RegExpExecArray, saved: SavedLine, depth: number): string | null {
    const { applied, marker, unnumbered } = groups;
    if (unnumbered !== undefined) this.#listener.unnumbered?.(saved);
    if (marker !== undefined || unnumbered !== undefined) {
      this.#takeObjects(text, saved);
      return null;
    }

    const mayUnquote = depth < MAX_NESTED_STRINGS;
    const quoting = mayUnquote ? quotingOf(text.slice(index)) : null;
    if (quoting !== null) {
      this.#takeQuoted(text, quoting, saved, depth);
      return null;
    }

    const start = mayUnquote ? startOfString(text, index) : null;
    if (start === null) {
      if (applied !== undefined) this.#listener.applied?.(text.slice(index), saved);
      else this.#addDamaged(text, saved, UNKNOWN_QUOTING);
      return null;
    }
    return this.#takeString(text, { start, keywordAt: index, applied }, saved, depth);
  }

  /** Takes each object that begins with a marker. A killed process may have left half a line before one. */
  #takeObjects(text: string, saved: SavedLine): void {
    for (const afterMarker of text.split(MARKER_FIELD).slice(1)) {
      const object = `{"raftfold"${afterMarker}`;
      if (!this.#close(object, saved)) this.#open(object, saved, null);
    }
  }

  /** Scans the JSON string around a keyword. Returns the text after it, or null if it is not a valid string. */
  #takeString(
    text: string,
    { applied, keywordAt, start }: KeywordInString,
    saved: SavedLine,
    depth: number,
  ): string | null {
    const requoted = readWithEscapedQuotes(text, start);
    if (requoted !== null) {
      this.#addIntact(requoted, saved, "");
      return null;
    }
    const end = valueEnd(text, start);
    if (end === null) {
      // The string continues on the next line. The brace makes it an open object, which the end of its record closes.
      this.#open(`{ ${text.slice(start)}`, saved, depth);
      return null;
    }

    const string = end < keywordAt ? null : parseString(text.slice(start, end));
    if (string === null) {
      this.#addUnreadable(text, applied, saved, UNKNOWN_QUOTING);
      return null;
    }
    for (const line of splitLines(withoutColors(string))) this.#scan(line, saved, depth + 1);
    return text.slice(end);
  }

  /** Scans a line that is quoted as in CSV or XML. */
  #takeQuoted(text: string, quoting: Unquote, saved: SavedLine, depth: number): void {
    const intactBefore = this.#intactLines;
    const earlier = this.#fragments.get(saved.source);
    for (const line of quoting(text)) this.#scan(line, saved, depth + 1);
    if (depth === 0 && this.#intactLines > intactBefore) this.quoting = quoting;
    // A cell or an element may have ended an applied command early.
    this.hasBrokenLines = true;
    const opened = this.#fragments.get(saved.source);
    const start = text.lastIndexOf("{", text.lastIndexOf("raftfold"));
    if (opened === undefined || opened === earlier || start < 0) return;
    // The line may be split within an escape, so its parts are joined before they are unquoted.
    this.#fragments.delete(saved.source);
    this.#open(text.slice(start), saved, depth);
  }

  /** Begins a fragment, in place of any earlier one from the same source. */
  #open(text: string, saved: SavedLine, depth: number | null): void {
    this.#abandon(saved.source);
    this.hasBrokenLines = true;
    this.#latestSource = saved.source;
    // An applied command has no checksum that could confirm a prefix.
    const prefix = appliedKeywordIn(text) === undefined ? textBeforeObject(saved.text) : "";
    const parts = new SplitLine(text, prefix);
    this.#fragments.set(saved.source, { saved, parts, depth, intactLinesBefore: this.#intactLines });
  }

  /** Returns false if the object at the start of `text` does not end in it. */
  #close(text: string, saved: SavedLine): boolean {
    const end = valueEnd(text, 0);
    const line = readJsonUpTo(text, end) ?? readInspected(text) ?? readXmlText(text);
    if (line !== null) this.#addIntact(line.found, saved, line.suffix);
    else if (end !== null) this.#addDamaged(text, saved, "has a wrong checksum");
    return line !== null || end !== null;
  }

  #continueFragment(text: string, saved: SavedLine): void {
    // A console that wraps a line does not repeat its prefix.
    const source = saved.source ?? this.#latestSource;
    const fragment = this.#fragments.get(source);
    if (fragment === undefined) {
      // Brackets alone may belong to an indented record or array.
      if (/[^\s{[\]]/.test(text)) this.#listener.unrelated?.();
      return;
    }
    const { parts } = fragment;
    const isStale = this.#intactLines - fragment.intactLinesBefore > MAX_INTERVENING_LINES;
    if (isStale || parts.chars + text.length >= this.#maxChars) return this.#abandon(source);

    // The parts can be joined in several ways, with or without a prefix. Then the checksum decides.
    const candidates = parts.add(text);
    const isOnlyWay = parts.isClosed && candidates.length === 1 && candidates[0] === parts.whole.text;
    const joined = isOnlyWay ? candidates[0] : candidates.find((candidate) => this.#isConfirmed(candidate, fragment));
    if (joined !== undefined) {
      this.#fragments.delete(source);
      this.#takeJoined(joined, fragment);
    } else if (parts.isClosed) {
      this.#abandon(source);
    }
  }

  #takeJoined(text: string, { depth, saved }: Fragment): void {
    if (depth === null) this.#close(text, saved);
    else this.#scan(text, saved, depth + 1);
  }

  /** Whether joining the parts in this way gives a line with the right checksum. */
  #isConfirmed(text: string, fragment: Fragment): boolean {
    const trial = new LineScanner({}, this.#maxChars);
    trial.#takeJoined(text, fragment);
    return trial.#intactLines > 0;
  }

  /** Gives up waiting for more parts of the source's fragment, and reports what it has. */
  #abandon(source: string | null): void {
    const fragment = this.#fragments.get(source);
    this.#fragments.delete(source);
    if (fragment === undefined) return;
    const { isClosed, text } = fragment.parts.whole;
    if (isClosed) return this.#takeJoined(text, fragment);
    this.#addUnreadable(text, appliedKeywordIn(text), fragment.saved, "is truncated");
  }

  #addIntact(found: NumberedLine, saved: SavedLine, suffix: string): void {
    this.#intactLines++;
    this.#listener.intact?.(found, saved, suffix);
  }

  /** Reports a damaged applied command by its keyword alone, and anything else as a damaged numbered line. */
  #addUnreadable(text: string, appliedKeyword: string | undefined, saved: SavedLine, cause: string): void {
    if (appliedKeyword !== undefined) this.#listener.applied?.(appliedKeyword, saved);
    else this.#addDamaged(text, saved, cause);
  }

  #addDamaged(text: string, saved: SavedLine, cause: string): void {
    const claimed = claimedIdOf(text);
    if (claimed === null) return this.#listener.unrelated?.();
    this.hasBrokenLines = true;
    this.#listener.damaged?.(claimed, saved, cause, text);
  }
}

/** Reads the JSON object that ends at `end` as a numbered line. Null if it does not end, or has a wrong checksum. */
function readJsonUpTo(
  text: string,
  end: number | null,
): { readonly found: NumberedLine; readonly suffix: string } | null {
  if (end === null) return null;
  const found = readReformatted(text.slice(0, end));
  return found === null ? null : { found, suffix: text.slice(end) };
}

function parseString(json: string): string | null {
  return orNull((): string => JSON.parse(json));
}

// Finds the numbered lines in a program's output: after any prefix, before any suffix, inside JSON strings, CSV or XML,
// and spread over several lines. The checksum decides whether a line was found whole, so nothing here knows any
// logger.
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

/** The first of these decides what a line is. Any later one is a part of a command. */
const KEYWORD = new RegExp(
  [
    /(?<marker>"raftfold" ?(?:: ?(?:"|$)|$))/,
    /(?<applied>raftfold: applied\b)/,
    /(?<unnumbered>\{\\{0,15}"(?:version\\*":\\*"1\.\d+\\*",\\*"nodes|node\\*":\d+,(?:\\*"at\\*":[\d.e+-]+,)?\\*"(?:message\\*":\{\\*"type|state\\*":\{\\*"id)))/,
    ANY_MARKER,
  ].map(({ source }) => source).join("|"),
);

/** A failure report may quote the call that prints this line. */
const TEST_LINE = /(?<!\(["'`])raftfold: test\b(.{0,1000})/;

/** An unescaped marker cannot be inside a JSON string, so it always begins another line. */
const MARKER_FIELD = /\{?"raftfold"(?= ?(?:: ?(?:"|$)|$))/;

const COMMAND_KEY = /\b(?:command|cmd)"?[:=] ?"?\{?\\?"?$|^\s+"(?:data|context)": "/i;
const ENTRIES_KEY = /\bentries\W{1,4}[[<{]|"log": ?\[|"snapshot": ?\{/i;
const RAFT_WORD = /term\b|propose|append|"nodes"|"state"/i;

/** A collector's record may wrap a logger's, and so on. */
const MAX_NESTED_STRINGS = 4;

/** Another process may write this many lines between two parts of a line in the same pipe. */
const MAX_INTERVENING_LINES = 1_000;

/** A numbered line whose object is still open. */
interface Fragment {
  readonly saved: SavedLine;
  readonly parts: SplitLine;
  /** If it is instead the rest of a record from the string that holds the line: the number of strings around that record. */
  readonly depth: number | null;
  /** The number of intact lines before it. */
  readonly position: number;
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
    if (this.quoting === null || !text.includes("raftfold: ") || ANY_MARKER.test(text)) this.#scan(text, saved, 0);
    else for (const line of this.quoting(text)) this.#scan(line, saved, 1);
  }

  /** Call after the last line. */
  finish(): void {
    for (const source of this.#fragments.keys()) this.#abandon(source);
  }

  #scan(text: string, saved: SavedLine, depth: number): void {
    const exact = readExact(text);
    if (exact !== null) return this.#addIntact(exact, saved, "");
    let rest: string | null = text;
    for (let match; rest !== null && (match = KEYWORD.exec(rest)) !== null;) {
      if (match.groups?.unnumbered === undefined && precedesCommand(rest.slice(0, match.index))) break;
      rest = this.#takeKeyword(rest, match, saved, depth);
    }
    if (rest !== text) return;
    const test = TEST_LINE.exec(text);
    if (test === null || precedesCommand(text.slice(0, test.index))) return this.#continueFragment(text, saved);
    this.#listener.test?.(test[1].trim(), saved);
    this.#listener.unrelated?.();
  }

  /** Returns the text after the keyword's string, or null if the keyword concerns the whole rest of the line. */
  #takeKeyword(text: string, { groups = {}, index }: RegExpExecArray, saved: SavedLine, depth: number): string | null {
    const { applied, marker, unnumbered } = groups;
    if (unnumbered !== undefined) this.#listener.unnumbered?.(saved);
    // A killed process may have left half a line before a marker.
    if (marker !== undefined || unnumbered !== undefined) {
      for (const object of text.split(MARKER_FIELD).slice(1).map((part) => `{"raftfold"${part}`)) {
        if (!this.#close(object, saved)) this.#open(object, saved, null);
      }
      return null;
    }
    const quoting = depth < MAX_NESTED_STRINGS ? quotingOf(text.slice(index)) : null;
    if (quoting !== null) {
      this.#takeQuoted(text, quoting, saved, depth);
      return null;
    }
    const start = depth < MAX_NESTED_STRINGS ? startOfString(text, index) : -1;
    const requoted = start < 0 ? null : readWithEscapedQuotes(text, start);
    if (requoted !== null) {
      this.#addIntact(requoted, saved, "");
      return null;
    }
    const end = start < 0 ? null : valueEnd(text, start);
    const string = end === null || end < index ? null : parseString(text.slice(start, end));
    if (string !== null) {
      for (const line of splitLines(withoutColors(string))) this.#scan(line, saved, depth + 1);
      return text.slice(Number(end));
    }
    const isUnclosed = start >= 0 && end === null;
    if (isUnclosed) this.#open(`{ ${text.slice(start)}`, saved, depth);
    else if (applied !== undefined) this.#listener.applied?.(start < 0 ? text.slice(index) : applied, saved);
    else this.#addDamaged(text, saved, "is quoted in another way than in JSON, CSV or XML");
    return null;
  }

  #takeQuoted(text: string, quoting: Unquote, saved: SavedLine, depth: number): void {
    const known = this.#intactLines;
    const earlier = this.#fragments.get(saved.source);
    for (const line of quoting(text)) this.#scan(line, saved, depth + 1);
    if (depth === 0 && this.#intactLines > known) this.quoting = quoting;
    // A cell or an element may have ended an applied command early.
    this.hasBrokenLines = true;
    const opened = this.#fragments.get(saved.source);
    const start = text.lastIndexOf("{", text.lastIndexOf("raftfold"));
    if (opened === undefined || opened === earlier || start < 0) return;
    // The line may be split within an escape, so its parts are joined before they are unquoted.
    this.#fragments.delete(saved.source);
    this.#open(text.slice(start), saved, depth);
  }

  #open(text: string, saved: SavedLine, depth: number | null): void {
    this.#abandon(saved.source);
    this.hasBrokenLines = true;
    this.#latestSource = saved.source;
    // An applied command has no checksum that could confirm a prefix.
    const isApplied = KEYWORD.exec(text)?.groups?.applied !== undefined;
    const before = isApplied ? "" : saved.text.slice(0, Math.max(0, saved.text.indexOf("raftfold") - 2));
    const parts = new SplitLine(text, before);
    this.#fragments.set(saved.source, { saved, parts, depth, position: this.#intactLines });
  }

  /** Returns false if the object at the start of `text` does not end in it. */
  #close(text: string, saved: SavedLine): boolean {
    const end = valueEnd(text, 0);
    const found = end === null ? null : readReformatted(text.slice(0, end));
    const line = found === null ? readInspected(text) ?? readXmlText(text) : { found, suffix: text.slice(Number(end)) };
    if (line !== null) this.#addIntact(line.found, saved, line.suffix);
    else if (end !== null) this.#addDamaged(text, saved, "has a wrong checksum");
    return line !== null || end !== null;
  }

  #continueFragment(text: string, saved: SavedLine): void {
    // A console that wraps a line does not repeat its prefix.
    const source = saved.source ?? this.#latestSource;
    const fragment = this.#fragments.get(source);
    if (fragment === undefined) return /[^\s{[\]]/.test(text) ? this.#listener.unrelated?.() : undefined;
    const { parts } = fragment;
    const isStale = this.#intactLines - fragment.position > MAX_INTERVENING_LINES;
    if (isStale || parts.chars + text.length >= this.#maxChars) return this.#abandon(source);
    const closed = parts.add(text);
    const isOnlyWay = parts.isClosed && closed.length === 1 && closed[0] === parts.whole.text;
    const joined = isOnlyWay ? closed[0] : closed.find((one) => this.#isConfirmed(one, fragment));
    if (joined === undefined) return parts.isClosed ? this.#abandon(source) : undefined;
    this.#fragments.delete(source);
    this.#takeJoined(joined, fragment);
  }

  #takeJoined(text: string, { depth, saved }: Fragment): void {
    if (depth === null) this.#close(text, saved);
    else this.#scan(text, saved, depth + 1);
  }

  #isConfirmed(text: string, fragment: Fragment): boolean {
    const trial = new LineScanner({}, this.#maxChars);
    trial.#takeJoined(text, fragment);
    return trial.#intactLines > 0;
  }

  #abandon(source: string | null): void {
    const fragment = this.#fragments.get(source);
    this.#fragments.delete(source);
    if (fragment === undefined) return;
    const { isClosed, text } = fragment.parts.whole;
    if (isClosed) return this.#takeJoined(text, fragment);
    const applied = KEYWORD.exec(text)?.groups?.applied;
    if (applied !== undefined) this.#listener.applied?.(applied, fragment.saved);
    else this.#addDamaged(text, fragment.saved, "is truncated");
  }

  #addIntact(found: NumberedLine, saved: SavedLine, suffix: string): void {
    this.#intactLines++;
    this.#listener.intact?.(found, saved, suffix);
  }

  #addDamaged(text: string, saved: SavedLine, cause: string): void {
    const claimed = claimedIdOf(text);
    if (claimed === null) return this.#listener.unrelated?.();
    this.hasBrokenLines = true;
    this.#listener.damaged?.(claimed, saved, cause, text);
  }
}

/** Whether a command follows, in a handwritten or indented log or in that of another implementation. */
function precedesCommand(text: string): boolean {
  return COMMAND_KEY.test(text) || (RAFT_WORD.test(text) && ENTRIES_KEY.test(text));
}

/** The position of the quote that opens the JSON string around the position `at`, or -1. */
function startOfString(text: string, at: number): number {
  let start = text.lastIndexOf('"', at);
  while (start > 0 && text[start - 1] === "\\") start = text.lastIndexOf('"', start - 1);
  // After any other character, the quote ends a string of the prefix.
  return start <= 0 || /[\s:=,[(]/.test(text[start - 1]) ? start : -1;
}

function parseString(json: string): string | null {
  return orNull((): string => JSON.parse(json));
}

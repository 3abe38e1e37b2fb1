// Finds the numbered lines in a program's output: after any prefix, before any suffix, inside JSON strings, and spread
// over several lines. The checksum decides whether a line was found whole, so nothing here knows any logger.
import * as O from "fp-ts/lib/Option.js";
import { splitLines } from "../../../runtime/input/text_lines.ts";
import { valueEnd } from "../native/json_objects.ts";
import { withoutColors } from "../saved/restore_lines.ts";
import type { SavedLine } from "../saved/saved_line.ts";
import { OpenObject } from "../saved/wrapped_lines.ts";
import {
  ANY_MARKER,
  claimedIdOf,
  type LineId,
  type NumberedLine,
  readExact,
  readReformatted,
} from "../native/marker.ts";

/** Receives what a scanner finds. `saved` is the line of the file on which it begins. */
export interface ScanListener {
  intact?(found: NumberedLine, saved: SavedLine, suffix: string): void;
  /** `cause` is a clause. */
  damaged?(claimed: LineId, saved: SavedLine, cause: string): void;
  /** `text` begins with `raftfold: applied`. */
  applied?(text: string, saved: SavedLine): void;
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

/** An unescaped marker cannot be inside a JSON string, so it always begins another line. */
const MARKER_FIELD = /\{?"raftfold"(?= ?(?:: ?(?:"|$)|$))/;

/** The text before a command, in a handwritten or indented log or in that of another implementation. */
const BEFORE_COMMAND =
  /\bentries\W{1,4}[[<{]|"log": ?\[|\b(?:command|cmd)"?[:=] ?"?\{?\\*"?$|^\s+"(?:data|context)": "|"snapshot": ?\{/i;

/** A collector's record may wrap a logger's, and so on. */
const MAX_NESTED_STRINGS = 4;

/** Another process may write this many lines between two parts of a line in the same pipe. */
const MAX_INTERVENING_LINES = 1_000;

/** A numbered line whose object is still open. */
interface Fragment {
  readonly saved: SavedLine;
  readonly object: OpenObject;
  text: string;
  /** The number of intact lines before it. */
  readonly position: number;
}

export class LineScanner {
  /** Whether some numbered line does not end on the line on which it begins. */
  hasBrokenLines = false;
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
    this.#scan(saved.text, saved, 0);
  }

  /** Call after the last line. */
  finish(): void {
    for (const source of this.#fragments.keys()) this.#abandon(source);
  }

  #scan(text: string, saved: SavedLine, depth: number): void {
    const exact = readExact(text);
    if (exact !== null) return this.#addIntact(exact, saved, "");
    const match = KEYWORD.exec(text);
    const before = text.slice(0, match?.index ?? 0);
    if (match === null) return this.#continueFragment(text, saved);
    const { applied, marker, unnumbered } = match.groups ?? {};
    if (unnumbered !== undefined) this.#listener.unnumbered?.(saved);
    // A killed process may have left half a line before a marker.
    if (marker !== undefined || unnumbered !== undefined) {
      for (const part of text.split(MARKER_FIELD).slice(1)) this.#open(`{"raftfold"${part}`, saved);
    } else if (BEFORE_COMMAND.test(before)) this.#continueFragment(text, saved);
    else {
      const string = depth < MAX_NESTED_STRINGS ? stringAround(text, match.index) : null;
      if (string !== null) { for (const line of splitLines(withoutColors(string))) this.#scan(line, saved, depth + 1); }
      else if (applied !== undefined) this.#listener.applied?.(text.slice(match.index), saved);
      else this.#addDamaged(text, saved, "is truncated, or is quoted in another way than as a JSON string");
    }
  }

  #open(text: string, saved: SavedLine): void {
    if (this.#close(text, saved)) return;
    this.#abandon(saved.source);
    this.hasBrokenLines = true;
    this.#latestSource = saved.source;
    this.#fragments.set(saved.source, { saved, text, object: new OpenObject(text), position: this.#intactLines });
  }

  /** Returns false if the object at the start of `text` does not end in it. */
  #close(text: string, saved: SavedLine): boolean {
    const end = valueEnd(text, 0);
    if (end === null) return false;
    const found = readReformatted(text.slice(0, end));
    if (found === null) this.#addDamaged(text, saved, "has a wrong checksum");
    else this.#addIntact(found, saved, text.slice(end));
    return true;
  }

  #continueFragment(text: string, saved: SavedLine): void {
    // A console that wraps a line does not repeat its prefix.
    const source = saved.source ?? this.#latestSource;
    const fragment = this.#fragments.get(source);
    if (fragment === undefined) return /[^\s{[\]]/.test(text) ? this.#listener.unrelated?.() : undefined;
    const isStale = this.#intactLines - fragment.position > MAX_INTERVENING_LINES;
    if (isStale || fragment.text.length + text.length >= this.#maxChars) return this.#abandon(source);
    fragment.text += text;
    fragment.object.add(text);
    if (!fragment.object.isClosed) return;
    if (this.#close(fragment.text, fragment.saved)) this.#fragments.delete(source);
    else this.#abandon(source);
  }

  #abandon(source: string | null): void {
    const fragment = this.#fragments.get(source);
    this.#fragments.delete(source);
    if (fragment !== undefined) this.#addDamaged(fragment.text, fragment.saved, "is truncated");
  }

  #addIntact(found: NumberedLine, saved: SavedLine, suffix: string): void {
    this.#intactLines++;
    this.#listener.intact?.(found, saved, suffix);
  }

  #addDamaged(text: string, saved: SavedLine, cause: string): void {
    const claimed = claimedIdOf(text);
    if (claimed === null) return this.#listener.unrelated?.();
    this.hasBrokenLines = true;
    this.#listener.damaged?.(claimed, saved, cause);
  }
}

/** The value of the JSON string that contains the position `at`, if there is one. */
function stringAround(text: string, at: number): string | null {
  let start = text.lastIndexOf('"', at);
  while (start > 0 && text[start - 1] === "\\") start = text.lastIndexOf('"', start - 1);
  // After any other character, the quote ends a string of the prefix.
  const end = start === 0 || /[\s:=,[(]/.test(text[start - 1] ?? "") ? valueEnd(text, start) : null;
  return end === null || end < at ? null : O.toNullable(O.tryCatch((): string => JSON.parse(text.slice(start, end))));
}

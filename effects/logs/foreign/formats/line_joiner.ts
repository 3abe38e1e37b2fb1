// Joins a struct that is printed on several lines, as by `console.log`, `pprint`, `{:#?}` or indented JSON, so that the
// parsers see one line per message. A struct begins on a line that leaves a bracket open. It continues while lines are
// indented further, and ends when its brackets balance.
import { type LineOrigin, MAX_LINE_CHARS } from "../../events/log_event.ts";

/** A line, or several joined ones, with the origin of the first. */
export interface JoinedLine {
  readonly text: string;
  readonly origin: LineOrigin;
}

/** A quoted string, in which brackets do not count. An apostrophe within a word does not begin one. */
const STRING = /"(?:[^"\\]|\\.){0,9999}"|(?<![\w'])'(?:[^'\\]|\\.){0,9999}'|(?<=\bu)'[^']{0,9999}'/g;
/** Maelstrom's Python nodes print this on the line before each message. */
const LABEL = /\b(?:Received|Sent|Sending):?$/;

const MAX_LABEL_CHARS = 200;

/** Protobuf text and etcd's transcripts have their own readers. */
const HAS_OWN_READER = /Msg[A-Z]|msg_type: Msg|raft-/;

/** A struct whose brackets are not closed yet. */
interface OpenStruct {
  readonly parts: string[];
  /** The total length of the parts. */
  chars: number;
  /** The number of open brackets. */
  depth: number;
  /** The origin and the indentation of its first line. */
  readonly origin: LineOrigin;
  readonly indent: number;
}

export class LineJoiner {
  #open: OpenStruct | null = null;
  /** The previous line if it matched `LABEL`, or else empty. */
  #label = "";

  /** Returns the lines that are complete after this one. */
  take(text: string, origin: LineOrigin): readonly JoinedLine[] {
    const open = this.#open;
    const trimmed = text.trim();
    if (open !== null && continuesStruct(open, text, origin)) {
      open.parts.push(trimmed);
      open.chars += trimmed.length;
      open.depth += depthOf(trimmed);
      return open.depth > 0 ? [] : this.finish();
    }

    const earlier = this.finish();
    const labelled = this.#label !== "" && trimmed.startsWith("{") ? `${this.#label} ${trimmed}` : text;
    this.#label = trimmed.length < MAX_LABEL_CHARS && LABEL.test(trimmed) ? trimmed : "";
    if (this.#label !== "") return earlier;

    const depth = mayBeginStruct(trimmed) ? depthOf(trimmed) : 0;
    if (depth <= 0) return [...earlier, { text: labelled, origin }];
    this.#open = { parts: [labelled.trimEnd()], chars: labelled.length, depth, origin, indent: indentOf(text) };
    return earlier;
  }

  /** Returns the struct that is still open, if any. */
  finish(): readonly JoinedLine[] {
    const open = this.#open;
    this.#open = null;
    return open === null ? [] : [{ text: open.parts.join(" "), origin: open.origin }];
  }
}

function mayBeginStruct(trimmed: string): boolean {
  return /[{[(,]$/.test(trimmed) && /[{(]/.test(trimmed) && !HAS_OWN_READER.test(trimmed);
}

function continuesStruct(open: OpenStruct, text: string, origin: LineOrigin): boolean {
  if (open.chars >= MAX_LINE_CHARS) return false;
  // A logger puts its prefix before only the first line of a message, and a collector before each line.
  const hasLostPrefix = origin.prefix === "" && open.origin.prefix !== "" &&
    (open.origin.source ?? "").startsWith(origin.source ?? "");
  if (!hasLostPrefix && origin.source !== open.origin.source) return false;
  const isIndented = indentOf(text) > (hasLostPrefix ? 0 : open.indent);
  return isIndented || /^\s*[}\])]/.test(text);
}

function indentOf(text: string): number {
  return text.length - text.trimStart().length;
}

/** The number of brackets that a text leaves open. */
export function depthOf(text: string): number {
  let depth = 0;
  for (const char of text.replace(STRING, "")) {
    if ("{[(".includes(char)) depth++;
    else if ("}])".includes(char)) depth--;
  }
  return depth;
}

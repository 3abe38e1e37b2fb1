// Joins a struct that is printed on several lines, as by `console.log`, `pprint`, `{:#?}` or indented JSON.
import { type LineOrigin, MAX_LINE_CHARS } from "../../events/log_event.ts";

/** A line, or several joined ones, with the origin of the first. */
export interface JoinedLine {
  readonly text: string;
  readonly origin: LineOrigin;
}

const STRING = /"(?:[^"\\]|\\.){0,9999}"|(?<![\w'])'(?:[^'\\]|\\.){0,9999}'|(?<=\bu)'[^']{0,9999}'/g;
/** Maelstrom's Python nodes print this on the line before each message. */
const LABEL = /\b(?:Received|Sent|Sending):?$/;

export class LineJoiner {
  #open:
    | { parts: string[]; chars: number; depth: number; readonly origin: LineOrigin; readonly indent: number }
    | null = null;
  #label = "";

  /** Returns the lines that are complete after this one. */
  take(text: string, origin: LineOrigin): readonly JoinedLine[] {
    const open = this.#open;
    const trimmed = text.trim();
    const indent = text.length - text.trimStart().length;
    // A logger puts its prefix before only the first line of a message, and a collector before each line.
    const lacksPrefix = open !== null && origin.prefix === "" && open.origin.prefix !== "" &&
      (open.origin.source ?? "").startsWith(origin.source ?? "");
    const isOpen = open !== null && (lacksPrefix || open.origin.source === origin.source) &&
      open.chars < MAX_LINE_CHARS;
    if (isOpen && (indent > (lacksPrefix ? 0 : open.indent) || /^[}\])]/.test(trimmed))) {
      open.parts.push(trimmed);
      open.chars += trimmed.length;
      open.depth += depthOf(trimmed);
      return open.depth > 0 ? [] : this.finish();
    }
    const earlier = this.finish();
    const whole = this.#label !== "" && trimmed.startsWith("{") ? `${this.#label} ${trimmed}` : text;
    this.#label = trimmed.length < 200 && LABEL.test(trimmed) ? trimmed : "";
    if (this.#label !== "") return earlier;
    // Protobuf text and etcd's transcripts have their own readers.
    const depth = /[{[(,]$/.test(trimmed) && /[{(]/.test(trimmed) && !/Msg[A-Z]|msg_type: Msg|raft-/.test(trimmed)
      ? depthOf(trimmed)
      : 0;
    if (depth <= 0) return [...earlier, { text: whole, origin }];
    this.#open = { parts: [whole.trimEnd()], chars: whole.length, depth, origin, indent };
    return earlier;
  }

  /** Returns the struct that is still open, if any. */
  finish(): readonly JoinedLine[] {
    const open = this.#open;
    this.#open = null;
    return open === null ? [] : [{ text: open.parts.join(" "), origin: open.origin }];
  }
}

/** The number of brackets that a text leaves open. */
export function depthOf(text: string): number {
  let depth = 0;
  for (const char of text.replace(STRING, "")) depth += "{[(".includes(char) ? 1 : "}])".includes(char) ? -1 : 0;
  return depth;
}

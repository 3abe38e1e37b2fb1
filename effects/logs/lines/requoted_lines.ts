// Recovers a numbered line of `recordLog` from output that has quoted it again, in some way other than JSON: by
// `util.inspect`, in a CSV cell or in an XML test report. `LineScanner` tries these readers when a line does not parse
// as it is. A wrong guess is harmless, because `readExact` verifies the line's checksum.
import { splitLines } from "../../base/input/text_lines.ts";
import { valueEnd } from "../native/json_objects.ts";
import { type NumberedLine, readExact } from "../../recorder/mod.ts";

export interface RequotedLine {
  readonly found: NumberedLine;
  /** The text after the numbered line. */
  readonly suffix: string;
}

const QUOTED_MARKER = String.raw`"{\"raftfold\":`;

/** Reads a line at the start of `text`, whose quotes were escaped by `util.inspect` or for a TAP comment. */
export function readInspected(text: string): RequotedLine | null {
  return readLeadingLine(text.replace(/\\([\\'`#])/g, "$1"));
}

/**
 * Reads a line from a string literal that begins at `start` and ends the text. Its writer has escaped the quotes, but
 * not the backslashes, so the literal is not valid JSON.
 */
export function readWithEscapedQuotes(text: string, start: number): NumberedLine | null {
  if (!/",?$/.test(text.slice(-2))) return null;
  // Trying only the last string keeps the work linear in a record with many lines.
  if (!text.startsWith(QUOTED_MARKER, start) || text.includes(QUOTED_MARKER, start + 1)) return null;
  const line = readLeadingLine(text.slice(start + 1).replaceAll('\\"', '"'));
  return line !== null && /^",?$/.test(line.suffix) ? line.found : null;
}

/** Undoes the quoting of a file format on one of its lines. */
export type Unquote = (text: string) => readonly string[];

/** Detects CSV or XML from how the quote after `raftfold` is escaped. `text` must begin at that word of a marker. */
export function quotingOf(text: string): Unquote | null {
  if (/^raftfold\\*""/.test(text)) return fromCsv;
  return /^raftfold\\*&/.test(text) ? fromXml : null;
}

/** A cell doubles its quotes. The quotes around it are dropped, so the other cells become a prefix and a suffix. */
function fromCsv(text: string): readonly string[] {
  return [text.replace(/"("?)/g, "$1")];
}

/** A tag ends a line, so that it does not become a part of an applied command. */
function fromXml(text: string): readonly string[] {
  return splitLines(decodeEntities(text.replace(/<[^<>]*>/g, "\n")));
}

const ENTITIES: Readonly<Record<string, string>> = { amp: "&", apos: "'", gt: ">", lt: "<", quot: '"' };

/** Decodes XML's entities. Only ASCII character references are decoded, because a numbered line has no others. */
function decodeEntities(text: string): string {
  return text.replace(
    /&(?:(amp|apos|gt|lt|quot)|#0*(\d{1,2}|1[01]\d|12[0-7]|x0*[0-7]?[\da-fA-F]));/g,
    (_, name: string | undefined, code: string) =>
      name === undefined ? String.fromCharCode(Number(`0${code}`)) : ENTITIES[name],
  );
}

/** Reads a line at the start of an XML text node or CDATA section. A writer splits the latter at each `]]>`. */
export function readXmlText(text: string): RequotedLine | null {
  if (text.includes("]]><![CDATA[")) return readLeadingLine(text.replaceAll("]]><![CDATA[", ""));
  return text.includes("&") ? readLeadingLine(decodeEntities(text)) : null;
}

function readLeadingLine(text: string): RequotedLine | null {
  const end = valueEnd(text, 0);
  if (end === null) return null;
  const found = readExact(text.slice(0, end));
  return found === null ? null : { found, suffix: text.slice(end) };
}

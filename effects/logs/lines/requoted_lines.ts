// Reads a numbered line that a pretty-printer or a file format has quoted unlike JSON. The checksum confirms the result.
import { splitLines } from "../../base/input/text_lines.ts";
import { valueEnd } from "../native/json_objects.ts";
import { type NumberedLine, readExact } from "../../recorder/mod.ts";

export interface RequotedLine {
  readonly found: NumberedLine;
  readonly suffix: string;
}

const QUOTED_MARKER = String.raw`"{\"raftfold\":`;

/** `text` begins inside a JavaScript string in single quotes or backticks, as `util.inspect` prints it, or in a TAP comment. */
export function readInspected(text: string): RequotedLine | null {
  return readStart(text.replace(/\\([\\'`#])/g, "$1"));
}

/** Reads a string from `start` to the end of `text` whose quotes are escaped, but not its backslashes. */
export function readWithEscapedQuotes(text: string, start: number): NumberedLine | null {
  if (!/",?$/.test(text.slice(-2))) return null;
  // Trying only the last string keeps the work linear in a record with many lines.
  if (!text.startsWith(QUOTED_MARKER, start) || text.includes(QUOTED_MARKER, start + 1)) return null;
  const line = readStart(text.slice(start + 1).replaceAll('\\"', '"'));
  return line !== null && /^",?$/.test(line.suffix) ? line.found : null;
}

/** Undoes the quoting of a file format on one of its lines. */
export type Unquote = (text: string) => readonly string[];

/** The quoting of the marker that `text` begins with, from its word `raftfold` on. */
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
  return splitLines(withoutEntities(text.replace(/<[^<>]*>/g, "\n")));
}

const ENTITIES: Readonly<Record<string, string>> = { amp: "&", apos: "'", gt: ">", lt: "<", quot: '"' };

/** A numbered line is in ASCII, so the numbers of other characters stay. */
function withoutEntities(text: string): string {
  return text.replace(
    /&(?:(amp|apos|gt|lt|quot)|#0*(\d{1,2}|1[01]\d|12[0-7]|x0*[0-7]?[\da-fA-F]));/g,
    (_, name: string | undefined, code: string) =>
      name === undefined ? String.fromCharCode(Number(`0${code}`)) : ENTITIES[name],
  );
}

/** `text` begins in XML that leaves quotes as they are. A CDATA section must be interrupted around `]]>`. */
export function readXmlText(text: string): RequotedLine | null {
  if (text.includes("]]><![CDATA[")) return readStart(text.replaceAll("]]><![CDATA[", ""));
  return text.includes("&") ? readStart(withoutEntities(text)) : null;
}

function readStart(text: string): RequotedLine | null {
  const end = valueEnd(text, 0);
  if (end === null) return null;
  const found = readExact(text.slice(0, end));
  return found === null ? null : { found, suffix: text.slice(end) };
}

// Reads a numbered line that a pretty-printer has quoted in another way than JSON does. The checksum confirms the result.
import { valueEnd } from "../formats/native/json_objects.ts";
import { type NumberedLine, readExact } from "../formats/native/marker.ts";

export interface RequotedLine {
  readonly found: NumberedLine;
  readonly suffix: string;
}

const QUOTED_MARKER = String.raw`"{\"raftfold\":`;

/** `text` begins inside a JavaScript string in single quotes or backticks, as `util.inspect` prints it. */
export function readInspected(text: string): RequotedLine | null {
  return readStart(text.replace(/\\([\\'`])/g, "$1"));
}

/** Reads a string from `start` to the end of `text` whose quotes are escaped, but not its backslashes. */
export function readWithEscapedQuotes(text: string, start: number): NumberedLine | null {
  if (!/",?$/.test(text.slice(-2))) return null;
  // Trying only the last string keeps the work linear in a record with many lines.
  if (!text.startsWith(QUOTED_MARKER, start) || text.includes(QUOTED_MARKER, start + 1)) return null;
  const line = readStart(text.slice(start + 1).replaceAll('\\"', '"'));
  return line !== null && /^",?$/.test(line.suffix) ? line.found : null;
}

function readStart(text: string): RequotedLine | null {
  const end = valueEnd(text, 0);
  if (end === null) return null;
  const found = readExact(text.slice(0, end));
  return found === null ? null : { found, suffix: text.slice(end) };
}

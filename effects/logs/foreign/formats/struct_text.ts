// Finds the structs in a line of a log, as programs print them: protobuf text, Go's `%+v`, Rust's `{:?}` and similar
// forms. `struct_parser.ts` then parses each one. The literals of other languages are first rewritten into that syntax.
import type { Fields, Struct } from "./fields.ts";
import { StructParser } from "./struct_parser.ts";

/** The type is the first field of a message. Only `MsgHup`, the zero value, omits it. */
const MESSAGE_START =
  /(?:\{ ?)?\b(?:msg_?)?type: ?(?:Msg\w{1,40}|\d{1,2}),? +(?:to|from):|\bto:(\d{1,20}) +from:\1 *$/i;
/** A bracket that is followed by the name of a field. */
const STRUCT_START = /[{(] ?[A-Za-z_]\w{0,63}(?::| ?=)/g;
/** A quoted string, with the separator that makes it a key. An apostrophe in unquoted text starts no string. */
const QUOTED =
  /(?:"((?:[^"\\]|\\.){0,99999})"|(?<=[:=>,([{] ?)[ub]?'((?:[^'\\]|\\.){0,99999})'(?=[:,)\]} ]|=>))( ?=> ?|: ?)?/;
/** A key in Ruby, or a keyword in EDN. */
const SYMBOL = /(?<=[{,] ?):([\w-]{1,64})(?: ?=> ?| )/;
/** A member of an enum in Python. */
const ENUM = /<\w{1,64}\.(\w{1,64}): [^>]{1,99}>/;
const DIALECTS = new RegExp([QUOTED, SYMBOL, ENUM].map(({ source }) => source).join("|"), "g");
/** A line holds a request, its response, and perhaps the logger's own fields. */
const MAX_STRUCTS = 4;

/** The longest name that the parser accepts for a field. */
const MAX_NAME_CHARS = 64;

/** Parses the protobuf message in `line`, after any prefix. Returns null if there is none; throws {@linkcode MALFORMED}. */
export function parseProtobufText(line: string): Fields | null {
  const start = line.search(MESSAGE_START);
  if (start < 0) return null;
  // Structured loggers quote the whole message, which escapes it a second time.
  if (line[start - 1] === '"') {
    const inner = new TextDecoder().decode(new StructParser(line, start - 1, "strict").quoted());
    return new StructParser(inner, 0, "strict").message();
  }
  return new StructParser(line, start, "strict").message();
}

/** Rewrites the keys and strings of Python, JavaScript, Ruby and EDN in the syntax that {@linkcode parseStructs} reads. */
export function inCommonSyntax(line: string): string {
  return line.replace(DIALECTS, (whole, doubleQuoted, singleQuoted, keySeparator, symbol, enumMember) => {
    if (symbol !== undefined) return `${symbol.replaceAll("-", "_")}: `;
    if (enumMember !== undefined) return enumMember;
    if (keySeparator !== undefined) return `${asFieldName(doubleQuoted ?? singleQuoted)}: `;
    return singleQuoted === undefined ? whole : inDoubleQuotes(singleQuoted);
  });
}

function asFieldName(key: string): string {
  return key.replace(/\W/g, "_").slice(0, MAX_NAME_CHARS) || "_";
}

/** Escapes the double quotes in the contents of a single-quoted string, and keeps its other escapes. */
function inDoubleQuotes(contents: string): string {
  return `"${contents.replace(/\\.|"/g, (match) => match === '"' ? '\\"' : match)}"`;
}

/** Parses the structs in `line`, whose values may be unquoted text. Throws {@linkcode MALFORMED}. */
export function parseStructs(line: string): readonly Struct[] {
  const structs: Struct[] = [];
  let from = 0;
  while (structs.length < MAX_STRUCTS) {
    STRUCT_START.lastIndex = from;
    const start = STRUCT_START.exec(line)?.index;
    if (start === undefined) break;
    const parser = new StructParser(line, start + 1, "loose");
    structs.push({ start, fields: parser.struct(line[start] === "{" ? "}" : ")", 0) });
    from = parser.position;
  }
  return structs;
}

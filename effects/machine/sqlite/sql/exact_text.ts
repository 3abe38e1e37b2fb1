// Reads text exactly. SQL can compute a text with NUL or with half of a surrogate pair, as `json_each` does from the escapes
// `\u0000` and `\ud800`. Deno reads a text only up to its first NUL, and every runtime replaces such a half. Neither shows in
// the result, so each result column is wrapped in an expression that returns such a text in hexadecimal.
import { Buffer } from "node:buffer";
import { OWN_PREFIX } from "./edition.ts";
import { quoteName, type Token, tokenize } from "./tokens.ts";

/** Begins an escaped text. It is random, so that no stored text can pose as one. */
const MARKER = `\u0001${crypto.randomUUID()}`;

const ROWS = `${OWN_PREFIX}_rows`;

/** Half of a surrogate pair in UTF-8, with one character for each byte. */
const SURROGATE = /(\xed[\xa0-\xbf][\x80-\xbf])/;

/** Returns a statement with the same parameters, effects and rows as `text`, whose values need `unescapeText`. */
export function withEscapedText(text: string, columns: readonly string[]): string {
  const tokens = tokenize(text).filter((token) => token.text !== ";");
  const clause = tokens.findIndex(({ depth, text }) => depth === 0 && text === "returning");
  const source = (part: readonly Token[]): string => text.slice(part[0].start, part[part.length - 1].end);
  if (clause < 0) return escaping(source(tokens), columns.length);

  // A statement with RETURNING cannot be a subquery, so each of its expressions becomes one.
  const items = splitAtCommas(tokens.slice(clause + 1)).map(source);
  const stars = items.filter((item) => item === "*").length;
  const starWidth = (columns.length - (items.length - stars)) / stars;
  const expressions: string[] = [];
  for (const item of items) {
    const first = expressions.length;
    expressions.push(...item === "*" ? columns.slice(first, first + starWidth).map(quoteName) : [item]);
  }
  const wrapped = expressions.map((expression) => `(${escaping(`SELECT ${expression}`, 1)})`);
  return `${source(tokens.slice(0, clause + 1))} ${wrapped.join()}`;
}

/** The `OFFSET` keeps SQLite from computing a column again for each mention of it. */
function escaping(query: string, width: number): string {
  const names = Array.from({ length: width }, (_, i) => `c${i}`);
  return `WITH ${ROWS}(${names.join()}) AS (${query})
    SELECT ${names.map(escaped).join()} FROM (SELECT * FROM ${ROWS} LIMIT -1 OFFSET 0)`;
}

/** `length` counts characters up to a NUL, so one pass clears a text in ASCII. `GLOB` reads half of a pair as U+FFFD. */
function escaped(name: string): string {
  return `CASE WHEN typeof(${name}) = 'text' AND length(${name}) < octet_length(${name})
    AND (instr(${name}, char(0)) OR ${name} GLOB '*\ufffd*') THEN '${MARKER}' || hex(${name}) ELSE ${name} END`;
}

function splitAtCommas(tokens: readonly Token[]): readonly (readonly Token[])[] {
  const parts: Token[][] = [[]];
  for (const token of tokens) {
    if (token.depth === 0 && token.text === ",") parts.push([]);
    else parts[parts.length - 1].push(token);
  }
  return parts;
}

export function unescapeText(text: string): string {
  if (!text.startsWith(MARKER)) return text;
  const parts = Buffer.from(text.slice(MARKER.length), "hex").toString("latin1").split(SURROGATE);
  return parts.map((part, i) => i % 2 === 0 ? Buffer.from(part, "latin1").toString() : surrogateOf(part)).join("");
}

function surrogateOf(bytes: string): string {
  return String.fromCharCode(0xd000 | (bytes.charCodeAt(1) & 63) << 6 | (bytes.charCodeAt(2) & 63));
}

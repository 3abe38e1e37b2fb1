// Keeps text exact. SQL can compute an *odd* text, which has NUL or half of a surrogate pair, as `json_each` does from the
// escapes `\u0000` and `\ud800`. Deno reads a text only up to its first NUL, and every runtime replaces such a half. Neither
// shows in the result, and testing every value would double the time of a query. So, from edition 2:
//
// - A statement that computes text fails if it stores an odd one in its table. Ordinary columns then need no test.
// - Any other result column is wrapped in an expression that returns an odd text in hexadecimal.
import { Buffer } from "node:buffer";
import { OWN_PREFIX } from "./edition.ts";
import { refusal } from "./errors.ts";
import { nameOf, quoteName, quoteText, type Token, tokenize } from "./tokens.ts";

/** Begins an escaped text. It is random, so that no stored text can pose as one. */
const MARKER = `\u0001${crypto.randomUUID()}`;

const ROWS = `${OWN_PREFIX}_rows`;

/** The function that aborts a statement which has stored an odd text. It gets the name of the column. */
export const REFUSE_ODD_TEXT = `${OWN_PREFIX}_refuse_text`;

/** Half of a surrogate pair in UTF-8, with one character for each byte. */
const SURROGATE = /(\xed[\xa0-\xbf][\x80-\xbf])/;

/** These decode escapes or character codes, or turn a blob into text. So do the operators `->>` and `||`. */
const DECODING = /^(cast|char|unistr|format|printf|concat(_ws)?|jsonb?_(extract|each|tree))$/;

export function refuseOddText(column: unknown): never {
  throw refusal(
    `The column ${column} must not get a text with NUL or half of a surrogate pair, which JSON can hold as \\u0000 or ` +
      "\\ud800. Remove that character, or store the text as a blob.",
  );
}

/** Whether these tokens can make an odd text out of values that are not. */
export function computesText(tokens: readonly Token[]): boolean {
  return tokens.some(({ text }, i) => {
    const next = tokens[i + 1]?.text;
    return next === "(" ? DECODING.test(nameOf(tokens[i])) : (text === "|" || text === ">") && next === text;
  });
}

/** What a statement needs. */
export interface TextChecks {
  readonly columns: readonly string[];
  /** For each result column, whether it may have an odd text. */
  readonly isEscaped: readonly boolean[];
  /** The columns of its table in which it may store an odd text. */
  readonly stored: readonly string[];
}

/**
 * Returns a statement with the same parameters and effects as `text`, whose values need `unescapeText`. If it must check
 * stored columns, its rows have one more value.
 */
export function withTextChecks(text: string, { columns, isEscaped, stored }: TextChecks): string {
  const tokens = tokenize(text).filter((token) => token.text !== ";");
  const found = tokens.findIndex(({ depth, text }) => depth === 0 && text === "returning");
  const source = (part: readonly Token[]): string => text.slice(part[0].start, part[part.length - 1].end);
  if (found < 0 && stored.length === 0) return escaping(source(tokens), isEscaped);

  // A statement with RETURNING cannot be a subquery, so its expressions become subqueries.
  const items = found < 0 ? [] : splitAtCommas(tokens.slice(found + 1)).map(source);
  const stars = items.filter((item) => item === "*").length;
  const starWidth = (columns.length - (items.length - stars)) / stars;
  const expressions: string[] = [];
  for (const item of items) {
    const first = expressions.length;
    expressions.push(...item === "*" ? columns.slice(first, first + starWidth).map(quoteName) : [item]);
  }
  const results = expressions.map((expression, i) =>
    isEscaped[i] ? `(${escaping(`SELECT ${expression}`, [true])})` : expression
  );
  const refusals = stored.map((name) => `WHEN ${isOdd(quoteName(name))} THEN ${REFUSE_ODD_TEXT}(${quoteText(name)})`);
  const check = stored.length === 0 ? [] : [`CASE ${refusals.join(" ")} END`];
  return `${source(found < 0 ? tokens : tokens.slice(0, found))} RETURNING ${[...results, ...check].join()}`;
}

/** The `OFFSET` keeps SQLite from computing a column again for each mention of it. */
function escaping(query: string, isEscaped: readonly boolean[]): string {
  const names = isEscaped.map((_, i) => `c${i}`);
  const results = names.map((name, i) =>
    isEscaped[i] ? `iif(${isOdd(name)}, '${MARKER}' || hex(${name}), ${name})` : name
  );
  return `WITH ${ROWS}(${names.join()}) AS (${query}) SELECT ${results.join()} FROM (SELECT * FROM ${ROWS} LIMIT -1 OFFSET 0)`;
}

/**
 * `length` counts characters up to a NUL, so one pass clears a text in ASCII. Half of a pair begins with the byte ED, as some
 * Korean letters do, but `GLOB` reads only the half as U+FFFD.
 */
function isOdd(name: string): string {
  return `typeof(${name}) = 'text' AND length(${name}) < octet_length(${name}) AND (instr(${name}, char(0))
    OR instr(${name}, CAST(x'ed' AS TEXT)) AND replace(${name}, '\ufffd', '') GLOB '*\ufffd*')`;
}

function splitAtCommas(tokens: readonly Token[]): readonly (readonly Token[])[] {
  const parts: Token[][] = [[]];
  for (const token of tokens) {
    if (token.depth === 0 && token.text === ",") parts.push([]);
    else parts[parts.length - 1].push(token);
  }
  return parts;
}

/** A text that is not escaped ends at a NUL in every runtime, because it does in Deno. */
export function unescapeText(text: string): string {
  if (!text.startsWith(MARKER)) return text.includes("\0") ? text.slice(0, text.indexOf("\0")) : text;
  const parts = Buffer.from(text.slice(MARKER.length), "hex").toString("latin1").split(SURROGATE);
  return parts.map((part, i) => i % 2 === 0 ? Buffer.from(part, "latin1").toString() : surrogateOf(part)).join("");
}

function surrogateOf(bytes: string): string {
  return String.fromCharCode(0xd000 | (bytes.charCodeAt(1) & 63) << 6 | (bytes.charCodeAt(2) & 63));
}

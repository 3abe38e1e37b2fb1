// Finds the arguments of allowed functions on which the supported versions of SQLite disagree, and the values of a full-text
// table that differ between nodes. They matter only where the result can be stored, so no query or report is checked.
// Each function returns why its input is not allowed, or null.
import { nameOf, type Token } from "./tokens.ts";

const DIFFERS = "because versions of SQLite compute it differently";

// ---- Dates, which are checked at each call ----

/** Some versions print the hour 24, and others the next day. */
const HOUR_24 = /^\s*(-?\d+-\d+-\d+[\st]*)?24:/;

const CLOCK = String.raw`([01]\d|2[0-3]):\d\d(:\d\d(\.\d+)?)?`;

/** The modifiers that SQLite 3.53 documents. A later version may give a meaning to any other. */
const MODIFIERS: readonly string[] = [
  String.raw`[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?\s+(second|minute|hour|day|month|year)s?`,
  `[+-]?${CLOCK}`,
  String.raw`[+-]\d{4,5}-\d\d-\d\d( ${CLOCK})?`,
  "start of (day|month|year)",
  "weekday [0-6]",
  "ceiling|floor|unixepoch|julianday|auto|subsec|subsecond",
];
const MODIFIER = new RegExp(`^(${MODIFIERS.join("|")})$`);

/** `time` is in lower case. */
export function whyTimeIsRefused(time: string): string | null {
  return HOUR_24.test(time) ? `A time with the hour 24 is not allowed, ${DIFFERS}. Use 00:00 of the next day.` : null;
}

/** `modifier` is in lower case. */
export function whyModifierIsRefused(modifier: string): string | null {
  if (MODIFIER.test(modifier)) return null;
  return "This date modifier is not allowed, because versions of SQLite may compute it differently. Combine those of " +
    "SQLite 3.53, as in date(x, 'start of month', '+1 month', '-1 day').";
}

export function whyDateFormatIsRefused(format: string): string | null {
  if (!format.replaceAll(/%[defFGgHIjJklmMpPRsSTUuVwWY%]/g, "").includes("%")) return null;
  return "This format of strftime() is not allowed, because versions of SQLite may compute it differently. Use the " +
    "substitutions of SQLite 3.53, such as %Y, %m and %d.";
}

// ---- Functions that SQLite runs itself, which are checked in the text ----

/** The conversions that SQLite 3.53 documents. */
const CONVERSION = /%[-+ 0#,!]*(\d+|\*)?(\.(\d*|\*))?l{0,2}[diufeEgGxXoszcpnqQw%]/g;

const MAX_SNIPPET_TOKENS = 64;

const SEARCH_FUNCTIONS: readonly string[] = ["bm25", "highlight", "snippet", "match"];

export function whyFormatIsRefused(tokens: readonly Token[], source: string): string | null {
  for (const [format] of callsOf(tokens, ["format", "printf"])) {
    const literal = literalOf(format, source);
    if (literal === null || literal.replaceAll(CONVERSION, "").includes("%")) {
      return "The first argument of format() and printf() must be a string literal with the conversions of SQLite 3.53, " +
        "because later versions know others, such as %J. For a variable width, use %*d or %.*f.";
    }
  }
  return null;
}

export function whySnippetIsRefused(tokens: readonly Token[]): string | null {
  const isValid = (size: readonly Token[] = []): boolean =>
    size.length === 1 && Number(size[0].text) >= 1 && Number(size[0].text) <= MAX_SNIPPET_TOKENS;
  if (callsOf(tokens, ["snippet"]).every((call) => isValid(call[5]))) return null;
  return `The last argument of snippet() must be a literal from 1 to ${MAX_SNIPPET_TOKENS}, because versions of SQLite ` +
    "treat other sizes differently.";
}

/**
 * A search can name the function that computes `rank`, in three ways, and that function could be `snippet`. An ordinary column
 * may be named `rank` too, so `=` counts only before a string that looks like a call.
 */
export function whyRankIsRefused(tokens: readonly Token[], source: string, table: string): string | null {
  const assigned = tokens.flatMap(({ text }, i) => {
    const value = tokens.slice(i + 1, i + 2);
    const isOperator = text === "match" || (text === "=" && /^'\s*\w+\s*\(/.test(value[0].text));
    const isOption = text === "," && tokens[i - 1].text === "'rank'" && tokens[i - 3]?.text === "values";
    return (isOperator && nameOf(tokens[i - 1]) === "rank") || isOption ? [value] : [];
  });
  const searches = callsOf(tokens, [table], ["into"]).flatMap((call) => call.slice(1));
  if ([...assigned, ...searches].every((value) => /^\s*bm25\s*\(/i.test(literalOf(value, source) ?? ""))) return null;
  return "The function for rank must be a literal such as 'bm25(10.0, 5.0)', because versions of SQLite compute others " +
    "differently.";
}

/** A full-text table has a hidden column of its own name, whose value counts the searches or the reads of this connection. */
export function whyHiddenColumnIsRefused(tokens: readonly Token[], table: string): string | null {
  /** By depth, whether a comma separates tables or the columns of an insert, and not expressions. */
  const isInNames: boolean[] = [];
  for (const [i, token] of tokens.entries()) {
    const { depth, text } = token;
    const before = tokens[i - 1]?.text;
    const after = tokens[i + 1]?.text;
    if (text === "(") isInNames[depth + 1] = before === "from" || tokens[i - 2]?.text === "into";
    else if (text === "from") isInNames[depth] = before !== "distinct";
    else if (["select", "where", "by", "set", "returning"].includes(text)) isInNames[depth] = false;
    if (text.startsWith("'") || nameOf(token) !== table) continue;

    const start = before === "." ? i - 2 : i;
    const preceding = tokens[start - 1]?.text;
    const isName = ["from", "join", "into", "update", "as"].includes(preceding) || after === "." || after === "(" ||
      ((preceding === "," || preceding === "(") && isInNames[depth]);
    const isSearch = after === "match" || after === "=" || SEARCH_FUNCTIONS.includes(tokens[start - 2]?.text);
    if (!isName && !isSearch) {
      return `The column ${table} of the full-text table is allowed only before MATCH and in its functions, because its ` +
        "value differs between nodes. Select rowid instead.";
    }
  }
  return null;
}

/** The arguments of each call of one of `names`, unless it follows one of the keywords in `except`. */
function callsOf(
  tokens: readonly Token[],
  names: readonly string[],
  except: readonly string[] = ["into", "table", "exists", "view", "references"],
): readonly (readonly (readonly Token[])[])[] {
  return tokens.flatMap(({ depth, text }, open) => {
    if (text !== "(" || !names.includes(nameOf(tokens[open - 1])) || except.includes(tokens[open - 2]?.text)) return [];
    const call: Token[][] = [[]];
    for (let i = open + 1; tokens[i]?.depth > depth; i++) {
      if (tokens[i].depth === depth + 1 && tokens[i].text === ",") call.push([]);
      else call[call.length - 1].push(tokens[i]);
    }
    return [call];
  });
}

/** A string literal with its case and its quotes removed, or null for any other expression. A doubled quote ends a token. */
function literalOf(expression: readonly Token[], source: string): string | null {
  if (expression.length === 0 || !expression.every(({ text }) => text.startsWith("'"))) return null;
  return source.slice(expression[0].start + 1, expression[expression.length - 1].end - 1);
}

// Splits SQL into tokens and statements. SQLite's authorizer says what a statement does, and the tokens show the few clauses
// that it does not report.

export interface Token {
  /** In lower case. A string or a quoted name keeps its quotes, so it never equals a keyword. */
  readonly text: string;
  readonly start: number;
  readonly end: number;
  /** The number of parentheses around the token. A parenthesis is not inside itself. */
  readonly depth: number;
}

const TOKEN = /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|\?\d*|[\w$\u0080-\uffff]+|\S/g;

/** Leaves out comments. */
export function tokenize(sql: string): readonly Token[] {
  const tokens: Token[] = [];
  let depth = 0;
  for (const { 0: text, index: start } of sql.matchAll(TOKEN)) {
    if (text.startsWith("--") || text.startsWith("/*")) continue;
    if (text === ")") depth--;
    tokens.push({ text: text.toLowerCase(), start, end: start + text.length, depth });
    if (text === "(") depth++;
  }
  return tokens;
}

/** The comments that begin with `--`, without their line ends. */
export function lineComments(sql: string): readonly RegExpExecArray[] {
  return Array.from(sql.matchAll(TOKEN).filter(([text]) => text.startsWith("--")));
}

/** Returns the statements of a script without their semicolons. Empty ones are left out. */
export function splitStatements(script: string): readonly string[] {
  const statements: string[] = [];
  let tokens: Token[] = [];
  const flush = (): void => {
    if (tokens.length > 0) statements.push(script.slice(tokens[0].start, tokens[tokens.length - 1].end));
    tokens = [];
  };
  for (const token of tokenize(script)) {
    if (token.text === ";" && !isInsideTrigger(tokens)) flush();
    else tokens.push(token);
  }
  flush();
  return statements;
}

/** The body of a trigger has semicolons of its own, and ends with `; END`. */
function isInsideTrigger(tokens: readonly Token[]): boolean {
  const isTrigger = /^create (temp |temporary )?trigger\b/.test(textOf(tokens.slice(0, 3)));
  return isTrigger && textOf(tokens.slice(-2)) !== "; end";
}

/** The tokens with single spaces between them. */
export function textOf(tokens: readonly Token[]): string {
  return tokens.map(({ text }) => text).join(" ");
}

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** The name that a token stands for, without its quotes. SQLite also takes a string as the name of a table. */
export function nameOf(token: Token | undefined): string {
  const text = token?.text ?? "";
  return /^['"`[]/.test(text) ? text.slice(1, -1) : text;
}

// Scripts are written in Lua 5.1, but fengari compiles Lua 5.3. This file hides the difference: it rewrites the source
// before it is compiled, and rewords the error messages afterwards.

/** The tokens that only 5.3 has. */
const LUA_53_TOKENS = ["//", "<<", ">>", "::", "&", "|", "~", "_ENV"];

/** Followed by an index into `LUA_53_TOKENS`, this malformed number stops the lexer where that token was. */
const ERROR_MARKER = "5.3.0.0.";

/** The characters that may follow a backslash in 5.1. */
const KNOWN_ESCAPE = /[abfnrtv\d\\"'\r\n]/;

const MAX_REWORDED_LENGTH = 1_000;

/** Rewrites escapes that 5.3 reads differently, and turns syntax that only 5.3 has into a syntax error. */
export function toLua53Source(source: string): string {
  // The start of a long string or long comment, a line comment, a quote, or a token of 5.3.
  const token = /(?:--)?\[(=*)\[|--[^\r\n]*|["']|\/\/|<<|>>|::|[&|]|~(?!=)|\b_ENV\b/g;
  let result = "";
  let copiedUpTo = 0;
  for (let match = token.exec(source); match !== null; match = token.exec(source)) {
    const [text, equalSigns] = match;
    if (equalSigns !== undefined) {
      const closing = source.indexOf(`]${equalSigns}]`, token.lastIndex);
      token.lastIndex = closing < 0 ? source.length : closing + 1;
    } else if (text === '"' || text === "'") {
      const start = token.lastIndex;
      const end = closingQuote(source, start, text);
      result += source.slice(copiedUpTo, start) + withoutUnknownEscapes(source.slice(start, end));
      copiedUpTo = end;
      token.lastIndex = end + 1;
    } else if (LUA_53_TOKENS.includes(text)) {
      return `${result}${source.slice(copiedUpTo, match.index)} ${ERROR_MARKER}${LUA_53_TOKENS.indexOf(text)}`;
    }
  }
  return result + source.slice(copiedUpTo);
}

/** The position of the quote that ends the string whose content begins at `start`, or else the end of the source. */
function closingQuote(source: string, start: number, quote: string): number {
  let at = start;
  while (at < source.length && source[at] !== quote) at += source[at] === "\\" ? 2 : 1;
  return Math.min(at, source.length);
}

/** 5.1 ignores the backslash of an unknown escape, which 5.3 would reject or interpret. */
function withoutUnknownEscapes(content: string): string {
  return content.replace(/\\(.)/gs, (escape, character) => KNOWN_ESCAPE.test(character) ? escape : character);
}

/** Rewords an error of the compiler or the VM as 5.1 reports it. */
export function toLua51Message(message: string): string {
  if (message.length > MAX_REWORDED_LENGTH) return message;
  return message
    .replace(/malformed number near '5\.3\.0\.0\.(\d)'$/, (_, i) => `unexpected symbol near '${LUA_53_TOKENS[i]}'`)
    .replace(/(?<=near )<eof>$|<(eof|name)>(?= expected)/g, "'$&'")
    .replace(/: syntax error near /, ": '=' expected near ")
    .replace(/(attempt to [a-z ]+ value) \((constant|for iterator) '.*'\)$/, "$1")
    .replace(/(attempt to [a-z ]+) (a \w+ value) \((\w+ '.*')\)$/, "$1 $3 ($2)");
}

// Translates between Lua 5.1, which scripts are written in, and the Lua 5.3 that fengari compiles.

/** Rewrites escapes that 5.3 reads differently, and turns syntax that only 5.3 has into a syntax error. */
export function toLua53Source(source: string): string {
  const token = /(?:--)?\[(=*)\[|--[^\r\n]*|["']|\/\/|<<|>>|::|[&|]|~(?!=)|\b_ENV\b/g;
  let [result, copied] = ["", 0];
  for (let match; (match = token.exec(source)) !== null;) {
    const [text, level] = match;
    if (level !== undefined) {
      token.lastIndex = source.indexOf(`]${level}]`, token.lastIndex) + 1 || source.length;
    } else if (text === '"' || text === "'") {
      let at = token.lastIndex;
      for (; at < source.length && source[at] !== text; at++) {
        if (source[at] !== "\\" || /[abfnrtv\d\\"'\r\n]/.test(source[++at] ?? "n")) continue;
        result += source.slice(copied, at - 1); // 5.1 ignores the backslash of an unknown escape.
        copied = at;
      }
      token.lastIndex = at + 1;
    } else if (!text.startsWith("--")) {
      // A malformed number stops the lexer on this line. `toLua51Message` decodes the token from it.
      return `${result}${source.slice(copied, match.index)} ${MARKER}${RESERVED.indexOf(text)}`;
    }
  }
  return result + source.slice(copied);
}

const RESERVED = ["//", "<<", ">>", "::", "&", "|", "~", "_ENV"];
const MARKER = "5.3.0.0.";

/** Rewords an error of the compiler or the VM as 5.1 reports it. */
export function toLua51Message(message: string): string {
  if (message.length > 1_000) return message;
  return message
    .replace(/malformed number near '5\.3\.0\.0\.(\d)'$/, (_, i) => `unexpected symbol near '${RESERVED[i]}'`)
    .replace(/(?<=near )<eof>$|<(eof|name)>(?= expected)/g, "'$&'")
    .replace(/: syntax error near /, ": '=' expected near ")
    .replace(/(attempt to [a-z ]+ value) \((constant|for iterator) '.*'\)$/, "$1")
    .replace(/(attempt to [a-z ]+) (a \w+ value) \((\w+ '.*')\)$/, "$1 $3 ($2)");
}

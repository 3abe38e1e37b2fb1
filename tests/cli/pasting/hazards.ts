// Finds what an interactive zsh or bash would not pass to a program as the reader expects.

/** The words that are meant to match the reader's files, each with a file that it matches. */
export const FILE_PATTERNS: Readonly<Record<string, string>> = {
  "../../../histories/*": "../../../histories/1.jsonl",
  "data/*/node.log": "data/1/node.log",
  "effects/cli/terminal/*.ts": "effects/cli/terminal/a.ts",
  "kv/pairs-*.db": "kv/pairs-1.db",
  "tests/deps/*.ts": "tests/deps/a.ts",
};

/** These apply to the text outside of quotes. */
const UNQUOTED: readonly (readonly [RegExp, string])[] = [
  [/(?:^|\s)#/, "zsh has no comments at its prompt"],
  [/[*?]|\[\S|\S\]/, "zsh fails if a pattern matches no file"],
  [/<[\w-][^\s<>]*>/, "a placeholder in angle brackets is a redirection"],
  [/(?:^|\s)=\S/, "zsh replaces a word that begins with = by the path of a program"],
  [/\$[\w{]/, "bash splits an unquoted variable into words, but zsh does not"],
  [/\{\S*(?:,|\.\.)\S*\}/, "braces expand to several words"],
  [/[^\s$(]\([^)]/, "a parenthesis within a word is a syntax error in bash, and a pattern in zsh"],
  [/(?:^|\s|for )(?:path|status)(?:=| in )/, "zsh reserves this variable"],
  [/(?:^|[;&|]|then|else) *(?:exit\b|set -[a-z]*e)/m, "this can close the reader's shell"],
  [/["']/, "a quote is not closed"],
];

/** These also apply within double quotes. */
const EXPANDED: readonly (readonly [RegExp, string])[] = [
  [/![^\s=]/, "an exclamation mark expands the history"],
  [/\$\w+(?:\[|:[a-zA-Z])/, "zsh reads a subscript or a modifier after a variable"],
];

/** Why the command cannot be pasted. The list is empty if it can. */
export function hazardsOf(command: string): readonly string[] {
  const words = command.split(/(\s+)/).map((word) => Object.hasOwn(FILE_PATTERNS, word) ? "_" : word).join("");
  // A command substitution has quotes of its own, so it is checked as a separate command.
  const inner: string[] = [];
  const outer = words.replace(/\\[^]|'[^']*'|"(?:\\[^]|\$\([^)]*\)|[^"\\])*"/g, (text) => {
    if (!text.startsWith('"')) return "_";
    return text.replace(/\\[^]|\$\(([^)]*)\)/g, (_, substituted?: string) => {
      if (substituted !== undefined) inner.push(substituted);
      return "_";
    });
  });
  const unquoted = outer.replace(/"[^"]*"/g, "_");
  return [
    ...UNQUOTED.filter(([pattern]) => pattern.test(unquoted)).map(([, why]) => why),
    ...EXPANDED.filter(([pattern]) => pattern.test(outer)).map(([, why]) => why),
    ...inner.flatMap(hazardsOf),
  ];
}

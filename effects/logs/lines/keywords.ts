// The words by which `line_scanner.ts` recognizes raftfold's lines anywhere in a program's output. A numbered line of
// `recordLog` is a JSON object whose first key, the "marker", is `"raftfold"`.
//
// A logged command may contain any of these words too, so a keyword does not count where the text before it announces a
// command.
import { ANY_MARKER } from "../../recorder/mod.ts";

/**
 * An unquoted marker, an applied command, a line of `recordLog` without a number, or a marker in any quoting. The first
 * match decides what a line is. Any later one is a part of a command.
 */
export const KEYWORD = new RegExp(
  [
    /(?<marker>"raftfold" ?(?:: ?(?:"|$)|$))/,
    /(?<applied>raftfold: applied\b)/,
    /(?<unnumbered>\{\\{0,15}"(?:version\\*":\\*"1\.\d+\\*",\\*"nodes|node\\*":\d+,(?:\\*"at\\*":[\d.e+-]+,)?\\*"(?:message\\*":\{\\*"type|state\\*":\{\\*"id)))/,
    ANY_MARKER,
  ].map(({ source }) => source).join("|"),
);

/** A failure report may quote the call that prints this line. */
export const TEST_LINE = /(?<!\(["'`])raftfold: test\b(.{0,1000})/;

/** An unescaped marker cannot be inside a JSON string, so it always begins another line. */
export const MARKER_FIELD = /\{?"raftfold"(?= ?(?:: ?(?:"|$)|$))/;

const COMMAND_KEY = /\b(?:command|cmd)"?[:=] ?"?\{?\\?"?$|^\s+"(?:data|context)": "/i;

const ENTRIES_KEY = /\bentries\W{1,4}[[<{]|"log": ?\[|"snapshot": ?\{/i;

const RAFT_WORD = /term\b|propose|append|"nodes"|"state"/i;

/** Whether a match of `KEYWORD` is only a part of a logged command. */
export function isInCommand(match: RegExpExecArray, text: string): boolean {
  return match.groups?.unnumbered === undefined && precedesCommand(text.slice(0, match.index));
}

/** Whether a command follows, in a handwritten or indented log or in that of another implementation. */
export function precedesCommand(text: string): boolean {
  return COMMAND_KEY.test(text) || (RAFT_WORD.test(text) && ENTRIES_KEY.test(text));
}

/** The words `raftfold: applied`, if they are the first keyword in the text. */
export function appliedKeywordIn(text: string): string | undefined {
  return KEYWORD.exec(text)?.groups?.applied;
}

/** The text before the `{"` that precedes a line's marker. */
export function textBeforeObject(line: string): string {
  return line.slice(0, Math.max(0, line.indexOf("raftfold") - '{"'.length));
}

/** The position of the quote that opens the JSON string around the position `at`, or null. */
export function startOfString(text: string, at: number): number | null {
  let start = text.lastIndexOf('"', at);
  while (start > 0 && text[start - 1] === "\\") start = text.lastIndexOf('"', start - 1);
  if (start < 0) return null;
  // After any other character, the quote ends a string of the prefix.
  return start === 0 || /[\s:=,[(]/.test(text[start - 1]) ? start : null;
}

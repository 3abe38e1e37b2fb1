// Finds the errors that a tested program prints itself (exceptions, panics and failed assertions), and the place in its
// own code that each one comes from. A report shows such an error as the likely cause of a failed test.
//
// Languages differ in their order. JavaScript and Java print the message and then the stack. Python and Rust print the
// place first. `go_stacks.ts` reads Go's output.
import type { Hint } from "../../events/log_event.ts";

/** An error message. It starts with the place in the source code once a stack frame has shown that. */
export interface ProgramError {
  readonly line: number;
  text: string;
}

const MAX_ERROR_CHARS = 400;
/** How many lines may lie between an error and its first frame. Assertions print their values there. */
const MAX_LINES_TO_FRAME = 60;

/** Longer lines are data, and are not searched. */
const MAX_LINE_CHARS = 10 * MAX_ERROR_CHARS;

/** The first line of an error. Each alternative captures the message. */
const ERROR = new RegExp(
  [
    // JavaScript, Python and Java
    /^\s{0,40}(?:error: )?(?:Uncaught (?:\(in promise\) )?|Exception in thread "[^"]{0,99}" )?((?:[\w$]{1,99}\.){0,20}\w{0,99}(?:Error|Exception)\b(?: \[\w{1,99}\])?(?:: .*| at \S+)?)$/,
    // pytest
    /^E {3,80}(\S.*)/,
    // Jest
    /^ {4}(expect\(.*|thrown: .*)/,
    // TAP
    /^ {2,40}error: ['"](.*)['"]$/,
  ].map(({ source }) => source).join("|"),
);
const HAS_PLACE = /^\S+:\d+: /;
const VALUES = /^\s{1,40}(?:Expected|Received|left|right)\b.{0,20}: /;
const RUST_PANIC = /thread '.{0,300}'(?: \(\d+\))? panicked at (?:'(.*)', )?(\S{1,500}?:\d+):\d+:?$/;
const RUBY_ERROR = /^(\S{1,500}\.rb:\d+):in .{1,200}?': (.* \(\w[\w:]*\))$/;
const PYTHON_FRAME = /^\s{1,40}File "(.{1,500})", line (\d+)/;
const FRAME =
  /^\s.{0,300}?([^\s(]{1,500}\.(?:[cm]?[jt]sx?|java|kt|rs):\d+)(?::\d+)?\)?(?: \{)?$|^(\S{1,500}\.py:\d+): \w+$/;
/** Code that the user did not write. */
const LIBRARY =
  /node_modules|\b(?:node|ext|jsr|npm|https?):|\/rustc\/|\.cargo\/|\blibrary\/(?:core|std|alloc)|site-packages|\/lib\/python|\\Lib\\|<frozen|\bat (?:java|jdk|sun|org\.(?:junit|opentest4j|gradle))\./;
/** Tests stop nodes and cut links on purpose. */
const NETWORK =
  /ECONN|EPIPE|Connect\w{0,20}(?:Error|Exception)|BrokenPipe|[Cc]onnection (?:refused|reset)|fetch failed/;

export class ErrorReader {
  /** The latest error, while values or its frame may follow. */
  #open: ProgramError | null = null;
  /** The innermost frame so far of a Python traceback, or the place of a Rust panic. Their message follows. */
  #place: { readonly text: string; readonly isPanic: boolean } | null = null;

  /** Returns an error that starts on this line. Its text grows while the following lines are taken. */
  take(text: string, line: number): ProgramError | null {
    if (text.length > MAX_LINE_CHARS) return null;
    if (this.#place?.isPanic) return this.#begin(text, line);

    const [, file, fileLine] = PYTHON_FRAME.exec(text) ?? [];
    if (file !== undefined && !LIBRARY.test(file)) this.#place = { text: `${file}:${fileLine}`, isPanic: false };

    const panic = text.includes("panicked") ? RUST_PANIC.exec(text) : null;
    if (panic !== null) return this.#takeRustPanic(panic, line);
    const ruby = RUBY_ERROR.exec(text);
    return ruby === null ? this.#takeOtherLine(text, line) : this.#takeRubyError(ruby, line);
  }

  #takeRustPanic([, message, place]: RegExpExecArray, line: number): ProgramError | null {
    this.#place = { text: LIBRARY.test(place) ? "" : place, isPanic: true };
    // Newer versions of Rust print the message on the next line.
    return message === undefined ? null : this.#begin(message, line);
  }

  #takeRubyError([, place, message]: RegExpExecArray, line: number): ProgramError | null {
    this.#place = { text: place, isPanic: false };
    return this.#begin(message, line);
  }

  /** A line that begins an error in another language, continues the open one, or is unrelated. */
  #takeOtherLine(text: string, line: number): ProgramError | null {
    const open = this.#open !== null && line - this.#open.line < MAX_LINES_TO_FRAME ? this.#open : null;
    // pytest marks every line of one error.
    const continuesPytestError = open !== null && text.startsWith("E  ");
    const message = continuesPytestError ? undefined : captureOf(ERROR, text);
    if (message !== undefined) return this.#begin(message, line);
    if (open !== null) this.#extend(open, text);
    return null;
  }

  /** Adds an assertion's values to the open error, or closes it with the first frame in the user's code. */
  #extend(error: ProgramError, text: string): void {
    if (VALUES.test(text)) error.text = `${error.text} ${text.trim()}`.slice(0, MAX_ERROR_CHARS);
    if (LIBRARY.test(text) || /^\s*location:/.test(text)) return;
    const frame = captureOf(FRAME, text);
    if (frame === undefined) return;
    if (!HAS_PLACE.test(error.text)) error.text = `${shortPath(frame)}: ${error.text}`;
    this.#open = null;
  }

  #begin(text: string, line: number): ProgramError | null {
    const place = this.#place?.text ? `${shortPath(this.#place.text)}: ` : "";
    const error = { line, text: place + text.trim().slice(0, MAX_ERROR_CHARS) };
    this.#open = error;
    this.#place = null;
    return NETWORK.test(text) || text.endsWith("Test failed") ? null : error;
  }
}

/** What the matching alternative of `pattern` has captured. */
function captureOf(pattern: RegExp, text: string): string | undefined {
  return pattern.exec(text)?.findLast(Boolean);
}

function shortPath(place: string): string {
  return place.split(/[\\/]/).slice(-2).join("/");
}

/** The hint for a Go program that has ended `count` times, first with this error. */
export function crashHint({ line, text }: ProgramError, count: number): Hint {
  const error = text.slice(0, MAX_ERROR_CHARS);
  return {
    kind: "program-error",
    message: `the program crashes ${count === 1 ? "with" : `${count} times, first with`} "${error}"`,
    evidence: [{ line, note: "the crash" }],
    cause: "A node that crashes takes no part in elections. Fix this first: the stack after that line shows where.",
  };
}

/** The hint for an error outside of any test. Without a frame, the line may be a mere remark. */
export function errorHint({ line, text }: ProgramError): readonly Hint[] {
  if (!HAS_PLACE.test(text)) return [];
  const cause = "A node that throws stops answering, or leaves its state half changed. Fix this first.";
  return [{
    kind: "program-error",
    message: `the program fails at ${text}`,
    evidence: [{ line, note: "the error" }],
    cause,
  }];
}

// Finds the errors that a tested program prints itself (exceptions, panics and failed assertions), and the place in its
// own code that each one comes from. A report shows such an error as the likely cause of a failed test.
//
// Languages differ in their order. JavaScript and Java print the message and then the stack. Python and Rust print the
// place first. Go's goroutine dumps are read at the end of this file.
import { many } from "../../../describe/describe.ts";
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
    if (panic !== null) {
      const [, message, place] = panic;
      this.#place = { text: LIBRARY.test(place) ? "" : place, isPanic: true };
      // Newer versions of Rust print the message on the next line.
      return message === undefined ? null : this.#begin(message, line);
    }

    const ruby = RUBY_ERROR.exec(text);
    if (ruby !== null) {
      const [, place, message] = ruby;
      this.#place = { text: place, isPanic: false };
      return this.#begin(message, line);
    }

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

// ---- Go ----

const GO_FRAME = /^\t(?:\S{0,500}\/)?([\w.-]{1,100}\/[\w.-]{1,100}\.go:\d{1,9})/;
const GO_LIBRARY = /^(?:runtime|testing|log|time|sync|atomic|reflect|poll|net|os|syscall|sort|slices|fmt|gob|json)\//;

/** The place that a line of a Go stack names, unless it is in the standard library. */
export function goFrameOf(text: string): string | null {
  const [, frame] = GO_FRAME.exec(text) ?? [];
  return frame === undefined || GO_LIBRARY.test(frame) ? null : frame;
}

/** labgob reports each field once, but every later test suffers from it. */
export function labgobHint(text: string, line: number): readonly Hint[] {
  const [error] = /labgob error: .{0,300}/.exec(text) ?? [];
  if (error === undefined) return [];
  const cause = "Go encodes only fields whose names start with a capital letter. The others arrive as zero values.";
  return [{ kind: "program-error", message: error, evidence: [{ line, note: "labgob says so" }], cause }];
}

interface Goroutine {
  readonly state: string;
  /** Its innermost frame outside the standard library, and the receiver of that method. */
  readonly frame: string;
  readonly receiver: string | undefined;
  readonly line: number;
}

const MAX_GOROUTINES = 10_000;
const MAX_PLACES_LISTED = 3;

/** The stacks that Go prints after a timeout. */
export class GoroutineDump {
  readonly #goroutines: Goroutine[] = [];
  /** The state of the current goroutine, such as `chan send`. Null once its frame is found. */
  #state: string | null = null;
  /** The line before a frame names its function. */
  #previous = "";

  take(text: string, line: number): void {
    this.#state = /^goroutine \d+ .{0,99}?\[([^\],]{1,99})/.exec(text)?.[1] ?? this.#state;
    const frame = this.#state === null || this.#previous.startsWith("created by") ? null : goFrameOf(text);
    if (this.#state !== null && frame !== null && this.#goroutines.length < MAX_GOROUTINES) {
      const receiver = /\)\.\w+\((0x[\da-f]+)/.exec(this.#previous)?.[1];
      this.#goroutines.push({ state: this.#state, frame, receiver, line });
      this.#state = null;
    }
    this.#previous = text;
  }

  /** A hint if goroutines wait for a lock. A stack does not show who holds it, but one that blocks on a channel may. */
  deadlock(): readonly Hint[] {
    const waiting = this.#goroutines.filter(({ state }) => /Mutex|semacquire/.test(state));
    if (waiting.length === 0) return [];
    const holder = this.#goroutines.find(({ receiver, state }) =>
      state.startsWith("chan send") && waiting.some((one) => one.receiver === receiver)
    );
    const places = [...new Map(waiting.map((one) => [one.frame, one])).values()].slice(0, MAX_PLACES_LISTED);
    const blocked = holder === undefined
      ? ""
      : `, while another one of the same object is blocked in a channel send at ${holder.frame}`;
    const frames = places.map(({ frame }) => frame).join(", ");
    return [{
      kind: "deadlock",
      message: `the test hangs with ${many(waiting.length, "goroutine")} waiting for a lock at ${frames}${blocked}`,
      evidence: [
        ...places.map(({ line }) => ({ line, note: "waits for the lock" })),
        ...holder === undefined ? [] : [{ line: holder.line, note: "waits for a receiver" }],
      ].sort((a, b) => a.line - b.line),
      cause: holder === undefined
        ? "A path returns without unlocking, locks twice, or holds the lock during an RPC."
        : "The lock is probably held during that send, and the receiver needs it. Unlock before sending, as on applyCh.",
    }];
  }
}

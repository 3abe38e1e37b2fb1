// Collects why a Go test has failed from the lines of its output: failed assertions, panics, `log.Fatal`, and the
// goroutines that Go dumps after a timeout. A failure may span several lines, so the reader remembers what the next
// line may continue. `go_tests.ts` is the caller.
import type { ProgramError } from "./program_errors.ts";
import { goFrameOf, GoroutineDump } from "./go_stacks.ts";
import { type LoggedTest, MAX_ASSERTIONS } from "./test_list.ts";

const MAX_ASSERTION_CHARS = 2_000;

/** `go test` indents the further lines of an assertion by this much. */
const CONTINUATION_INDENT = "        ";

/** The failures that the tester prints itself. */
const LAB_FAILURE = /^Fatal: |\bapply error: /;

/** A line of Go's `log` package. If the process exits right after it, it came from `log.Fatal`. */
const LOGGED = /^\d{4}\/\d\d\/\d\d /;

export const ASSERTION = /^\s{1,40}[\w.-]{1,100}\.go:\d{1,9}: /;

export const CRASH = /^(?:panic|fatal error): |\[fatal\] (?<=^.{0,100}\[fatal\] )/;

const HANG = /^panic: test timed out|all goroutines are asleep/;

export class GoFailures {
  /** What the next line may continue. */
  #continues: "assertion" | "crash" | null = null;
  /** The stacks that Go prints after a test has hung. */
  #dump: { readonly test: LoggedTest; readonly stacks: GoroutineDump } | null = null;
  /** The latest line that was not part of a failure. */
  #skipped = { line: 0, text: "" };

  /** Call for every line that has no message. */
  takeStackLine(text: string, line: number): void {
    this.#dump?.stacks.take(text, line);
  }

  /** Takes a line that may begin or continue an assertion or a crash of `test`. */
  take(text: string, line: number, test: LoggedTest | null): void {
    if (CRASH.test(text)) return this.#beginCrash(text, line, test);
    if (this.#continues === "crash") return this.#continueCrash(text, test?.assertions ?? []);
    if (ASSERTION.test(text) || LAB_FAILURE.test(text)) return this.#beginAssertion(text, line, test);
    if (this.#continues === "assertion" && text.startsWith(CONTINUATION_INDENT)) {
      return continueAssertion(text, test?.assertions ?? []);
    }
    this.#continues = null;
    this.#skipped = { line, text };
  }

  endFailure(): void {
    this.#continues = null;
  }

  /** The process exits on `line`. If `test` has reported nothing, a logged line just before that came from `log.Fatal`. */
  takeExit(line: number, test: LoggedTest): void {
    const { line: previousLine, text } = this.#skipped;
    const endsSilently = test.outcome === "unfinished" && test.assertions.length === 0;
    if (endsSilently && previousLine === line - 1 && LOGGED.test(text)) {
      test.assertions.push(errorOf(text, previousLine));
    }
  }

  /** Call after the last line. */
  finish(): void {
    this.#dump?.test.causes.push(...this.#dump.stacks.deadlock());
  }

  #beginCrash(text: string, line: number, test: LoggedTest | null): void {
    if (this.#continues === "crash" || test === null) return;
    this.#continues = null;
    // A crash after a test has passed comes from a goroutine that the test left behind.
    if (test.outcome === "passed") return;
    test.assertions.push(errorOf(text, line));
    // After a timeout, the first stack is an arbitrary one, so all of them are searched for a deadlock.
    if (HANG.test(text)) this.#dump = { test, stacks: new GoroutineDump() };
    else this.#continues = "crash";
  }

  /** Puts the first frame of the crash's stack before its text. */
  #continueCrash(text: string, assertions: ProgramError[]): void {
    const frame = goFrameOf(text);
    if (frame === null) return;
    const last = assertions.length - 1;
    assertions[last] = { ...assertions[last], text: `${frame}: ${assertions[last].text}` };
    this.#continues = null;
  }

  #beginAssertion(text: string, line: number, test: LoggedTest | null): void {
    const isKept = test !== null && test.assertions.length < MAX_ASSERTIONS;
    if (isKept) test.assertions.push(errorOf(text.trim(), line));
    this.#continues = isKept ? "assertion" : null;
  }
}

/** Joins a further line to the latest assertion, except for the stack that testify prints. */
function continueAssertion(text: string, assertions: ProgramError[]): void {
  if (text.includes("Error Trace:")) return;
  const last = assertions.length - 1;
  const joined = `${assertions[last].text} ${text.trim().replace(/\s+/g, " ")}`;
  assertions[last] = { ...assertions[last], text: joined.slice(0, MAX_ASSERTION_CHARS) };
}

function errorOf(text: string, line: number): ProgramError {
  return { line, text: text.slice(0, MAX_ASSERTION_CHARS) };
}

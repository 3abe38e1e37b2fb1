// Reads what a test runner and the program add to a message log: the tests with their outcomes, assertions and errors,
// and the `raftfold:` statements. It wraps the "inner" reader of the log's format, which gets every line that may be a
// message.
//
// `go_tests.ts` and `runner_tests.ts` follow the runners, `trace_reader.ts` reads traced steps, and `damaged_lines.ts`
// checks the lines that the inner reader has skipped.
import type { StatedBase } from "../formats/index_base.ts";
import { withLine } from "./driven_run.ts";
import {
  type EventReader,
  type Hint,
  isUnreadable,
  type LineOrigin,
  type LogEvent,
  type NodeNames,
} from "../../events/log_event.ts";
import { crashHint, errorHint, ErrorReader, type ProgramError } from "./program_errors.ts";
import { labgobHint } from "./go_stacks.ts";
import { StatementReview } from "./statement_review.ts";
import { statementOf } from "../../events/statements.ts";
import { type RunnerLine, runnerLineOf } from "./test_runners.ts";
import { TraceReader } from "./trace_reader.ts";
import { type LoggedTest, MAX_ASSERTIONS, type Section, TestList } from "./test_list.ts";
import { ASSERTION, CRASH } from "./go_failures.ts";
import { GoTests, LAB_START, TEST_START } from "./go_tests.ts";
import { RunnerTests } from "./runner_tests.ts";
import { DamageDetector } from "./damaged_lines.ts";

/** pytest and the assertion libraries of JavaScript print the values that they compare. */
const FAILURE_REPORT = /^E {3}|^\s*(?:error: )?AssertionError\b/;
/** pytest prints the log records of a failed test after all tests have run. */
const CAPTURED_LOG = /^-{3,200} Captured log \w{1,20} -{3,200}$/;
/** pytest names tests again in this section, which lasts until the next heading. */
const WARNING_SUMMARY = /^={1,200} warnings summary\b/;
/** What the Go runtime prints when it ends a process. */
const GO_CRASH = /^(?:panic|fatal error): /;
const STATED_BASE = /raftfold: (?:first-index=([01])|commit=(index|count))\b/;

/** Stands for a test's own line, so that the inner reader still counts a line of unrelated text. */
const PLACEHOLDER = "(a test's line)";

export class TestReader {
  readonly statedBase: StatedBase = {};
  /** What the program reports outside of its failed tests, or once for all of them. Final after `finish`. */
  readonly causes: Hint[] = [];
  readonly statements: StatementReview = new StatementReview();
  readonly #reader: EventReader;
  readonly #names: NodeNames;
  readonly #traces: TraceReader;
  readonly #damage: DamageDetector;
  readonly #list = new TestList();
  readonly #goTests: GoTests;
  readonly #otherTests = new RunnerTests(this.#list);
  readonly #errorReader = new ErrorReader();
  /** The program's errors outside of any test. */
  readonly #errors: ProgramError[] = [];
  /** The first crash of a Go program outside of any test, and the number of all. */
  #crash: (ProgramError & { count: number }) | null = null;
  /** In TAP, an ellipsis ends the details of a test, and stands for no missing lines. */
  #isTap = false;
  #isWarningSummary = false;
  /** The tests that have printed whole RPCs or messages. */
  readonly #logging = new Set<LoggedTest>();
  /** Whether the lines are the captured log of such a test. They are out of order, and repeat its messages at most. */
  #isRepetition = false;

  constructor(reader: EventReader, names: NodeNames) {
    this.#names = names;
    this.#reader = reader;
    this.#traces = new TraceReader(reader, names);
    this.#damage = new DamageDetector(reader);
    this.#goTests = new GoTests(this.#list, () => {
      reader.isGoTest = true;
      this.#traces.forgetNodes();
    });
  }

  get tests(): readonly LoggedTest[] {
    return this.#list.tests;
  }

  get sections(): readonly Section[] {
    return this.#list.sections;
  }

  /** Whether any line comes from `go test`. */
  get hasOutput(): boolean {
    return this.#goTests.hasOutput;
  }

  /** Whether any test is a Go test. */
  get isGo(): boolean {
    return this.#goTests.hasStarted;
  }

  /** The number of lines that the inner reader counted as messages, although they were sends. */
  get sends(): number {
    return this.#traces.sends;
  }

  take(text: string, origin: LineOrigin): readonly LogEvent[] {
    const { line } = origin;
    const stated = this.#readStatement(text, origin);
    if (stated !== null) return stated;
    const traced = this.#traces.take(text, origin);
    const events = traced ?? this.#readLine(text, origin);
    if (traced?.at(0)?.line === line) this.#damage.learn(text, events[0]);
    if (events.length > 0) this.statements.addMessageLine(text, line);
    else this.statements.addOtherLine(text, line);
    const section = this.#list.openSection;
    section.driven = withLine(section.driven, text, line, events);
    if (events.some(isUnreadable)) this.#traces.doubtOpenSteps();
    return events;
  }

  /** Call after the last line. */
  finish(): void {
    this.#goTests.finish();
    const crash = this.#crash === null || this.hasOutput ? [] : [crashHint(this.#crash, this.#crash.count)];
    this.causes.push(...[...crash, ...this.#errors.flatMap(errorHint)].slice(0, 1));
    if (!this.isGo && !this.hasOutput) this.#otherTests.finish();
  }

  /** Null if the line is not a statement, or may also hold a message. */
  #readStatement(text: string, origin: LineOrigin): readonly LogEvent[] | null {
    const statement = this.#isRepetition ? null : statementOf(text, this.#names.idOf);
    if (statement === null) return null;
    const { happened, mayHoldMessage, prefix } = statement;
    const { line } = origin;
    this.statements.addStatement(statement, line);
    if (mayHoldMessage) return null;
    // A runner may print a test's title without a line break. In any case, the inner reader must see that a line passes.
    const isTitle = runnerLineOf(prefix.trimEnd())?.role === "start";
    const earlier = this.#readLine(isTitle ? prefix : "", origin);
    return happened === null ? earlier : [...earlier, { node: 0, at: null, line, happened }];
  }

  #readLine(raw: string, origin: LineOrigin): readonly LogEvent[] {
    const { line } = origin;
    const runner = this.#readRunnerLine(raw, line);
    if (raw.startsWith("TAP version")) this.#isTap = true;
    const text = this.#isTap && raw.trim() === "..." ? "" : runner?.rest ?? raw;
    const test = this.#list.current;
    if (test !== null && this.#logging.has(test) && CAPTURED_LOG.test(text)) this.#isRepetition = true;

    const isRunnersLine = runner !== null && runner.role !== "title" && runner.rest === undefined;
    const isTestLine = this.#isRepetition || isRunnersLine || isTitleOrAssertion(text);
    const events = this.#reader.take(isTestLine ? PLACEHOLDER : text, origin);
    if (test !== null && events.some(isWholeRpc)) this.#logging.add(test);
    const hasMessage = events.at(-1)?.line === line;
    if (!hasMessage || CRASH.test(text)) this.#readOtherLine(text, line);
    return this.#damage.withDamageMarked(events, isTestLine ? line : null);
  }

  /** Recognizes and follows a line of a test runner other than Go's. */
  #readRunnerLine(text: string, line: number): RunnerLine | null {
    if (text.startsWith("=")) this.#isWarningSummary = WARNING_SUMMARY.test(text);
    const allowsOnlyMarker = this.isGo || this.#isWarningSummary || text.startsWith("{");
    if (allowsOnlyMarker && !text.includes("raftfold: ")) return null;
    const runner = runnerLineOf(text.trimEnd());
    if (runner === null) return null;
    this.#otherTests.take(runner, line, { hasMessages: this.#reader.messages > 0 });
    this.#isRepetition = false;
    return runner;
  }

  /** Reads a line without a message for what it says about the tests and the program. */
  #readOtherLine(text: string, line: number): void {
    const [, firstIndex, commit] = STATED_BASE.exec(text) ?? [];
    if (firstIndex !== undefined) this.statedBase.firstIndex = Number(firstIndex);
    if (commit === "index" || commit === "count") this.statedBase.commit = commit;
    if (this.causes.length === 0) this.causes.push(...labgobHint(text, line));
    this.#goTests.take(text, line);
    if (this.#list.current === null && GO_CRASH.test(text)) (this.#crash ??= { line, text, count: 0 }).count++;
    const error = this.isGo ? null : this.#errorReader.take(text, line);
    const errors = this.#list.current?.assertions ?? this.#errors;
    if (error !== null && errors.length < MAX_ASSERTIONS) errors.push(error);
  }
}

function isWholeRpc({ happened }: LogEvent): boolean {
  return happened.kind === "rpc" && happened.rpc.form !== "loose";
}

/** An assertion may print a message that was never delivered. Only its wording sets it apart from `t.Logf("%+v", m)`. */
function isTitleOrAssertion(text: string): boolean {
  const isTitle = (text.includes("=== ") && TEST_START.test(text)) || (text.includes("Test") && LAB_START.test(text));
  return isTitle || (ASSERTION.test(text) && /\b(?:want|expected|got)\b/i.test(text)) || FAILURE_REPORT.test(text);
}

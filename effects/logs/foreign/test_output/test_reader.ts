// Reads what a test runner and the program add to a message log: the tests with their outcomes, assertions and errors.
// Trace lines go to `trace_reader.ts`, and every other line to the reader of the log's format.
import type { StatedBase } from "../formats/index_base.ts";
import { type DrivenRun, withLine } from "./driven_run.ts";
import { LineShapes } from "./line_shapes.ts";
import {
  detached,
  type EventReader,
  type Hint,
  isUnreadable,
  type LineOrigin,
  type LogEvent,
  type NodeNames,
  type TestOutcome,
  unreadable,
} from "../../events/log_event.ts";
import { errorHint, ErrorReader, goFrameOf, GoroutineDump, labgobHint, type ProgramError } from "./program_errors.ts";
import { StatementReview } from "./statement_review.ts";
import { statementOf } from "../../events/statements.ts";
import { type RunnerLine, runnerLineOf } from "./test_runners.ts";
import { TraceReader } from "./trace_reader.ts";

/** One run of a test or subtest. */
export interface LoggedTest {
  /** Without `-v`, a 6.5840 test goes by its title until it fails. */
  name: string;
  /** The line that starts it. */
  readonly line: number;
  outcome: TestOutcome;
  /** The first lines that it reported with `t.Errorf` and the like, or its panic. */
  readonly assertions: ProgramError[];
  /** Causes of a failure that the output itself shows, such as a deadlock. */
  readonly causes: Hint[];
  /** Whether a marker line names it. Then no line need give its outcome. */
  isMarked: boolean;
}

/** The output from `line` up to the next section. `test` is null outside of tests. */
export interface Section {
  /** Set if `fuzz` wrote the lines. */
  driven?: DrivenRun | undefined;
  readonly line: number;
  test: LoggedTest | null;
  /** Whether the lines of several tests are mixed, because the tests ran in parallel or without `-v`. */
  isMixed: boolean;
  /** Whether it may hold several tests, one after the other, because the runner prints no title before their output. */
  isUntitled?: boolean;
}

const MAX_ASSERTIONS = 20;
const MAX_ASSERTION_CHARS = 2_000;

const OUTCOMES: Readonly<Record<string, TestOutcome>> = { PASS: "passed", FAIL: "failed", SKIP: "skipped" };

const TEST_OUTPUT = /^(?:=== RUN |--- FAIL: |PASS$|FAIL$|ok {2}\t)/;
/** Not anchored, because the output before it may lack a line break. */
const TEST_START = /=== (RUN|CONT|PAUSE) +(\S{1,500})/;
const PACKAGE_END = /^(?:PASS$|FAIL(?:$|\t)|ok {2}\t|exit status \d)/;
/** The 6.5840 tester prints a title and a verdict for each test, also without `-v`. */
const LAB_START = /(?:^Test|Test \(\w{1,3}\)): .{0,200}|^\w.{0,200} \((?:un)?reliable network\)\.\.\.$/;
const LAB_PASSED = /\.\.\. Passed\b/;
/** The failures that the tester prints itself. */
const LAB_FAILURE = /^Fatal: |\bapply error: /;
/** A line of Go's `log` package. If the process exits right after it, it came from `log.Fatal`. */
const LOGGED = /^\d{4}\/\d\d\/\d\d /;
/** pytest and the assertion libraries of JavaScript print the values that they compare. */
const FAILURE_REPORT = /^E {3}|^\s*(?:error: )?AssertionError\b/;
/** pytest prints the log records of a failed test after all tests have run. */
const CAPTURED_LOG = /^-{3,200} Captured log \w{1,20} -{3,200}$/;
/** pytest names tests again in this section, which lasts until the next heading. */
const WARNING_SUMMARY = /^={1,200} warnings summary\b/;
const TEST_END = /^ {0,40}--- (PASS|FAIL|SKIP): (\S{1,500})/;
const ASSERTION = /^\s{1,40}[\w.-]{1,100}\.go:\d{1,9}: /;
const CRASH = /^(?:panic|fatal error): |\[fatal\] (?<=^.{0,100}\[fatal\] )/;
const HANG = /^panic: test timed out|all goroutines are asleep/;
const STATED_BASE = /raftfold: (?:first-index=([01])|commit=(index|count))\b/;

export class TestReader {
  readonly tests: LoggedTest[] = [];
  readonly sections: Section[] = [{ line: 0, test: null, isMixed: false }];
  /** Whether any line comes from `go test`. */
  hasOutput = false;
  /** Whether any test is a Go test. */
  isGo = false;
  readonly statedBase: StatedBase = {};
  /** What the program reports outside of its failed tests, or once for all of them. Final after `finish`. */
  readonly causes: Hint[] = [];
  readonly statements: StatementReview = new StatementReview();
  readonly #errorReader = new ErrorReader();
  readonly #errors: ProgramError[] = [];
  #dump: { readonly test: LoggedTest; readonly stacks: GoroutineDump } | null = null;
  /** The number of tests that the runner announces. */
  #count = 0;
  /** The latest line that may be the title of a Deno test. */
  #title = "";
  /** In TAP, an ellipsis ends the details of a test, and stands for no missing lines. */
  #isTap = false;
  #isWarningSummary = false;
  /** Whether tests print at the same time. */
  #isInterleaved = false;
  /** The tests that have printed whole RPCs or messages. */
  readonly #logging = new Set<LoggedTest>();
  /** Whether the lines are the captured log of such a test. They are out of order, and repeat its messages at most. */
  #isRepetition = false;
  readonly #reader: EventReader;
  readonly #names: NodeNames;
  readonly #shapes = new LineShapes();
  readonly #byName = new Map<string, LoggedTest>();
  readonly #parallel = new Set<LoggedTest>();
  readonly #traces: TraceReader;
  #origin: LineOrigin = { line: 0, prefix: "", source: null, at: null };
  #isVerbose = false;
  /** The latest line that was neither a message nor a test's. */
  #skipped = { line: 0, text: "" };
  /** The test that assertions belong to. */
  #current: LoggedTest | null = null;
  /** What the next line may continue. */
  #continues: "assertion" | "crash" | null = null;

  constructor(reader: EventReader, names: NodeNames) {
    this.#names = names;
    this.#reader = reader;
    this.#traces = new TraceReader(reader, names);
  }

  /** The number of lines that the inner reader counted as messages, although they were sends. */
  get sends(): number {
    return this.#traces.sends;
  }

  get #line(): number {
    return this.#origin.line;
  }

  take(text: string, origin: LineOrigin): readonly LogEvent[] {
    this.#origin = origin;
    const stated = this.#readStatement(text);
    if (stated !== null) return stated;
    const traced = this.#traces.take(text, origin);
    const events = traced ?? this.#readLine(text);
    if (traced?.at(0)?.line === this.#line) this.#shapes.learn(text, events[0], this.#reader.format);
    if (events.length > 0) this.statements.addMessageLine(text, this.#line);
    else this.statements.addOtherLine(text, this.#line);
    const section = this.sections[this.sections.length - 1];
    section.driven = withLine(section.driven, text, this.#line, events);
    if (events.some(isUnreadable)) this.#traces.doubtOpenSteps();
    return events;
  }

  /** Call after the last line. */
  finish(): void {
    this.#dump?.test.causes.push(...this.#dump.stacks.deadlock());
    this.causes.push(...this.#errors.flatMap(errorHint).slice(0, 1));
    if (this.isGo || this.hasOutput) return;
    const [outside] = this.sections;
    if (this.#isInterleaved) {
      for (const section of this.sections) section.isMixed = true;
    } else if (Math.max(this.#count, this.tests.length) > 1) {
      outside.isUntitled = true;
    } else if (this.sections.length === 1) {
      outside.test = this.tests.at(0) ?? null;
    }
  }

  #readStatement(text: string): readonly LogEvent[] | null {
    const statement = this.#isRepetition ? null : statementOf(text, this.#names.idOf);
    if (statement === null) return null;
    const { happened, mayHoldMessage, prefix } = statement;
    const line = this.#line;
    this.statements.addStatement(statement, line);
    if (mayHoldMessage) return null;
    const isTitle = runnerLineOf(prefix.trimEnd())?.role === "start";
    const earlier = this.#readLine(isTitle ? prefix : "");
    return happened === null ? earlier : [...earlier, { node: 0, at: null, line, happened }];
  }

  #readLine(plain: string): readonly LogEvent[] {
    const reader = this.#reader;
    if (plain.startsWith("=")) this.#isWarningSummary = WARNING_SUMMARY.test(plain);
    const runner = (this.isGo || this.#isWarningSummary || plain.startsWith("{")) && !plain.includes("raftfold: ")
      ? null
      : runnerLineOf(plain.trimEnd());
    if (runner !== null) this.#followRunner(runner);
    this.#isTap ||= plain.startsWith("TAP version");
    const text = this.#isTap && plain.trim() === "..." ? "" : runner?.rest ?? plain;
    if (runner !== null) this.#isRepetition = false;
    this.#isRepetition ||= CAPTURED_LOG.test(text) && this.#current !== null && this.#logging.has(this.#current);
    const isRunnersLine = runner !== null && runner.role !== "title" && runner.rest === undefined;
    const isTestLine = this.#isRepetition || isRunnersLine || isTitleOrAssertion(text);
    const events = reader.take(isTestLine ? "(a test's line)" : text, this.#origin);
    const isLogging = events.some(({ happened }) => happened.kind === "rpc" && happened.rpc.form !== "loose");
    if (isLogging && this.#current !== null) this.#logging.add(this.#current);
    if (events.at(-1)?.line !== this.#line || CRASH.test(text)) this.#readOtherLine(text);
    return this.#withDamageMarked(events, isTestLine);
  }

  /** Compares the lines that the inner reader has just completed with the shapes of earlier messages. */
  #withDamageMarked(events: readonly LogEvent[], isTestLine: boolean): readonly LogEvent[] {
    const reader = this.#reader;
    // Nearly every line holds one whole message.
    const only = reader.latestLines?.length === 1 ? reader.latestLines[0] : undefined;
    if (only?.isUnknown === false && events.length === 1 && events[0].line === only.line) {
      return this.#withResemblance(events, only.text);
    }
    return (reader.latestLines ?? []).flatMap(({ isUnknown, line, text }) => {
      const own = events.filter((event) => event.line === line);
      if (isUnknown) return (isTestLine && line === this.#line) || own.length > 0 ? own : this.#asDamaged(text, line);
      return own.length === 0 ? [] : this.#withResemblance(own, text);
    }).concat(events.filter(({ line }) => !reader.latestLines?.some((one) => one.line === line)));
  }

  /** An unknown line is a damaged message if it resembles one. */
  #asDamaged(text: string, line: number): readonly LogEvent[] {
    const shapes = this.#shapes.resembled(text);
    const forms = shapes.flatMap(({ form }) => form ?? []);
    return shapes.length === 0
      ? []
      : [{ ...unreadable(line), ...forms.length === shapes.length && { resembles: forms } }];
  }

  /** A line that is not a whole call may be debug output, or the remains of a call. */
  #withResemblance(events: readonly LogEvent[], text: string): readonly LogEvent[] {
    const [first] = events;
    const isDoubtful = first.happened.kind === "rpc"
      ? this.#shapes.hasOtherForm(first.happened.rpc.form)
      : first.resembles !== undefined;
    const forms = isDoubtful ? this.#shapes.resembled(text).flatMap(({ form }) => form ?? []) : [];
    if (!isUnreadable(first)) this.#shapes.learn(text, first, this.#reader.format);
    return isDoubtful ? events.with(0, { ...first, resembles: [...first.resembles ?? [], ...forms] }) : events;
  }

  #readOtherLine(text: string): void {
    const [, firstIndex, commit] = STATED_BASE.exec(text) ?? [];
    if (firstIndex !== undefined) this.statedBase.firstIndex = Number(firstIndex);
    if (commit === "index" || commit === "count") this.statedBase.commit = commit;
    if (this.causes.length === 0) this.causes.push(...labgobHint(text, this.#line));
    this.#dump?.stacks.take(text, this.#line);
    this.#readTestLine(text);
    const error = this.isGo ? null : this.#errorReader.take(text, this.#line);
    const errors = this.#current?.assertions ?? this.#errors;
    if (error !== null && errors.length < MAX_ASSERTIONS) errors.push(error);
  }

  #followRunner({ count = 0, isParallel, name, outcome, role }: RunnerLine): void {
    const open = this.sections[this.sections.length - 1].test;
    const begin = (test: LoggedTest): LoggedTest => {
      // The line may hold the test's first message.
      this.sections.push({ line: this.#line - 1, test, isMixed: false });
      return test;
    };
    const known = name === undefined ? this.#current : this.#find(name);
    switch (role) {
      case "count":
        this.#count = Math.max(this.#count, count);
        return;
      case "title":
        this.#title = name ?? "";
        return;
      case "summary":
        // These runners name only the tests that fail.
        for (const test of this.tests) if (test.outcome === "unfinished") test.outcome = "passed";
        return;
      case "output":
        if (open?.name !== this.#title || open.outcome !== "unfinished") this.#current = begin(this.#add(this.#title));
        return;
      case "marker":
        this.#current = begin(
          open?.outcome === "unfinished" && !open.isMarked
            ? open
            : Object.assign(this.#add(name || `test ${this.tests.length + 1}`), { isMarked: true }),
        );
        return;
      case "start":
        this.#isInterleaved ||= isParallel === true && this.sections.length === 1 && this.#reader.messages > 0 &&
          this.#count > 1;
        this.#current = begin(this.#add(name ?? ""));
        break;
      case "resume":
        this.#current = known !== null && known === open ? open : begin(known ?? this.#add(name ?? ""));
        break;
      default:
        this.#current = known ?? (name === undefined ? null : this.#add(name));
    }
    if (this.#current !== null && outcome !== undefined) this.#current.outcome = outcome;
  }

  /** A runner may write a test's name with or without its suite. */
  #find(name: string): LoggedTest | null {
    const test = this.#byName.get(name) ?? this.#byName.get(lastPartOf(name)) ??
      this.tests.find((one) => one.isMarked && one.outcome === "unfinished" && one.name.endsWith(` ${name}`));
    if (test !== undefined) this.#byName.set(name, test);
    return test ?? null;
  }

  #readTestLine(text: string): void {
    const line = this.#line;
    this.hasOutput ||= TEST_OUTPUT.test(text);
    const [, verb, started] = TEST_START.exec(text) ?? [];
    if (started !== undefined) {
      this.#isVerbose = true;
      return this.#start(verb, started);
    }
    const [, outcome, ended] = TEST_END.exec(text) ?? [];
    if (ended !== undefined) return this.#end(OUTCOMES[outcome], ended);
    const title = this.#isVerbose ? undefined : LAB_START.exec(text)?.[0];
    const hasPassed = !this.#isVerbose && LAB_PASSED.test(text);
    // A test that fails says so before the next one begins.
    if ((hasPassed || title !== undefined) && this.#current?.outcome === "unfinished") this.#current.outcome = "passed";
    if (title !== undefined) return this.#start("RUN", title.replace(/ ?(?:\(\w+ network\))?\.\.\.\s*$/, ""));
    if (hasPassed) {
      this.sections.push({ line, test: null, isMixed: false });
      return;
    }
    if (PACKAGE_END.test(text) && (this.hasOutput || this.#current !== null)) return this.#endPackage();
    this.#readFailure(text);
  }

  /** Reads a line that may begin or continue an assertion or a crash of the current test. */
  #readFailure(text: string): void {
    const line = this.#line;
    const assertions = this.#current?.assertions ?? [];
    const last = assertions.length - 1;
    if (CRASH.test(text)) {
      if (this.#continues === "crash" || this.#current === null) return;
      // A crash after a test has passed comes from a goroutine that the test left behind.
      if (this.#current.outcome !== "passed") assertions.push({ line, text: text.slice(0, MAX_ASSERTION_CHARS) });
      const isHang = HANG.test(text) && this.#current.outcome !== "passed";
      if (isHang) this.#dump = { test: this.#current, stacks: new GoroutineDump() };
      // After a timeout, the first stack is an arbitrary one.
      this.#continues = this.#current.outcome === "passed" || isHang ? null : "crash";
    } else if (this.#continues === "crash") {
      const frame = goFrameOf(text);
      if (frame === null) return;
      assertions[last] = { ...assertions[last], text: `${frame}: ${assertions[last].text}` };
      this.#continues = null;
    } else if (ASSERTION.test(text) || LAB_FAILURE.test(text)) {
      this.#continues = this.#current !== null && assertions.length < MAX_ASSERTIONS ? "assertion" : null;
      if (this.#continues !== null) assertions.push({ line, text: text.trim().slice(0, MAX_ASSERTION_CHARS) });
    } else if (this.#continues === "assertion" && text.startsWith("        ")) {
      if (text.includes("Error Trace:")) return;
      const joined = `${assertions[last].text} ${text.trim().replace(/\s+/g, " ")}`;
      assertions[last] = { ...assertions[last], text: joined.slice(0, MAX_ASSERTION_CHARS) };
    } else {
      this.#continues = null;
      this.#skipped = { line, text };
    }
  }

  /** Any further messages come from another run. */
  #endPackage(): void {
    const { line, text } = this.#skipped;
    const test = this.#current;
    if (
      test?.outcome === "unfinished" && test.assertions.length === 0 && line === this.#line - 1 && LOGGED.test(text)
    ) {
      test.assertions.push({ line, text: text.slice(0, MAX_ASSERTION_CHARS) });
    }
    this.sections.push({ line: this.#line, test: null, isMixed: false });
    this.#parallel.clear();
    this.#current = null;
    this.#continues = null;
    this.#isVerbose = false;
  }

  #start(verb: string, name: string): void {
    const test = (verb === "RUN" ? undefined : this.#byName.get(name)) ?? this.#add(name);
    if (verb === "PAUSE") {
      this.#parallel.delete(test);
      return;
    }
    if (verb === "CONT") this.#parallel.add(test);
    const isMixed = [...this.#parallel].some((other) => other !== test && !name.startsWith(`${other.name}/`));
    if (isMixed) this.sections[this.sections.length - 1].isMixed = true;
    this.sections.push({ line: this.#line, test, isMixed });
    this.#current = test;
    this.#continues = null;
    this.isGo = true;
    this.#reader.isGoTest = true;
    this.#traces.forgetNodes();
  }

  #end(outcome: TestOutcome, name: string): void {
    const titled = !this.#isVerbose && this.#current?.outcome === "unfinished" ? this.#current : undefined;
    const known = titled ?? this.#byName.get(name);
    // Without -v, only failed tests are named, and only when they end.
    if (known === undefined) this.sections[this.sections.length - 1].isMixed ||= this.tests.length > 0;
    const test = known ?? this.#add(name);
    test.name = detached(name);
    test.outcome = outcome;
    this.#parallel.delete(test);
    this.#current = test;
    this.#continues = null;
  }

  #add(title: string): LoggedTest {
    const name = detached(title);
    const test: LoggedTest = {
      name,
      line: this.#line,
      outcome: "unfinished",
      assertions: [],
      causes: [],
      isMarked: false,
    };
    this.tests.push(test);
    this.#byName.set(lastPartOf(name), test).set(name, test);
    return test;
  }
}

/** An assertion may print a message that was never delivered. Only its wording sets it apart from `t.Logf("%+v", m)`. */
function isTitleOrAssertion(text: string): boolean {
  const isTitle = (text.includes("=== ") && TEST_START.test(text)) || (text.includes("Test") && LAB_START.test(text));
  return isTitle || (ASSERTION.test(text) && /\b(?:want|expected|got)\b/i.test(text)) || FAILURE_REPORT.test(text);
}

function lastPartOf(name: string): string {
  return name.split(/::| > |(?<=^\w+)\.(?=test)/).at(-1) ?? name;
}

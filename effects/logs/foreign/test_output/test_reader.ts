// Reads what a test runner and the program add to a message log: the tests with their outcomes, assertions and errors.
// It also reads the trace lines that `docs/guides/tinykv.md` adds to `Step`. Every other line goes to the reader of the
// log's format.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import type { TracedState, TracedStep } from "../../../checks/mod.ts";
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
  peerMessageOf,
  type TestOutcome,
  unreadable,
} from "../../events/log_event.ts";
import { errorHint, ErrorReader, goFrameOf, GoroutineDump, labgobHint, type ProgramError } from "./program_errors.ts";
import { StatementReview } from "./statement_review.ts";
import { statementOf } from "../../events/statements.ts";
import { type RunnerLine, runnerLineOf } from "./test_runners.ts";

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

/** Stands in for node 0 while a line is parsed, because readers refuse a message without both ends. */
const UNNAMED = 999_999;

const MAX_ASSERTIONS = 20;
const MAX_ASSERTION_CHARS = 2_000;

const OUTCOMES: Readonly<Record<string, TestOutcome>> = { PASS: "passed", FAIL: "failed", SKIP: "skipped" };
/** By first letter, because solutions rename the roles. */
const ROLES: Readonly<Record<string, TracedState["role"]>> = { f: "follower", c: "candidate", l: "leader" };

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
const TRACE = /raft-(before|sent|after) (?:id=(\d{1,6}) )?/;
const STATE =
  /role=(?:State)?([FCL])[\w-]{0,20} term=(\d{1,15}) vote=(\d{1,15})(?: lead=(\d{1,15}))? elapsed=(-?\d{1,15}) commit=(\d{1,20}) last=(\d{1,20}) log=\[([\d/ ]*)\] match=map\[([\d: ]*)\]/iy;
const INPUT = /MsgType:Msg(\w{1,40}) To:\d+ From:(\d+) Term:\d+ LogTerm:\d+ Index:\d+/;

/** A call of `Step` that has not returned yet. */
interface OpenStep {
  readonly line: number;
  /** The state, as printed. */
  readonly before: string;
  /** Null if the step cannot be checked, because its input is of no interest or some of its lines are unreadable. */
  message: TracedStep["message"] | null;
  /** The start of the input, which a nested call repeats. */
  readonly input: string;
  readonly sent: { readonly message: PeerMessage; readonly line: number }[];
  /** The calls of `Step` from within this one. They are part of it, so their lines are skipped. */
  nested: number;
}

export class TestReader {
  readonly tests: LoggedTest[] = [];
  readonly sections: Section[] = [{ line: 0, test: null, isMixed: false }];
  /** The number of lines that the inner reader counted as messages, although they were sends. */
  sends = 0;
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
  readonly #steps = new Map<NodeId, OpenStep>();
  /** The latest state of each node, as printed. */
  readonly #states = new Map<NodeId, string>();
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
  }

  get #line(): number {
    return this.#origin.line;
  }

  take(text: string, origin: LineOrigin): readonly LogEvent[] {
    this.#origin = origin;
    const stated = this.#readStatement(text);
    if (stated !== null) return stated;
    const trace = text.includes("raft-") && !text.includes("=== ") ? TRACE.exec(text) : null;
    const events = trace === null
      ? this.#readLine(text)
      : this.#readTrace(trace[1], Number(trace[2] ?? 0), text, trace.index + trace[0].length);
    if (trace !== null && events.at(0)?.line === this.#line) this.#shapes.learn(text, events[0], this.#reader.format);
    this.statements.addOtherLine(text, this.#line, events.length > 0);
    const section = this.sections[this.sections.length - 1];
    section.driven = withLine(section.driven, text, this.#line, events);
    // The line may have belonged to any step that is in progress.
    if (events.some(isUnreadable)) { for (const open of this.#steps.values()) open.message = null; }
    return events;
  }

  /** Call after the last line. */
  finish(): void {
    this.#dump?.test.causes.push(...this.#dump.stacks.deadlock());
    this.causes.push(...this.#errors.flatMap(errorHint).slice(0, 1));
    if (this.isGo || this.hasOutput) return;
    const [outside] = this.sections;
    if (this.#isInterleaved) { for (const section of this.sections) section.isMixed = true; }
    else if (Math.max(this.#count, this.tests.length) > 1) outside.isUntitled = true;
    else if (this.sections.length === 1) outside.test = this.tests.at(0) ?? null;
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
    // An assertion may print a message that was never delivered. Only its wording tells it from `t.Logf("%+v", m)`.
    const isTestLine = this.#isRepetition ||
      (runner !== null && runner.role !== "title" && runner.rest === undefined) ||
      text.includes("=== ") && TEST_START.test(text) ||
      text.includes("Test") && LAB_START.test(text) ||
      (ASSERTION.test(text) && /\b(?:want|expected|got)\b/i.test(text)) || FAILURE_REPORT.test(text);
    const events = reader.take(isTestLine ? "(a test's line)" : text, this.#origin);
    const isLogging = events.some(({ happened }) => happened.kind === "rpc" && happened.rpc.form !== "loose");
    if (isLogging && this.#current !== null) this.#logging.add(this.#current);
    if (events.at(-1)?.line !== this.#line || CRASH.test(text)) this.#readOtherLine(text);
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
        return void (this.#count = Math.max(this.#count, count));
      case "title":
        return void (this.#title = name ?? "");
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
    if (hasPassed) return void this.sections.push({ line, test: null, isMixed: false });
    if (PACKAGE_END.test(text) && (this.hasOutput || this.#current !== null)) return this.#endPackage();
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
    if (verb === "PAUSE") return void this.#parallel.delete(test);
    if (verb === "CONT") this.#parallel.add(test);
    const isMixed = [...this.#parallel].some((other) => other !== test && !name.startsWith(`${other.name}/`));
    if (isMixed) this.sections[this.sections.length - 1].isMixed = true;
    this.sections.push({ line: this.#line, test, isMixed });
    this.#current = test;
    this.#continues = null;
    this.isGo = this.#reader.isGoTest = true;
    this.#steps.clear();
    this.#states.clear();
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

  /** Tests often leave the sender or receiver at 0. The traced node is one end, and the other gets the name `0`. */
  #readMessage(text: string, node: NodeId, isSent: boolean): readonly LogEvent[] {
    const [own, other] = isSent ? ["From", "To"] : ["To", "From"];
    const events = this.#reader.take(
      text.replace(` ${own}:0 `, ` ${own}:${node} `).replace(` ${other}:0 `, ` ${other}:${UNNAMED} `),
      this.#origin,
    );
    const rename = (id: NodeId): NodeId => id === UNNAMED ? this.#names.idOf("0") : id;
    return events.map((event) => {
      const message = peerMessageOf(event);
      if (message === null || (message.from !== UNNAMED && message.to !== UNNAMED)) return event;
      return {
        ...event,
        happened: { kind: "message", message: { ...message, from: rename(message.from), to: rename(message.to) } },
      };
    });
  }

  /** The inner reader gets every line, if only as a blank one, because that ends a struct of several lines. */
  #readTrace(kind: string, node: NodeId, text: string, start: number): readonly LogEvent[] {
    const line = this.#line;
    const open = this.#steps.get(node);
    const [input = "", type = "", from = "0"] = INPUT.exec(text) ?? [];
    const isOwnInput = input === open?.input || /^(?:Hup|Beat|Propose)$/.test(type) || [0, node].includes(Number(from));
    const isDamaged = node === 0 || TRACE.test(text.slice(start)) || INPUT.test(text.slice(0, start));
    if (!isDamaged && open !== undefined && (kind === "before" ? isOwnInput : open.nested > 0)) {
      open.nested += kind === "before" ? 1 : kind === "after" ? -1 : 0;
      return this.#reader.take("", this.#origin);
    }
    // A step that never ends or never began has lost a line. Only the start of an excerpt may lack one.
    if (isDamaged || (kind === "before" ? open !== undefined : open === undefined && this.#states.has(node))) {
      this.#steps.delete(node);
      return [...this.#reader.take("", this.#origin), unreadable(line)];
    }
    STATE.lastIndex = start;
    const printed = kind === "sent" ? undefined : STATE.exec(text)?.[0];
    const rest = text.slice(start + (printed?.length ?? 0));
    const events = kind === "after"
      ? this.#reader.take("", this.#origin)
      : this.#readMessage(text.slice(0, text.indexOf("raft-")) + rest, node, kind === "sent");
    const [message = null] = events.flatMap(({ happened }) => happened.kind === "message" ? [happened.message] : []);
    const isLost = kind !== "after" &&
      (rest.trim() === "" || this.#reader.latestLines?.at(-1)?.isUnknown || events.some(isUnreadable));
    if (kind === "sent") {
      if (message !== null) this.sends++;
      if (message === null || !isFromPeer(message)) return isLost ? [unreadable(line)] : [];
      open?.sent.push({ message, line });
      return [{ node, at: events[0].at, line, happened: { kind: "sent", sent: message } }];
    }
    if (kind === "after") this.#steps.delete(node);
    if (printed === undefined || isLost || (kind === "after" && rest.includes("{"))) {
      return [...events.filter((event) => !isUnreadable(event)), unreadable(line)];
    }
    const previous = this.#states.get(node);
    const state = printed === previous ? previous : detached(printed);
    this.#states.set(node, state);
    if (kind === "after") {
      if (open === undefined || open.message === null) return [];
      const step = new PrintedStep(node, open.message, open, state, line);
      return [{ node, at: null, line, happened: { kind: "step", step } }];
    }
    this.#steps.set(node, { before: state, line, message, input, sent: [], nested: 0 });
    const isRebuilt = previous !== undefined && previous !== state && isBehind(stateOf(state), stateOf(previous));
    return isRebuilt
      ? [{ node, at: null, line, happened: { kind: "marker", marker: "newCluster" } }, ...events]
      : events;
  }
}

function isBehind(state: TracedState, previous: TracedState): boolean {
  return state.term < previous.term || state.last < previous.last;
}

function lastPartOf(name: string): string {
  return name.split(/::| > |(?<=^\w+)\.(?=test)/).at(-1) ?? name;
}

export function isTraceLine(text: string): boolean {
  return text.includes("raft-") && TRACE.test(text);
}

/** A step that keeps its states as text, which is much smaller, and parses them on each read. */
class PrintedStep implements TracedStep {
  readonly line: number;
  readonly sent: TracedStep["sent"];
  readonly #before: string;
  readonly #after: string;

  constructor(
    readonly node: NodeId,
    readonly message: TracedStep["message"],
    { before, line, sent }: OpenStep,
    after: string,
    readonly afterLine: number,
  ) {
    this.line = line;
    this.sent = sent.slice(); // without the room that the array has reserved
    this.#before = before;
    this.#after = after;
  }

  get before(): TracedState {
    return stateOf(this.#before);
  }

  get after(): TracedState {
    return stateOf(this.#after);
  }
}

/** `text` must match {@linkcode STATE}. */
function stateOf(text: string): TracedState {
  STATE.lastIndex = 0;
  const [, role, ...fields] = STATE.exec(text) ?? [];
  const [term, vote, lead, elapsed, commit, last] = fields.slice(0, 6).map(Number);
  const pairs = (list: string): readonly (readonly [number, number])[] =>
    [...list.matchAll(/\b(\d{1,15})[/:](\d{1,15})\b/g)].map(([, a, b]) => [Number(a), Number(b)]);
  const entries = pairs(fields[6]).map(([index, term]): EntryId => ({ index, term }));
  return {
    role: ROLES[role.toLowerCase()],
    term,
    vote,
    lead: Number.isNaN(lead) ? null : lead,
    elapsed,
    commit,
    last,
    entries,
    match: new Map(pairs(fields[7])),
  };
}

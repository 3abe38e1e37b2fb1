// Reads what `go test` and the tester of MIT 6.5840 add to a message log: the tests with their outcomes and assertions.
// It also reads the trace lines that `docs/guides/tinykv.md` adds to `Step`. Every other line goes to the reader of the
// log's format.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { isFromPeer } from "../common/message_origin.ts";
import type { TracedState, TracedStep } from "../checks/safety/figure_2.ts";
import { LineShapes } from "./line_shapes.ts";
import {
  type EventReader,
  isUnreadable,
  type LogEvent,
  type NodeNames,
  peerMessageOf,
  type TestOutcome,
  unreadable,
} from "./log_event.ts";

/** One run of a test or subtest. */
export interface GoTest {
  /** Without `-v`, a 6.5840 test goes by its title until it fails. */
  name: string;
  /** The line that starts it. */
  readonly line: number;
  outcome: TestOutcome;
  /** The first lines that it reported with `t.Errorf` and the like, or its panic. */
  readonly assertions: { readonly line: number; readonly text: string }[];
}

/** The output from `line` up to the next section. `test` is null outside of tests. */
export interface Section {
  readonly line: number;
  readonly test: GoTest | null;
  /** Whether the lines of several tests are mixed, because the tests ran in parallel or without `-v`. */
  isMixed: boolean;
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
const TEST_END = /^ {0,40}--- (PASS|FAIL|SKIP): (\S{1,500})/;
const ASSERTION = /^\s{1,40}[\w.-]{1,100}\.go:\d{1,9}: /;
const CRASH = /^(?:panic|fatal error): |^.{0,100}\[fatal\] /;
const STACK_FRAME = /^\t(?:\S{0,500}\/)?([\w.-]{1,100}\/[\w.-]{1,100}\.go:\d{1,9})/;
const TRACE = /raft-(before|sent|after) (?:id=(\d{1,6}) )?/;
const STATE =
  /role=(?:State)?([FCL])[\w-]{0,20} term=(\d{1,15}) vote=(\d{1,15})(?: lead=(\d{1,15}))? elapsed=(-?\d{1,15}) commit=(\d{1,20}) last=(\d{1,20}) log=\[([\d/ ]*)\] match=map\[([\d: ]*)\]/iy;
const INPUT = /MsgType:Msg(\w{1,40}) To:\d+ From:(\d+) Term:\d+ LogTerm:\d+ Index:\d+/;

/** A call of `Step` that has not returned yet. */
interface OpenStep extends Pick<TracedStep, "before" | "line"> {
  /** Null if the step cannot be checked, because its input is of no interest or some of its lines are unreadable. */
  message: TracedStep["message"] | null;
  /** The start of the input, which a nested call repeats. */
  readonly input: string;
  readonly sent: { readonly message: PeerMessage; readonly line: number }[];
  /** The calls of `Step` from within this one. They are part of it, so their lines are skipped. */
  nested: number;
}

export class GoTestReader {
  readonly tests: GoTest[] = [];
  readonly sections: Section[] = [{ line: 0, test: null, isMixed: false }];
  /** The number of lines that the inner reader counted as messages, although they were sends. */
  sends = 0;
  /** Whether any line comes from `go test`. */
  hasOutput = false;
  readonly #reader: EventReader;
  readonly #names: NodeNames;
  readonly #shapes = new LineShapes();
  readonly #byName = new Map<string, GoTest>();
  readonly #parallel = new Set<GoTest>();
  readonly #steps = new Map<NodeId, OpenStep>();
  readonly #states = new Map<NodeId, TracedState>();
  #line = 0;
  #isVerbose = false;
  /** The latest line that was neither a message nor a test's. */
  #skipped = { line: 0, text: "" };
  /** The test that assertions belong to. */
  #current: GoTest | null = null;
  /** What the next line may continue. */
  #continues: "assertion" | "crash" | null = null;

  constructor(reader: EventReader, names: NodeNames) {
    this.#names = names;
    this.#reader = reader;
  }

  take(raw: string): readonly LogEvent[] {
    this.#line++;
    const text = raw.startsWith('{"Time":') || raw.startsWith('{"Action":') ? outputOfJson(raw) : raw;
    const trace = text.includes("raft-") && !text.includes("=== ") ? TRACE.exec(text) : null;
    const events = trace === null
      ? this.#readLine(text)
      : this.#readTrace(trace[1], Number(trace[2] ?? 0), text, trace.index + trace[0].length);
    if (events.at(0)?.line === this.#line) this.#shapes.learn(text, events[0], this.#reader.format);
    // The line may have belonged to any step that is in progress.
    if (events.some(isUnreadable)) { for (const open of this.#steps.values()) open.message = null; }
    return events;
  }

  #readLine(text: string): readonly LogEvent[] {
    const reader = this.#reader;
    // An assertion may print a message that was never delivered. Only its wording tells it from `t.Logf("%+v", m)`.
    const isTestLine = text.includes("=== ") && TEST_START.test(text) ||
      text.includes("Test") && LAB_START.test(text) ||
      (ASSERTION.test(text) && /\b(?:want|expected|got)\b/i.test(text));
    const events = reader.take(isTestLine ? "(a test's line)" : text);
    if (events.length === 0 || CRASH.test(text)) this.#readTestLine(text);
    const isDamaged = reader.isLineUnknown && !isTestLine && this.#shapes.resembles(text);
    return isDamaged ? [unreadable(this.#line)] : events;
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
      this.#continues = this.#current.outcome === "passed" ? null : "crash";
    } else if (this.#continues === "crash") {
      const [, frame] = STACK_FRAME.exec(text) ?? [];
      if (frame === undefined || /^(?:runtime|testing|log|time)\//.test(frame)) return;
      assertions[last] = { ...assertions[last], text: `${frame}: ${assertions[last].text}` };
      this.#continues = null;
    } else if (ASSERTION.test(text) || LAB_FAILURE.test(text)) {
      this.#continues = this.#current !== null && assertions.length < MAX_ASSERTIONS ? "assertion" : null;
      if (this.#continues !== null) assertions.push({ line, text: text.trim().slice(0, MAX_ASSERTION_CHARS) });
    } else if (this.#continues === "assertion" && text.startsWith("        ")) {
      if (text.includes("Error Trace:")) return;
      const joined = `${assertions[last].text} ${text.trim().replace(/\s+/g, " ")}`;
      assertions[last] = { ...assertions[last], text: joined.slice(0, MAX_ASSERTION_CHARS) };
    } else [this.#continues, this.#skipped] = [null, { line, text }];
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
    [this.#current, this.#continues, this.#isVerbose] = [null, null, false];
  }

  #start(verb: string, name: string): void {
    const test = (verb === "RUN" ? undefined : this.#byName.get(name)) ?? this.#add(name);
    if (verb === "PAUSE") return void this.#parallel.delete(test);
    if (verb === "CONT") this.#parallel.add(test);
    const isMixed = [...this.#parallel].some((other) => other !== test && !name.startsWith(`${other.name}/`));
    if (isMixed) this.sections[this.sections.length - 1].isMixed = true;
    this.sections.push({ line: this.#line, test, isMixed });
    [this.#current, this.#continues] = [test, null];
    if (verb === "RUN") this.#reader.startTest?.();
    this.#steps.clear();
    this.#states.clear();
  }

  #end(outcome: TestOutcome, name: string): void {
    const titled = !this.#isVerbose && this.#current?.outcome === "unfinished" ? this.#current : undefined;
    const known = titled ?? this.#byName.get(name);
    // Without -v, only failed tests are named, and only when they end.
    if (known === undefined) this.sections[this.sections.length - 1].isMixed ||= this.tests.length > 0;
    const test = known ?? this.#add(name);
    test.name = name;
    test.outcome = outcome;
    this.#parallel.delete(test);
    [this.#current, this.#continues] = [test, null];
  }

  #add(name: string): GoTest {
    const test: GoTest = { name, line: this.#line, outcome: "unfinished", assertions: [] };
    this.tests.push(test);
    this.#byName.set(name, test);
    return test;
  }

  /** Tests often leave the sender or receiver at 0. The traced node is one end, and the other gets the name `0`. */
  #readMessage(text: string, node: NodeId, isSent: boolean): readonly LogEvent[] {
    const [own, other] = isSent ? ["From", "To"] : ["To", "From"];
    const events = this.#reader.take(
      text.replace(` ${own}:0 `, ` ${own}:${node} `).replace(` ${other}:0 `, ` ${other}:${UNNAMED} `),
    );
    const rename = (id: NodeId): NodeId => id === UNNAMED ? this.#names.idOf("0") : id;
    return events.map((event) => {
      const message = peerMessageOf(event);
      if (message === null || (message.from !== UNNAMED && message.to !== UNNAMED)) return event;
      return { ...event, happened: { message: { ...message, from: rename(message.from), to: rename(message.to) } } };
    });
  }

  /** The inner reader gets every line, if only as a blank one, because it counts them. */
  #readTrace(kind: string, node: NodeId, text: string, start: number): readonly LogEvent[] {
    const line = this.#line;
    const open = this.#steps.get(node);
    const [input = "", type = "", from = "0"] = INPUT.exec(text) ?? [];
    const isOwnInput = input === open?.input || /^(?:Hup|Beat|Propose)$/.test(type) || [0, node].includes(Number(from));
    const isDamaged = node === 0 || TRACE.test(text.slice(start)) || INPUT.test(text.slice(0, start));
    if (!isDamaged && open !== undefined && (kind === "before" ? isOwnInput : open.nested > 0)) {
      open.nested += kind === "before" ? 1 : kind === "after" ? -1 : 0;
      return this.#reader.take("");
    }
    // A step that never ends or never began has lost a line. Only the start of an excerpt may lack one.
    if (isDamaged || (kind === "before" ? open !== undefined : open === undefined && this.#states.has(node))) {
      this.#steps.delete(node);
      return [...this.#reader.take(""), unreadable(line)];
    }
    STATE.lastIndex = start;
    const state = kind === "sent" ? null : stateOf(STATE.exec(text));
    const rest = text.slice(state === null ? start : STATE.lastIndex);
    const events = kind === "after"
      ? this.#reader.take("")
      : this.#readMessage(text.slice(0, text.indexOf("raft-")) + rest, node, kind === "sent");
    const [message = null] = events.flatMap(({ happened }) => "message" in happened ? [happened.message] : []);
    const isLost = kind !== "after" && (rest.trim() === "" || this.#reader.isLineUnknown || events.some(isUnreadable));
    if (kind === "sent") {
      if (message !== null) this.sends++;
      if (message === null || !isFromPeer(message)) return isLost ? [unreadable(line)] : [];
      open?.sent.push({ message, line });
      return [{ node, at: events[0].at, line, happened: { sent: message } }];
    }
    if (kind === "after") this.#steps.delete(node);
    if (state === null || isLost || (kind === "after" && rest.includes("{"))) {
      return [...events.filter((event) => !isUnreadable(event)), unreadable(line)];
    }
    const previous = this.#states.get(node);
    this.#states.set(node, state);
    if (kind === "after") {
      if (open === undefined || open.message === null) return [];
      const step = { ...open, message: open.message, node, after: state, afterLine: line };
      return [{ node, at: null, line, happened: { step } }];
    }
    this.#steps.set(node, { before: state, line, message, input, sent: [], nested: 0 });
    const isRebuilt = previous !== undefined && (state.term < previous.term || state.last < previous.last);
    return isRebuilt ? [{ node, at: null, line, happened: { marker: "newCluster" } }, ...events] : events;
  }
}

export function isTraceLine(text: string): boolean {
  return text.includes("raft-") && TRACE.test(text);
}

/** `go test -json` wraps each line of output in an object. */
function outputOfJson(text: string): string {
  try {
    const { Action, Output = "" } = JSON.parse(text);
    return typeof Action === "string" && typeof Output === "string" ? Output.trimEnd() : text;
  } catch {
    return text;
  }
}

function stateOf(fields: RegExpExecArray | null): TracedState | null {
  if (fields === null) return null;
  const [term, vote, lead, elapsed, commit, last] = fields.slice(2, 8).map(Number);
  const pairs = (list: string): readonly (readonly [number, number])[] =>
    [...list.matchAll(/\b(\d{1,15})[/:](\d{1,15})\b/g)].map(([, a, b]) => [Number(a), Number(b)]);
  const entries = pairs(fields[8]).map(([index, term]): EntryId => ({ index, term }));
  return {
    role: ROLES[fields[1].toLowerCase()],
    term,
    vote,
    lead: Number.isNaN(lead) ? null : lead,
    elapsed,
    commit,
    last,
    entries,
    match: new Map(pairs(fields[9])),
  };
}

// Follows the output of `go test`, and divides it into tests with their outcomes.
//
// With `-v`, Go names each test when it starts, pauses and continues. Without `-v`, it names only the tests that fail,
// and only when they end. The tester of MIT's course 6.5840 then still prints a title and a verdict of its own.
import { detached, type TestOutcome } from "../../events/log_event.ts";
import type { LoggedTest, TestList } from "./test_list.ts";
import { GoFailures } from "./go_failures.ts";

const OUTCOMES: Readonly<Record<string, TestOutcome>> = { PASS: "passed", FAIL: "failed", SKIP: "skipped" };

const TEST_OUTPUT = /^(?:=== RUN |--- FAIL: |PASS$|FAIL$|ok {2}\t)/;

/** Not anchored, because the output before it may lack a line break. */
export const TEST_START = /=== (RUN|CONT|PAUSE) +(\S{1,500})/;

const TEST_END = /^ {0,40}--- (PASS|FAIL|SKIP): (\S{1,500})/;

const PACKAGE_END = /^(?:PASS$|FAIL(?:$|\t)|ok {2}\t|exit status \d)/;

/** The 6.5840 tester prints a title and a verdict for each test, also without `-v`. */
export const LAB_START = /(?:^Test|Test \(\w{1,3}\)): .{0,200}|^\w.{0,200} \((?:un)?reliable network\)\.\.\.$/;

const LAB_PASSED = /\.\.\. Passed\b/;

export class GoTests {
  /** Whether any line comes from `go test`. */
  hasOutput = false;
  /** Whether any test has started. */
  hasStarted = false;
  readonly #list: TestList;
  readonly #onStart: () => void;
  readonly #failures = new GoFailures();
  /** The parallel tests that are running. */
  readonly #parallel = new Set<LoggedTest>();
  /** Whether the current package runs with `-v`, which names every test at its start. */
  #isVerbose = false;

  /** `onStart` is called whenever a test starts or continues. */
  constructor(list: TestList, onStart: () => void) {
    this.#list = list;
    this.#onStart = onStart;
  }

  /** Takes a line that has no message. */
  take(text: string, line: number): void {
    this.#failures.takeStackLine(text, line);
    this.hasOutput ||= TEST_OUTPUT.test(text);
    const [, verb, started] = TEST_START.exec(text) ?? [];
    if (started !== undefined) {
      this.#isVerbose = true;
      return this.#start(verb, started, line);
    }
    const [, outcome, ended] = TEST_END.exec(text) ?? [];
    if (ended !== undefined) return this.#end(OUTCOMES[outcome], ended, line);
    if (!this.#isVerbose && this.#takeLabLine(text, line)) return;
    const { current } = this.#list;
    if (PACKAGE_END.test(text) && (this.hasOutput || current !== null)) return this.#endPackage(line);
    this.#failures.take(text, line, current);
  }

  /** Call after the last line. */
  finish(): void {
    this.#failures.finish();
  }

  /** Returns whether the line is a title or a verdict of the 6.5840 tester. */
  #takeLabLine(text: string, line: number): boolean {
    const title = LAB_START.exec(text)?.[0];
    if (title === undefined && !LAB_PASSED.test(text)) return false;
    // A test that fails says so before the next one begins.
    const { current, sections } = this.#list;
    if (current?.outcome === "unfinished") current.outcome = "passed";
    if (title === undefined) sections.push({ line, test: null, isMixed: false });
    else this.#start("RUN", title.replace(/ ?(?:\(\w+ network\))?\.\.\.\s*$/, ""), line);
    return true;
  }

  #start(verb: string, name: string, line: number): void {
    const list = this.#list;
    const test = (verb === "RUN" ? undefined : list.named(name)) ?? list.add(name, line);
    if (verb === "PAUSE") {
      this.#parallel.delete(test);
      return;
    }
    if (verb === "CONT") this.#parallel.add(test);
    // A test waits for its own subtests, so it does not print beside them.
    const isMixed = [...this.#parallel].some((other) => other !== test && !name.startsWith(`${other.name}/`));
    if (isMixed) list.openSection.isMixed = true;
    list.sections.push({ line, test, isMixed });
    this.#switchTo(test);
    this.hasStarted = true;
    this.#onStart();
  }

  #end(outcome: TestOutcome, name: string, line: number): void {
    const list = this.#list;
    const titled = !this.#isVerbose && list.current?.outcome === "unfinished" ? list.current : undefined;
    const known = titled ?? list.named(name);
    // Without -v, only failed tests are named, and only when they end.
    if (known === undefined && list.tests.length > 0) list.openSection.isMixed = true;
    const test = known ?? list.add(name, line);
    test.name = detached(name);
    test.outcome = outcome;
    this.#parallel.delete(test);
    this.#switchTo(test);
  }

  /** Any further messages come from another run. */
  #endPackage(line: number): void {
    const list = this.#list;
    if (list.current !== null) this.#failures.takeExit(line, list.current);
    list.sections.push({ line, test: null, isMixed: false });
    this.#parallel.clear();
    this.#switchTo(null);
    this.#isVerbose = false;
  }

  #switchTo(test: LoggedTest | null): void {
    this.#list.current = test;
    this.#failures.endFailure();
  }
}

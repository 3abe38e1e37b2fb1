// The tests that a test runner's output names, and the sections into which they divide the log. `go_tests.ts` and
// `runner_tests.ts` fill the list from the lines of their runners.
import type { DrivenRun } from "./driven_run.ts";
import { detached, type Hint, type TestOutcome } from "../../events/log_event.ts";
import type { ProgramError } from "./program_errors.ts";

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

export const MAX_ASSERTIONS = 20;

/** The tests and sections so far. */
export class TestList {
  readonly tests: LoggedTest[] = [];
  readonly sections: Section[] = [{ line: 0, test: null, isMixed: false }];
  /** The test to which assertions belong. It stays current after its outcome, because its errors may follow that. */
  current: LoggedTest | null = null;
  /** The latest test of each name, with and without its suite. */
  readonly #byName = new Map<string, LoggedTest>();

  get openSection(): Section {
    return this.sections[this.sections.length - 1];
  }

  add(title: string, line: number): LoggedTest {
    const name = detached(title);
    const test: LoggedTest = { name, line, outcome: "unfinished", assertions: [], causes: [], isMarked: false };
    this.tests.push(test);
    this.#byName.set(lastPartOf(name), test).set(name, test);
    return test;
  }

  named(name: string): LoggedTest | undefined {
    return this.#byName.get(name);
  }

  /** Like `named`, but for a runner that may write a test's name with or without its suite. */
  find(name: string): LoggedTest | null {
    const isOpenMarker = (test: LoggedTest): boolean =>
      test.isMarked && test.outcome === "unfinished" && test.name.endsWith(` ${name}`);
    const test = this.#byName.get(name) ?? this.#byName.get(lastPartOf(name)) ?? this.tests.find(isOpenMarker);
    if (test !== undefined) this.#byName.set(name, test);
    return test ?? null;
  }
}

function lastPartOf(name: string): string {
  return name.split(/::| > |(?<=^\w+)\.(?=test)/).at(-1) ?? name;
}

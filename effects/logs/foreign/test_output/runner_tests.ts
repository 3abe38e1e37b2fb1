// Follows the output of the test runners of other languages than Go, and the marker lines `raftfold: test NAME`. It
// divides the log into tests with their outcomes. `test_runners.ts` has already recognized each line, and has given it
// a `role`.
import type { RunnerLine } from "./test_runners.ts";
import type { LoggedTest, TestList } from "./test_list.ts";

export class RunnerTests {
  readonly #list: TestList;
  /** The number of tests that the runner announces. */
  #count = 0;
  /** The latest line that may be the title of a Deno test. */
  #title = "";
  /** Whether tests print at the same time. */
  #isInterleaved = false;

  constructor(list: TestList) {
    this.#list = list;
  }

  /** `hasMessages` says whether the log has had any message so far. */
  take(runner: RunnerLine, line: number, { hasMessages }: { readonly hasMessages: boolean }): void {
    const { count = 0, isParallel, name, outcome, role } = runner;
    const list = this.#list;
    const known = name === undefined ? list.current : list.find(name);
    switch (role) {
      case "count":
        this.#count = Math.max(this.#count, count);
        return;
      case "title":
        this.#title = name ?? "";
        return;
      case "summary":
        return this.#passUnfinished();
      case "output":
        return this.#takeOutputHeading(line);
      case "marker":
        return this.#takeMarker(name, line);
      case "start": {
        // A parallel runner has let its tests print before it names the first one.
        const followsOutput = hasMessages && list.sections.length === 1;
        if (isParallel === true && followsOutput && this.#count > 1) this.#isInterleaved = true;
        this.#begin(list.add(name ?? "", line), line);
        break;
      }
      case "resume":
        if (known !== null && known === list.openSection.test) list.current = known;
        else this.#begin(known ?? list.add(name ?? "", line), line);
        break;
      default:
        list.current = known ?? (name === undefined ? null : list.add(name, line));
    }
    if (list.current !== null && outcome !== undefined) list.current.outcome = outcome;
  }

  /** Decides what the output before the first title is. Call after the last line. */
  finish(): void {
    const { sections, tests } = this.#list;
    const [outside] = sections;
    if (this.#isInterleaved) {
      for (const section of sections) section.isMixed = true;
    } else if (Math.max(this.#count, tests.length) > 1) {
      outside.isUntitled = true;
    } else if (sections.length === 1) {
      outside.test = tests.at(0) ?? null;
    }
  }

  /** A runner with a summary names only the tests that fail. */
  #passUnfinished(): void {
    for (const test of this.#list.tests) {
      if (test.outcome === "unfinished") test.outcome = "passed";
    }
  }

  /** Deno prints a heading before each piece of a test's output. The test is the one in the latest title. */
  #takeOutputHeading(line: number): void {
    const open = this.#list.openSection.test;
    const continuesOpenTest = open?.name === this.#title && open.outcome === "unfinished";
    if (!continuesOpenTest) this.#begin(this.#list.add(this.#title, line), line);
  }

  /** The line `raftfold: test NAME` begins a new section. It stays in a test that the runner has just started. */
  #takeMarker(name: string | undefined, line: number): void {
    const list = this.#list;
    const open = list.openSection.test;
    if (open?.outcome === "unfinished" && !open.isMarked) return this.#begin(open, line);
    const test = list.add(name || `test ${list.tests.length + 1}`, line);
    test.isMarked = true;
    this.#begin(test, line);
  }

  #begin(test: LoggedTest, line: number): void {
    // The section includes this line, which may hold the test's first message.
    this.#list.sections.push({ line: line - 1, test, isMixed: false });
    this.#list.current = test;
  }
}

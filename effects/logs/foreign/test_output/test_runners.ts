// Recognizes the lines with which test runners other than Go's begin and end a test: cargo, pytest, unittest, Deno,
// Vitest, JUnit, Node, Jest, Mocha and Bun. `TestReader` uses them to divide a log into tests, and to learn which
// failed.
import type { TestOutcome } from "../../events/log_event.ts";

/** What a line says about a test. Without a name, it concerns the current one. */
export interface RunnerLine {
  readonly name?: string | undefined;
  /**
   * - `start`: the test's output follows.
   * - `resume`: the same, but the runner may repeat this title.
   * - `marker`: the program's own line `raftfold: test NAME`.
   * - `title`, `output`: Deno names a test, and then announces its output if it has any.
   * - `result`: the test has ended.
   * - `details`: the test's errors follow.
   * - `count`, `summary`: a line about the whole suite.
   */
  readonly role: "start" | "resume" | "marker" | "title" | "output" | "result" | "details" | "count" | "summary";
  readonly outcome?: TestOutcome | undefined;
  /** The output that follows the title on its line. */
  readonly rest?: string | undefined;
  /** The number of tests. */
  readonly count?: number;
  /** Whether the runner runs its tests in parallel by default. */
  readonly isParallel?: boolean;
}

const OUTCOME = String.raw`(?<outcome>ok|PASSED|FAILED|FAIL|ERROR|SKIPPED|ignored|skipped)`;
const NAME = String.raw`(?<name>\S.{0,300}?)`;
const AFTER_TITLE = String.raw`(?:${OUTCOME}\b.{0,200}$|(?<rest>.*))`;

function pattern(parts: TemplateStringsArray, ...values: readonly string[]): RegExp {
  return new RegExp(String.raw(parts, ...values));
}

/** The first match counts. An outcome in the table applies if the line has none. */
const LINES: readonly (readonly [RegExp, RunnerLine["role"], TestOutcome?])[] = [
  // A failure report may quote the statement that prints the marker.
  [/(?:(?<!["'`])|(?<=": ?"))raftfold: test\b ?(?<name>[^"]{0,300})/, "marker"],
  // cargo
  [pattern`^test (?<name>[\w:]{1,300})(?: - should panic)? \.\.\. ?${AFTER_TITLE}`, "start"],
  [/^---- (?<name>[\w:]{1,300}) stdout ----$/, "resume"],
  // pytest
  [pattern`^[\w./\\-]{1,300}\.py::(?<name>[^\s[]{1,300}(?:\[.{0,200}?\])?) ?${AFTER_TITLE}`, "start"],
  [/^_{3,200} (?<name>[\w.]{0,200}test\w{0,200}(?:\[.{0,200}\])?) _{3,200}$/i, "resume", "failed"],
  // unittest
  [pattern`^(?<name>test\w{0,300}) \([\w.]{1,300}\)(?: \.\.\. ?${AFTER_TITLE}|$)`, "start"],
  [/^(?:FAIL|ERROR): (?<name>test\w{0,300}) \(/, "details", "failed"],
  [pattern`^${OUTCOME}(?: +\[ *\d+%\])?$`, "result"],
  // Deno
  [pattern`^\s{0,40}${NAME} \.\.\. ${OUTCOME}(?: \(due to .{1,40}\))? \(\d\w{1,9}\)$`, "result"],
  [pattern`^\s{0,40}${NAME} \.\.\.$`, "title"],
  [/^------- output -------$/, "output"],
  [pattern`^(?:.{1,300} \.\.\. )?${NAME} => \S{1,500}:\d+:\d+$`, "details"],
  // Vitest
  [pattern`^std(?:out|err) \| \S{1,300} > ${NAME}$`, "resume"],
  [pattern`^ FAIL  \S{1,300} > ${NAME}$`, "details", "failed"],
  [/^ *Test Files {2}\d/, "summary"],
  // JUnit, as Gradle prints it and in its XML reports
  [pattern`^[\w.]{1,300} > ${NAME} (?:STARTED|STANDARD_OUT|STANDARD_ERROR)$`, "resume"],
  [pattern`^[\w.]{1,300} > ${NAME} ${OUTCOME}$`, "result"],
  [/^BUILD (?:SUCCESSFUL|FAILED)/, "summary"],
  // Node, Jest, Mocha and Bun print a test's name only after its output, and often later still.
  [/^ *[✓✔√❯] \S+ \(\d+ tests?\b|^✖ failing tests:/, "count"],
  [
    pattern`^ {0,40}(?:[✓✔√]|\(pass\)|ok \d+ -) (?:\S+\.[jt]sx? > )?${NAME}(?: [([]?[\d.]+ ?m?s[)\]]?)?$`,
    "result",
    "passed",
  ],
  [
    pattern`^ {0,40}(?:[✕✖×✗]|\(fail\)|not ok \d+ -) (?:\S+\.[jt]sx? > )?${NAME}(?: [([]?[\d.]+ ?m?s[)\]]?)?$`,
    "result",
    "failed",
  ],
  [pattern`^  ● (?!Console$)(?:.{1,300} › )?${NAME}$`, "details", "failed"],
  [
    /^(?:running|collected|Ran) (?<count>\d{1,9}) (?:tests?|items?)\b|^Tests: .{0,99}?(?<total>\d{1,9}) total|Tests run: (?<run>\d{1,9})/,
    "count",
  ],
];

/** Every line that is recognized has one of these. The test keeps other lines cheap. */
const KEYWORDS =
  /test|\.\.\.|^[-_\s]*(?:ok|not ok|[A-Z]{4}|[✓✔√✕✖×✗●]|\((?:pass|fail)|output)|=> |stdout|item| > |^ignored|^skipped/i;

export function runnerLineOf(text: string): RunnerLine | null {
  if (!KEYWORDS.test(text.slice(0, 400))) return null;
  for (const [regexp, role, implied] of LINES) {
    const match = regexp.exec(text);
    if (match === null) continue;
    const { count, name, outcome, rest, run, total } = match.groups ?? {};
    return {
      role,
      name: name?.trim(),
      outcome: outcome === undefined ? implied : outcomeOf(outcome),
      rest,
      count: Number(count ?? total ?? run ?? 0),
      isParallel: role === "start" && text.startsWith("test "),
    };
  }
  return null;
}

function outcomeOf(word: string): TestOutcome {
  if (/^(?:ok|PASSED)$/.test(word)) return "passed";
  return /^(?:FAIL|ERROR)/.test(word) ? "failed" : "skipped";
}

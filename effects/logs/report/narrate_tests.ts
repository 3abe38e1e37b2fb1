// The part of a report's text that lists the tests, and explains those that failed or have findings.
//
// One bug usually fails many tests, so tests with the same findings are shown once, followed by the others' names.
import { groupBy } from "../../base/group_by.ts";
import { many } from "../../describe/describe.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { hasFailed } from "../check/checked_log.ts";
import { FORMATS } from "../events/format_traits.ts";
import { MAX_SHOWN, narrateFindings } from "./narrate_findings.ts";
import type { LogReport, LogViolation } from "./report.ts";

type Test = LogReport["tests"][number];

export const MAX_TESTS_SHOWN = 5;
export const MAX_NAMES_SHOWN = 8;
const MAX_ASSERTIONS_SHOWN = 2;

/** The errors that come from a bug in the program, and not from a check in its test. */
const CRASH =
  /\b(?:Type|Range|Reference|Index|Key|Attribute|Name)Error\b|NullPointer|[Oo]ut ?[Oo]f ?[Bb]ounds|with overflow/;
const CRASHED = "The program crashed there. Its messages show no other cause.";
const NO_MESSAGES = "No message is logged before the failure. docs/reference/message-logs.md shows what to log.";

/** How well a test's findings explain it. Tests are shown in this order. */
const RANK = { violation: 0, hint: 1, unexplained: 2 };

/** A test with its findings. */
interface TestFindings {
  readonly test: Test;
  readonly violations: readonly LogViolation[];
  readonly hints: LogReport["hints"];
  /** Equal for tests that seem to have the same cause. Empty if the test has no findings. */
  readonly signature: string;
  readonly rank: number;
}

export function narrateTests(report: LogReport, narrator: Narrator): void {
  narrator.say(0, describeOutcomes(report.tests));
  const all = findingsByTest(report);
  const failedNames = new Set(report.tests.filter(isKnownFailure).map(({ name }) => name));
  // A parent test fails with its subtests, and has nothing to add.
  const parentNames = new Set([...failedNames].map((name) => name.slice(0, Math.max(0, name.lastIndexOf("/")))));

  const failed = all.filter(({ signature, test }) =>
    isKnownFailure(test) && (signature !== "" || !parentNames.has(test.name))
  );
  const passed = all.filter(({ signature, test }) => signature !== "" && !failedNames.has(test.name));
  narrateAlikeTests(report, failed, narrator);
  narrateAlikeTests(report, passed, narrator);
}

function describeOutcomes(tests: readonly Test[]): string {
  const byOutcome = groupBy(tests, (test) => hasNoResult(test) ? "without a result" : test.outcome);
  const counts = [...byOutcome].sort(([a], [b]) => a.localeCompare(b)).map(([word, all]) => `${all.length} ${word}`);
  return `${many(tests.length, "test")}: ${counts.join(", ")}.`;
}

function findingsByTest(report: LogReport): readonly TestFindings[] {
  const violationsByTest = groupBy(report.violations, ({ test }) => test);
  const hintsByTest = groupBy(report.hints, ({ test }) => test);
  return report.tests.map((test) => {
    const violations = violationsByTest.get(test.name) ?? [];
    const hints = hintsByTest.get(test.name) ?? [];
    if (violations.length > 0) {
      const rules = new Set(violations.map(({ rule }) => rule).sort());
      return { test, violations, hints, signature: [violations[0].cause, ...rules].join(), rank: RANK.violation };
    }
    const signature = hints.at(0)?.kind ?? "";
    const isExplained = signature !== "" && signature !== "last-step";
    return { test, violations, hints, signature, rank: isExplained ? RANK.hint : RANK.unexplained };
  });
}

/** Groups the tests by their findings, and shows the first test of the best explained and largest groups. */
function narrateAlikeTests(report: LogReport, tests: readonly TestFindings[], narrator: Narrator): void {
  const groups = groupBy(tests, ({ rank, signature, test }) => rank === RANK.unexplained ? test.name : signature);
  const sorted = [...groups.values()].sort((a, b) => a[0].rank - b[0].rank || b.length - a.length);
  for (const [first, ...others] of sorted.slice(0, MAX_TESTS_SHOWN)) {
    narrateTest(report, first, narrator);
    if (others.length > 0) narrator.say(1, `The same finding in ${listTests(others)}.`);
  }
  const rest = sorted.slice(MAX_TESTS_SHOWN).flat();
  if (rest.length > 0) narrator.say(0, `Also see ${listTests(rest)}; replay --json has the details.`);
}

function narrateTest(report: LogReport, findings: TestFindings, narrator: Narrator): void {
  const { signature, test, violations } = findings;
  narrator.say(0, `${test.name}${describeOutcome(test)} (from line ${test.line}):`);
  const assertions = new Set(test.assertions.map(({ text }) => text));
  for (const text of [...assertions].slice(0, MAX_ASSERTIONS_SHOWN)) narrator.say(1, text);

  const hintsWithoutViolation = report.tests.length === 1 ? MAX_SHOWN : 1;
  const limits = { violations: 1, hints: violations.length > 0 ? 0 : hintsWithoutViolation };
  narrateFindings(report, findings, limits, narrator.deeper(1));

  const hasFindingsOutsideTests = [...report.violations, ...report.hints].some(({ test }) => test === undefined);
  if (signature === "" && !hasFindingsOutsideTests) narrator.say(1, describeMissingCause(report, test));
}

function describeOutcome(test: Test): string {
  if (hasNoResult(test)) return "";
  return test.outcome === "unfinished" ? " did not finish" : ` ${test.outcome}`;
}

function describeMissingCause({ format, messages }: LogReport, { assertions }: Test): string {
  if (messages === 0) return NO_MESSAGES;
  if (CRASH.test(assertions.at(0)?.text ?? "")) return CRASHED;
  return `The log does not show a cause. ${FORMATS[format].advice ?? ""}`.trim();
}

/** Whether only the line `raftfold: test NAME` shows the test, so that no test runner says how it ended. */
function hasNoResult({ assertions, isMarked, outcome }: Test): boolean {
  return isMarked === true && outcome === "unfinished" && assertions.length === 0;
}

function isKnownFailure(test: Test): boolean {
  return hasFailed(test) && !hasNoResult(test);
}

function listTests(tests: readonly TestFindings[]): string {
  const more = tests.length > MAX_NAMES_SHOWN ? ` and ${tests.length - MAX_NAMES_SHOWN} more` : "";
  return tests.slice(0, MAX_NAMES_SHOWN).map(({ test }) => test.name).join(", ") + more;
}

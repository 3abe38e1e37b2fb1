// Words the notes of a report on a log that several tests have written to. Each test starts a new cluster, so its lines
// must be checked as a run of their own. A program marks the start of a test with the line `raftfold: test NAME`. These
// notes say how the log was divided, or why it could not be.
import { listInWords } from "../../base/words.ts";
import { many } from "../../describe/describe.ts";
import type { CheckedGroup, LogLines } from "../check/checked_log.ts";
import type { Note } from "../events/notes.ts";
import type { MergedFiles } from "../join/join_logs.ts";
import type { IgnoredTestLine } from "../runs/span_runs.ts";
import type { ParallelTests } from "../runs/parallel_tests.ts";
import type { MarkedRun } from "../parse/process_log.ts";

const TEST_LINE = "`raftfold: test NAME`";

const MAX_NAMED_TESTS = 5;

/** Says what to do if a finding may only follow from taking two tests for one run. */
export function describeJointRestart(
  groups: readonly CheckedGroup[],
  lines: "numbered" | "unnumbered",
  describeLine: LogLines["describeLine"],
): readonly Note[] {
  const [line] = groups.flatMap(({ result }) =>
    hasFinding(result) || result.omissions.length > 0 ? result.jointRestartLine ?? [] : []
  );
  const isNumbered = lines === "numbered";
  return line === undefined ? [] : [{
    text: `All nodes restart together with other states (${describeLine(line)}), so these may be separate tests. ` +
      `If they are, ${isNumbered ? "" : "record with numbered: true, and "}write the line ${TEST_LINE} to the same ` +
      "output before each test starts its nodes. Otherwise the nodes have not recovered what they stored.",
  }];
}

/** Says into how many runs the tests' lines divide the log, and which tests have findings. */
export function describeMarkedRuns(runs: MergedFiles["runs"], groups: readonly CheckedGroup[]): readonly Note[] {
  const markedRuns = new Set(runs.map(({ marked }) => marked));
  const count = [...markedRuns].filter((marked) => marked !== undefined && marked.tests.length > 0).length;
  if (count === 0 || markedRuns.size === 1) return [];

  const names = testsWithFindings(runs, groups);
  const more = names.length > MAX_NAMED_TESTS ? [`${names.length - MAX_NAMED_TESTS} more`] : [];
  const listed = listInWords([...names.slice(0, MAX_NAMED_TESTS), ...more]);
  const division = runs.some(({ marked }) => marked?.isParallel)
    ? `Tests overlap in this log, so the ids of their recorders divide it into ${many(runs.length, "run")}.`
    : `${TEST_LINE} begins ${many(count, "run")} in this log.`;
  return [{
    text: `${division} Each run is checked separately.` +
      (names.length === 0 ? "" : ` The findings are in the ${names.length === 1 ? "test" : "tests"} ${listed}.`),
  }];
}

/** A group is matched with its run by their first line. */
function testsWithFindings(runs: MergedFiles["runs"], groups: readonly CheckedGroup[]): readonly string[] {
  const firstLines = groups.filter(({ result }) => hasFinding(result)).map(({ events }) => events.get(0).line);
  return runs
    .filter(({ events }) => firstLines.some((line) => events.at(0)?.line === line))
    .flatMap(({ marked }) => marked === undefined ? [] : quotedNames(marked));
}

/** If several tests had begun before a recorder wrote its first line, it may belong to any of them. */
function quotedNames({ isParallel, tests }: MarkedRun): readonly string[] {
  const names = tests.map((name) => `"${name}"`);
  if (!isParallel || names.length < 2) return names;
  const earlier = names.length > MAX_NAMED_TESTS ? ["an earlier one"] : [];
  return [[...names.slice(0, MAX_NAMED_TESTS), ...earlier].join(" or ")];
}

/** Explains the first test line that could not begin a run, and counts the others. */
export function describeIgnoredTests(
  ignored: readonly IgnoredTestLine[],
  describeLine: (line: number) => string,
): readonly Note[] {
  if (ignored.length === 0) return [];
  const { line, name, reason } = ignored.reduce((a, b) => b.line < a.line ? b : a);
  const why = describeReason(reason);
  const more = ignored.length === 1 ? "" : ` ${many(ignored.length - 1, "more such line")} had no effect either.`;
  const text = `The line of the test "${name}" at ${describeLine(line)} does not begin a run, because ${why}.${more}`;
  return [{ text, namesFile: true }];
}

function describeReason(reason: IgnoredTestLine["reason"]): string {
  if (reason.kind === "running") return `node ${reason.node} keeps running across it`;
  if (reason.kind === "message") return "a message that was sent before it arrives after it";
  return "the numbered lines of that file are out of order";
}

/** Says why the tests of one output are checked only in part, and what to do about it. */
export function describeInseparableTests(
  { areSeparable, line }: ParallelTests,
  describeLine: (line: number) => string,
): Note {
  const consequence = areSeparable
    ? "The lines `raftfold: applied` name no recorder, so they are ignored. Run the tests one at a time"
    : "Their lines conflict if taken for one run, so only what a single recorder shows of a single test is checked. " +
      `Give each test its own line ${TEST_LINE} and one recordLog for all its nodes, or run the tests one at a time`;
  const text = `Tests seem to run in parallel (${describeLine(line)}). ${consequence}, or write a file for each test.`;
  return { text, omission: "unchecked-lines", namesFile: true };
}

export function hasFinding({ hasObjection, hostHints, violations }: CheckedGroup["result"]): boolean {
  return violations.length + hostHints.length > 0 || hasObjection;
}

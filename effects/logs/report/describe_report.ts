// The text form of the result of checking a message log.
import { groupBy } from "../../base/group_by.ts";
import { listInWords } from "../../base/words.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { causeLine, COMPLETE_LOG_RULES } from "../../checks/mod.ts";
import { many } from "../../describe/describe.ts";
import { hasFailed, type Joining } from "../check/checked_log.ts";
import type { Findings } from "./findings.ts";
import { FORMATS } from "../events/format_traits.ts";
import { isHandlerHint } from "../check/hints/kinds.ts";
import { type LogReport, type LogViolation, printable, reportOf } from "./report.ts";

/** Later violations usually follow from the first, so only a few are shown. */
const MAX_SHOWN = 3;
const MAX_LEADERS_SHOWN = 12;
const MAX_TESTS_SHOWN = 5;
const MAX_NAMES_SHOWN = 8;
const MAX_ASSERTIONS_SHOWN = 2;
/** The errors that come from a bug in the program, and not from a check in its test. */
const CRASH =
  /\b(?:Type|Range|Reference|Index|Key|Attribute|Name)Error\b|NullPointer|[Oo]ut ?[Oo]f ?[Bb]ounds|with overflow/;
const COMPLETE_LOG_ASSUMED = "This proof assumes that no line was removed from the log.";
const CRASHED = "The program crashed there. Its messages show no other cause.";
const NO_MESSAGES = "No message is logged before the failure. docs/reference/message-logs.md shows what to log.";

export function describeReport(report: LogReport): readonly Sentence[] {
  const { format, hints, leaders, messages, notes, skippedLines, skippedRules, tests, violations } = report;
  const narrator = new Narrator();
  for (const warning of describeSkippedRules(report)) narrator.say(0, warning);
  const name = messages === 0 && violations.every(({ rule }) => rule === "invariant")
    ? ""
    : ` (${FORMATS[format].name})`;
  narrator.say(0, `Checked ${many(messages, "message")}${name}; skipped ${many(skippedLines, "line")}.`);
  if (report.statements !== undefined) {
    const { applied, voters } = report.statements;
    narrator.say(0, `Read ${many(voters, "statement")} of voters and ${many(applied, "applied command")}.`);
  }
  if (leaders.length > 0 && tests.length <= 1) {
    const shown = leaders.slice(-MAX_LEADERS_SHOWN).map(({ name, term }) => `node ${name} in term ${term}`);
    const earlier = leaders.length > shown.length ? `${many(leaders.length - shown.length, "earlier one")}, then ` : "";
    narrator.say(0, `Leaders: ${earlier}${shown.join(", ")}.`);
  }
  if (tests.length > 0) narrateTests(report, narrator);
  for (const note of notes) narrator.say(0, note);
  if (violations.length === 0) {
    const scope = skippedRules.length > 0 ? " by the remaining rules" : "";
    narrator.say(0, `No safety violation is provable from these messages${scope}.`);
  }
  const outsideTests = ({ test }: { readonly test?: string }): boolean => test === undefined;
  narrateFindings(
    report,
    violations.filter(outsideTests),
    hints.filter(outsideTests),
    [MAX_SHOWN, MAX_TESTS_SHOWN],
    narrator,
  );
  return narrator.sentences;
}

/** Says which files were joined, and how to join those that may belong together. */
export function describeJoining(logs: readonly Joining[]): readonly string[] {
  const list = (files: readonly string[]): string =>
    listInWords(
      files.length > MAX_NAMES_SHOWN
        ? [...files.slice(0, MAX_NAMES_SHOWN - 1), `${files.length - MAX_NAMES_SHOWN + 1} more`]
        : files,
    );
  const joined = logs.filter(({ isJoined }) => isJoined).map(({ files }) => `Joined ${list(files)} into one run.`);
  const apart = logs.filter(({ isIncomplete }) => isIncomplete).map(({ files }) =>
    files.length === 1 ? files[0] : `the run of ${files[0]}`
  );
  if (logs.length === 1 || apart.length === 0) return joined.map(printable);
  const advice =
    `Incomplete, and checked separately, which can hide a violation: ${list(apart)}. Files are joined only ` +
    "if their messages confirm each other, and a node's later file starts from its stored state. If all are one run, " +
    "concatenate them, with each node's oldest file first, and replay the result.";
  return [...joined, advice].map(printable);
}

/** The first violation of a run whose `lines` are known to be all there are, or else its hints. */
export function describeFindings(findings: Findings, lines: readonly string[]): readonly Sentence[] {
  const report = { ...reportOf(findings, (line) => lines[line - 1]), isDriven: true };
  const { hints, violations } = report;
  const narrator = new Narrator();
  narrateFindings(report, violations, hints, [1, violations.length > 0 ? 0 : MAX_SHOWN], narrator);
  if (narrator.sentences.length > 0) findings.numbering.forEach((note) => narrator.say(0, note));
  return narrator.sentences;
}

/** What the text of a finding needs to know about its log. No line is missing from a driven one. */
type Source = Pick<LogReport, "file"> & { readonly isDriven?: boolean };

/** A program's error or a handler's wrong answer goes first if it precedes the violations, which it may have caused. */
function narrateFindings(
  report: Source,
  violations: readonly LogViolation[],
  hints: LogReport["hints"],
  [maxViolations, maxHints]: readonly [number, number],
  narrator: Narrator,
): void {
  const [first] = violations;
  const causes = hints.filter((hint) =>
    (hint.kind === "program-error" || isHandlerHint(hint)) &&
    hint.evidence.every(({ file, line }) => file !== first?.file || line <= first.line)
  ).slice(0, first === undefined ? 0 : 1);
  for (const hint of causes) narrateHint(report, hint, narrator);
  narrateViolations(report, violations, maxViolations, narrator);
  for (const hint of hints.filter((one) => !causes.includes(one)).slice(0, maxHints)) {
    narrateHint(report, hint, narrator);
  }
}

/** One sentence, if any rule was off. It comes first, so that a weak check is not taken for a pass. */
export function describeSkippedRules({ skippedRules, tests }: LogReport): readonly string[] {
  if (skippedRules.length === 0) return [];
  const [{ reason, remedy = "", rules, test }] = skippedRules.toSorted((a, b) => b.rules.length - a.rules.length);
  const places = new Set(skippedRules.map(({ reason, test }) => test ?? reason)).size;
  const where = test === undefined || tests.length <= 1 ? "" : ` in ${test}`;
  const more = places === 1 ? "" : ` replay --json lists ${many(places - 1, "more such place")}.`;
  return [`Rules skipped${where} because ${reason}: ${rules.join(", ")}. ${remedy}${more}`];
}

/** One bug usually fails many tests, so tests with the same findings are shown once. */
function narrateTests(report: LogReport, narrator: Narrator): void {
  const { tests } = report;
  const counts = [...groupBy(tests, (test) => hasNoResult(test) ? "without a result" : test.outcome)].sort(([a], [b]) =>
    a.localeCompare(b)
  );
  narrator.say(
    0,
    `${many(tests.length, "test")}: ${counts.map(([word, all]) => `${all.length} ${word}`).join(", ")}.`,
  );
  const violations = groupBy(report.violations, ({ test }) => test);
  const hints = groupBy(report.hints, ({ test }) => test);
  const findingOf = (name: string): string => {
    const own = violations.get(name);
    if (own === undefined) return hints.get(name)?.[0].kind ?? "";
    return [own[0].cause, ...new Set(own.map(({ rule }) => rule).sort())].join();
  };
  const rankOf = (name: string): number => {
    if (violations.has(name)) return 0;
    return ["", "last-step"].includes(findingOf(name)) ? 2 : 1;
  };
  const noCause = `The log does not show a cause. ${FORMATS[report.format].advice ?? ""}`.trim();
  const failedNames = new Set(tests.filter((test) => hasFailed(test) && !hasNoResult(test)).map(({ name }) => name));
  // A parent test fails with its subtests, and has nothing to add.
  const parents = new Set([...failedNames].map((name) => name.slice(0, Math.max(0, name.lastIndexOf("/")))));
  const failed = tests.filter((test) =>
    hasFailed(test) && !hasNoResult(test) && (!parents.has(test.name) || findingOf(test.name) !== "")
  );
  const passed = tests.filter(({ name }) => !failedNames.has(name) && findingOf(name) !== "");
  for (const some of [failed, passed]) {
    const alike = [...groupBy(some, ({ name }) => rankOf(name) === 2 ? name : findingOf(name)).values()]
      .sort((a, b) => rankOf(a[0].name) - rankOf(b[0].name) || b.length - a.length);
    for (const [test, ...others] of alike.slice(0, MAX_TESTS_SHOWN)) {
      const { assertions, line, name, outcome } = test;
      const verdict = hasNoResult(test) ? "" : outcome === "unfinished" ? " did not finish" : ` ${outcome}`;
      narrator.say(0, `${name}${verdict} (from line ${line}):`);
      for (const text of [...new Set(assertions.map(({ text }) => text))].slice(0, MAX_ASSERTIONS_SHOWN)) {
        narrator.say(1, text);
      }
      const inner = narrator.deeper(1);
      const maxHints = violations.has(name) ? 0 : tests.length === 1 ? MAX_SHOWN : 1;
      narrateFindings(report, violations.get(name) ?? [], hints.get(name) ?? [], [1, maxHints], inner);
      if (findingOf(name) === "" && !violations.has(undefined) && !hints.has(undefined)) {
        const cause = CRASH.test(assertions.at(0)?.text ?? "") ? CRASHED : noCause;
        inner.say(0, report.messages === 0 ? NO_MESSAGES : cause);
      }
      if (others.length > 0) inner.say(0, `The same finding in ${listTests(others)}.`);
    }
    const rest = alike.slice(MAX_TESTS_SHOWN).flat();
    if (rest.length > 0) narrator.say(0, `Also see ${listTests(rest)}; replay --json has the details.`);
  }
}

function hasNoResult({ assertions, isMarked, outcome }: LogReport["tests"][number]): boolean {
  return isMarked === true && outcome === "unfinished" && assertions.length === 0;
}

function listTests(tests: LogReport["tests"]): string {
  const more = tests.length > MAX_NAMES_SHOWN ? ` and ${tests.length - MAX_NAMES_SHOWN} more` : "";
  return tests.slice(0, MAX_NAMES_SHOWN).map(({ name }) => name).join(", ") + more;
}

function narrateViolations(
  report: Source,
  violations: readonly LogViolation[],
  max: number,
  narrator: Narrator,
): void {
  const shown = [...groupBy(violations, ({ rule }) => rule).values()].map(([first]) => first)
    // Different applied commands are the harm that the other violations lead to.
    .filter(({ section }, i) => i < max || section === "§5.4.3");
  for (const [i, { cause, evidence, file, line, message, reducer, rule, section, text }] of shown.entries()) {
    narrator.say(0, `${file}:${line}: violation of Raft ${section} (${rule}): ${message}.`);
    narrateEvidence(report, [...evidence, { file, line, note: "the violation", text }], narrator);
    if (reducer !== undefined) narrator.say(1, `With the reducer: ${reducer}.`);
    if (COMPLETE_LOG_RULES.includes(rule) && !report.isDriven) narrator.say(1, COMPLETE_LOG_ASSUMED);
    // The harm has the cause of the first violation.
    if (i < max) narrator.say(1, causeLine(cause));
  }
  if (violations.length === shown.length) return;
  const these = shown.length === 1 ? "this one" : "these";
  narrator.say(
    0,
    `${many(violations.length - shown.length, "later violation")} may result from ${these}; replay --json lists them.`,
  );
}

function narrateHint(
  report: Source,
  { cause, evidence, kind, message }: LogReport["hints"][number],
  narrator: Narrator,
): void {
  narrator.say(0, `Hint (${kind}): ${message}.`);
  narrateEvidence(report, evidence, narrator);
  if (cause !== "") narrator.say(1, cause);
}

function narrateEvidence(report: Source, evidence: LogViolation["evidence"], narrator: Narrator): void {
  for (const { file, line, note, text } of evidence) {
    narrator.say(1, `${file === report.file ? "line " : `${file}:`}${line}: ${note}`);
    narrator.say(2, text);
  }
}

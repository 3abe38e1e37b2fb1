// The text form of a `LogReport`, as `raftfold replay` and `raftfold fuzz` print it: a summary of the log, then its
// tests (`narrate_tests.ts`), then the violations and hints outside any test (`narrate_findings.ts`).
import { listInWords } from "../../base/words.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { many } from "../../describe/describe.ts";
import type { Joining } from "../check/checked_log.ts";
import type { Findings } from "./findings.ts";
import { FORMATS } from "../events/format_traits.ts";
import { type LogReport, printable, reportOf } from "./report.ts";
import { MAX_SHOWN, narrateCause, narrateFindings } from "./narrate_findings.ts";
import { MAX_NAMES_SHOWN, MAX_TESTS_SHOWN, narrateTests } from "./narrate_tests.ts";

const MAX_LEADERS_SHOWN = 12;

/** The whole report, as sentences with their indentation. */
export function describeReport(report: LogReport): readonly Sentence[] {
  return [...describeCheck(report), ...describeFindingsOutsideTests(report)];
}

/** Like `describeReport`, but the violations and hints come first. */
export function describeFindingsFirst(report: LogReport): readonly Sentence[] {
  return [...describeFindingsOutsideTests(report), ...describeCheck(report)];
}

function describeCheck(report: LogReport): readonly Sentence[] {
  const { leaders, notes, skippedRules, statements, tests, violations } = report;
  const narrator = new Narrator();
  for (const warning of describeSkippedRules(report)) narrator.say(0, warning);
  narrator.say(0, describeCounts(report));
  if (statements !== undefined) {
    const { applied, voters } = statements;
    narrator.say(0, `Read ${many(voters, "statement")} of voters and ${many(applied, "applied command")}.`);
  }
  if (leaders.length > 0 && tests.length <= 1) narrator.say(0, describeLeaders(leaders));
  if (tests.length > 0) narrateTests(report, narrator);
  for (const note of notes) narrator.say(0, note);

  if (violations.length === 0) {
    const scope = skippedRules.length > 0 ? " by the remaining rules" : "";
    narrator.say(0, `No safety violation is provable from these messages${scope}.`);
  }
  return narrator.sentences;
}

function describeFindingsOutsideTests(report: LogReport): readonly Sentence[] {
  const { violations } = report;
  const narrator = new Narrator();
  const outsideTests = {
    violations: violations.filter(({ test }) => test === undefined),
    hints: report.hints.filter(({ test }) => test === undefined),
  };
  narrateFindings(report, outsideTests, { violations: MAX_SHOWN, hints: MAX_TESTS_SHOWN }, narrator);
  return narrator.sentences;
}

/** The hints that name a mistake of the host, or of the program around it. Whatever else is wrong may follow from them. */
const ROOT_HINT = /^(?:host-rule-\d+|never-delivered|(?:fast|no|equal)-ticks|program-error)$/;

/** Divides a report into the lines about its known cause, which may be none, and the rest. */
export function splitCause(report: LogReport): { readonly cause: readonly Sentence[]; readonly rest: LogReport } {
  const first = report.hints.find(({ kind, test }) => test === undefined && ROOT_HINT.test(kind));
  // An error after a violation is more likely its result.
  const isResult = first?.kind === "program-error" && report.violations.length > 0;
  if (first === undefined || isResult) return { cause: [], rest: report };
  const narrator = new Narrator();
  if (report.violations.length > 0) {
    // The violation must stay on the first screen, so the quotes follow it.
    narrateCause(report, { ...first, evidence: [] }, narrator);
    return { cause: narrator.sentences, rest: report };
  }
  narrateCause(report, first, narrator);
  return { cause: narrator.sentences, rest: { ...report, hints: report.hints.filter((hint) => hint !== first) } };
}

function describeCounts({ format, messages, skippedLines, violations }: LogReport): string {
  const isFormatUnknown = messages === 0 && violations.every(({ rule }) => rule === "invariant");
  const formatName = isFormatUnknown ? "" : ` (${FORMATS[format].name})`;
  return `Checked ${many(messages, "message")}${formatName}; skipped ${many(skippedLines, "line")}.`;
}

function describeLeaders(leaders: LogReport["leaders"]): string {
  const shown = leaders.slice(-MAX_LEADERS_SHOWN).map(({ name, term }) => `node ${name} in term ${term}`);
  const earlier = leaders.length > shown.length ? `${many(leaders.length - shown.length, "earlier one")}, then ` : "";
  return `Leaders: ${earlier}${shown.join(", ")}.`;
}

/** Says which files were joined, and how to join those that may belong together. */
export function describeJoining(logs: readonly Joining[]): readonly string[] {
  const joined = logs.filter(({ isJoined }) => isJoined).map(({ files }) => `Joined ${listFiles(files)} into one run.`);
  const apart = logs.filter(({ isIncomplete }) => isIncomplete).map(({ files }) =>
    files.length === 1 ? files[0] : `the run of ${files[0]}`
  );
  if (logs.length === 1 || apart.length === 0) return joined.map(printable);
  const advice =
    `Incomplete, and checked separately, which can hide a violation: ${listFiles(apart)}. Files are joined only ` +
    "if their messages confirm each other, and a node's later file starts from its stored state. If all are one run, " +
    "concatenate them, with each node's oldest file first, and replay the result.";
  return [...joined, advice].map(printable);
}

function listFiles(files: readonly string[]): string {
  if (files.length <= MAX_NAMES_SHOWN) return listInWords(files);
  const shown = files.slice(0, MAX_NAMES_SHOWN - 1);
  return listInWords([...shown, `${files.length - shown.length} more`]);
}

/** The first violation of a run whose `lines` are known to be all there are, or else its hints. */
export function describeFindings(findings: Findings, lines: readonly string[]): readonly Sentence[] {
  const report = { ...reportOf(findings, (line) => lines[line - 1]), isDriven: true };
  const narrator = new Narrator();
  narrateFindings(report, report, { violations: 1, hints: report.violations.length > 0 ? 0 : MAX_SHOWN }, narrator);
  if (narrator.sentences.length > 0) findings.numbering.forEach((note) => narrator.say(0, note));
  return narrator.sentences;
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

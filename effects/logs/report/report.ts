// The result of checking a message log.
import type { NodeId } from "../../../core/entry.ts";
import {
  describeDiagnosis,
  describeViolation,
  type ProofLine,
  type SafetyRule,
  type SafetyViolation,
  withProof,
} from "../../checks/mod.ts";
import { many } from "../../describe/describe.ts";
import { hasFailed } from "../check/checked_log.ts";
import { describeGap, remedyFor } from "./describe_gap.ts";
import type { Findings } from "./findings.ts";
import type { LoggedTest } from "../foreign/test_output/test_reader.ts";
import type { LogFormat } from "../events/format_traits.ts";
import type { Omission } from "../events/notes.ts";

/** A safety violation with excerpts from the log. Excerpts are truncated and contain no control characters. */
export interface LogViolation extends SafetyViolation {
  /** The file of the offending line. */
  readonly file: string;
  /** The text of the offending line. */
  readonly text: string;
  /** The other lines of the proof, with their file and text. */
  readonly evidence: readonly (ProofLine & { readonly file: string; readonly text: string })[];
  /** What the reducer does in the sender's place, if that is different. */
  readonly reducer?: string;
  /** The test, if the log has tests. */
  readonly test?: string;
}

/** Why a check has not passed. The first three make it fail, and an {@linkcode Omission} makes it incomplete. */
export type VerdictCause = "violation" | "refused-input" | "broken-contract" | Omission;

/** The result of checking a message log. */
export interface LogReport {
  /** The name of the log, or the names of the merged files. */
  readonly file: string;
  /** The detected format. */
  readonly format: LogFormat;
  /** Whether replayed states only show what the reducer would have done, rather than what the nodes did. */
  readonly isIllustration: boolean;
  /** The number of messages read. */
  readonly messages: number;
  /** The number of non-blank lines that held no readable message. */
  readonly skippedLines: number;
  /** The numbers of `raftfold: voters` and `raftfold: applied` lines that were used, if any. `notes` has the others. */
  readonly statements?: { readonly voters: number; readonly applied: number };
  /** Each node that acted as leader of a term, with the first such line. `name` is the node as the log writes it. */
  readonly leaders: readonly {
    readonly term: number;
    readonly node: NodeId;
    readonly name: string;
    readonly line: number;
  }[];
  /**
   * Up to 100 violations in the order of events, and beyond that the first of each rule in each test. An empty list does
   * not prove that the run was correct.
   */
  readonly violations: readonly LogViolation[];
  /** Likely reasons why a test failed or a cluster made no progress, most likely first. They prove no bug. */
  readonly hints:
    readonly (Pick<LogViolation, "cause" | "evidence" | "message" | "test"> & { readonly kind: string })[];
  /** The tests, with the first lines that each failed one reported. */
  readonly tests: readonly {
    readonly name: string;
    readonly outcome: "passed" | "failed" | "skipped" | "unfinished";
    readonly line: number;
    readonly assertions: readonly { readonly line: number; readonly text: string }[];
    /** Set if the line `raftfold: test NAME` begins it. It is then `unfinished` unless a test runner gives its outcome. */
    readonly isMarked?: true;
  }[];
  /** The rules that could not be checked, and why. */
  readonly skippedRules: readonly {
    readonly rules: readonly SafetyRule[];
    readonly reason: string;
    /** The change to the logging that turns them on. */
    readonly remedy?: string;
    readonly test?: string;
  }[];
  /** Remarks on how the log was interpreted. */
  readonly notes: readonly string[];
  /**
   * `failed` if there is a violation, if a node refuses an input, or if a host breaks its contract. Otherwise
   * `incomplete` if a rule was skipped or a part of the log was not checked, and `passed` if not.
   */
  readonly verdict: "passed" | "failed" | "incomplete";
  /** Every cause of that verdict. Empty if the check has passed. */
  readonly causes: readonly VerdictCause[];
  /** What was not checked, and why. Absent if everything was. A check that has failed may be incomplete too. */
  readonly incompleteBecause?: readonly string[];
}

const MAX_EXCERPT_CHARS = 320;

/** Writes the findings in English. `textAt` returns a line of the log. */
export function reportOf(findings: Findings, textAt: (line: number) => string | undefined): LogReport {
  const { log, messages, skippedLines, statements, story: { describeLine, locate, names } } = findings;
  const say = (text: string): string => printable(names.inText(text));
  const quote = (line: number) => ({ ...locate(line), text: excerptOf(textAt(line) ?? "") });
  const quoteAll = (proof: readonly ProofLine[]) =>
    proof.map(({ line, note }) => ({ ...quote(line), note: say(note) }));
  const nameOf = (test: LoggedTest | null) => test === null ? {} : { test: printable(test.name) };
  // In merged files, each test already has the lines of its own file.
  const lineOfTest = (line: number): number => log.isReordered ? line : locate(line).line;
  const report: Omit<LogReport, "causes" | "verdict"> = {
    file: log.name,
    format: log.format,
    isIllustration: log.origin.kind === "foreign",
    messages,
    skippedLines,
    notes: findings.notes.map(say),
    ...statements && { statements },
    leaders: findings.leaders.map(({ line, node, term }) => (
      { term, node, name: say(String(node)), line: locate(line).line }
    )),
    violations: findings.violations.map((found) => {
      const { assumption, diagnosis, facts, reducer, rule, section, test } = found;
      const { file, line, text } = quote(found.line);
      return {
        line,
        rule,
        section,
        message: say(describeViolation(facts)),
        evidence: quoteAll(withProof(found, diagnosis.proof)),
        cause: say([describeDiagnosis(diagnosis), ...assumption === undefined ? [] : [assumption]].join(" ")),
        ...reducer !== undefined && { reducer: say(reducer) },
        file,
        text,
        ...nameOf(test),
      };
    }),
    hints: findings.hints.map(({ cause, evidence, kind, message, test }) => (
      { kind, message: say(message), evidence: quoteAll(evidence), cause: say(cause), ...nameOf(test) }
    )),
    tests: log.tests.map((test) => ({
      name: printable(test.name),
      line: lineOfTest(test.line),
      outcome: test.outcome,
      ...test.isMarked && { isMarked: true as const },
      assertions: hasFailed(test)
        ? test.assertions.map(({ line, text }) => ({ line: lineOfTest(line), text: excerptOf(text) }))
        : [],
    })),
    skippedRules: findings.skippedRules.map(({ gap, isPartial, rules, test }) => {
      const clause = describeGap(gap, describeLine);
      const reason = say(isPartial ? `the log is partial (${clause})` : clause);
      return { rules, reason, remedy: remedyFor(gap, log.format, log.hasLostNumbers), ...nameOf(test) };
    }),
  };
  return { ...report, ...verdictOf(findings, report.skippedRules, say) };
}

/** Replaces control characters, so that a log cannot send escape sequences to the terminal. */
export function printable(text: string): string {
  return text.replace(/\p{C}/gu, " ");
}

/** The `XXX_` fields of generated Go structs take up a third of a line and say nothing. */
function excerptOf(line: string): string {
  const text = line.trim().slice(0, 4 * MAX_EXCERPT_CHARS).replace(/ XXX_\w+:(?:\{\}|\[\]|\d+)/g, "");
  return printable(text.slice(0, MAX_EXCERPT_CHARS)) + (text.length > MAX_EXCERPT_CHARS ? "…" : "");
}

const APART = "It is checked apart from the other files, which may belong to the same run.";

/** A log passes only if all of it was checked. `say` makes a text fit for printing. */
function verdictOf(
  { isApart, omissions, skippedRules: skips, story: { groups, joining: { files } }, violations }: Findings,
  skippedRules: LogReport["skippedRules"],
  say: (text: string) => string,
): Pick<LogReport, "causes" | "incompleteBecause" | "verdict"> {
  const name = files.length === 1 ? files[0] : `The run of ${files[0]}`;
  const skipped = skippedRules.map(({ reason, rules, test }) =>
    `Skipped ${many(rules.length, "rule")}${test === undefined ? "" : ` in ${test}`}, because ${reason}.`
  );
  // In a report of several files, every line comes with its file.
  const omitted = omissions.map(({ namesFile, text }) => namesFile || files.length > 1 ? text : `${name}: ${text}`);
  const ofRun = [...isApart ? [APART] : [], ...skipped].map((text) => `${name}: ${text}`);
  const reasons = [...new Set([...omitted, ...ofRun])].map(say);
  const failures: VerdictCause[] = [];
  if (violations.length > 0) failures.push("violation");
  if (groups.some(({ result }) => result.hasObjection)) failures.push("refused-input");
  if (groups.some(({ result }) => result.hostHints.length > 0)) failures.push("broken-contract");
  const gaps = [...omissions, ...skips].flatMap(({ omission }) => omission ?? []);
  return {
    verdict: failures.length > 0 ? "failed" : reasons.length > 0 ? "incomplete" : "passed",
    causes: [...new Set([...failures, ...gaps, ...isApart ? ["unchecked-lines" as const] : []])],
    ...reasons.length > 0 && { incompleteBecause: reasons },
  };
}

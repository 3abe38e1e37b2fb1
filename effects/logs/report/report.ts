// `LogReport`, the public result of checking a message log, and the function that builds it from the internal
// `Findings`. This is the step that puts findings into English, quotes the lines of the log, and decides the verdict.
// `raftfold replay --json` prints the report as it is, so the order of its keys is part of the output.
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
import type { Findings, ReportedViolation } from "./findings.ts";
import type { LoggedTest } from "../foreign/test_output/test_list.ts";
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
  const { log, messages, skippedLines, statements } = findings;
  const writer = new ReportWriter(findings, textAt);
  const skippedRules = findings.skippedRules.map((skip) => writer.skippedRules(skip));
  const reasons = reasonsForIncompleteness(findings, skippedRules).map((reason) => writer.text(reason));
  return {
    file: log.name,
    format: log.format,
    isIllustration: log.origin.kind === "foreign",
    messages,
    skippedLines,
    notes: findings.notes.map((note) => writer.text(note)),
    ...statements && { statements },
    leaders: findings.leaders.map((leader) => writer.leader(leader)),
    violations: findings.violations.map((violation) => writer.violation(violation)),
    hints: findings.hints.map((hint) => writer.hint(hint)),
    tests: log.tests.map((test) => writer.test(test)),
    skippedRules,
    ...verdictOf(findings, reasons),
  };
}

/** Converts each part of the findings, with the file names, line numbers and node names that the user knows. */
class ReportWriter {
  readonly #log: Findings["log"];
  readonly #story: Findings["story"];
  readonly #textAt: (line: number) => string | undefined;

  constructor({ log, story }: Findings, textAt: (line: number) => string | undefined) {
    this.#log = log;
    this.#story = story;
    this.#textAt = textAt;
  }

  /** Names the nodes as the log does, and makes the text safe to print. */
  text(text: string): string {
    return printable(this.#story.names.inText(text));
  }

  leader({ line, node, term }: Findings["leaders"][number]): LogReport["leaders"][number] {
    return { term, node, name: this.text(String(node)), line: this.#story.locate(line).line };
  }

  violation(violation: ReportedViolation): LogViolation {
    const { assumption, diagnosis, facts, reducer, rule, section, test } = violation;
    const { file, line, text } = this.#quote(violation.line);
    const cause = describeDiagnosis(diagnosis);
    return {
      line,
      rule,
      section,
      message: this.text(describeViolation(facts)),
      evidence: this.#evidence(withProof(violation, diagnosis.proof)),
      cause: this.text(assumption === undefined ? cause : `${cause} ${assumption}`),
      ...reducer !== undefined && { reducer: this.text(reducer) },
      file,
      text,
      ...testFieldOf(test),
    };
  }

  hint({ cause, evidence, kind, message, test }: Findings["hints"][number]): LogReport["hints"][number] {
    return {
      kind,
      message: this.text(message),
      evidence: this.#evidence(evidence),
      cause: this.text(cause),
      ...testFieldOf(test),
    };
  }

  test(test: LoggedTest): LogReport["tests"][number] {
    // In merged files, each test already has the lines of its own file.
    const lineInFile = (line: number): number => this.#log.isReordered ? line : this.#story.locate(line).line;
    const assertions = hasFailed(test) ? test.assertions : [];
    return {
      name: printable(test.name),
      line: lineInFile(test.line),
      outcome: test.outcome,
      ...test.isMarked && { isMarked: true },
      assertions: assertions.map(({ line, text }) => ({ line: lineInFile(line), text: excerptOf(text) })),
    };
  }

  skippedRules({ gap, isPartial, rules, test }: Findings["skippedRules"][number]): LogReport["skippedRules"][number] {
    const clause = describeGap(gap, this.#story.describeLine);
    const reason = this.text(isPartial ? `the log is partial (${clause})` : clause);
    return { rules, reason, remedy: remedyFor(gap, this.#log.format, this.#log.hasLostNumbers), ...testFieldOf(test) };
  }

  #evidence(proof: readonly ProofLine[]): LogViolation["evidence"] {
    return proof.map(({ line, note }) => ({ ...this.#quote(line), note: this.text(note) }));
  }

  #quote(line: number): { readonly file: string; readonly line: number; readonly text: string } {
    return { ...this.#story.locate(line), text: excerptOf(this.#textAt(line) ?? "") };
  }
}

function testFieldOf(test: LoggedTest | null): { readonly test?: string } {
  return test === null ? {} : { test: printable(test.name) };
}

/** Replaces control characters, so that a log cannot send escape sequences to the terminal. */
export function printable(text: string): string {
  return text.replace(/\p{C}/gu, " ");
}

/** Shortens a line for quoting. It drops the `XXX_` fields of generated Go structs, which are long and say nothing. */
function excerptOf(line: string): string {
  const text = line.trim().slice(0, 4 * MAX_EXCERPT_CHARS).replace(/ XXX_\w+:(?:\{\}|\[\]|\d+)/g, "");
  return printable(text.slice(0, MAX_EXCERPT_CHARS)) + (text.length > MAX_EXCERPT_CHARS ? "…" : "");
}

const CHECKED_APART = "It is checked apart from the other files, which may belong to the same run.";

/** One sentence for each part of the log, and each set of rules, that was not checked. */
function reasonsForIncompleteness(findings: Findings, skippedRules: LogReport["skippedRules"]): readonly string[] {
  const { files } = findings.story.joining;
  const name = files.length === 1 ? files[0] : `The run of ${files[0]}`;
  // In a report of several files, every line comes with its file.
  const reasons = findings.omissions.map(({ namesFile, text }) =>
    namesFile || files.length > 1 ? text : `${name}: ${text}`
  );
  if (findings.isApart) reasons.push(`${name}: ${CHECKED_APART}`);
  for (const { reason, rules, test } of skippedRules) {
    const where = test === undefined ? "" : ` in ${test}`;
    reasons.push(`${name}: Skipped ${many(rules.length, "rule")}${where}, because ${reason}.`);
  }
  return [...new Set(reasons)];
}

/** A log passes only if all of it was checked. */
function verdictOf(
  { isApart, omissions, skippedRules, story: { groups }, violations }: Findings,
  incompleteBecause: readonly string[],
): Pick<LogReport, "causes" | "incompleteBecause" | "verdict"> {
  const causes = new Set<VerdictCause>();
  if (violations.length > 0) causes.add("violation");
  if (groups.some(({ result }) => result.hasObjection)) causes.add("refused-input");
  if (groups.some(({ result }) => result.hostHints.length > 0)) causes.add("broken-contract");
  const isFailure = causes.size > 0;

  for (const { omission } of [...omissions, ...skippedRules]) if (omission) causes.add(omission);
  if (isApart) causes.add("unchecked-lines");
  if (incompleteBecause.length === 0) return { verdict: isFailure ? "failed" : "passed", causes: [...causes] };
  return { verdict: isFailure ? "failed" : "incomplete", causes: [...causes], incompleteBecause };
}

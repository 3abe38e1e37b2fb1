// Writes violations and hints as text, each with the quoted lines of its proof. It serves the whole report, and each
// test in it.
import { groupBy } from "../../base/group_by.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { causeLine, COMPLETE_LOG_RULES } from "../../checks/mod.ts";
import { many } from "../../describe/describe.ts";
import { isHandlerHint } from "../check/hints/kinds.ts";
import type { LogReport, LogViolation } from "./report.ts";

/** Later violations usually follow from the first, so only a few are shown. */
export const MAX_SHOWN = 3;

/** The section of the Raft paper on State Machine Safety. Breaking it is the harm that other violations lead to. */
const STATE_MACHINE_SAFETY = "§5.4.3";

const COMPLETE_LOG_ASSUMED = "This proof assumes that no line was removed from the log.";

/** What the text of a finding needs to know about its log. `fuzz` has written a driven log, so no line is missing. */
type Source = Pick<LogReport, "file"> & { readonly isDriven?: boolean };

type Hint = LogReport["hints"][number];

/** The number of findings of each kind to show. */
interface Limits {
  readonly violations: number;
  readonly hints: number;
}

/** Shows the violations, and then the hints. A hint about what may have caused the violations goes before them. */
export function narrateFindings(
  source: Source,
  { hints, violations }: Pick<LogReport, "hints" | "violations">,
  limits: Limits,
  narrator: Narrator,
): void {
  const cause = violations.length === 0 ? undefined : hints.find((hint) => mayHaveCaused(hint, violations[0]));
  if (cause !== undefined) narrateHint(source, cause, narrator);
  narrateViolations(source, violations, limits.violations, narrator);
  for (const hint of hints.filter((hint) => hint !== cause).slice(0, limits.hints)) narrateHint(source, hint, narrator);
}

/** Whether the hint shows a program's error or a handler's wrong answer, and does not come after the violation. */
function mayHaveCaused(hint: Hint, violation: LogViolation): boolean {
  if (hint.kind !== "program-error" && !isHandlerHint(hint)) return false;
  return hint.evidence.every(({ file, line }) => file !== violation.file || line <= violation.line);
}

/** Shows the first violation of up to `max` rules. One of State Machine Safety is shown in any case. */
function narrateViolations(source: Source, violations: readonly LogViolation[], max: number, narrator: Narrator): void {
  const firstOfEachRule = [...groupBy(violations, ({ rule }) => rule).values()].map(([first]) => first);
  const shown = firstOfEachRule.filter(({ section }, i) => i < max || section === STATE_MACHINE_SAFETY);
  for (const [i, violation] of shown.entries()) {
    narrateViolation(source, violation, narrator);
    // A violation beyond the limit is only a consequence of the first one.
    if (i < max) narrator.say(1, causeLine(violation.cause));
  }

  const hidden = violations.length - shown.length;
  const these = shown.length === 1 ? "this one" : "these";
  if (hidden > 0) {
    narrator.say(0, `${many(hidden, "later violation")} may result from ${these}; replay --json lists them.`);
  }
}

function narrateViolation(source: Source, violation: LogViolation, narrator: Narrator): void {
  const { evidence, file, line, message, reducer, rule, section, text } = violation;
  narrator.say(0, `${file}:${line}: violation of Raft ${section} (${rule}): ${message}.`);
  narrateEvidence(source, [...evidence, { file, line, note: "the violation", text }], narrator);
  if (reducer !== undefined) narrator.say(1, `With the reducer: ${reducer}.`);
  if (COMPLETE_LOG_RULES.includes(rule) && !source.isDriven) narrator.say(1, COMPLETE_LOG_ASSUMED);
}

/** Like `narrateHint`, but with the remedy before the quotes, for the first lines of a report. */
export function narrateCause(source: Source, { cause, evidence, kind, message }: Hint, narrator: Narrator): void {
  narrator.say(0, `Hint (${kind}): ${message}.`);
  narrator.say(1, cause);
  narrateEvidence(source, evidence, narrator);
}

function narrateHint(source: Source, { cause, evidence, kind, message }: Hint, narrator: Narrator): void {
  narrator.say(0, `Hint (${kind}): ${message}.`);
  narrateEvidence(source, evidence, narrator);
  if (cause !== "") narrator.say(1, cause);
}

function narrateEvidence(source: Source, evidence: LogViolation["evidence"], narrator: Narrator): void {
  for (const { file, line, note, text } of evidence) {
    narrator.say(1, `${file === source.file ? "line " : `${file}:`}${line}: ${note}`);
    narrator.say(2, text);
  }
}

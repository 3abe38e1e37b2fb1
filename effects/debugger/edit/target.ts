// The target of `raftfold shrink` for a message log without a property: the first findings of `replay`, which every smaller
// log must still have. A finding is either a violation of Raft's rules, or a hint that the host has made a mistake.
import { type CheckedGroup, type Findings, type HostHint, isHostHint, type ReportedViolation } from "../../logs/mod.ts";

/** At least one of `violation` and `hint` is set. */
export interface Target {
  readonly violation: ReportedViolation | null;
  /** The first hint about the host, in the run that has the violation. */
  readonly hint: HostHint | null;
  /** The run that has the violation or the hint. */
  readonly group: CheckedGroup;
  readonly findings: Findings;
}

/** Null if the log has neither a violation nor a hint about its host. */
export function targetOf(findings: Findings): Target | null {
  const violation = findings.violations.at(0) ?? null;
  const group = violation?.group ?? findings.story.groups.find(({ result }) => result.hostHints.length > 0);
  if (group === undefined) return null;
  return { violation, hint: group.result.hostHints.find(isHostHint) ?? null, group, findings };
}

/** The lines that prove the violation and the hint. */
export function citedLines({ hint, violation }: Target): readonly number[] {
  const ofViolation = violation === null ? [] : [violation, ...violation.evidence];
  const ofHint = hint?.evidence ?? [];
  return [...ofViolation, ...ofHint].map(({ line }) => line);
}

/** Whether two logs begin with the same kind of violation, and with the same mistake of the same node. */
export function beginsAlike(a: Target, b: Target): boolean {
  return violationKey(a) === violationKey(b) && hintKey(a) === hintKey(b);
}

function violationKey({ violation }: Target): string | null {
  if (violation === null) return null;
  const { facts } = violation;
  return facts.kind === "reducer-invariant" ? `${facts.kind} ${facts.check}` : facts.kind;
}

function hintKey({ hint }: Target): string | null {
  if (hint === null) return null;
  const { mistake } = hint.finding;
  const key = `${mistake.kind} ${mistake.node}`;
  if (mistake.kind === "report-missing") return `${key} ${mistake.report}`;
  return mistake.kind === "objection" ? `${key} ${mistake.type}` : key;
}

/** The number of violations and hints in `edited` of whose kind the original has none. */
export function countNewKinds(original: Target, { findings: edited }: Target): number {
  const { hints, violations } = withoutNewKinds(original, edited);
  return edited.violations.length - violations.length + edited.hints.length - hints.length;
}

/** The findings of `edited` whose rule or kind also occurs in the original. */
export function withoutNewKinds({ findings: original }: Target, edited: Findings): Findings {
  const violations = edited.violations.filter(({ rule }) => original.violations.some((known) => known.rule === rule));
  const hints = edited.hints.filter(({ kind }) => original.hints.some((known) => known.kind === kind));
  return { ...edited, violations, hints };
}

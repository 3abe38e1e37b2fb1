// What `shrink` keeps of a message log if it is given no property: the first findings of `replay`.
import { type CheckedGroup, type Findings, type HostHint, isHostHint, type ReportedViolation } from "../../logs/mod.ts";

/** It has a violation, a hint, or both. */
export interface Target {
  readonly violation: ReportedViolation | null;
  /** The first hint about the host, in the run that has the violation. */
  readonly hint: HostHint | null;
  /** That run. */
  readonly group: CheckedGroup;
  readonly findings: Findings;
}

/** Null if the log has neither a violation nor a hint about its host. */
export function targetOf(findings: Findings): Target | null {
  const violation = findings.violations.at(0) ?? null;
  const group = violation?.group ?? findings.story.groups.find(({ result }) => result.hostHints.length > 0);
  return group === undefined
    ? null
    : { violation, hint: group.result.hostHints.find(isHostHint) ?? null, group, findings };
}

/** The lines that prove the violation and the hint. */
export function citedLines({ hint, violation }: Target): readonly number[] {
  const cited = [...violation === null ? [] : [violation, ...violation.evidence], ...hint?.evidence ?? []];
  return cited.map(({ line }) => line);
}

/** Whether two logs begin with the same kind of violation, and with the same mistake of the same node. */
export function beginsAlike(a: Target, b: Target): boolean {
  const keyOf = ({ hint, violation }: Target): string => {
    const mistake = hint?.finding.mistake;
    const detail = mistake?.kind === "report-missing"
      ? mistake.report
      : mistake?.kind === "objection"
      ? mistake.type
      : "";
    const facts = violation?.facts;
    return [facts?.kind, facts?.kind === "reducer-invariant" && facts.check, mistake?.kind, mistake?.node, detail]
      .join();
  };
  return keyOf(a) === keyOf(b);
}

/** The number of violations and hints in `edited` of whose kind the original has none. */
export function countNewKinds(original: Target, { findings: edited }: Target): number {
  const { hints, violations } = withoutNewKinds(original, edited);
  return edited.violations.length - violations.length + edited.hints.length - hints.length;
}

export function withoutNewKinds({ findings: original }: Target, edited: Findings): Findings {
  const violations = edited.violations.filter(({ rule }) => original.violations.some((one) => one.rule === rule));
  const hints = edited.hints.filter(({ kind }) => original.hints.some((one) => one.kind === kind));
  return { ...edited, violations, hints };
}

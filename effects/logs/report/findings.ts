// Collects the results of checking a log into one `Findings` value. This is plain data: `report.ts` turns it into
// English.
//
// The check returns a result for each group, which is one cluster in one run or test. This file flattens those results,
// limits the number of violations, and records which rules were skipped and why.
import { groupBy } from "../../base/group_by.ts";
import {
  COMPLETE_LOG_RULES,
  type Diagnosis,
  NO_DIAGNOSIS,
  type SafetyRule,
  type SkippedRules,
} from "../../checks/mod.ts";
import { type GroupResult, type GroupViolation, MAX_VIOLATIONS, withStatements } from "../check/group_options.ts";
import { type CheckedGroup, type CheckedLog, hasFailed, type LogStory, type ParsedLog } from "../check/checked_log.ts";
import type { Hint } from "../events/log_event.ts";
import type { LoggedTest } from "../foreign/test_output/test_list.ts";
import type { Note, Omission } from "../events/notes.ts";
import { omissionOf, omissionOfMissingSteps } from "./omissions.ts";

/** @ignore */
export type InTest<Finding> = Finding & { readonly test: LoggedTest | null };

/** @ignore */
export interface ReportedViolation extends InTest<GroupViolation> {
  readonly group: CheckedGroup;
  /** Empty until `withCauses` has run. */
  readonly diagnosis: Diagnosis;
}

/** @ignore */
export interface ReportedSkip extends InTest<SkippedRules> {
  readonly omission: Omission;
}

/**
 * The lines of findings count through all merged files, and their nodes are ids. `story` has the real places and names.
 *
 * @ignore
 */
export interface Findings {
  readonly log: ParsedLog;
  readonly story: LogStory;
  readonly messages: number;
  readonly skippedLines: number;
  readonly statements?: { readonly voters: number; readonly applied: number };
  readonly leaders: GroupResult["leaders"];
  readonly violations: readonly ReportedViolation[];
  readonly hints: readonly InTest<Hint>[];
  readonly skippedRules: readonly ReportedSkip[];
  /** Remarks on how the log was interpreted. They are only printed. */
  readonly notes: readonly string[];
  /** The notes that say that a part of the log was not checked. */
  readonly omissions: readonly Note[];
  /** Whether other files may belong to the same run, but are checked separately. */
  readonly isApart: boolean;
  /** The notes that say why the numbers in a report differ from the quoted ones. */
  readonly numbering: readonly string[];
}

const MESSAGE_RULES: readonly SafetyRule[] = ["two-leaders", "two-votes", "log-matching", ...COMPLETE_LOG_RULES];

const MIXED_TESTS: ReportedSkip = {
  rules: MESSAGE_RULES,
  gap: { kind: "mixed" },
  isPartial: false,
  test: null,
  omission: "unchecked-lines",
};

/** What the stages before the check have learned about the log. */
interface Reading extends Pick<Findings, "isApart" | "messages" | "numbering" | "skippedLines"> {
  readonly remarks: readonly Note[];
}

export function collectFindings(log: ParsedLog, checked: CheckedLog, story: LogStory, reading: Reading): Findings {
  const { remarks, ...counts } = reading;
  const { groups, hints } = checked;
  const violations = keptViolations(checked);
  const limit = violations.length >= MAX_VIOLATIONS ? [`The report stops after ${MAX_VIOLATIONS} violations.`] : [];
  return {
    log,
    story,
    ...counts,
    ...countStatements(checked, log),
    leaders: groups.flatMap(({ result }) => result.leaders),
    violations,
    hints,
    skippedRules: withoutViolatedRules(collectSkips(checked, log), violations),
    notes: [...remarks.map(({ text }) => text), ...checked.notes, ...limit],
    omissions: [
      ...remarks.filter(({ omission }) => omission !== undefined),
      ...groups.flatMap((group) => missingStepNotes(group, log)),
    ],
  };
}

function missingStepNotes(group: CheckedGroup, log: ParsedLog): readonly Note[] {
  return group.result.omissions.map((text) => ({ text, omission: omissionOfMissingSteps(group, log) }));
}

function collectSkips({ groups, hasMixedTests }: CheckedLog, log: ParsedLog): readonly ReportedSkip[] {
  const skips: ReportedSkip[] = hasMixedTests ? [MIXED_TESTS] : [];
  for (const group of groups) {
    for (const skip of group.result.skippedRules) {
      skips.push({ ...skip, test: group.test, omission: omissionOf(skip.gap.kind, group, log) });
    }
  }
  return skips;
}

/** A single line, such as a panic, can prove a violation of a skipped rule. That rule is then not listed as skipped. */
function withoutViolatedRules(
  skips: readonly ReportedSkip[],
  violations: readonly ReportedViolation[],
): readonly ReportedSkip[] {
  const violationsByTest = groupBy(violations, ({ test }) => test);
  return skips.flatMap((skip) => {
    const violated = new Set(violationsByTest.get(skip.test)?.map(({ rule }) => rule));
    const rules = skip.rules.filter((rule) => !violated.has(rule));
    return rules.length === 0 ? [] : [{ ...skip, rules }];
  });
}

/** The lines that a report of the findings quotes. */
export function citedLines({ hints, violations }: Findings): ReadonlySet<number> {
  const cited = [
    ...violations.flatMap((violation) => [violation, ...violation.evidence, ...violation.diagnosis.proof]),
    ...hints.flatMap(({ evidence }) => evidence),
  ];
  return new Set(cited.map(({ line }) => line));
}

/** Keeps the first violation of each rule in each test. Any remaining room goes to repeats, in failed tests first. */
function keptViolations({ groups }: CheckedLog): readonly ReportedViolation[] {
  const all = groups.flatMap((group) =>
    group.result.violations.map((violation) => ({ ...violation, test: group.test, group, diagnosis: NO_DIAGNOSIS }))
  );
  const kept = new Set<ReportedViolation>();
  for (const ofTest of groupBy(all, ({ test }) => test).values()) {
    for (const [first] of groupBy(ofTest, ({ rule }) => rule).values()) kept.add(first);
  }

  const rank = ({ test }: ReportedViolation): number => test === null || hasFailed(test) ? 0 : 1;
  for (const violation of all.toSorted((a, b) => rank(a) - rank(b))) {
    if (kept.size < MAX_VIOLATIONS) kept.add(violation);
  }
  return all.filter((violation) => kept.has(violation));
}

/** Counts the lines `raftfold: voters` and `raftfold: applied`, with which a program states facts to the checker. */
function countStatements({ groups }: CheckedLog, log: ParsedLog): Pick<Findings, "statements"> {
  const statements = { voters: 0, applied: 0 };
  for (const { events } of groups) {
    for (const { happened } of withStatements(events, log)) {
      if (happened.kind === "voters") statements.voters++;
      if (happened.kind === "applied") statements.applied++;
    }
  }
  return statements.voters + statements.applied === 0 ? {} : { statements };
}

// What the check of a log has found, as data. `report.ts` turns it into English, and nothing reads that English back.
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
import type { LoggedTest } from "../foreign/test_output/test_reader.ts";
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
  /** Those of them that say what was not checked. */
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

export function collectFindings(
  log: ParsedLog,
  checked: CheckedLog,
  story: LogStory,
  { remarks, ...read }: Pick<Findings, "isApart" | "messages" | "numbering" | "skippedLines"> & {
    readonly remarks: readonly Note[];
  },
): Findings {
  const { groups, hasMixedTests, hints } = checked;
  const violations = keptViolations(checked);
  const skipped: readonly ReportedSkip[] = [
    ...hasMixedTests ? [MIXED_TESTS] : [],
    ...groups.flatMap((group) =>
      group.result.skippedRules.map((one) => ({
        ...one,
        test: group.test,
        omission: omissionOf(one.gap.kind, group, log),
      }))
    ),
  ];
  // A single line, such as a panic, can prove a violation of a rule that is otherwise off.
  const violated = groupBy(violations, ({ test }) => test);
  const skippedRules = skipped.map((one) => ({
    ...one,
    rules: one.rules.filter((rule) => !violated.get(one.test)?.some((found) => found.rule === rule)),
  }));
  const limit = violations.length >= MAX_VIOLATIONS ? [`The report stops after ${MAX_VIOLATIONS} violations.`] : [];
  return {
    log,
    story,
    ...read,
    ...countStatements(checked, log),
    leaders: groups.flatMap(({ result }) => result.leaders),
    violations,
    hints,
    skippedRules: skippedRules.filter(({ rules }) => rules.length > 0),
    notes: [...remarks.map(({ text }) => text), ...checked.notes, ...limit],
    omissions: [
      ...remarks.filter(({ omission }) => omission !== undefined),
      ...groups.flatMap((group) =>
        group.result.omissions.map((text) => ({ text, omission: omissionOfMissingSteps(group, log) }))
      ),
    ],
  };
}

/** The lines that a report of the findings quotes. */
export function citedLines({ hints, violations }: Findings): ReadonlySet<number> {
  const cited = [
    ...violations.flatMap((one) => [one, ...one.evidence, ...one.diagnosis.proof]),
    ...hints.flatMap(({ evidence }) => evidence),
  ];
  return new Set(cited.map(({ line }) => line));
}

/** The violations that fit into the report. Only repeats of a rule are dropped, those of failed tests last. */
function keptViolations({ groups }: CheckedLog): readonly ReportedViolation[] {
  const all = groups.flatMap((group) =>
    group.result.violations.map((one) => ({ ...one, test: group.test, group, diagnosis: NO_DIAGNOSIS }))
  );
  const rank = ({ test }: ReportedViolation): number => test === null || hasFailed(test) ? 0 : 1;
  const firsts = [...groupBy(all, ({ test }) => test).values()].flatMap((own) =>
    [...groupBy(own, ({ rule }) => rule).values()].map(([first]) => first)
  );
  const kept = new Set(firsts);
  for (const one of all.toSorted((a, b) => rank(a) - rank(b))) if (kept.size < MAX_VIOLATIONS) kept.add(one);
  return all.filter((one) => kept.has(one));
}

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

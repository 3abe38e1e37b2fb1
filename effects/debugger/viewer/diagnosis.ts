// Prepares the viewer's side panel: the findings that `explain` would print, and the safety report of a message log.
import type { Finding } from "../../runtime/findings/finding.ts";
import { explainFindings } from "../explain/findings.ts";
import { findingsOf } from "../findings/findings_of.ts";
import type { LogReport } from "../../logs/mod.ts";
import type { Timeline } from "../timeline/timeline.ts";

export interface Diagnosis {
  /** The findings, most significant first. */
  readonly findings: readonly Finding[];
  /** The all-clear message. Empty if there are findings or no diagnosis is possible. */
  readonly allClear: string;
}

/** Used for previews and forks, which are not diagnosed. */
export const NO_DIAGNOSIS: Diagnosis = { findings: [], allClear: "" };

export function diagnoseTimeline(timeline: Timeline): Diagnosis {
  const findings = findingsOf(timeline);
  const [first] = explainFindings(timeline, findings);
  // Diagnosis needs timestamps.
  if (first === undefined) return NO_DIAGNOSIS;
  return findings.length > 0 ? { findings, allClear: "" } : { findings, allClear: first.text };
}

/** A message log's safety report, linked to the timeline. */
export interface LinkedSafetyReport {
  readonly report: LogReport;
  /** The step for each line that the report cites, keyed by `file:line`. It is 0 for a line without a step. */
  readonly steps: Readonly<Record<string, number>>;
}

/** Finds the steps of the lines that a report quotes. */
export function linkSafetyReport(
  report: LogReport,
  stepAt: (file: string, line: number) => number | null,
): LinkedSafetyReport {
  const evidence = [...report.violations, ...report.hints].flatMap((finding) => finding.evidence);
  const cited = [...report.violations, ...evidence];
  const steps = Object.fromEntries(cited.map(({ file, line }) => [`${file}:${line}`, stepAt(file, line) ?? 0]));
  return { report, steps };
}

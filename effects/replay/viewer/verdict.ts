/**
 * Diagnoses a timeline, as the summary of `explain` does.
 *
 * @module
 */
import type { Finding } from "../../runtime/findings/finding.ts";
import { explainFindings } from "../findings/explain_findings.ts";
import { findingsOf } from "../findings/findings_of.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** The diagnosis of a timeline. */
export interface Verdict {
  /** The findings, most significant first. */
  readonly findings: readonly Finding[];
  /** The all-clear message. Empty if there are findings or no diagnosis is possible. */
  readonly allClear: string;
}

/** Used for previews and forks, which are not diagnosed. */
export const NO_VERDICT: Verdict = { findings: [], allClear: "" };

/** Diagnoses a complete timeline. */
export function verdictOf(timeline: Timeline): Verdict {
  const findings = findingsOf(timeline);
  const [first] = explainFindings(timeline, findings);
  // Diagnosis needs timestamps.
  if (first === undefined) return NO_VERDICT;
  return findings.length > 0 ? { findings, allClear: "" } : { findings, allClear: first.text };
}

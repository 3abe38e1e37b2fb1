// What `doctor` prints about a cluster's findings, as text and as JSON.
import {
  adviseCollected,
  type CollectedReports,
  describeForeign,
  type MissingReport,
} from "../../runtime/diagnosis/fetch_reports.ts";
import { type NodeReport, removedIn, tieBreakersIn } from "../../runtime/diagnosis/node_report.ts";
import { isMigration } from "../../runtime/diagnosis/roots.ts";
import { describeFinding } from "../../runtime/findings/describe_finding.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import type { ClusterStatus } from "../../runtime/status/cluster_status.ts";
import { adviseOnJob, describeJob, jobAlarm } from "../../runtime/status/describe_job.ts";
import { isHarmlessLoss, remarksIn } from "../../runtime/status/remarks.ts";
import { isRoutineMove } from "../../runtime/findings/move_reasons.ts";

/** Keeps the output readable during an incident. `--json` has all findings. */
const MAX_FINDINGS = 5;

export function isNote(finding: Finding): boolean {
  // Every release makes writes wait.
  const isRoutineMigration = isMigration(finding.cause) && finding.to !== null &&
    finding.effects.every(({ type }) => type === "WritesWaited");
  return isRoutineMigration || isRoutineMove(finding) || isHarmlessLoss(finding);
}

export function asJson(findings: readonly Finding[], answers: CollectedReports, overview?: ClusterStatus): string {
  const { foreign = [], reports, unanswered } = answers;
  return JSON.stringify({
    findings: findings.map((finding) => ({
      text: describeFinding(finding),
      ...finding,
      ...isNote(finding) && { isNote: true },
    })),
    problems: overview?.problems,
    warnings: overview?.warnings,
    release: overview?.release,
    job: overview?.job,
    nextSteps: nextSteps(findings, answers, overview),
    otherClusters: foreign.map(({ address, report: { cluster, clusterId, id } }) => ({
      address,
      id,
      cluster,
      clusterId,
    })),
    nodes: reports.map(({ id, lead, since }) => ({ id, lead, since })),
    unanswered: unanswered.map(({ address, id, why }) => ({ address, id, why })),
  });
}

export function asText(findings: readonly Finding[], answers: CollectedReports, overview?: ClusterStatus): string {
  const { reports, unanswered } = answers;
  const shown = sortByImportance(findings.filter((finding) => !isNote(finding))).slice(0, MAX_FINDINGS);
  const notes = sortByImportance(findings.filter(isNote)).slice(0, MAX_FINDINGS);
  const omitted = findings.length - shown.length - notes.length;
  const lines = [...describeHealth(describeProblems(shown, answers, overview), overview), ...overview?.release ?? []];
  for (const step of nextSteps(findings, answers, overview)) lines.push(`Next: ${step}`);
  for (const warning of remarksIn(reports).warnings) lines.push(`Note: ${warning}`);
  for (const note of notes) lines.push(`Note: ${describeFinding(note)}`);
  lines.push("");
  if (omitted > 0) lines.push(`${omitted} more, older or less severe: see --json.`);
  lines.push(reports.length === 0 ? "No member of a cluster answered." : describeScope(reports));
  for (const id of tieBreakersIn(reports)) {
    lines.push(`Node ${id} is a tie-breaker, which passes leadership on whenever it is elected.`);
  }
  lines.push(...describeMissing(reports, unanswered));
  return lines.map(escapeControls).join("\n");
}

/** The problems and the state of the job. An alarm about the job comes first. */
function describeHealth(problems: readonly string[], overview?: ClusterStatus): readonly string[] {
  const job = overview?.job;
  const alarm = overview && jobAlarm(overview);
  if (alarm !== undefined) return [alarm, ...describeJob(job), ...problems];
  if (problems.length > 0) return [...problems, ...describeJob(job)];
  const hasJobSetback = (job?.lastFailure ?? job?.lastAbort ?? job?.stuck) !== undefined;
  return [hasJobSetback ? "No problem was found in the cluster." : "No problem was found.", ...describeJob(job)];
}

function nextSteps(
  findings: readonly Finding[],
  answers: CollectedReports,
  overview?: ClusterStatus,
): readonly string[] {
  return [...adviseCollected(findings, answers), ...adviseOnJob(overview?.job)];
}

export function describeProblems(
  findings: readonly Finding[],
  answers: CollectedReports,
  overview?: ClusterStatus,
): readonly string[] {
  // A finding needs some seconds of evidence, but the overview already shows a member that is missing now.
  const recent = findings.some(({ to }) => to === null) ? [] : overview?.problems ?? [];
  return [
    ...new Set([
      ...describeForeign(answers),
      ...recent,
      ...remarksIn(answers.reports).risks,
      ...findings.map(describeFinding),
      ...describeDiscovering(answers),
    ]),
  ];
}

function describeDiscovering({ unanswered }: CollectedReports): readonly string[] {
  return unanswered.filter(({ isDiscovering }) => isDiscovering).map(({ address, why }) => `At ${address}: ${why}`);
}

/** Ongoing findings first, then alerts, then those with consequences, then the most recent. */
function sortByImportance(findings: readonly Finding[]): readonly Finding[] {
  return findings.toSorted((a, b) =>
    Number(b.to === null) - Number(a.to === null) || severityOf(b) - severityOf(a) || b.from - a.from
  );
}

function severityOf({ cause, effects }: Finding): number {
  if (cause.type === "Alert") return 2;
  return effects.length > 0 ? 1 : 0;
}

function describeScope(reports: readonly NodeReport[]): string {
  const starts = reports.map(({ since }) => new Date(since).toISOString().slice(0, 19).replace("T", " ")).sort();
  const since = starts[0];
  const latest = starts.at(-1);
  const limit = latest === since ? "" : ` (all of them since ${latest})`;
  const ids = reports.map(({ id }) => id).join(", ");
  const source = reports.length === 1 ? `report of node ${ids}` : `reports of nodes ${ids}`;
  return `Looked at the ${source} since ${since} UTC${limit}: stalls, slow writes, disks, connections, elections, ` +
    `restarts, clocks and failed requests. Now ${describeLeader(reports)}.`;
}

function describeLeader(reports: readonly NodeReport[]): string {
  const removed = removedIn(reports);
  const ofMembers = reports.filter(({ id }) => !removed.includes(id));
  if (ofMembers.length === 0) return "ask a member, since only removed nodes answered";
  const leader = ofMembers.map(({ lead }) => lead).find((lead) => lead !== null);
  return leader === undefined ? "no leader is known" : `node ${leader} leads`;
}

function describeMissing(reports: readonly NodeReport[], unanswered: readonly MissingReport[]): readonly string[] {
  const silent = unanswered.filter(({ isDiscovering }) => !isDiscovering).map(({ address, id, why }) =>
    `No report from ${id === null ? "the node" : `node ${id}`} at ${address}: ${why}.`
  );
  const known = new Set([...removedIn(reports), ...reports.map(({ id }) => id), ...unanswered.map(({ id }) => id)]);
  const members = new Set(reports.flatMap(({ members }) => members.map(({ id }) => id)));
  const unknown = [...members].filter((id) => !known.has(id));
  return [...silent, ...unknown.map((id) => `Node ${id} was not asked: its HTTP address is unknown.`)];
}

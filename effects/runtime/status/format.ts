// The wording of the cluster overview, shared by the terminal and the page.
import { durationInWords } from "../findings/describe_finding.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import { NO_ADDRESS } from "../transport/no_peers.ts";
import { capital } from "../../base/words.ts";
import type { ClusterStatus, MemberOverview } from "./cluster_status.ts";
import { describeJob, jobAlarm } from "./describe_job.ts";

export type Column = readonly [title: string, cell: (member: MemberOverview) => string];

const COLUMNS: readonly Column[] = [
  ["Node", ({ id }) => `${id}`],
  ["State", ({ state }) => state],
  ["Role", ({ role, tieBreaker }) => tieBreaker ? `${role} (tie-breaker)` : role],
  ["Version", ({ version }) => orDash(version, String)],
  ["Lag", ({ lag }) => orDash(lag, formatCount)],
  ["Last contact", ({ lastContactMs }) => orDash(lastContactMs, (ms) => ms < 1 ? "now" : `${durationInWords(ms)} ago`)],
  ["Clock offset", ({ clockOffsetMs }) => orDash(clockOffsetMs, formatOffset)],
  ["Free disk", ({ freeDiskBytes }) => orDash(freeDiskBytes, formatBytes)],
  ["Peer address", ({ address }) => address === NO_ADDRESS ? "-" : orDash(address, String)],
];

function appVersionsOf({ members }: ClusterStatus): readonly number[] {
  return [...new Set(members.flatMap(({ appVersion }) => appVersion ?? []))];
}

/** Scripts read the table by position, so it gains a last column only during a rollout. */
export function columnsOf(status: ClusterStatus): readonly Column[] {
  const title = status.machineVersion === undefined ? "App version" : "Machine version";
  return appVersionsOf(status).length > 1
    ? [...COLUMNS, [title, ({ appVersion = null }) => orDash(appVersion, String)]]
    : COLUMNS;
}

/** For a program with a job, the job is the service, so its trouble comes first. */
export function headlineOf(status: ClusterStatus): string {
  const alarm = jobAlarm(status);
  return alarm === undefined ? capital(status.health) : `${alarm} The cluster is ${status.health}`;
}

/** The notes repeat the job's alarm, the warnings and the release, for clients that do not know those fields. */
export function footnotesOf(status: ClusterStatus): readonly string[] {
  const shown = [jobAlarm(status), ...status.warnings ?? [], ...status.release ?? []];
  const versions = appVersionsOf(status);
  const version = versions.length === 1 && status.machineVersion === undefined
    ? [`The members run appVersion ${versions[0]}.`]
    : [];
  return [...status.notes.filter((note) => !shown.includes(note)), ...version, describeSource(status)];
}

export function describeTolerance({ failureTolerance: spare, health, members }: ClusterStatus): string {
  const voters = members.filter(({ role }) => !["learner", "removed", "none"].includes(role));
  const isJoining = members.some(({ role }) => role === "learner");
  if (voters.length === 0) {
    return isJoining ? "This node does not know the voters." : "This node is not a member of a cluster.";
  }
  const up = `${voters.filter(({ state }) => state === "up").length} of ${voters.length} voters up.`;
  // A majority may be up although the cluster cannot serve, as when it has no leader.
  if (spare === null || health === "unavailable") return up;
  return `${up} Tolerates ${spare === 0 ? "no" : spare} more ${spare === 1 ? "failure" : "failures"}.`;
}

function describeSource({ cluster, commit, observer, term }: ClusterStatus): string {
  return `Cluster ${cluster}, term ${term}, commit index ${commit}, as seen by node ${observer}. Lag is in entries; times are UTC.`;
}

/** Formats the overview for a terminal. */
export function statusText(status: ClusterStatus): string {
  const columns = columnsOf(status);
  const rows = [
    columns.map(([title]) => title.toUpperCase()),
    ...status.members.map((member) => columns.map(([, cell]) => cell(member))),
  ];
  const widths = columns.map((_, column) => Math.max(...rows.map((row) => row[column].length)));
  const table = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column])).join("  ").trimEnd());
  return [
    `${headlineOf(status)}. ${describeTolerance(status)}`,
    ...status.problems.map((problem) => `  ! ${problem}`),
    ...[...status.release ?? [], ...describeJob(status.job)].map((line) => `  ${line}`),
    ...(status.nextSteps ?? []).map((step) => `  Next: ${step}`),
    ...(status.warnings ?? []).map((warning) => `  Note: ${warning}`),
    ...status.cluster === "" ? [] : ["", ...table, "", ...footnotesOf(status)],
  ].map(escapeControls).join("\n");
}

function orDash<A>(value: A | null, format: (value: A) => string): string {
  return value === null ? "-" : format(value);
}

function formatCount(count: number): string {
  return count.toLocaleString("en-US");
}

function formatOffset(ms: number): string {
  return Math.abs(ms) < 1 ? "0 ms" : `${ms < 0 ? "-" : "+"}${durationInWords(Math.abs(ms))}`;
}

function formatBytes(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(1, bytes)) / 10), units.length - 1);
  return `${(bytes / 1_024 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power]}`;
}

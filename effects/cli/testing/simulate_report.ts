// What `simulate` prints about a batch of runs: its totals, its coverage of the reducer, and its failures.
import { groupBy } from "../../base/group_by.ts";
import { MESSAGE_TYPES, ROLES, whyUnreachable } from "../../testing/sim/observe/coverage.ts";
import { type FailedRun, tellFailure } from "../../testing/sim/observe/describe.ts";
import type { Pair, Tally } from "../../testing/sim/observe/outcome.ts";
import { faultRows, formatCount, table } from "./report.ts";

/** The results of many runs. */
export interface SimulationReport {
  /** The seeds, in command-line syntax. */
  readonly seeds: string;
  readonly profile: string;
  /** Set if deployments were simulated, for which reducer steps are not counted. */
  readonly deployments?: boolean;
  readonly workers: number;
  readonly elapsedMs: number;
  readonly tally: Tally;
  /** The runs that failed, in the order of their seeds. */
  readonly failures: readonly FailedRun[];
  /** Required (message, role) pairs that did not occur. */
  readonly missing: readonly Pair[];
  /** Rare pairs that did not occur. */
  readonly rare: readonly Pair[];
  /** Pairs that occurred although they are listed as unreachable. */
  readonly unexpected: readonly Pair[];
  /** Whether there were enough runs for a missing pair to count as a failure. */
  readonly complete: boolean;
}

const LABEL_WIDTH = 11;
const MESSAGE_COLUMN_WIDTH = 25;
const ROLE_COLUMN_WIDTH = 15;
const HOUR_MS = 3_600_000;
/** Whether all runs passed and the coverage requirements were met. */
export function hasPassed({ failures, missing, unexpected, complete }: SimulationReport): boolean {
  return failures.length === 0 && unexpected.length === 0 && (missing.length === 0 || !complete);
}

/** The report as a table, followed by the failures. */
export function describeReport(report: SimulationReport): readonly string[] {
  if (report.deployments) return [...summaryTable(report), ...report.failures.flatMap(describeFailed)];
  return [
    ...summaryTable(report),
    "",
    ...coverageMatrix(report.tally),
    "",
    ...describeMissing(report),
    ...describeUnexpected(report),
    ...report.failures.flatMap(describeFailed),
  ];
}

/** The report for `--json`. */
export function reportToJson(report: SimulationReport): unknown {
  return { good: hasPassed(report), ...report, hoursAnHour: realTimeFactor(report) };
}

export function describeFailed(run: FailedRun): readonly string[] {
  const [title, ...lines] = tellFailure(run);
  return ["", title, ...lines.map((line) => `  ${line}`)];
}

function summaryTable(report: SimulationReport): readonly string[] {
  const { tally, seeds, profile, workers, elapsedMs, failures } = report;
  const { answered, rejected, unknown } = tally.requests;
  const rows: readonly (readonly [string, string])[] = [
    [
      "runs",
      `${formatCount(tally.runs)}: seeds ${seeds}, ` +
      `${report.deployments ? "deployments" : `profile ${profile}`}, ${workers} at a time`,
    ],
    [
      "simulated",
      `${(tally.simulatedMs / HOUR_MS).toFixed(2)} hours in ${(elapsedMs / 1000).toFixed(1)} s: ` +
      `${formatCount(realTimeFactor(report))} times real time`,
    ],
    ["steps", `${formatCount(tally.steps)} of the reducer`],
    ...faultRows(tally.faults),
    ["elections", formatCount(tally.elections)],
    ["commits", `${formatCount(tally.commits)} entries`],
    ["snapshots", `${formatCount(tally.snapshotsRestored)} installed`],
    [
      "requests",
      `${formatCount(answered)} answered, ${formatCount(rejected)} rejected, ${formatCount(unknown)} unknown`,
    ],
    ["failures", failures.length === 0 ? "none" : `${formatCount(failures.length)} of ${formatCount(tally.runs)} runs`],
  ];
  const uncounted = report.deployments ? ["steps", "elections", "commits", "snapshots"] : [];
  return table(rows.filter(([name]) => !uncounted.includes(name)), LABEL_WIDTH);
}

/** The number of messages handled, by type and role. "-" marks unreachable pairs. */
function coverageMatrix({ coverage }: Tally): readonly string[] {
  const rows = MESSAGE_TYPES.map((type) =>
    ROLES.map((role) => {
      const count = coverage[`${type} ${role}`] ?? 0;
      return count === 0 && whyUnreachable(type, role) !== null ? "-" : formatCount(count);
    })
  );
  const line = (name: string, cells: readonly string[]): string =>
    name.padEnd(MESSAGE_COLUMN_WIDTH) + cells.map((cell) => cell.padStart(ROLE_COLUMN_WIDTH)).join("");
  const reachable = MESSAGE_TYPES.flatMap((type, i) =>
    rows[i].every((cell) => cell === "-") ? [] : [line(type, rows[i])]
  );
  return [line("message", ROLES), ...reachable];
}

function describeMissing({ missing, rare, complete }: SimulationReport): readonly string[] {
  const rareLines = rare.length === 0 ? [] : [`Rare pairs not seen: ${describePairs(rare)}.`];
  if (missing.length === 0) return ["All required (message, role) pairs were covered.", ...rareLines];
  return [
    `Not seen: ${describePairs(missing)}.`,
    complete
      ? "A batch of this size must cover these pairs, so something prevents them from occurring."
      : "This is not a failure: full coverage is required only from 100 default-size chaos runs.",
    ...rareLines,
  ];
}

/** A line that lists the supposedly unreachable pairs that occurred, if any. */
export function describeUnexpected({ unexpected }: SimulationReport): readonly string[] {
  if (unexpected.length === 0) return [];
  return [
    `Seen, but listed as unreachable: ${describePairs(unexpected)}. This is a bug either in the node or ` +
    "in effects/testing/sim/observe/coverage.ts.",
  ];
}

function describePairs(pairs: readonly Pair[]): string {
  const byMessage = groupBy(pairs.map((pair) => pair.split(" ")), ([type]) => type);
  return [...byMessage].map(([type, roles]) => `${type} at a ${roles.map(([, role]) => role).join(", ")}`).join("; ");
}

function realTimeFactor({ tally, elapsedMs }: SimulationReport): number {
  return Math.round(tally.simulatedMs / Math.max(elapsedMs, 1));
}

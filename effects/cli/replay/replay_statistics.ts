// The table of statistics at the end of `replay`.
import { inWords, many } from "../../describe/describe.ts";
import type { RunSummary } from "../../describe/run_summary.ts";

/** A label and its value. An empty label continues the previous row. */
type Row = readonly [name: string, text: string];

/** The table of statistics for recordings. */
export function describeSummary(summary: RunSummary, seconds: number): readonly string[] {
  const rate = Math.round(summary.steps / Math.max(seconds, 0.001));
  return formatTable([
    ["runs", `${formatNumber(summary.runs)}, of ${many(summary.nodes.size, "node")}`],
    ["steps", `${formatNumber(summary.steps)} in ${seconds.toFixed(1)} s: ${formatNumber(rate)} a second`],
    ...eventRows(summary, reasonRows),
  ]);
}

/** The table for message logs, whose titles already count their messages. */
export function describeEvents(summary: RunSummary, rowsOf: typeof reasonRows): readonly string[] {
  return formatTable(eventRows(summary, rowsOf));
}

/** Rare events have a row only if they occur. */
function eventRows(summary: RunSummary, rowsOf: typeof reasonRows): readonly Row[] {
  const { firstTerm, lastTerm, campaigns, followings, faults } = summary;
  const { configurations, refused, rejected, snapshotsInstalled, snapshotsMade, snapshotsSent } = summary;
  const rowIf = (count: number, ...row: Row): readonly Row[] => count > 0 ? [row] : [];
  return [
    ["terms", Number.isFinite(firstTerm) ? `${formatNumber(firstTerm)} to ${formatNumber(lastTerm)}` : "none"],
    ["elections", `${formatNumber(summary.elected)} won`],
    ...rowsOf("campaigns because of", campaigns),
    ...rowsOf("became follower because of", followings),
    ["commits", `${many(summary.committed, "entry", "entries")}, counted on every node`],
    ...rowIf(configurations, "configurations", `${many(configurations, "change")} applied, counted on every node`),
    ...rowIf(
      snapshotsMade + snapshotsSent + snapshotsInstalled,
      "snapshots",
      `${formatNumber(snapshotsMade)} made, ${formatNumber(snapshotsSent)} sent, ` +
        `${formatNumber(snapshotsInstalled)} installed`,
    ),
    ...rowIf(rejected, "rejected", many(rejected, "request")),
    ...rowIf(refused, "refused", `${many(refused, "input")} that no correct sender produces`),
    ...reasonRows("faults", faults),
  ];
}

/** Formats the rows, preceded by a blank line. */
export function formatTable(rows: readonly Row[]): readonly string[] {
  const width = Math.max(...rows.map(([name]) => name.length));
  return ["", ...rows.map(([name, text]) => `${name.padEnd(width)}  ${text}`)];
}

/** One row per reason, most frequent first. */
export function reasonRows(title: string, counts: ReadonlyMap<string, number>): readonly Row[] {
  const sorted = [...counts].sort(([, a], [, b]) => b - a);
  return sorted.map(([reason, count], i) => [i === 0 ? title : "", `${inWords(reason)}: ${formatNumber(count)}`]);
}

export function reasonsInOneRow(title: string, counts: ReadonlyMap<string, number>): readonly Row[] {
  return counts.size === 0 ? [] : [[title, reasonRows(title, counts).map(([, text]) => text).join(", ")]];
}

/** Formats a number with thousands separators. */
export function formatNumber(n: number): string {
  return n.toLocaleString("en");
}

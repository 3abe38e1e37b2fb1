// The table of statistics at the end of `replay`.
import { inWords, many } from "../../describe/describe.ts";
import type { RunSummary } from "../../describe/run_summary.ts";

/** A label and its value. An empty label continues the previous row. */
type Row = readonly [name: string, text: string];

/** The table of statistics. */
export function describeSummary(summary: RunSummary, seconds: number, rowsOf = reasonRows): readonly string[] {
  const { firstTerm, lastTerm, campaigns, followings, faults } = summary;
  const rate = Math.round(summary.steps / Math.max(seconds, 0.001));
  return formatTable([
    ["runs", `${formatNumber(summary.runs)}, of ${many(summary.nodes.size, "node")}`],
    ["steps", `${formatNumber(summary.steps)} in ${seconds.toFixed(1)} s: ${formatNumber(rate)} a second`],
    ["terms", Number.isFinite(firstTerm) ? `${formatNumber(firstTerm)} to ${formatNumber(lastTerm)}` : "none"],
    ["elections", `${formatNumber(summary.elected)} won`],
    ...rowsOf("campaigns because of", campaigns),
    ...rowsOf("became follower because of", followings),
    ["commits", `${many(summary.committed, "entry", "entries")}, counted on every node`],
    ["configurations", `${many(summary.configurations, "change")} applied, counted on every node`],
    [
      "snapshots",
      `${formatNumber(summary.snapshotsMade)} made, ${formatNumber(summary.snapshotsSent)} sent, ` +
      `${formatNumber(summary.snapshotsInstalled)} installed`,
    ],
    ["rejected", many(summary.rejected, "request")],
    ["refused", `${many(summary.refused, "input")} that no correct sender produces`],
    ...reasonRows("faults", faults),
  ]);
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

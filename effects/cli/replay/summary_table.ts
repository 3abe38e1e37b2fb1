// Formats the statistics table.
import { inWords } from "../../replay/common/describe.ts";

/** A label and its value. An empty label continues the previous row. */
export type Row = readonly [name: string, text: string];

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

/** Formats a number with thousands separators. */
export function formatNumber(n: number): string {
  return n.toLocaleString("en");
}

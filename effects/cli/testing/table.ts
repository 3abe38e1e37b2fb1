// Table formatting for the testing commands.
import { FAULT_NAMES, type FaultName } from "../../testing/trials/faults.ts";

/** Formats each row as a padded name followed by its text. */
export function table(rows: readonly (readonly [name: string, text: string])[], width: number): readonly string[] {
  return rows.map(([name, text]) => `${name.padEnd(width)}${text}`);
}

/** One row per fault that occurred, with its count. */
export function faultRows(faults: Readonly<Record<FaultName, number>>): readonly (readonly [string, string])[] {
  const happened = FAULT_NAMES.filter((name) => faults[name] > 0).map((name) =>
    `${name}: ${formatCount(faults[name])}`
  );
  return (happened.length > 0 ? happened : ["none"]).map((fault, i) => [i === 0 ? "faults" : "", fault]);
}

/** Rounds to an integer and adds thousands separators: 12,345. */
export function formatCount(number: number): string {
  return Math.round(number).toLocaleString("en");
}

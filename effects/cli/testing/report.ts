// Formats the reports of the testing commands: tables, and the command that reproduces a run.
import { FAULT_NAMES, type FaultName } from "../../testing/trials/faults.ts";
import { kebabCase } from "../parameter.ts";
import { suggestedCommand } from "../../base/platform/suggested_command.ts";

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

/** Formats a command line from camelCase options, omitting those that are undefined or false. */
export function commandLine(
  task: string,
  given: Readonly<Record<string, string | number | boolean | undefined>>,
): string {
  const words = Object.entries(given).flatMap(([name, value]) => {
    if (value === undefined || value === false) return [];
    return value === true ? [`--${kebabCase(name)}`] : [`--${kebabCase(name)}`, String(value)];
  });
  return [suggestedCommand(`deno task ${task}`), ...words].join(" ");
}

/**
 * Formats the result of `torture` as a table.
 *
 * @module
 */
import type { Verdict } from "../../testing/history/linearizable.ts";
import { OPERATION_NAMES } from "../../testing/history/operation.ts";
import type { OutcomeCounts, TrialReport } from "../../testing/trials/report.ts";
import { faultRows, formatCount, table } from "./table.ts";

export function describeReport(report: TrialReport): readonly string[] {
  const { seed, nodes, clients, rounds, elapsedMs, verdict, failures } = report;
  const seconds = elapsedMs / 1000;
  const total = OPERATION_NAMES.reduce((sum, name) => sum + report.operations[name].ok, 0);
  const rows: readonly (readonly [string, string])[] = [
    ["run", `seed ${seed}, ${nodes} nodes, ${clients} clients, ${rounds} rounds in ${seconds.toFixed(0)} s`],
    ...faultRows(report.faults),
    ...OPERATION_NAMES.map((name) => [name, describeOutcomes(report.operations[name])] as const),
    ["rate", `${formatCount(total / Math.max(seconds, 0.001))} successful operations/s`],
    ["leader", `elected within ${formatCount(report.leaderAfterMs)} ms of healing`],
    ["linearizable", `${VERDICT_LABELS[verdict]}: ${formatCount(report.keys)} single-key histories`],
    ["acknowledged", `${formatCount(report.acknowledged)} writes checked for durability`],
    ["result", failures.length === 0 && verdict === "Linearizable" ? "passed" : "failed"],
  ];
  return table(rows, 14);
}

const VERDICT_LABELS: Readonly<Record<Verdict["type"], string>> = {
  Linearizable: "yes",
  NotLinearizable: "no",
  GaveUp: "unknown",
};

function describeOutcomes({ ok, failed, unknown }: OutcomeCounts): string {
  return `${formatCount(ok)} answered, ${formatCount(failed)} rejected, ${formatCount(unknown)} unknown`;
}

// The text that `diff` prints. In this file, `a` and `b` are the names of the first and the second side.
import { describeMessage } from "../../describe/describe.ts";
import { MISSING, show } from "../../describe/difference.ts";
import { isSame, type NodeComparison, type NodeDifference } from "./compare_nodes.ts";
import type { SideNames } from "./pair_recordings.ts";

/** A single node is reported in full, and several nodes as a cluster. */
export function describeComparison(names: SideNames, compared: readonly NodeComparison[]): readonly string[] {
  return compared.length === 1 ? describeNodeDifference(names, compared[0].found) : describeCluster(names, compared);
}

/** A difference in full detail. */
function describeNodeDifference([a, b]: SideNames, found: NodeDifference | null): readonly string[] {
  if (found === null) return ["no difference"];
  const { difference, node, run } = found;
  const where = `run ${run} of node ${node}`;
  const describeField = (path: string, left: unknown, right: unknown, before: unknown): string => {
    const was = before === MISSING ? "" : ` (before the step: ${show(before)})`;
    return `  ${path}: ${show(left)} | ${show(right)}${was}`;
  };
  const legend = `  (left: ${a} | right: ${b})`;
  switch (difference.what) {
    case "start":
      return [
        `${where} begins in a different state.`,
        legend,
        ...difference.differences.map(({ path, expected, actual }) => describeField(path, expected, actual, MISSING)),
      ];
    case "input":
      return [
        `${describeCommonPrefix(where, difference.step)} In step ${difference.step} the inputs differ:`,
        `  ${a}: ${describeMessage(difference.messages[0])}`,
        `  ${b}: ${describeMessage(difference.messages[1])}`,
        ...difference.differences.map(({ path, expected, actual }) => describeField(path, expected, actual, MISSING)),
      ];
    case "outcome":
      return [
        `${describeCommonPrefix(where, difference.step)} Step ${difference.step} has a different outcome.`,
        `  input: ${describeMessage(difference.message)}`,
        legend,
        ...difference.differences.map(({ path, expected, actual, before }) =>
          describeField(path, expected, actual, before)
        ),
      ];
    case "error":
      return [
        `${describeCommonPrefix(where, difference.step)} In step ${difference.step} ${b} throws: ${difference.error}`,
        `  input: ${describeMessage(difference.message)}`,
      ];
    case "length":
      return [`${where}: ${difference.longer === "first" ? b : a} ends before step ${difference.step}.`];
  }
}

function describeCommonPrefix(where: string, step: number): string {
  return step === 1 ? `${where} begins in the same state.` : `${where} is the same up to step ${step - 1}.`;
}

/** One line per node, followed by the first difference in detail. */
function describeCluster(names: SideNames, compared: readonly NodeComparison[]): readonly string[] {
  if (compared.every(isSame)) {
    return [`no difference in ${compared.length} nodes`];
  }
  const lines = compared.map((comparison) => `node ${comparison.node} ${summarizeComparison(names, comparison)}`);
  const [{ found, names: [a, b] }] = compared;
  if (found === null) return lines;
  return [...lines, "", "The first difference:", ...describeNodeDifference([a ?? names[0], b ?? names[1]], found)];
}

function summarizeComparison([a, b]: SideNames, { found, number, only }: NodeComparison): string {
  if (only !== null) return `is only in ${only === "first" ? a : b}`;
  if (found === null) return "is the same";
  const { difference, run } = found;
  const inTimeline = number === null ? "" : ` (step ${number} of the cluster timeline of ${a})`;
  switch (difference.what) {
    case "start":
      return `begins run ${run} in a different state${inTimeline}`;
    case "input":
      return `has a different input in step ${difference.step} of run ${run}${inTimeline}`;
    case "outcome":
      return `has a different outcome in step ${difference.step} of run ${run}${inTimeline}`;
    case "error":
      return `throws in step ${difference.step} of run ${run} under ${b}${inTimeline}`;
    case "length": {
      const shorter = difference.longer === "first" ? b : a;
      return `ends before step ${difference.step} of run ${run} in ${shorter}${inTimeline}`;
    }
  }
}

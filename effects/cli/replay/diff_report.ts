// The text and JSON output of `diff`.
import { describePlace } from "../../replay/recording/record.ts";
import { differenceToJson, MISSING, show } from "../../replay/common/difference.ts";
import { describeMessage } from "../../replay/common/describe.ts";
import type { NodeComparison, NodeDifference } from "./diff_nodes.ts";

/** The names of the two sides. */
type SideNames = readonly [string, string];

type AnyNodeDifference = NodeDifference<number | string>;

/** A difference in full detail. */
export function describeNodeDifference([a, b]: SideNames, found: AnyNodeDifference | null): readonly string[] {
  if (found === null) return ["no difference"];
  const { difference, node, place, run } = found;
  const where = `run ${run} of node ${node}`;
  const at = place === null ? [] : [`  ${describePlace(place)}`];
  const sides = (path: string, left: unknown, right: unknown, before: unknown): string => {
    const was = before === MISSING ? "" : ` (before the step: ${show(before)})`;
    return `  ${path}: ${show(left)} | ${show(right)}${was}`;
  };
  const legend = `  (left: ${a} | right: ${b})`;
  switch (difference.what) {
    case "start":
      return [
        `${where} begins in a different state.`,
        legend,
        ...difference.differences.map(({ path, expected, actual }) => sides(path, expected, actual, MISSING)),
      ];
    case "input":
      return [
        `${describeCommonPrefix(where, difference.step)} In step ${difference.step} the inputs differ:`,
        `  ${a}: ${describeMessage(difference.messages[0])}`,
        `  ${b}: ${describeMessage(difference.messages[1])}`,
        ...difference.differences.map(({ path, expected, actual }) => sides(path, expected, actual, MISSING)),
      ];
    case "outcome":
      return [
        `${describeCommonPrefix(where, difference.step)} Step ${difference.step} has a different outcome.`,
        ...at,
        `  input: ${describeMessage(difference.message)}`,
        legend,
        ...difference.differences.map(({ path, expected, actual, before }) => sides(path, expected, actual, before)),
      ];
    case "error":
      return [
        `${describeCommonPrefix(where, difference.step)} In step ${difference.step} ${b} throws: ${difference.error}`,
        ...at,
        `  input: ${describeMessage(difference.message)}`,
      ];
    case "length":
      return [`${where}: ${difference.longer === "first" ? b : a} ends before step ${difference.step}.`];
  }
}

function describeCommonPrefix(where: string, step: number): string {
  return step === 1 ? `${where} begins in the same state.` : `${where} is the same up to step ${step - 1}.`;
}

export function nodeDifferenceToJson(recordings: SideNames, found: AnyNodeDifference | null): object {
  return found === null ? { recordings, same: true } : { recordings, same: false, ...detailsToJson(found) };
}

function detailsToJson({ difference: { what, ...rest }, node, place, run }: AnyNodeDifference): object {
  return {
    node,
    run,
    what,
    step: "step" in rest ? rest.step : null,
    input: "message" in rest ? describeMessage(rest.message) : null,
    differences: "differences" in rest ? rest.differences.map(differenceToJson) : [],
    ...("error" in rest ? { error: rest.error } : {}),
    ...("longer" in rest ? { longer: rest.longer } : {}),
    ...place,
  };
}

/** One line per node, followed by the first difference in detail. */
export function describeCluster(names: SideNames, compared: readonly NodeComparison[]): readonly string[] {
  if (compared.every(({ found, only }) => found === null && only === null)) {
    return [`no difference in ${compared.length} nodes`];
  }
  const lines = compared.map((one) => `node ${one.node} ${summarizeComparison(names, one)}`);
  const [{ found, names: [a, b] }] = compared;
  if (found === null) return lines;
  return [...lines, "", "The first difference:", ...describeNodeDifference([a ?? names[0], b ?? names[1]], found)];
}

function summarizeComparison([a, b]: SideNames, { found, number, only }: NodeComparison): string {
  if (only !== null) return `is only in ${only === "first" ? a : b}`;
  if (found === null) return "is the same";
  const { difference, run } = found;
  const ofAll = number === null ? "" : ` (step ${number} of the cluster timeline of ${a})`;
  switch (difference.what) {
    case "start":
      return `begins run ${run} in a different state${ofAll}`;
    case "input":
      return `has a different input in step ${difference.step} of run ${run}${ofAll}`;
    case "outcome":
      return `has a different outcome in step ${difference.step} of run ${run}${ofAll}`;
    case "error":
      return `throws in step ${difference.step} of run ${run} under ${b}${ofAll}`;
    case "length": {
      const shorter = difference.longer === "first" ? b : a;
      return `ends before step ${difference.step} of run ${run} in ${shorter}${ofAll}`;
    }
  }
}

/** The fields of the first difference, plus the result of every node. */
export function clusterToJson(recordings: SideNames, compared: readonly NodeComparison[]): object {
  const same = compared.every(({ found, only }) => found === null && only === null);
  const [{ found }] = compared;
  const nodes = compared.map(({ found, names, node, number, only }) => ({
    node,
    recordings: names,
    same: found === null && only === null,
    ...(only === null ? {} : { only }),
    ...(found === null ? {} : { number, ...detailsToJson(found) }),
  }));
  return { recordings, same, ...(found === null ? {} : detailsToJson(found)), nodes };
}

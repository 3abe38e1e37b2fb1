// The `diff` command: finds the first step at which two recordings, or two reducer versions, diverge.
import { describeMessage } from "../../describe/describe.ts";
import { differenceToJson, MISSING, show } from "../../describe/difference.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { openInput } from "./input.ts";
import { loadReducer } from "./load_module.ts";
import type { DiffOptions } from "./options.ts";
import { compareNodes, isSame, type NodeComparison, type NodeDifference, type SideNames } from "./compare_nodes.ts";

/** Runs `diff`. Exits with 1 if there is a difference, and with 2 if the input is unreadable. */
export async function diff(options: DiffOptions, output: Output): Promise<ExitCode> {
  const { files: [first, second, ...more], run, with: reducerPath } = options;
  const hasOneOtherSide = (reducerPath === undefined) !== (second === undefined);
  if (more.length > 0 || !hasOneOtherSide) {
    throw new BadInput("Pass two recordings, or one recording and another reducer version with --with.");
  }
  const reducer = reducerPath === undefined ? null : await loadReducer(reducerPath);
  const input = await openInput([first], output, { run });
  const other = reducer ?? await openInput([second], output, { run });
  const names: SideNames = [first, reducerPath ?? second];
  const compared = await compareNodes(names, input, other, output);
  // A single node is reported in full, and several as a cluster.
  const sole = compared.length === 1 ? compared[0] : null;
  if (options.json) {
    output.out(
      JSON.stringify(sole === null ? clusterToJson(names, compared) : nodeDifferenceToJson(names, sole.found)),
    );
  } else {
    const lines = sole === null ? describeCluster(names, compared) : describeNodeDifference(names, sole.found);
    for (const line of lines) output.out(line);
  }
  return compared.every(isSame) ? 0 : 1;
}

/** A difference in full detail. */
function describeNodeDifference([a, b]: SideNames, found: NodeDifference | null): readonly string[] {
  if (found === null) return ["no difference"];
  const { difference, node, run } = found;
  const where = `run ${run} of node ${node}`;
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
        `  input: ${describeMessage(difference.message)}`,
        legend,
        ...difference.differences.map(({ path, expected, actual, before }) => sides(path, expected, actual, before)),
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

function nodeDifferenceToJson(recordings: SideNames, found: NodeDifference | null): object {
  return found === null ? { recordings, same: true } : { recordings, same: false, ...detailsToJson(found) };
}

function detailsToJson({ difference: { what, ...rest }, node, run }: NodeDifference): object {
  return {
    node,
    run,
    what,
    step: "step" in rest ? rest.step : null,
    input: "message" in rest ? describeMessage(rest.message) : null,
    differences: "differences" in rest ? rest.differences.map(differenceToJson) : [],
    ...("error" in rest ? { error: rest.error } : {}),
    ...("longer" in rest ? { longer: rest.longer } : {}),
  };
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
function clusterToJson(recordings: SideNames, compared: readonly NodeComparison[]): object {
  const same = compared.every(isSame);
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

// The `diff` command: finds the first step at which two recordings, or two reducer versions, diverge.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { NodeId } from "../../../core/entry.ts";
import { type DifferentStep, stepDiffers } from "../../replay/edit/first_difference.ts";
import type { Place } from "../../replay/recording/record.ts";
import type { Reducer } from "../../replay/recording/run.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import { findRecordings } from "../../replay/open/find_recordings.ts";
import { openEveryRun } from "../../replay/open/open_recordings.ts";
import { buildTimeline } from "../../replay/timeline/build_timeline.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, describePlace, orThrow, type Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { compareNodes, type NodeComparison, type NodeDifference } from "./diff_nodes.ts";
import { loadReducer } from "./load_module.ts";
import type { DiffOptions } from "./options.ts";
import { differenceToJson, MISSING, show } from "../../replay/common/difference.ts";
import { describeMessage } from "../../replay/common/describe.ts";
import type { ReadCount } from "../../runtime/input/read_count.ts";
import { CommandInput, openInput, readFiles } from "./input.ts";

/** The result of a comparison. */
interface DiffResult {
  readonly same: boolean;
  readonly lines: readonly string[];
  readonly json: object;
}

/** Runs `diff`. Exits with 1 if there is a difference, and with 2 if the input is unreadable. */
export function diff(options: DiffOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { files: [first, second, ...more], with: other } = options;
  if (more.length > 0 || (other === undefined) === (second === undefined)) {
    return TE.left(new BadInput("Pass two recordings, or one recording and another reducer version with --with."));
  }
  return pipe(
    attempt(() =>
      other === undefined
        ? diffRecordings([first, second], options, output)
        : diffReducers([first, other], options, output)
    ),
    TE.map(({ json, lines, same }): ExitCode => {
      if (options.json) output.out(JSON.stringify(json));
      else lines.forEach((line) => output.out(line));
      return same ? 0 : 1;
    }),
  );
}

async function diffRecordings(names: SideNames, { run }: DiffOptions, output: Output): Promise<DiffResult> {
  const first = orThrow(await openInput([names[0]], output, { run })());
  const second = orThrow(await openInput([names[1]], output, { run })());
  return comparisonResult(names, await compareNodes(names, first, second, output));
}

/** Finds the first difference among the independent runs of an etcd recording. For a cluster, reports every node. */
async function diffReducers(names: SideNames, options: DiffOptions, output: Output): Promise<DiffResult> {
  const step = orThrow(await loadReducer(names[1])());
  const found = orThrow(await findRecordings([names[0]], options.run)());
  const compare = async (count: ReadCount): Promise<DiffResult> => {
    for await (const { recordings, run } of openEveryRun(found, count)) {
      if (run === null) {
        return comparisonResult(
          names,
          await compareNodes(names, new CommandInput(found, recordings, output), step, output),
        );
      }
      const diverging = firstDivergingStep(orThrow(await buildTimeline(recordings, { verify: false })), step);
      if (diverging !== null) return nodeResult(names, { ...diverging, run });
    }
    return nodeResult(names, null);
  };
  return orThrow(await readFiles(found, output, (count) => attempt(() => compare(count)))());
}

function nodeResult(names: SideNames, found: NodeDifference<number | string> | null): DiffResult {
  return {
    same: found === null,
    lines: describeNodeDifference(names, found),
    json: nodeDifferenceToJson(names, found),
  };
}

/** Reports a single node in full, and several as a cluster. */
function comparisonResult(names: SideNames, compared: readonly NodeComparison[]): DiffResult {
  if (compared.length === 1) return nodeResult(names, compared[0].found);
  return {
    same: compared.every(({ found, only }) => found === null && only === null),
    lines: describeCluster(names, compared),
    json: clusterToJson(names, compared),
  };
}

/** A step on which another reducer diverges. */
interface DivergingStep {
  readonly node: NodeId;
  readonly difference: DifferentStep;
  readonly place: Place;
}

function firstDivergingStep(timeline: Timeline, other: Reducer): DivergingStep | null {
  for (let number = 1; number <= timeline.length; number++) {
    const { message, node, outbox, place, step } = timeline.step(number);
    const [before, after] = [timeline.before(number), timeline.after(number)];
    const difference = stepDiffers({ number: step, ms: 0, before, message, after, outbox }, other);
    if (difference !== null) return { node, difference, place };
  }
  return null;
}

/** The names of the two sides. */
type SideNames = readonly [string, string];

type AnyNodeDifference = NodeDifference<number | string>;

/** A difference in full detail. */
function describeNodeDifference([a, b]: SideNames, found: AnyNodeDifference | null): readonly string[] {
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

function nodeDifferenceToJson(recordings: SideNames, found: AnyNodeDifference | null): object {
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
function describeCluster(names: SideNames, compared: readonly NodeComparison[]): readonly string[] {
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
function clusterToJson(recordings: SideNames, compared: readonly NodeComparison[]): object {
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

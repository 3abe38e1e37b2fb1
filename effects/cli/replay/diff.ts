// The `diff` command: finds the first step at which two recordings, or two reducer versions, diverge.
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import { step as coreStep } from "../../../core/step.ts";
import { describeMessage } from "../../describe/describe.ts";
import { differenceToJson, MISSING, show } from "../../describe/difference.ts";
import {
  type FirstDifference,
  firstDifference,
  reducersDiffer,
  runsOfNode,
  type Timeline,
} from "../../debugger/mod.ts";
import type { OpenRecording } from "../../debugger/open/mod.ts";
import type { Reducer, Run, SegmentRecord } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attempt, orThrow, type Problem } from "../../base/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import { type Output, type Progress, withProgress } from "../terminal/output.ts";
import { CommandInput, countingReducer, type LoadedRecording, openInput, readRuns } from "./input.ts";
import { loadReducer } from "./load_module.ts";
import type { DiffOptions } from "./options.ts";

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

async function diffReducers(names: SideNames, { run }: DiffOptions, output: Output): Promise<DiffResult> {
  const step = orThrow(await loadReducer(names[1])());
  const input = orThrow(await openInput([names[0]], output, { run })());
  return comparisonResult(names, await compareNodes(names, input, step, output));
}

function nodeResult(names: SideNames, found: NodeDifference | null): DiffResult {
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

type SideNames = readonly [string, string];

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

/** The first difference in a node's recordings. A run is identified by its first segment. */
interface NodeDifference {
  readonly node: NodeId;
  readonly run: number;
  readonly difference: FirstDifference;
}

/** The result of comparing one node. */
interface NodeComparison {
  readonly node: NodeId;
  /** The name of each side; null if it lacks the node. */
  readonly names: readonly [string | null, string | null];
  /** The only side that has the node; null if both have it. */
  readonly only: "first" | "second" | null;
  /** The first difference, if any. */
  readonly found: NodeDifference | null;
  /** The timeline number of the differing step on the first side, if it exists there. */
  readonly number: number | null;
}

/**
 * Compares each node of `first` with its recording in `other`, or the core's reducer with `other`. Returns the differing
 * nodes in timeline order, then those on one side only, then the identical ones. Throws a `Problem`.
 */
async function compareNodes(
  [firstName, otherName]: readonly [string, string],
  first: CommandInput,
  other: CommandInput | Reducer,
  output: Output,
): Promise<readonly NodeComparison[]> {
  const [second, reducer] = other instanceof CommandInput ? [other, null] : [first, other];
  const left = await indexByNode(firstName, first);
  const right = reducer === null ? await indexByNode(otherName, second) : left;
  const nodes = [...new Set([...left.nodes.keys(), ...right.nodes.keys()])].sort((a, b) => a - b);
  if (left.nodes.size === 1 && right.nodes.size === 1 && nodes.length > 1) {
    const [one] = left.nodes.keys();
    const [two] = right.nodes.keys();
    throw new BadInput(`${firstName} is a recording of node ${one}, and ${otherName} of node ${two}.`);
  }
  if (left.cluster !== null && right.cluster !== null && left.cluster !== right.cluster) {
    throw new BadInput(
      `${firstName} belongs to cluster "${left.cluster}", but ${otherName} belongs to "${right.cluster}".`,
    );
  }
  const pairs = nodes.map((node) => ({ node, a: left.nodes.get(node), b: right.nodes.get(node) }));
  const work = pairs.reduce((sum, { a, b }) => sum + (a && b ? 2 * a.bytes + (reducer === null ? b.bytes : 0) : 0), 0);
  const compared: NodeComparison[] = [];
  const compareAll = async (bar: Progress): Promise<void> => {
    await bar.ready(); // comparing never yields to the event loop, so load the bar first
    const comparer = new NodeComparer(bar);
    for (const { a, b, node } of pairs) {
      const names = [a?.name ?? null, reducer === null ? b?.name ?? null : otherName] as const;
      const found = a && b ? await comparer.compare(a, reducer ?? b) : null;
      compared.push({ node, names, only: !b ? "first" : !a ? "second" : null, found, number: null });
    }
  };
  orThrow(await withProgress(output, work, (bar) => attempt(() => compareAll(bar)))());
  first.warn(second);
  return compared.length === 1 ? compared : sortComparisons(compared, first);
}

interface RecordingsByNode {
  readonly cluster: string | null;
  readonly nodes: ReadonlyMap<NodeId, OpenRecording>;
}

async function indexByNode(path: string, { recordings }: CommandInput): Promise<RecordingsByNode> {
  const nodes = new Map<NodeId, OpenRecording>();
  const clusters = new Set<string>();
  for (const recording of recordings) {
    const { cluster, node } = await firstSegment(recording);
    const before = nodes.get(node);
    if (before !== undefined) {
      throw new BadInput(
        `${path}: ${before.name} and ${recording.name} are both recordings of node ${node}. Pass one recording per node.`,
      );
    }
    nodes.set(node, recording);
    if (O.isSome(cluster)) clusters.add(cluster.value);
  }
  const [cluster = null, another] = clusters;
  if (another === undefined) return { cluster, nodes };
  throw new BadInput(
    `${path}: found recordings of two clusters, "${cluster}" and "${another}". Pass the recordings of one cluster.`,
  );
}

async function firstSegment({ name, records }: OpenRecording): Promise<SegmentRecord> {
  for await (const some of records()) {
    for (const { record } of some) if (record.type === "Segment") return record;
  }
  throw new BadInput(`${name}: this recording has no segment record, so its node is unknown.`);
}

/** Progress counts each byte when it is read, and the first side's bytes again when they are compared. */
class NodeComparer {
  readonly #bar: Progress;
  #bytes = 0;
  #steps = 0;

  constructor(bar: Progress) {
    this.#bar = bar;
  }

  async compare(first: OpenRecording, other: OpenRecording | Reducer): Promise<NodeDifference | null> {
    const left = await this.#read(first, typeof other !== "function");
    const total = countSteps(left);
    const progress = (steps: number): void => this.#show(first.bytes * Math.min(steps / total, 1), steps);
    const found = typeof other === "function"
      ? diffReducer(left, countingReducer(other, progress))
      : diffRuns(left, await this.#read(other, true), countingReducer(coreStep, progress));
    this.#add(first.bytes, total);
    return found;
  }

  async #read(recording: OpenRecording, verify: boolean): Promise<LoadedRecording> {
    const read = await readRuns(recording, verify, (bytes, steps) => this.#show(bytes, steps));
    this.#add(recording.bytes, countSteps(read));
    return read;
  }

  #show(bytes: number, steps: number): void {
    this.#bar.show(this.#bytes + bytes, this.#steps + steps);
  }

  #add(bytes: number, steps: number): void {
    this.#bytes += bytes;
    this.#steps += steps;
  }
}

function diffReducer({ runs }: LoadedRecording, other: Reducer): NodeDifference | null {
  for (const run of runs) {
    const difference = reducersDiffer(run, other);
    if (difference !== null) return toNodeDifference(run, difference);
  }
  return null;
}

function diffRuns(one: LoadedRecording, other: LoadedRecording, step: Reducer): NodeDifference | null {
  for (const [i, run] of one.runs.entries()) {
    if (i >= other.runs.length) return toNodeDifference(run, { what: "length", step: run.before + 1, longer: "first" });
    const difference = firstDifference(run, other.runs[i], step);
    if (difference !== null) return toNodeDifference(run, difference);
  }
  if (other.runs.length === one.runs.length) return null;
  const run = other.runs[one.runs.length];
  return toNodeDifference(run, { what: "length", step: run.before + 1, longer: "second" });
}

function toNodeDifference({ node, segment }: Run, difference: FirstDifference): NodeDifference {
  return { node: node.id, run: segment.run, difference };
}

function countSteps({ runs }: LoadedRecording): number {
  return runs.reduce((sum, { inputs }) => sum + inputs.length, 0);
}

async function sortComparisons(compared: readonly NodeComparison[], first: CommandInput): Promise<NodeComparison[]> {
  const same = compared.filter(({ found }) => found === null).sort((a, b) =>
    Number(b.only !== null) - Number(a.only !== null)
  );
  if (same.length === compared.length) return same;
  const timeline = orThrow(await first.timeline({ verify: false })());
  const placed = compared.flatMap((one) => one.found === null ? [] : [{ one, at: sortKey(one.found, timeline) }]);
  placed.sort((a, b) => a.at - b.at);
  return [...placed.map(({ at, one }) => ({ ...one, number: Number.isInteger(at) ? at : null })), ...same];
}

/** A sort key: the step's timeline number, or just after the node's last step if the first side lacks it. */
function sortKey({ difference, node, run }: NodeDifference, timeline: Timeline): number {
  const runs = runsOfNode(timeline, node).filter((one) => one.run <= run);
  if (difference.what === "start") return runs.find((one) => one.run === run)?.first ?? 0.5;
  return timeline.find(node, run, difference.step) ?? (runs.at(-1)?.last ?? 0) + 0.5;
}

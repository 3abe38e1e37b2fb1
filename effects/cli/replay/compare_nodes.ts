// The comparison behind `diff`. It has two sides: a cluster's recordings, and either other recordings or another reducer.
// It pairs the recordings by node, and finds the first difference of each pair.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { step as coreStep } from "../../../core/step.ts";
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
import type { Output } from "../terminal/output.ts";
import { type Progress, underProgressBar } from "../terminal/progress.ts";
import { CommandInput } from "./input.ts";
import { countingReducer, type LoadedRecording, readRuns } from "./runs.ts";

/** The two recordings, or the recording and the module of the other reducer, as the user has named them. */
export type SideNames = readonly [string, string];

/** The first difference in a node's recordings. A run is identified by its first segment. */
export interface NodeDifference {
  readonly node: NodeId;
  readonly run: number;
  readonly difference: FirstDifference;
}

/** The result of comparing one node. */
export interface NodeComparison {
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

export function isSame({ found, only }: NodeComparison): boolean {
  return found === null && only === null;
}

/**
 * Compares each node of `first` with its recording in `other`, or the core's reducer with `other`. Returns the differing
 * nodes in timeline order, then those on one side only, then the identical ones. Throws a `Problem`.
 */
export async function compareNodes(
  [firstName, otherName]: SideNames,
  first: CommandInput,
  other: CommandInput | Reducer,
  output: Output,
): Promise<readonly NodeComparison[]> {
  const second = other instanceof CommandInput ? other : first;
  const reducer = other instanceof CommandInput ? null : other;
  const left = await indexByNode(firstName, first);
  const right = reducer === null ? await indexByNode(otherName, second) : left;
  requireComparable([firstName, otherName], left, right);
  const nodes = [...new Set([...left.nodes.keys(), ...right.nodes.keys()])].sort((a, b) => a - b);
  const pairs = nodes.map((node) => ({ node, a: left.nodes.get(node), b: right.nodes.get(node) }));
  let totalBytes = 0;
  for (const { a, b } of pairs) {
    if (a && b) totalBytes += 2 * a.bytes + (reducer === null ? b.bytes : 0); // as `NodeComparer` counts them
  }
  const compared: NodeComparison[] = [];
  const compareAll = async (bar: Progress): Promise<void> => {
    await bar.ready(); // comparing never yields to the event loop, so load the bar first
    const comparer = new NodeComparer(bar);
    for (const { a, b, node } of pairs) {
      const names = [a?.name ?? null, reducer === null ? b?.name ?? null : otherName] as const;
      if (a && b) {
        compared.push({ node, names, only: null, found: await comparer.compare(a, reducer ?? b), number: null });
      } else compared.push({ node, names, only: a ? "first" : "second", found: null, number: null });
    }
  };
  await underProgressBar(output, totalBytes, compareAll);
  first.warn(second);
  return compared.length === 1 ? compared : sortComparisons(compared, first);
}

function requireComparable([leftName, rightName]: SideNames, left: RecordingsByNode, right: RecordingsByNode): void {
  const [leftNode] = left.nodes.keys();
  const [rightNode] = right.nodes.keys();
  if (left.nodes.size === 1 && right.nodes.size === 1 && leftNode !== rightNode) {
    throw new BadInput(`${leftName} is a recording of node ${leftNode}, and ${rightName} of node ${rightNode}.`);
  }
  if (left.cluster !== null && right.cluster !== null && left.cluster !== right.cluster) {
    throw new BadInput(
      `${leftName} belongs to cluster "${left.cluster}", but ${rightName} belongs to "${right.cluster}".`,
    );
  }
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
  for await (const batch of records()) {
    for (const { record } of batch) if (record.type === "Segment") return record;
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
    const left = await this.#read(first, { verify: typeof other !== "function" });
    const total = countSteps(left);
    const progress = (steps: number): void => this.#show(first.bytes * Math.min(steps / total, 1), steps);
    const found = typeof other === "function"
      ? diffReducer(left, countingReducer(other, progress))
      : diffRuns(left, await this.#read(other, { verify: true }), countingReducer(coreStep, progress));
    this.#add(first.bytes, total);
    return found;
  }

  async #read(recording: OpenRecording, { verify }: { readonly verify: boolean }): Promise<LoadedRecording> {
    const read = await readRuns(recording, { verify, progress: (bytes, steps) => this.#show(bytes, steps) });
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

function diffRuns(first: LoadedRecording, other: LoadedRecording, step: Reducer): NodeDifference | null {
  for (const [i, run] of first.runs.entries()) {
    if (i >= other.runs.length) return toNodeDifference(run, { what: "length", step: run.before + 1, longer: "first" });
    const difference = firstDifference(run, other.runs[i], step);
    if (difference !== null) return toNodeDifference(run, difference);
  }
  if (other.runs.length === first.runs.length) return null;
  const run = other.runs[first.runs.length];
  return toNodeDifference(run, { what: "length", step: run.before + 1, longer: "second" });
}

function toNodeDifference({ node, segment }: Run, difference: FirstDifference): NodeDifference {
  return { node: node.id, run: segment.run, difference };
}

function countSteps({ runs }: LoadedRecording): number {
  return runs.reduce((sum, { inputs }) => sum + inputs.length, 0);
}

async function sortComparisons(compared: readonly NodeComparison[], first: CommandInput): Promise<NodeComparison[]> {
  const others = [...compared.filter(({ only }) => only !== null), ...compared.filter(isSame)];
  if (others.length === compared.length) return others;
  const timeline = await first.timeline({ verify: false });
  const differing = compared
    .flatMap((comparison) =>
      comparison.found === null ? [] : [{ comparison, key: sortKey(comparison.found, timeline) }]
    )
    .sort((a, b) => a.key - b.key)
    .map(({ comparison, key }) => ({ ...comparison, number: Number.isInteger(key) ? key : null }));
  return [...differing, ...others];
}

/** The step's timeline number. If the first side lacks the step, a fraction that sorts just after the node's last one. */
function sortKey({ difference, node, run }: NodeDifference, timeline: Timeline): number {
  const runs = runsOfNode(timeline, node).filter((candidate) => candidate.run <= run);
  if (difference.what === "start") return runs.find((candidate) => candidate.run === run)?.first ?? 0.5;
  return timeline.find(node, run, difference.step) ?? (runs.at(-1)?.last ?? 0) + 0.5;
}

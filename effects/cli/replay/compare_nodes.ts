// The comparison behind `diff`: finds the first difference in each pair from `pair_recordings.ts`, and sorts the nodes
// by when their difference occurred.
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
import type { Reducer, Run } from "../../recording/mod.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, underProgressBar } from "../terminal/progress.ts";
import { CommandInput } from "./input.ts";
import { countingReducer, type LoadedRecording, readRuns } from "./runs.ts";
import { type NodePair, pairRecordings, pairWithReducer, type SideNames } from "./pair_recordings.ts";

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
  const names: SideNames = [firstName, otherName];
  const pairs = other instanceof CommandInput
    ? await pairRecordings(names, first, other)
    : await pairWithReducer(names, first, other);
  const compared: NodeComparison[] = [];
  const totalBytes = pairs.reduce((sum, { left, right }) => sum + progressBytes(left, right), 0);
  await underProgressBar(output, totalBytes, async (bar) => {
    await bar.ready(); // comparing never yields to the event loop, so load the bar first
    const comparer = new NodeComparer(bar);
    for (const pair of pairs) compared.push(await comparePair(pair, comparer));
  });
  first.warn(other instanceof CommandInput ? other : first);
  return compared.length === 1 ? compared : sortComparisons(compared, first);
}

async function comparePair({ node, names, left, right }: NodePair, comparer: NodeComparer): Promise<NodeComparison> {
  if (left === undefined) return { node, names, only: "second", found: null, number: null };
  if (right === undefined) return { node, names, only: "first", found: null, number: null };
  return { node, names, only: null, found: await comparer.compare(left, right), number: null };
}

/** The progress bar counts each byte when it is read, and the left side's bytes again when they are compared. */
function progressBytes(left: OpenRecording | undefined, right: OpenRecording | Reducer | undefined): number {
  if (left === undefined || right === undefined) return 0;
  return 2 * left.bytes + (typeof right === "function" ? 0 : right.bytes);
}

/** Compares the nodes one after another, and advances one progress bar over all of them. */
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

/** Added to a timeline number, this sorts after that step and before the next one. */
const HALF_STEP = 0.5;

/** The step's timeline number. A step that the first side lacks sorts just after the node's last step. */
function sortKey({ difference, node, run }: NodeDifference, timeline: Timeline): number {
  const runs = runsOfNode(timeline, node).filter((candidate) => candidate.run <= run);
  if (difference.what === "start") return runs.find((candidate) => candidate.run === run)?.first ?? HALF_STEP;
  return timeline.find(node, run, difference.step) ?? (runs.at(-1)?.last ?? 0) + HALF_STEP;
}

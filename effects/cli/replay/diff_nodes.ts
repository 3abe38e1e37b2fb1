// Compares a cluster node by node, against other recordings or against another reducer.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { NodeId } from "../../../core/entry.ts";
import { step as coreStep } from "../../../core/step.ts";
import { type FirstDifference, firstDifference, reducersDiffer } from "../../replay/edit/first_difference.ts";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import type { Place, SegmentRecord } from "../../replay/recording/record.ts";
import type { Reducer, Run } from "../../replay/recording/run.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import { BadInput, refused } from "../../runtime/input/bad_input.ts";
import { attempt, type Problem } from "../../runtime/problem.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, withProgress } from "../terminal/progress.ts";
import { readTimeline } from "./open_nodes.ts";
import { countingReducer, type LoadedRecording, readRuns } from "./runs.ts";

/**
 * The first difference in a node's recordings. A run is identified by its first segment, or by name in an etcd
 * recording.
 */
export interface NodeDifference<Name extends number | string = number> {
  readonly node: NodeId;
  readonly run: Name;
  readonly difference: FirstDifference;
  /** The step's file position, if known. */
  readonly place: Place | null;
}

/** A node's recording on each side of a comparison. */
export interface RecordingPair {
  readonly node: NodeId;
  /** Null if a side lacks the node. Both are the same when comparing reducers. */
  readonly sides: readonly [OpenRecording | null, OpenRecording | null];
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

/** Another version of the reducer. */
export interface ReducerVersion {
  readonly name: string;
  readonly step: Reducer;
}

/** One side of a comparison: a path and its recordings. */
export interface Side {
  readonly path: string;
  readonly recordings: readonly OpenRecording[];
}

/** Pairs the recordings of both sides by node. Without a second side, pairs each recording with itself. */
export function pairRecordings(
  path: string,
  recordings: readonly OpenRecording[],
  other: Side | null,
): TaskEither<Problem, readonly RecordingPair[]> {
  return pipe(
    indexByNode({ path, recordings }),
    TE.map((one) => ({ one })),
    TE.bindW("two", ({ one }) => other === null ? TE.right(one) : indexByNode(other)),
    TE.flatMapEither(({ one, two }) => pairByNode(path, one, other, two)),
  );
}

function pairByNode(
  path: string,
  one: RecordingsByNode,
  other: Side | null,
  two: RecordingsByNode,
): Either<Problem, readonly RecordingPair[]> {
  const nodes = [...new Set([...one.nodes.keys(), ...two.nodes.keys()])].sort((a, b) => a - b);
  if (other !== null && one.nodes.size === 1 && two.nodes.size === 1 && nodes.length > 1) {
    const [[left], [right]] = [[...one.nodes.keys()], [...two.nodes.keys()]];
    return refused(`${path} is a recording of node ${left}, and ${other.path} of node ${right}.`);
  }
  if (other !== null && one.cluster !== null && two.cluster !== null && one.cluster !== two.cluster) {
    return refused(`${path} belongs to cluster "${one.cluster}", but ${other.path} belongs to "${two.cluster}".`);
  }
  return E.right(nodes.map((node) => ({ node, sides: [one.nodes.get(node) ?? null, two.nodes.get(node) ?? null] })));
}

interface RecordingsByNode {
  readonly cluster: string | null;
  readonly nodes: ReadonlyMap<NodeId, OpenRecording>;
}

function indexByNode({ path, recordings }: Side): TaskEither<Problem, RecordingsByNode> {
  return pipe(
    recordings,
    TE.traverseSeqArray((recording) =>
      pipe(
        firstSegment(recording),
        TE.map(({ cluster, node }) => ({ cluster: O.toNullable(cluster), node, recording })),
      )
    ),
    TE.flatMapEither((all) => {
      const nodes = new Map<NodeId, OpenRecording>();
      for (const { node, recording } of all) {
        const before = nodes.get(node);
        if (before !== undefined) {
          return refused(
            `${path}: ${before.name} and ${recording.name} are both recordings of node ${node}. Pass one recording per node.`,
          );
        }
        nodes.set(node, recording);
      }
      const [cluster = null, another] = new Set(all.flatMap(({ cluster }) => cluster === null ? [] : [cluster]));
      if (another === undefined) return E.right({ cluster, nodes });
      return refused(
        `${path}: found recordings of two clusters, "${cluster}" and "${another}". Pass the recordings of one cluster.`,
      );
    }),
  );
}

function firstSegment({ name, records }: OpenRecording): TaskEither<Problem, SegmentRecord> {
  return pipe(
    attempt(async () => {
      for await (const some of records()) {
        for (const { record } of some) if (record.type === "Segment") return record;
      }
      return null;
    }),
    TE.flatMap(TE.fromNullable(new BadInput(`${name}: this recording has no segment record, so its node is unknown.`))),
  );
}

/** Compares each pair, or the core's reducer with `other`, under one progress bar. */
export function compareNodes(
  pairs: readonly RecordingPair[],
  other: ReducerVersion | null,
  output: Output,
): TaskEither<Problem, readonly NodeComparison[]> {
  const work = ({ sides: [a, b] }: RecordingPair) =>
    a === null || b === null ? 0 : other === null ? 2 * a.bytes + b.bytes : 2 * a.bytes;
  return withProgress(output, pairs.reduce((sum, pair) => sum + work(pair), 0), (bar) => {
    const comparing = new NodeComparer(other?.step ?? null, bar);
    return pipe(
      TE.fromTask(() => bar.ready()), // comparing never yields to the event loop, so load the bar first
      TE.flatMap(() => pipe(pairs, TE.traverseSeqArray((pair) => comparePair(pair, other, comparing)))),
    );
  });
}

function comparePair(
  { node, sides: [a, b] }: RecordingPair,
  other: ReducerVersion | null,
  comparing: NodeComparer,
): TaskEither<Problem, NodeComparison> {
  const only = b === null ? "first" : a === null ? "second" : null;
  const names = [a?.name ?? null, other?.name ?? b?.name ?? null] as const;
  return pipe(
    a === null || b === null ? TE.right(null) : comparing.compare(a, b),
    TE.map((found) => ({ node, names, only, found, number: null })),
  );
}

/** Progress counts each byte when it is read, and the first side's bytes again when they are compared. */
class NodeComparer {
  readonly #other: Reducer | null;
  readonly #bar: Progress;
  #bytes = 0;
  #steps = 0;

  constructor(other: Reducer | null, bar: Progress) {
    this.#other = other;
    this.#bar = bar;
  }

  compare(a: OpenRecording, b: OpenRecording): TaskEither<Problem, NodeDifference | null> {
    return pipe(
      this.#read(a),
      TE.map((left) => ({ left })),
      TE.bindW("right", () => this.#other === null ? this.#read(b) : TE.right(null)),
      TE.map(({ left, right }) => {
        const total = countSteps(left);
        const progress = (steps: number) => this.#show(a.bytes * Math.min(steps / total, 1), steps);
        const found = right === null
          ? this.#reducers(left, progress)
          : diffRuns(left, right, countingReducer(coreStep, progress));
        this.#add(a.bytes, total);
        return found;
      }),
    );
  }

  #read(recording: OpenRecording): TaskEither<Problem, LoadedRecording> {
    const verify = this.#other === null;
    return pipe(
      readRuns(recording, { verify, progress: (bytes, steps) => this.#show(bytes, steps) }),
      TE.map((read) => {
        this.#add(recording.bytes, countSteps(read));
        return read;
      }),
    );
  }

  #reducers({ runs }: LoadedRecording, progress: (steps: number) => void): NodeDifference | null {
    if (this.#other === null) return null;
    const other = countingReducer(this.#other, progress);
    for (const run of runs) {
      const difference = reducersDiffer(run, other);
      if (difference !== null) return toNodeDifference(run, difference);
    }
    return null;
  }

  #show(bytes: number, steps: number): void {
    this.#bar.show(this.#bytes + bytes, this.#steps + steps);
  }

  #add(bytes: number, steps: number): void {
    this.#bytes += bytes;
    this.#steps += steps;
  }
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
  return { node: node.id, run: segment.run, difference, place: null };
}

function countSteps({ runs }: LoadedRecording): number {
  return runs.reduce((sum, { inputs }) => sum + inputs.length, 0);
}

/** Sorts the nodes: differing ones in timeline order, then those on one side only, then identical ones. */
export function sortComparisons(
  compared: readonly NodeComparison[],
  pairs: readonly RecordingPair[],
  output: Output,
): TaskEither<Problem, readonly NodeComparison[]> {
  const same = compared.filter(({ found }) => found === null).sort((a, b) =>
    Number(b.only !== null) - Number(a.only !== null)
  );
  if (same.length === compared.length) return TE.right(same);
  const first = pairs.flatMap(({ sides: [recording] }) => recording === null ? [] : [recording]);
  return pipe(
    // Notes about the recordings were already printed during the comparison.
    readTimeline(first, { verify: false }, { ...output, err: () => {} }),
    TE.map((timeline) => {
      const placed = compared.flatMap((one) => one.found === null ? [] : [{ one, at: sortKey(one.found, timeline) }]);
      placed.sort((a, b) => a.at - b.at);
      return [...placed.map(({ at, one }) => ({ ...one, number: Number.isInteger(at) ? at : null })), ...same];
    }),
  );
}

/** A sort key: the step's timeline number, or just after the node's last step if the first side lacks it. */
function sortKey({ difference, node, run }: NodeDifference, timeline: Timeline): number {
  const runs = timeline.runs.filter((one) => one.node === node && one.run <= run && one.first > 0);
  if (difference.what === "start") return runs.find((one) => one.run === run)?.first ?? 0.5;
  return timeline.find(node, run, difference.step) ?? (runs.at(-1)?.last ?? 0) + 0.5;
}

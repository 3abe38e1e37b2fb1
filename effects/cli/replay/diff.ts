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
import { type OpenCluster, openEveryRun, type OpenRecording, sizeOf } from "../../replay/open/open_recordings.ts";
import { buildTimeline } from "../../replay/timeline/build_timeline.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, orThrow, type Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import {
  compareNodes,
  type NodeComparison,
  type NodeDifference,
  pairRecordings,
  type RecordingPair,
  type ReducerVersion,
  sortComparisons,
} from "./diff_nodes.ts";
import { clusterToJson, describeCluster, describeNodeDifference, nodeDifferenceToJson } from "./diff_report.ts";
import { loadReducer } from "./load_module.ts";
import { openNodes, progressCounter } from "./open_nodes.ts";
import type { DiffOptions } from "./options.ts";
import { UnfinishedRuns } from "./unfinished.ts";

/** The result of a comparison. */
interface DiffResult {
  readonly same: boolean;
  readonly lines: readonly string[];
  readonly json: object;
}

type SideNames = readonly [string, string];

/** Runs `diff`. Exits with 1 if there is a difference, and with 2 if the input is unreadable. */
export function diff(options: DiffOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { files: [first, second, ...more], with: other } = options;
  if (more.length > 0 || (other === undefined) === (second === undefined)) {
    return TE.left(new BadInput("Pass two recordings, or one recording and another reducer version with --with."));
  }
  return pipe(
    other === undefined ? diffRecordings([first, second], options, output) : pipe(
      loadReducer(other),
      TE.flatMap((step) => diffReducers(first, { name: other, step }, options, output)),
    ),
    TE.map(({ json, lines, same }): ExitCode => {
      if (options.json) output.out(JSON.stringify(json));
      else lines.forEach((line) => output.out(line));
      return same ? 0 : 1;
    }),
  );
}

function diffRecordings([a, b]: SideNames, { run }: DiffOptions, output: Output): TaskEither<Problem, DiffResult> {
  const unfinished = new UnfinishedRuns();
  return pipe(
    TE.Do,
    TE.bindW("left", () => openNodes([a], output, { run })),
    TE.bindW("right", () => openNodes([b], output, { run })),
    TE.bindW(
      "pairs",
      ({ left, right }) => pairRecordings(a, unfinished.in(left), { path: b, recordings: unfinished.in(right) }),
    ),
    TE.flatMap(({ pairs }) => comparisonResult([a, b], pairs, null, output)),
    TE.tapIO(() => () => unfinished.warn(output)),
  );
}

function diffReducers(
  path: string,
  other: ReducerVersion,
  { run }: DiffOptions,
  output: Output,
): TaskEither<Problem, DiffResult> {
  return pipe(
    findRecordings([path], run),
    TE.map((found) => ({ found })),
    TE.bindW("sizes", ({ found }) => attempt(() => Promise.all(found.map(sizeOf)))),
    TE.flatMap(({ found, sizes }) =>
      withProgress(
        output,
        sizes.reduce((sum, size) => sum + size, 0),
        (bar) =>
          attempt(() => diffEveryRun(openEveryRun(found, progressCounter(bar)), [path, other.name], other, output)),
      )
    ),
  );
}

/** Finds the first difference among several independent runs. For a single cluster, reports every node. */
async function diffEveryRun(
  clusters: AsyncIterable<OpenCluster>,
  names: SideNames,
  other: ReducerVersion,
  output: Output,
): Promise<DiffResult> {
  let verdict = nodeResult(names, null);
  for await (const { recordings, run } of clusters) {
    verdict = run === null
      ? orThrow(await diffReducersOnNodes(names, recordings, other, output)())
      : orThrow(await diffReducersOnRun(names, recordings, run, other)());
    if (!verdict.same) return verdict;
  }
  return verdict;
}

function diffReducersOnNodes(
  names: SideNames,
  recordings: readonly OpenRecording[],
  other: ReducerVersion,
  output: Output,
): TaskEither<Problem, DiffResult> {
  const unfinished = new UnfinishedRuns();
  return pipe(
    pairRecordings(names[0], unfinished.in(recordings), null),
    TE.flatMap((pairs) => comparisonResult(names, pairs, other, output)),
    TE.tapIO(() => () => unfinished.warn(output)),
  );
}

function diffReducersOnRun(
  names: SideNames,
  recordings: readonly OpenRecording[],
  run: string,
  { step }: ReducerVersion,
): TaskEither<Problem, DiffResult> {
  return pipe(
    () => buildTimeline(recordings, { verify: false }),
    TE.map((timeline) => firstDivergingStep(timeline, step)),
    TE.map((found) => nodeResult(names, found === null ? null : { ...found, run })),
  );
}

/** Reports a single pair as one node, and several pairs as a cluster. */
function comparisonResult(
  names: SideNames,
  pairs: readonly RecordingPair[],
  other: ReducerVersion | null,
  output: Output,
): TaskEither<Problem, DiffResult> {
  return pipe(
    compareNodes(pairs, other, output),
    TE.flatMap((compared) =>
      pairs.length === 1
        ? TE.right(nodeResult(names, compared[0].found))
        : pipe(sortComparisons(compared, pairs, output), TE.map((ordered) => clusterResult(names, ordered)))
    ),
  );
}

function nodeResult(names: SideNames, found: NodeDifference<number | string> | null): DiffResult {
  return {
    same: found === null,
    lines: describeNodeDifference(names, found),
    json: nodeDifferenceToJson(names, found),
  };
}

function clusterResult(names: SideNames, compared: readonly NodeComparison[]): DiffResult {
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

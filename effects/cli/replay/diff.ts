/**
 * The `diff` command: finds the first step at which two recordings, or two reducer versions, diverge.
 *
 * @module
 */
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { NodeId } from "../../../core/entry.ts";
import { type DifferentStep, stepDiffers } from "../../replay/diff/first_difference.ts";
import type { Place } from "../../replay/recording/record.ts";
import type { Reducer } from "../../replay/run/run.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import { findRecordings } from "../../replay/open/find_recordings.ts";
import { type OpenCluster, openEveryRun, type OpenRecording, sizeOf } from "../../replay/open/open_recordings.ts";
import { buildTimeline } from "../../replay/timeline/build_timeline.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, orThrow, type Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import { type Compared, compareNodes, type Found, inOrder, type Pair, pairsOf, type Version } from "./diff_nodes.ts";
import { clusterToJson, describeCluster, describeFound, foundToJson } from "./diff_report.ts";
import { loadReducer } from "./load_module.ts";
import { countingOn, openNodes } from "./open_nodes.ts";
import type { DiffOptions } from "./options.ts";
import { Unfinished } from "./unfinished.ts";

/** The result of a comparison. */
interface Verdict {
  readonly same: boolean;
  readonly lines: readonly string[];
  readonly json: object;
}

type Names = readonly [string, string];

/** Runs `diff`. Exits with 1 if there is a difference, and with 2 if the input is unreadable. */
export function diff(options: DiffOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { files: [first, second, ...more], with: other } = options;
  if (more.length > 0 || (other === undefined) === (second === undefined)) {
    return TE.left(new BadInput("Pass two recordings, or one recording and another reducer version with --with."));
  }
  return pipe(
    other === undefined ? betweenRecordings([first, second], options, output) : pipe(
      loadReducer(other),
      TE.flatMap((step) => betweenReducers(first, { name: other, step }, options, output)),
    ),
    TE.map(({ json, lines, same }): ExitCode => {
      if (options.json) output.out(JSON.stringify(json));
      else lines.forEach((line) => output.out(line));
      return same ? 0 : 1;
    }),
  );
}

function betweenRecordings([a, b]: Names, { run }: DiffOptions, output: Output): TaskEither<Problem, Verdict> {
  const unfinished = new Unfinished();
  return pipe(
    TE.Do,
    TE.bindW("left", () => openNodes([a], output, { run })),
    TE.bindW("right", () => openNodes([b], output, { run })),
    TE.bindW(
      "pairs",
      ({ left, right }) => pairsOf(a, unfinished.in(left), { path: b, recordings: unfinished.in(right) }),
    ),
    TE.flatMap(({ pairs }) => verdictOn([a, b], pairs, null, output)),
    TE.tapIO(() => () => unfinished.warn(output)),
  );
}

function betweenReducers(
  path: string,
  other: Version,
  { run }: DiffOptions,
  output: Output,
): TaskEither<Problem, Verdict> {
  return pipe(
    findRecordings([path], run),
    TE.map((found) => ({ found })),
    TE.bindW("sizes", ({ found }) => attempt(() => Promise.all(found.map(sizeOf)))),
    TE.flatMap(({ found, sizes }) =>
      withProgress(
        output,
        sizes.reduce((sum, size) => sum + size, 0),
        (bar) => attempt(() => inEveryRun(openEveryRun(found, countingOn(bar)), [path, other.name], other, output)),
      )
    ),
  );
}

/** Finds the first difference among several independent runs. For a single cluster, reports every node. */
async function inEveryRun(
  clusters: AsyncIterable<OpenCluster>,
  names: Names,
  other: Version,
  output: Output,
): Promise<Verdict> {
  let verdict = verdictOf(names, null);
  for await (const { recordings, run } of clusters) {
    verdict = run === null
      ? orThrow(await versionsOnNodes(names, recordings, other, output)())
      : orThrow(await versionsOnRun(names, recordings, run, other)());
    if (!verdict.same) return verdict;
  }
  return verdict;
}

function versionsOnNodes(
  names: Names,
  recordings: readonly OpenRecording[],
  other: Version,
  output: Output,
): TaskEither<Problem, Verdict> {
  const unfinished = new Unfinished();
  return pipe(
    pairsOf(names[0], unfinished.in(recordings), null),
    TE.flatMap((pairs) => verdictOn(names, pairs, other, output)),
    TE.tapIO(() => () => unfinished.warn(output)),
  );
}

function versionsOnRun(
  names: Names,
  recordings: readonly OpenRecording[],
  run: string,
  { step }: Version,
): TaskEither<Problem, Verdict> {
  return pipe(
    () => buildTimeline(recordings, { verify: false }),
    TE.map((timeline) => firstStepThatDiffers(timeline, step)),
    TE.map((found) => verdictOf(names, found === null ? null : { ...found, run })),
  );
}

/** Reports a single pair as one node, and several pairs as a cluster. */
function verdictOn(
  names: Names,
  pairs: readonly Pair[],
  other: Version | null,
  output: Output,
): TaskEither<Problem, Verdict> {
  return pipe(
    compareNodes(pairs, other, output),
    TE.flatMap((compared) =>
      pairs.length === 1
        ? TE.right(verdictOf(names, compared[0].found))
        : pipe(inOrder(compared, pairs, output), TE.map((ordered) => verdictOnCluster(names, ordered)))
    ),
  );
}

function verdictOf(names: Names, found: Found<number | string> | null): Verdict {
  return { same: found === null, lines: describeFound(names, found), json: foundToJson(names, found) };
}

function verdictOnCluster(names: Names, compared: readonly Compared[]): Verdict {
  return {
    same: compared.every(({ found, only }) => found === null && only === null),
    lines: describeCluster(names, compared),
    json: clusterToJson(names, compared),
  };
}

/** A step on which another reducer diverges. */
interface FoundStep {
  readonly node: NodeId;
  readonly difference: DifferentStep;
  readonly place: Place;
}

function firstStepThatDiffers(timeline: Timeline, other: Reducer): FoundStep | null {
  for (let number = 1; number <= timeline.length; number++) {
    const { message, node, outbox, place, step } = timeline.step(number);
    const [before, after] = [timeline.before(number), timeline.after(number)];
    const difference = stepDiffers({ number: step, ms: 0, before, message, after, outbox }, other);
    if (difference !== null) return { node, difference, place };
  }
  return null;
}

/**
 * `replay`: replays recordings, compares every step, and says what has happened in them.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import {
  describeWrongStep,
  DetailedReplay,
  withExpected,
  withGuess,
  type WrongStep,
  wrongStepToJson,
} from "../../replay/diff/wrong_step.ts";
import { findAll } from "../../replay/open/find_recordings.ts";
import { type OpenRecording, openRecordings } from "../../replay/open/open_recordings.ts";
import type { FoundRecording } from "../../replay/open/read_recordings.ts";
import {
  describeDifference,
  describeEvents,
  describeReplayed,
  describeSummary,
  describeUnfinished,
  type Replayed,
  replayedToJson,
  unfinishedIn,
} from "./replay_report.ts";
import { addSummary, emptySummary, type RunSummary } from "../../replay/recording/summary.ts";
import type { Reducer } from "../../replay/run/run.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, type Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, withProgress } from "../terminal/progress.ts";
import { loadReducer } from "./load_module.ts";
import { bytesOf } from "./open_nodes.ts";
import type { ReplayOptions } from "./options.ts";
import { shippedRecordings } from "./recordings.ts";
import { replayEtcd } from "./replay_etcd.ts";
import { replayLogs } from "./replay_log.ts";

/** Replays recordings and says what came of it, as the format of their files allows. */
type ReplayFiles = (options: ReplayOptions, output: Output, step?: Reducer) => TaskEither<Problem, ExitCode>;

const REPLAYS: { readonly [F in FoundRecording["format"]]: ReplayFiles } = {
  segments: replayNodes,
  lines: replayNodes,
  etcd: replayEtcd,
  log: replayLogs,
};

/**
 * Replays recordings, or those of the repository if none is named. 0: all steps came out as recorded; 1: one did not, or a run
 * has no end and may have lost it; 2: something cannot be read.
 */
export function replay(options: ReplayOptions, output: Output): TaskEither<Problem, ExitCode> {
  return pipe(
    TE.Do,
    TE.bindW("paths", () => options.files.length > 0 ? TE.right(options.files) : attempt(shippedRecordings)),
    TE.bindW("found", ({ paths }) => findAll(paths)),
    TE.bindW("replayFiles", ({ found }) => TE.fromEither(replayOf(found))),
    TE.bindW("step", () => options.with === undefined ? TE.right(undefined) : loadReducer(options.with)),
    TE.flatMap(({ found, replayFiles, step }) =>
      replayFiles({ ...options, files: found.flatMap(({ files }) => files) }, output, step)
    ),
  );
}

function replayOf(found: readonly FoundRecording[]): Either<Problem, ReplayFiles> {
  const [first, ...others] = new Set(found.map(({ format }) => REPLAYS[format]));
  if (others.length === 0) return E.right(first);
  return E.left(
    new BadInput(
      "Cannot replay recordings of nodes, of etcd-io/raft and message logs together: name those of one kind.",
    ),
  );
}

/** Replays recordings of nodes, through `step` if it is not the core's reducer. */
export function replayNodes(
  { files, json, unfinished }: ReplayOptions,
  output: Output,
  step?: Reducer,
): TaskEither<Problem, ExitCode> {
  const say = (line: string): void => void (json || output.out(line));
  const began = performance.now();
  return pipe(
    openRecordings(files),
    TE.flatMap((recordings) =>
      withProgress(output, bytesOf(recordings), (bar) => attempt(() => replayAll(recordings, step, bar, say)))
    ),
    TE.map(({ replayed, total }): ExitCode => {
      const seconds = (performance.now() - began) / 1000;
      if (json) {
        output.out(JSON.stringify({ ...replayedToJson(replayed.map(withDetails), total, seconds), violations: [] }));
      }
      for (const line of describeSummary(total, seconds)) say(line);
      const open = unfinished ? [] : unfinishedIn(replayed);
      for (const cut of open) output.err(`error: ${describeUnfinished(cut)}`);
      return open.length > 0 || replayed.some(({ differences }) => differences.length > 0) ? 1 : 0;
    }),
  );
}

/** What came of one recording, and what exactly is wrong with it. */
interface DetailedReplayed extends Replayed {
  readonly wrong: readonly WrongStep[];
}

async function replayAll(
  recordings: readonly OpenRecording[],
  step: Reducer | undefined,
  bar: Progress,
  say: (line: string) => void,
): Promise<{ readonly replayed: readonly DetailedReplayed[]; readonly total: RunSummary }> {
  const total = emptySummary();
  const replayed: DetailedReplayed[] = [];
  const count = { bytes: 0 };
  for (const { name, records } of recordings) {
    const replay = new DetailedReplay(step);
    for await (const some of records(count)) {
      for (const placed of some) replay.take(placed);
      await bar.update(count.bytes, total.steps + replay.summary.steps);
    }
    const { cuts, summary } = replay;
    addSummary(total, summary);
    const wrong: WrongStep[] = [];
    for (const one of replay.wrong) {
      wrong.push(withGuess(step === undefined ? one : await withExpected(one, records())));
    }
    const one = { name, summary, differences: wrong.map(({ difference }) => difference), cuts, wrong };
    replayed.push(one);
    bar.makeRoom();
    for (const line of linesOf(one, recordings.length > 1)) say(line);
  }
  return { replayed, total };
}

/** What came of a recording; of one among several, also what happened in it. */
function linesOf(replayed: DetailedReplayed, isOneOfSeveral: boolean): readonly string[] {
  return [
    ...describeReplayed(replayed),
    ...isOneOfSeveral ? describeEvents(replayed.summary).map((line) => `  ${line}`) : [],
    ...replayed.wrong.flatMap((step) => [
      ...describeDifference(step.difference),
      ...describeWrongStep(step).map((line) => `    ${line}`),
    ]),
  ];
}

function withDetails({ cuts, name, summary, wrong }: DetailedReplayed): Replayed {
  return { name, summary, cuts, differences: wrong.map(wrongStepToJson) };
}

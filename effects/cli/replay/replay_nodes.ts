// `replay` for node recordings: compares each recorded step with the reducer's.
import { many } from "../../describe/describe.ts";
import { DetailedReplay, withExpected, withGuess, type WrongStep } from "../../debugger/edit/wrong_step.ts";
import { type OpenRecording, openRecordings, remainingBytes } from "../../debugger/open/mod.ts";
import { addSummary, emptySummary, type RunSummary } from "../../describe/run_summary.ts";
import type { CutEnd, Reducer } from "../../recording/mod.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, underProgressBar } from "../terminal/progress.ts";
import {
  describeMissingFiles,
  describeUnfinished,
  type DetailedReplayResult,
  formatResult,
  replayResultToJson,
  unfinishedRuns,
  withDetails,
} from "./describe_recordings.ts";
import type { FoundInput } from "./options.ts";
import { describeSummary } from "./replay_statistics.ts";
import { conclude, type FailureReason, ONLY_STEPS_COMPARED, type Outcome } from "./verdict.ts";

/** Replays node recordings. `step` defaults to the core's reducer. */
export async function replayNodes(
  { files, json, skipped = [], unfinished, ...tolerance }: FoundInput,
  output: Output,
  step?: Reducer,
): Promise<ExitCode> {
  const printText = (line: string): void => {
    if (!json) output.out(line);
  };
  const startedAt = performance.now();
  const recordings = await openRecordings(files);
  const { replayed, total } = await underProgressBar(
    output,
    remainingBytes(recordings),
    (bar) => replayAll(recordings, step, bar, printText),
  );
  const seconds = (performance.now() - startedAt) / 1000;
  const rejectedRuns = unfinished ? [] : unfinishedRuns(replayed);
  const conclusion = conclude({ ...outcomeOfRecordings(replayed, rejectedRuns, total), skipped }, tolerance);
  if (json) {
    const result = replayResultToJson(replayed.map(withDetails), total, seconds);
    output.out(JSON.stringify({ ...result, violations: [], ...conclusion.json }));
  }
  for (const line of describeSummary(total, seconds)) printText(line);
  for (const cut of rejectedRuns) output.err(`error: ${describeUnfinished(cut)}`);
  conclusion.lines.forEach(printText);
  return conclusion.code;
}

function outcomeOfRecordings(
  replayed: readonly DetailedReplayResult[],
  unfinished: readonly CutEnd[],
  total: RunSummary,
): Omit<Outcome, "skipped"> {
  const differences = replayed.reduce((sum, { differences }) => sum + differences.length, 0);
  const failures: FailureReason[] = [];
  if (differences > 0) {
    failures.push({ cause: "reducer-differs", clause: `the reducer differs in ${many(differences, "run")}` });
  }
  if (unfinished.length > 0) {
    failures.push({
      cause: "unfinished-run",
      clause: `the end record is missing in ${many(unfinished.length, "run")}`,
    });
  }
  const omissions = replayed.flatMap(omissionsOf);
  return {
    failures,
    omissions,
    omissionKinds: omissions.length > 0 ? ["missing-lines"] : [],
    success: `Replayed ${many(total.steps, "step")} without a difference.`,
    scope: ONLY_STEPS_COMPARED,
  };
}

/** One sentence for each reason why steps of the recording were not replayed. */
function omissionsOf({ missing, name, summary: { leftOut, unreachable } }: DetailedReplayResult): readonly string[] {
  const omissions: string[] = [];
  if (missing > 0) omissions.push(`${name}: ${describeMissingFiles(missing)}.`);
  if (leftOut > 0) omissions.push(`${name}: the recorder left out ${many(leftOut, "step")}.`);
  if (unreachable > 0) omissions.push(`${name}: no keyframe precedes ${many(unreachable, "step")}.`);
  return omissions;
}

async function replayAll(
  recordings: readonly OpenRecording[],
  step: Reducer | undefined,
  bar: Progress,
  printText: (line: string) => void,
): Promise<{ readonly replayed: readonly DetailedReplayResult[]; readonly total: RunSummary }> {
  const total = emptySummary();
  const replayed: DetailedReplayResult[] = [];
  const count = { bytes: 0 };
  for (const recording of recordings) {
    const result = await replayOne(recording, step, count, (steps) => bar.update(count.bytes, total.steps + steps));
    addSummary(total, result.summary);
    replayed.push(result);
    bar.makeRoom();
    for (const line of formatResult(result, { isOneOfSeveral: recordings.length > 1 })) printText(line);
  }
  return { replayed, total };
}

/** Adds the bytes that it reads to `count`, and calls `onProgress` with its number of steps after each batch. */
async function replayOne(
  { name, records }: OpenRecording,
  step: Reducer | undefined,
  count: { bytes: number },
  onProgress: (steps: number) => void | Promise<void>,
): Promise<DetailedReplayResult> {
  const replay = new DetailedReplay(step);
  let missing = 0;
  for await (const batch of records(count)) {
    for (const placed of batch) {
      if (placed.record.type === "Segment") missing += placed.record.missing ?? 0;
      replay.take(placed);
    }
    await onProgress(replay.summary.steps);
  }
  const wrong: WrongStep[] = [];
  for (const wrongStep of replay.wrong) {
    // For another reducer, a second pass with the core's shows what the step should have done.
    wrong.push(withGuess(step === undefined ? wrongStep : await withExpected(wrongStep, records())));
  }
  const { cuts, summary } = replay;
  return { name, summary, differences: wrong.map(({ difference }) => difference), cuts, wrong, missing };
}

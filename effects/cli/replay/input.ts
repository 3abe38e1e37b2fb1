// The input of a replay command. Every command opens its files here, and reads them under a progress bar.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { many } from "../../describe/describe.ts";
import {
  buildTimeline,
  buildTimelines,
  hasInferredStates,
  type Timeline,
  type TimelineOptions,
} from "../../debugger/mod.ts";
import { describeWrongStep, DetailedReplay } from "../../debugger/edit/wrong_step.ts";
import { describeJoining, type LogStory } from "../../logs/mod.ts";
import {
  ARCHIVE,
  findRecordings,
  type FoundRecording,
  openFound,
  type OpenRecording,
  remainingBytes,
  sizeOf,
} from "../../debugger/open/mod.ts";
import { Disagreement, type PlacedRecord, type Reducer, type Run, RunCollector } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { ReadCount } from "../../base/input/read_count.ts";
import { attempt, describePlace, type Problem } from "../../base/problem.ts";
import { Failure } from "../exit_code.ts";
import { type Output, type Progress, withProgress } from "../terminal/output.ts";
import { MAY_LACK_STEPS, NOT_SHUT_DOWN } from "./describe_recordings.ts";
import { heapGuard, maxLineChars } from "./heap_limit.ts";
import { describeSkipped } from "./verdict.ts";

export interface InputOptions {
  /** The test to read from a message log. */
  readonly run?: string | undefined;
}

/** Finds and opens the recordings or logs at `paths`. */
export function openInput(
  paths: readonly string[],
  output: Output,
  { run }: InputOptions = {},
): TaskEither<Problem, CommandInput> {
  return pipe(
    findRecordings(paths, run),
    TE.flatMap((found) =>
      pipe(
        readFiles(found, output, (count) =>
          openFound(found, { count, checkMemory: heapGuard(), maxLineChars: maxLineChars() })),
        TE.tapIO((recordings) => () => {
          const stories = recordings.flatMap(({ story }) =>
            story ?? []
          );
          for (const line of [...describeInput(found, stories), ...describeSeveralRuns(stories)]) {
            output.err(`note: ${line}`);
          }
        }),
        TE.map((recordings) => new CommandInput(found, recordings, output)),
      )
    ),
  );
}

/** Says which files were joined, and which files or steps are left out. */
export function describeInput(found: readonly FoundRecording[], stories: readonly LogStory[]): readonly string[] {
  const skipped = found.flatMap(({ skipped = [] }) => skipped).filter(({ mayHoldMessages, reason }) =>
    mayHoldMessages || reason === ARCHIVE
  );
  const losses = new Set(stories.flatMap(({ losses }) => losses));
  const joinings = new Set(stories.map(({ joining }) => joining));
  return [...describeJoining([...joinings]), ...describeSkipped(skipped), ...losses];
}

/** A node has one recording for a whole log, even if several tests have used its id. */
function describeSeveralRuns(stories: readonly LogStory[]): readonly string[] {
  return [...new Set(stories)].filter(({ groups, isJoined }) => isJoined && groups.length > 1).map(({ groups }) =>
    `The log has ${groups.length} runs, such as tests. This command takes them for restarts of one cluster, so it may ` +
    "show outages or wrong clocks that never occurred. Record one run alone to avoid that."
  );
}

/** Runs `read` under a progress bar that follows the bytes read from `found`. */
function readFiles<A>(
  found: readonly FoundRecording[],
  output: Output,
  read: (count: ReadCount) => TaskEither<Problem, A>,
): TaskEither<Problem, A> {
  return pipe(
    attempt(() => Promise.all(found.map(sizeOf))),
    TE.flatMap((sizes) => withProgress(output, sum(sizes), (bar) => read(progressCounter(bar)))),
  );
}

type ReplayOptions = Pick<TimelineOptions, "step" | "verify" | "withoutPayloads">;

/** Open recordings. Reading them also finds the runs without an end record, whose files may be truncated. */
export class CommandInput {
  readonly found: readonly FoundRecording[];
  /** One per node. */
  readonly recordings: readonly OpenRecording[];
  readonly #output: Output;
  /** The positions at which unfinished runs stop. */
  readonly #unfinished = new Set<string>();
  /** False if the node's next run has confirmed the length of each such file. */
  #mayBeTruncated = false;
  #hasWarned = false;

  constructor(found: readonly FoundRecording[], recordings: readonly OpenRecording[], output: Output) {
    this.found = found;
    this.recordings = recordings.map((one) => ({ ...one, records: (count) => this.#watch(one, count) }));
    this.#output = output;
  }

  /** Runs `work`, which reads the recordings, under a progress bar on `output`. Then warns about unfinished runs. */
  read<A>(work: (bar: Progress) => TaskEither<Problem, A>, output: Output = this.#output): TaskEither<Problem, A> {
    return pipe(withProgress(output, remainingBytes(this.recordings), work), TE.tapIO(() => () => this.warn()));
  }

  /** The timeline of the only cluster. */
  timeline(options: ReplayOptions = {}): TaskEither<Problem, Timeline> {
    return this.#replay((count) => buildTimeline(this.recordings, { ...options, count }));
  }

  /** One timeline for each cluster. */
  timelines(options: ReplayOptions): TaskEither<Problem, readonly Timeline[]> {
    return this.#replay((count) => buildTimelines(this.recordings, { ...options, count }));
  }

  /** The runs of the first recording. */
  runs(verify = true): TaskEither<Problem, LoadedRecording> {
    return this.read((bar) =>
      attempt(() => readRuns(this.recordings[0], verify, (bytes, steps) => bar.update(bytes, steps)))
    );
  }

  /** Rejects runs whose state was set directly, as TinyKV's tests do, because forks and exports can only repeat inputs. */
  requireOnlyMessages(): TaskEither<Problem, void> {
    return attempt(async () => {
      for (const { name, records } of this.recordings.filter(hasInferredStates)) {
        for await (const some of records()) {
          for (const { place, record } of some) {
            if (record.type !== "Gap" || record.steps > 0) continue;
            const why = `the state was set directly after step ${record.before}, which no message can repeat`;
            throw new BadInput(`${describePlace(place)}: ${why}. Export the run as JSON Lines, and use only ${name}.`);
          }
        }
      }
    });
  }

  /** Warns about the unfinished runs that were read from this input and `others`. Only the first call does. */
  warn(...others: readonly CommandInput[]): void {
    const places = [...new Set([this, ...others].flatMap((input) => [...input.#unfinished]))];
    if (this.#hasWarned || places.length === 0) return;
    this.#hasWarned = true;
    const more = places.length > MAX_PLACES ? ` and ${many(places.length - MAX_PLACES, "place")} before` : "";
    const why = [this, ...others].some((input) => input.#mayBeTruncated)
      ? "the node crashed or is still running, or the file is truncated"
      : NOT_SHUT_DOWN;
    this.#output.err(
      `note: a run has no end record, and was read up to ${places.slice(-MAX_PLACES).join(", ")}${more}: ` +
        `${why}. ${MAY_LACK_STEPS}`,
    );
  }

  #replay<A>(build: (count: ReadCount) => Promise<Either<Problem, A>>): TaskEither<Problem, A> {
    return pipe(
      this.read((bar) => () => build(progressCounter(bar))),
      TE.mapLeft(withHint("replay shows what differs, and replay --with <module> tries another reducer version.")),
    );
  }

  async *#watch(recording: OpenRecording, count?: ReadCount): AsyncGenerator<readonly PlacedRecord[]> {
    // Message logs have no end records. Their reader marks every run as whole.
    const isTranslated = recording.story !== undefined;
    for await (const some of recording.records(count)) {
      for (const { place, record } of some) {
        if (record.type !== "Cut" || (record.whole && isTranslated)) continue;
        this.#unfinished.add(describePlace(place));
        this.#mayBeTruncated ||= record.whole !== true;
      }
      yield some;
    }
  }
}

/** Only the latest positions of unfinished runs are listed. */
const MAX_PLACES = 3;

function sum(sizes: readonly number[]): number {
  return sizes.reduce((total, size) => total + size, 0);
}

/** A byte counter that updates `bar`. */
function progressCounter(bar: Progress): ReadCount {
  let read = 0;
  return {
    get bytes(): number {
      return read;
    },
    set bytes(bytes: number) {
      read = bytes;
      void bar.update(bytes, bytes);
    },
  };
}

// ---- Failures ----
// Errors for readable recordings, which exit with code 1.

/** The replay diverges from the recording, so the command cannot continue. */
export class ReplayDiverged extends Failure {
  override name = "NotAsRecorded";
}

/** The requested key, index, term or step is not in the recordings. */
export class NotFound extends Failure {
  override name = "NotFound";
}

/** Converts a {@linkcode Disagreement} to a failure with `hint` appended. Other problems are unchanged. */
function withHint(hint: string): (problem: Problem) => Problem {
  return (problem) =>
    problem instanceof Disagreement ? new ReplayDiverged(`${problem.message}\n  ${hint}`, problem.place) : problem;
}

// ---- Runs ----

/** A recording with its runs loaded into memory. */
export interface LoadedRecording {
  readonly name: string;
  readonly runs: readonly Run[];
}

/** Reads the runs of one node. `verify` throws if the replay diverges. `progress` gets the bytes and steps read. */
export async function readRuns(
  { name, records }: OpenRecording,
  verify: boolean,
  progress: (bytes: number, steps: number) => void | Promise<void>,
): Promise<LoadedRecording> {
  const collector = new RunCollector();
  const replay = new DetailedReplay();
  const count = { bytes: 0 };
  let steps = 0;
  for await (const some of records(count)) {
    for (const placed of some) {
      collector.take(placed);
      if (verify) replay.take(placed);
      if (placed.record.type === "Steps") steps += placed.record.messages.length;
    }
    await progress(count.bytes, steps);
  }
  const [wrong] = replay.wrong;
  if (wrong !== undefined) {
    const { difference: { details, place, step } } = wrong;
    const lines = [`${describePlace(place)}: step ${step}: ${details}`, ...describeWrongStep(wrong)];
    throw new ReplayDiverged(lines.join("\n  "), place);
  }
  if (collector.runs.length === 0) {
    throw new BadInput(`${name}: this recording has no complete keyframe to replay from.`);
  }
  return { name, runs: collector.runs };
}

/** Interprets `--run`: a number is a run's first segment, and anything else names a test of a message log. */
export function runOption(run: string | undefined): { readonly segment?: number; readonly run?: string } {
  if (run === undefined) return {};
  return /^\d+$/.test(run) ? { segment: Number(run) } : { run };
}

/** Selects the run that contains step `number`. `wanted`, a run's first segment, is required if several do. */
export function selectRun(
  { name, runs }: LoadedRecording,
  wanted: number | undefined,
  number?: number,
): Either<Problem, Run> {
  const chosen = wanted === undefined ? runs : runs.filter(({ segment }) => segment.run === wanted);
  if (chosen.length === 1) return E.right(chosen[0]);
  if (chosen.length === 0) {
    return E.left(new BadInput(`${name}: there is no run ${wanted}. The recording has ${describeRuns(runs)}.`));
  }
  const fitting = chosen.filter(({ before, inputs }) => {
    return number === undefined || (number >= before && number <= before + inputs.length);
  });
  if (fitting.length === 1) return E.right(fitting[0]);
  return E.left(new BadInput(`${name}: choose a run with --run. The recording has ${describeRuns(runs)}.`));
}

function describeRuns(runs: readonly Run[]): string {
  const list = runs.map(({ before, inputs, segment }) => {
    return `${segment.run} (steps ${before + 1} to ${before + inputs.length})`;
  });
  return `runs ${list.join(", ")}`;
}

/** Wraps a reducer to report its step count periodically. */
export function countingReducer(reducer: Reducer, progress: (steps: number) => void): Reducer {
  let steps = 0;
  return (node, message) => {
    if (++steps % PROGRESS_INTERVAL_STEPS === 0) progress(steps);
    return reducer(node, message);
  };
}

const PROGRESS_INTERVAL_STEPS = 256;

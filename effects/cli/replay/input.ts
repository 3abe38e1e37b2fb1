// The input of a replay command. Every command opens its files here, and reads them under a progress bar.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { many } from "../../describe/describe.ts";
import {
  buildTimeline,
  buildTimelines,
  hasInferredStates,
  type Timeline,
  type TimelineOptions,
} from "../../debugger/mod.ts";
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
import { Disagreement, type PlacedRecord } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { ReadCount } from "../../base/input/read_count.ts";
import { describePlace, type Problem } from "../../base/problem.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, underProgressBar } from "../terminal/progress.ts";
import { MAY_LACK_STEPS, NOT_SHUT_DOWN } from "./describe_recordings.ts";
import { heapGuard, maxLineChars } from "./heap_limit.ts";
import { describeSkipped } from "./verdict.ts";
import { ReplayDiverged } from "./failures.ts";
import { type LoadedRecording, readRuns } from "./runs.ts";

export interface InputOptions {
  /** The test to read from a message log. */
  readonly run?: string | undefined;
}

/** Finds and opens the recordings or logs at `paths`. */
export async function openInput(
  paths: readonly string[],
  output: Output,
  { run }: InputOptions = {},
): Promise<CommandInput> {
  const found = await findRecordings(paths, run);
  const bytes = sum(await Promise.all(found.map(sizeOf)));
  const limits = { checkMemory: heapGuard(), maxLineChars: maxLineChars() };
  const recordings = await underProgressBar(
    output,
    bytes,
    (bar) => openFound(found, { ...limits, count: progressCounter(bar) }),
  );
  const stories = recordings.flatMap(({ story }) => story ?? []);
  for (const line of [...describeInput(found, stories), ...describeSeveralRuns(stories)]) output.err(`note: ${line}`);
  return new CommandInput(found, recordings, output);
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
    this.recordings = recordings.map((recording) => ({
      ...recording,
      records: (count) => this.#recordsNotingUnfinished(recording, count),
    }));
    this.#output = output;
  }

  /** Runs `work`, which reads the recordings, under a progress bar on `output`. Then warns about unfinished runs. */
  async read<A>(work: (bar: Progress) => Promise<A>, output: Output = this.#output): Promise<A> {
    const result = await underProgressBar(output, remainingBytes(this.recordings), work);
    this.warn();
    return result;
  }

  /** The timeline of the only cluster. */
  timeline(options: ReplayOptions = {}): Promise<Timeline> {
    return this.#replay((count) => buildTimeline(this.recordings, { ...options, count }));
  }

  /** One timeline for each cluster. */
  timelines(options: ReplayOptions): Promise<readonly Timeline[]> {
    return this.#replay((count) => buildTimelines(this.recordings, { ...options, count }));
  }

  /** The runs of the first recording. */
  runs({ verify = true } = {}): Promise<LoadedRecording> {
    return this.read((bar) =>
      readRuns(this.recordings[0], { verify, progress: (bytes, steps) => bar.update(bytes, steps) })
    );
  }

  /** Rejects runs whose state was set directly, as TinyKV's tests do, because forks and exports can only repeat inputs. */
  async requireOnlyMessages(): Promise<void> {
    for (const { name, records } of this.recordings.filter(hasInferredStates)) {
      for await (const batch of records()) {
        for (const { place, record } of batch) {
          if (record.type !== "Gap" || record.steps > 0) continue;
          const why = `the state was set directly after step ${record.before}, which no message can repeat`;
          throw new BadInput(`${describePlace(place)}: ${why}. Export the run as JSON Lines, and use only ${name}.`);
        }
      }
    }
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

  #replay<A>(build: (count: ReadCount) => Promise<Either<Problem, A>>): Promise<A> {
    return this.read(async (bar) => {
      const built = await build(progressCounter(bar));
      if (E.isRight(built)) return built.right;
      if (!(built.left instanceof Disagreement)) throw built.left;
      const hint = "replay shows what differs, and replay --with <module> tries another reducer version.";
      throw new ReplayDiverged(built.left.message, [hint], built.left.place);
    });
  }

  async *#recordsNotingUnfinished(
    recording: OpenRecording,
    count?: ReadCount,
  ): AsyncGenerator<readonly PlacedRecord[]> {
    // Message logs have no end records. Their reader marks every run as whole.
    const isTranslated = recording.story !== undefined;
    for await (const batch of recording.records(count)) {
      for (const { place, record } of batch) {
        if (record.type !== "Cut" || (record.whole && isTranslated)) continue;
        this.#unfinished.add(describePlace(place));
        this.#mayBeTruncated ||= record.whole !== true;
      }
      yield batch;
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

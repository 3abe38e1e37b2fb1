// The `fork` command: reruns a recording with changed inputs and writes the result.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import { describeNode } from "../../replay/explain/step.ts";
import { EditError, forkRun } from "../../replay/edit/fork.ts";
import { runsOfFork } from "../../replay/edit/fork_runs.ts";
import { type ForkedTimeline, forkTimeline } from "../../replay/edit/fork_timeline.ts";
import { decodeAnyMessage } from "../../replay/message_log/native/any_message.ts";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import type { Reducer, Run } from "../../replay/recording/run.ts";
import { linesOfRuns } from "../../replay/recording/write_run.ts";
import { many } from "../../replay/common/describe.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import { BadInput, refused } from "../../runtime/input/bad_input.ts";
import { type Problem, reasonOf } from "../../runtime/problem.ts";
import { capital, nodesInWords } from "../../runtime/words.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { checkInputs } from "./inputs_only.ts";
import { openNodes, readTimeline } from "./open_nodes.ts";
import type { ForkOptions } from "./options.ts";
import { makeDirectory, writeFile } from "./output_files.ts";
import { readNode, runOption, selectRun, withStepProgress } from "./runs.ts";

/** Runs `fork`. Exits with 1 if the recordings do not replay, and with 2 for invalid input. */
export function fork(options: ForkOptions, output: Output): TaskEither<Problem, ExitCode> {
  const run = runOption(options.run);
  return pipe(
    openNodes(options.files, output, run),
    TE.flatMap((recordings) =>
      recordings.length === 1
        ? forkNode(recordings[0], run.segment, options, output)
        : forkCluster(recordings, run.segment, options, output)
    ),
    TE.map((lines): ExitCode => {
      lines.forEach(output.out);
      return 0;
    }),
  );
}

/** Forks one node's run and returns the output lines. */
function forkNode(
  recording: OpenRecording,
  segment: number | undefined,
  options: ForkOptions,
  output: Output,
): TaskEither<Problem, readonly string[]> {
  const { at, json, out } = options;
  return pipe(
    TE.fromEither(parseNodeEdits(options)),
    TE.map((edits) => ({ edits })),
    TE.bindW("read", () => readNode(recording, output)),
    TE.bindW("run", ({ read }) => TE.fromEither(selectRun(read, segment, at))),
    TE.bindW("forked", ({ edits, run }) => TE.fromEither(attemptEdit(() => forkRun(run, edits)))),
    TE.bindW("lines", ({ forked }) => serializeRun(forked, output)),
    TE.flatMap(({ forked: { before, inputs }, lines, read: { name } }) => {
      if (out === undefined) return TE.right(lines);
      const steps = before + inputs.length;
      const said = json
        ? JSON.stringify({ file: out, steps, at })
        : `${out}: ${steps} steps, identical to ${name} up to step ${at}`;
      return pipe(writeFile(out, joinLines(lines), [recording]), TE.map(() => [said]));
    }),
  );
}

function serializeRun(run: Run, output: Output): TaskEither<Problem, readonly string[]> {
  return withStepProgress(run.inputs.length, output, (step) => TE.fromIO(() => linesOfRuns([run], step)));
}

/** Forks a cluster and returns the output lines. */
function forkCluster(
  recordings: readonly OpenRecording[],
  segment: number | undefined,
  options: ForkOptions,
  output: Output,
): TaskEither<Problem, readonly string[]> {
  const { at, json, out } = options;
  if (segment !== undefined) return badInput("--run requires a single recording, but several were given.");
  if (out === undefined) {
    return badInput("Forking several recordings requires an output directory. Pass one with --out.");
  }
  return pipe(
    TE.fromEither(parseClusterEdits(options)),
    TE.map((edits) => ({ edits })),
    TE.tap(() => checkInputs(recordings)),
    TE.bindW("timeline", () => readTimeline(recordings, {}, output)),
    // Steps after the fork are simulated, and then all steps are replayed for writing.
    TE.flatMap(({ edits, timeline }) =>
      withStepProgress(
        2 * timeline.length - at,
        output,
        (step) => writeFork({ timeline, edits, step, out, recordings }),
      )
    ),
    TE.map(({ files, forked }) => json ? [JSON.stringify(toJson(forked, files, at))] : describe(forked, files, at)),
  );
}

interface ForkParts {
  readonly timeline: Timeline;
  readonly edits: ClusterEdits;
  readonly step: Reducer;
  readonly out: string;
  readonly recordings: readonly OpenRecording[];
}

interface WrittenFork {
  readonly forked: ForkedTimeline;
  readonly files: readonly string[];
}

function writeFork({ edits, out, recordings, step, timeline }: ForkParts): TaskEither<Problem, WrittenFork> {
  return pipe(
    TE.fromEither(attemptEdit(() => forkTimeline(timeline, edits, { step }))),
    TE.tap(() => makeDirectory(out)),
    TE.flatMap((forked) =>
      pipe(
        [...runsOfFork(timeline, forked)].sort(([a], [b]) => a - b),
        TE.traverseSeqArray(([node, runs]) => {
          const file = `${out}/${node}.jsonl`;
          return pipe(writeFile(file, joinLines(linesOfRuns(runs, step)), recordings), TE.map(() => file));
        }),
        TE.map((files) => ({ files, forked })),
      )
    ),
  );
}

function toJson({ diverged, nodes, steps, vanished }: ForkedTimeline, files: readonly string[], at: number): unknown {
  const states = [...nodes.values()].map(({ id, role, term, commit, log: { last } }) => ({
    id,
    role,
    term,
    commit,
    last,
  }));
  return { files, at, steps: steps.length, vanished, diverged: [...diverged.keys()], nodes: states };
}

function describe(
  { diverged, nodes, steps, vanished }: ForkedTimeline,
  files: readonly string[],
  at: number,
): readonly string[] {
  return [
    `${many(steps.length, "step")} after step ${at}; ${many(vanished.length, "recorded step")} did not happen.`,
    diverged.size === 0
      ? "Every node received the same inputs as in the recording."
      : `${
        capital(nodesInWords([...diverged.keys()].sort((a, b) => a - b)))
      } received inputs that differ from the recording.`,
    ...[...nodes.values()].map((node) => `At the end node ${node.id} is ${describeNode(node)}.`),
    `Recordings: ${files.join(", ")}`,
  ];
}

function joinLines(lines: readonly string[]): string {
  return `${lines.join("\n")}\n`;
}

function attemptEdit<A>(work: () => A): Either<Problem, A> {
  return E.tryCatch(work, (error) => {
    if (error instanceof EditError) return new BadInput(error.message);
    throw error;
  });
}

function badInput(why: string): TaskEither<Problem, never> {
  return TE.left(new BadInput(why));
}

// ---- Fork edits ----
// Parses the `--drop`, `--insert` and `--edit` options of `fork`.

/** Changes after step `at`. */
interface Edits<Insert> {
  readonly at: number;
  readonly drop: readonly number[];
  readonly insert: readonly Insert[];
  readonly edit: ReadonlyMap<number, Message>;
}

type NodeEdits = Edits<Message>;

type ClusterEdits = Edits<{ readonly node: NodeId; readonly message: Message }>;

function parseNodeEdits(options: ForkOptions): Either<Problem, NodeEdits> {
  return parseEdits(options, (json) => readMessage("--insert", json));
}

/** For a cluster, an inserted message is prefixed with its receiver: `2:{…}`. */
function parseClusterEdits(options: ForkOptions): Either<Problem, ClusterEdits> {
  return parseEdits(options, (text) => {
    const [, node, json] = /^(\d+):(.*)$/s.exec(text) ?? [];
    if (json === undefined) {
      return refused(`--insert: for several recordings, write the node and the message, as in 2:{…}: ${text}`);
    }
    return pipe(readMessage("--insert", json), E.map((message) => ({ node: Number(node), message })));
  });
}

function parseEdits<Insert>(
  { at, drop = [], edit, insert }: ForkOptions,
  readInsert: (text: string) => Either<Problem, Insert>,
): Either<Problem, Edits<Insert>> {
  return pipe(
    E.Do,
    E.bindW("inserted", () => pipe(insert, E.traverseArray(readInsert))),
    E.bindW("edited", () => pipe(edit, E.traverseArray(readEdit))),
    E.map(({ edited, inserted }) => ({ at, drop, insert: inserted, edit: new Map(edited) })),
  );
}

function readEdit(text: string): Either<Problem, readonly [number, Message]> {
  const [, number, json] = /^(\d+)=(.*)$/s.exec(text) ?? [];
  if (json === undefined) return refused(`--edit: write the step and the message, as in 12={…}: ${text}`);
  return pipe(readMessage("--edit", json), E.map((message) => [Number(number), message]));
}

/** Parses a message in the JSON form of a recording or a message log. */
function readMessage(option: string, text: string): Either<Problem, Message> {
  return pipe(
    E.tryCatch((): unknown => JSON.parse(text), (error) => `invalid JSON (${reasonOf(error)})`),
    E.flatMap((value) => pipe(decodeAnyMessage(value), E.mapLeft((why) => `invalid message (${why})`))),
    E.mapLeft((why) => new BadInput(`${option}: ${why}: ${text}`)),
  );
}

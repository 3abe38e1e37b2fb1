// The `fork` command: reruns a recording with changed inputs and writes the result.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import { step as coreStep } from "../../../core/step.ts";
import type { Message } from "../../../core/message.ts";
import {
  DEFAULT_MAX_STEPS,
  describeUnrecorded,
  EditError,
  eventsOfFork,
  type ForkedTimeline,
  forkRun,
  forkTimeline,
  runsOfFork,
  type Timeline,
} from "../../debugger/mod.ts";
import { describeNode, many } from "../../describe/describe.ts";
import { decodeAnyMessage } from "../../logs/mod.ts";
import { linesOfRuns, type Reducer, type Run } from "../../recording/mod.ts";
import { BadInput, refused } from "../../base/input/bad_input.ts";
import { attempt, orThrow, type Problem, reasonOf } from "../../base/problem.ts";
import { capital, nodesInWords } from "../../base/words.ts";
import { parseJson } from "../../base/parse_json.ts";
import type { ExitCode } from "../exit_code.ts";
import { type Output, printData, withProgress } from "../terminal/output.ts";
import { type CommandInput, countingReducer, openInput, runOption, selectRun } from "./input.ts";
import { stoppedBy } from "../../recorder/mod.ts";
import { logOf } from "./log_output.ts";
import type { ForkOptions } from "./options.ts";
import { makeDirectory, writeFile } from "./output_files.ts";

/** Runs `fork`. Exits with 1 if the recordings do not replay, and with 2 for invalid input. */
export function fork(options: ForkOptions, output: Output): TaskEither<Problem, ExitCode> {
  const run = runOption(options.run);
  return pipe(
    openInput(options.files, output, run),
    TE.flatMap((input) => (isOneNode(input, options) ? forkNode : forkCluster)(input, run.segment, options, output)),
    TE.map((lines): ExitCode => {
      const print = options.out === undefined ? (line: string): void => printData(output, line) : output.out;
      for (const line of lines) print(line);
      return 0;
    }),
  );
}

/** A message log has all runs of its nodes, so it is forked like a cluster even if it has only one node. */
function isOneNode({ recordings }: CommandInput, { to }: ForkOptions): boolean {
  return recordings.length === 1 && to !== "log";
}

/** Forks one node's run and returns the output lines. */
function forkNode(
  input: CommandInput,
  segment: number | undefined,
  options: ForkOptions,
  output: Output,
): TaskEither<Problem, readonly string[]> {
  const { at, json, out } = options;
  return attempt(async () => {
    const edits = orThrow(parseEdits(options, (json) => readMessage("--insert", json)));
    const read = orThrow(await input.runs()());
    const run = orThrow(selectRun(read, segment, at));
    const forked = orThrow(attemptEdit(() => forkRun(run, edits)));
    const serialize = (step: Reducer) => TE.fromIO(() => linesOfRuns([forked], step));
    const lines = orThrow(await withStepProgress(forked.inputs.length, output, serialize)());
    if (out === undefined) return lines;
    orThrow(await writeFile(out, lines, input.recordings)());
    const steps = forked.before + forked.inputs.length;
    return [
      json
        ? JSON.stringify({ file: out, steps, at })
        : `${out}: ${steps} steps, identical to ${read.name} up to step ${at}`,
    ];
  });
}

/** Runs `work` with a reducer that advances a progress bar of about `total` steps. */
function withStepProgress<A>(
  total: number,
  output: Output,
  work: (step: Reducer) => TaskEither<Problem, A>,
): TaskEither<Problem, A> {
  return withProgress(output, total, (bar) =>
    pipe(
      TE.fromTask(() => bar.ready()),
      TE.flatMap(() => work(countingReducer(coreStep, (steps) => bar.show(steps, steps)))),
    ));
}

/** Forks a cluster and returns the output lines. */
function forkCluster(
  input: CommandInput,
  segment: number | undefined,
  options: ForkOptions,
  output: Output,
): TaskEither<Problem, readonly string[]> {
  const { at, json, out, to } = options;
  return attempt(async () => {
    const { length } = input.recordings;
    const isLog = to === "log";
    if (segment !== undefined) {
      throw new BadInput(
        isLog
          ? "--to log forks all runs, so omit --run."
          : "--run requires a single recording, but several were given.",
      );
    }
    if (out === undefined && !isLog) {
      throw new BadInput("Forking several recordings requires an output directory. Pass one with --out.");
    }
    orThrow(await input.requireOnlyMessages()());
    const timeline = orThrow(await input.timeline()());
    const sole = length === 1 ? timeline.nodes[0] : undefined;
    const edits = orThrow(parseEdits(options, (text) => readAddressedMessage(text, sole)));
    const write = (step: Reducer): TaskEither<Problem, readonly string[]> =>
      attempt(async () => {
        // The limit is for a cluster that never stops sending, so it must leave room for the recorded steps.
        const maxSteps = DEFAULT_MAX_STEPS + 2 * (timeline.length - at);
        const forked = orThrow(attemptEdit(() => forkTimeline(timeline, edits, { maxSteps, step })));
        if (forked.steps.length >= maxSteps) {
          output.err(`warning: the fork ends early, after ${many(maxSteps, "step")}, because its nodes keep sending.`);
        }
        const log = isLog
          ? [...logOf(() => eventsOfFork(timeline, forked), timeline, input.recordings, forked.disruptions)]
          : null;
        if (out === undefined) return log ?? [];
        if (log !== null) orThrow(await writeFile(out, log, input.recordings)());
        const files = log === null ? await writeRecordings(runsOfFork(timeline, forked), out, input, step) : [out];
        return json ? [JSON.stringify(toJson(forked, files, at))] : describe(timeline, forked, files, options);
      });
    // Steps after the fork are simulated, and then all steps are replayed for writing.
    return orThrow(await withStepProgress(2 * timeline.length - at, output, write)());
  });
}

async function writeRecordings(
  runs: ReadonlyMap<NodeId, readonly Run[]>,
  directory: string,
  { recordings }: CommandInput,
  step: Reducer,
): Promise<readonly string[]> {
  orThrow(await makeDirectory(directory)());
  const files: string[] = [];
  for (const [node, own] of [...runs].sort(([a], [b]) => a - b)) {
    const file = `${directory}/${node}.jsonl`;
    orThrow(await writeFile(file, linesOfRuns(own, step), recordings)());
    files.push(file);
  }
  return files;
}

function toJson(
  { disruptions = [], diverged, nodes, steps, vanished }: ForkedTimeline,
  files: readonly string[],
  at: number,
): unknown {
  const stopped = stoppedBy(disruptions);
  const states = [...nodes.values()].map(({ id, role, term, commit, log: { last } }) => ({
    id,
    role: stopped.has(id) ? "stopped" : role,
    term,
    commit,
    last,
  }));
  return { files, at, steps: steps.length, vanished, diverged: [...diverged.keys()], nodes: states };
}

function describe(
  timeline: Timeline,
  { disruptions = [], diverged, nodes, steps, vanished }: ForkedTimeline,
  files: readonly string[],
  { at, to }: ForkOptions,
): readonly string[] {
  const stopped = stoppedBy(disruptions);
  const changed = capital(nodesInWords([...diverged.keys()].sort((a, b) => a - b)));
  return [
    `${many(steps.length, "step")} after step ${at}; ${many(vanished.length, "recorded step")} did not happen.`,
    diverged.size === 0
      ? "Every node received the same inputs as in the recording."
      : `${changed} received inputs that differ from the recording.`,
    ...diverged.size === 0 ? [] : describeUnrecorded(timeline),
    ...[...nodes.values()].map((node) =>
      `At the end node ${node.id} is ${stopped.has(node.id) ? "stopped" : describeNode(node)}.`
    ),
    `${to === "log" ? "Log" : "Recordings"}: ${files.join(", ")}`,
  ];
}

function attemptEdit<A>(work: () => A): Either<Problem, A> {
  return E.tryCatch(work, (error) => {
    if (error instanceof EditError) return new BadInput(error.message);
    throw error;
  });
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

/** An inserted message is prefixed with its receiver, as in `2:{…}`, unless there is only the node `sole`. */
function readAddressedMessage(
  text: string,
  sole: NodeId | undefined,
): Either<Problem, { readonly node: NodeId; readonly message: Message }> {
  const [, node, json] = /^(\d+):(.*)$/s.exec(text) ?? (sole === undefined ? [] : [text, sole, text]);
  if (json === undefined) {
    return refused(`--insert: for several recordings, write the node and the message, as in 2:{…}: ${text}`);
  }
  return pipe(readMessage("--insert", String(json)), E.map((message) => ({ node: Number(node), message })));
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
    E.tryCatch((): unknown => parseJson(text), (error) => `invalid JSON (${reasonOf(error)})`),
    E.flatMap((value) => pipe(decodeAnyMessage(value), E.mapLeft((why) => `invalid message (${why})`))),
    E.mapLeft((why) => new BadInput(`${option}: ${why}: ${text}`)),
  );
}

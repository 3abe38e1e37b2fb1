// The `fork` command: reruns a recording with changed inputs and writes the result.
import type { NodeId } from "../../../core/entry.ts";
import { step as coreStep } from "../../../core/step.ts";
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
import { linesOfRuns, type Reducer, type Run } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { capital, nodesInWords } from "../../base/words.ts";
import type { ExitCode } from "../exit_code.ts";
import { type Output, printData } from "../terminal/output.ts";
import { underProgressBar } from "../terminal/progress.ts";
import { type CommandInput, openInput } from "./input.ts";
import { countingReducer, runOption, selectRun } from "./runs.ts";
import { stoppedBy } from "../../recorder/mod.ts";
import { logOf } from "./log_output.ts";
import type { ForkOptions } from "./options.ts";
import { makeDirectory, writeFile } from "./output_files.ts";
import { parseEdits, readAddressedMessage, readMessage } from "./fork_edits.ts";

/** Runs `fork`. Exits with 1 if the recordings do not replay, and with 2 for invalid input. */
export async function fork(options: ForkOptions, output: Output): Promise<ExitCode> {
  const run = runOption(options.run);
  const input = await openInput(options.files, output, run);
  const forkInput = isOneNode(input, options) ? forkNode : forkCluster;
  const lines = await forkInput(input, run.segment, options, output);
  for (const line of lines) {
    if (options.out === undefined) printData(output, line);
    else output.out(line);
  }
  return 0;
}

/** A message log has all runs of its nodes, so it is forked like a cluster even if it has only one node. */
function isOneNode({ recordings }: CommandInput, { to }: ForkOptions): boolean {
  return recordings.length === 1 && to !== "log";
}

/** Forks one node's run and returns the output lines. */
async function forkNode(
  input: CommandInput,
  segment: number | undefined,
  options: ForkOptions,
  output: Output,
): Promise<readonly string[]> {
  const { at, json, out } = options;
  const edits = parseEdits(options, (json) => readMessage("--insert", json));
  const recording = await input.runs();
  const run = selectRun(recording, segment, at);
  const forked = asUsageError(() => forkRun(run, edits));
  const lines = await withStepProgress(forked.inputs.length, output, (step) => linesOfRuns([forked], step));
  if (out === undefined) return lines;
  await writeFile(out, lines, input.recordings);
  const steps = forked.before + forked.inputs.length;
  if (json) return [JSON.stringify({ file: out, steps, at })];
  return [`${out}: ${steps} steps, identical to ${recording.name} up to step ${at}`];
}

/** Runs `work` with a reducer that advances a progress bar of about `total` steps. */
function withStepProgress<A>(total: number, output: Output, work: (step: Reducer) => A | Promise<A>): Promise<A> {
  return underProgressBar(output, total, async (bar) => {
    await bar.ready();
    return await work(countingReducer(coreStep, (steps) => bar.show(steps, steps)));
  });
}

/** Forks a cluster and returns the output lines. */
async function forkCluster(
  input: CommandInput,
  segment: number | undefined,
  options: ForkOptions,
  output: Output,
): Promise<readonly string[]> {
  const { at, json, out, to } = options;
  const { recordings } = input;
  const isLog = to === "log";
  checkClusterOptions(options, segment);
  await input.requireOnlyMessages();
  const timeline = await input.timeline();
  const onlyNode = recordings.length === 1 ? timeline.nodes[0] : undefined;
  const edits = parseEdits(options, (text) => readAddressedMessage(text, onlyNode));
  // The limit is for a cluster that never stops sending, so it must leave room for the recorded steps.
  const maxSteps = DEFAULT_MAX_STEPS + 2 * (timeline.length - at);
  // Steps after the fork are simulated, and then all steps are replayed for writing.
  return await withStepProgress(2 * timeline.length - at, output, async (step) => {
    const forked = asUsageError(() => forkTimeline(timeline, edits, { maxSteps, step }));
    if (forked.steps.length >= maxSteps) {
      output.err(`warning: the fork ends early, after ${many(maxSteps, "step")}, because its nodes keep sending.`);
    }
    const log = (): string[] => [...logOf(
      () => eventsOfFork(timeline, forked),
      timeline,
      recordings,
      forked.disruptions,
    )];
    if (out === undefined) return log();
    if (isLog) await writeFile(out, log(), recordings);
    const files = isLog ? [out] : await writeRecordings(runsOfFork(timeline, forked), out, input, step);
    return json ? [JSON.stringify(toJson(forked, files, at))] : describeFork(timeline, forked, files, options);
  });
}

function checkClusterOptions({ out, to }: ForkOptions, segment: number | undefined): void {
  if (to === "log") {
    if (segment !== undefined) throw new BadInput("--to log forks all runs, so omit --run.");
    return;
  }
  if (segment !== undefined) throw new BadInput("--run requires a single recording, but several were given.");
  if (out === undefined) {
    throw new BadInput("Forking several recordings requires an output directory. Pass one with --out.");
  }
}

async function writeRecordings(
  runs: ReadonlyMap<NodeId, readonly Run[]>,
  directory: string,
  { recordings }: CommandInput,
  step: Reducer,
): Promise<readonly string[]> {
  await makeDirectory(directory);
  const files: string[] = [];
  for (const [node, nodeRuns] of [...runs].sort(([a], [b]) => a - b)) {
    const file = `${directory}/${node}.jsonl`;
    await writeFile(file, linesOfRuns(nodeRuns, step), recordings);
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

function describeFork(
  timeline: Timeline,
  { disruptions = [], diverged, nodes, steps, vanished }: ForkedTimeline,
  files: readonly string[],
  { at, to }: ForkOptions,
): readonly string[] {
  const stopped = stoppedBy(disruptions);
  return [
    `${many(steps.length, "step")} after step ${at}; ${many(vanished.length, "recorded step")} did not happen.`,
    ...describeDivergence(timeline, [...diverged.keys()]),
    ...[...nodes.values()].map((node) =>
      `At the end node ${node.id} is ${stopped.has(node.id) ? "stopped" : describeNode(node)}.`
    ),
    `${to === "log" ? "Log" : "Recordings"}: ${files.join(", ")}`,
  ];
}

function describeDivergence(timeline: Timeline, diverged: readonly NodeId[]): readonly string[] {
  if (diverged.length === 0) return ["Every node received the same inputs as in the recording."];
  const nodes = capital(nodesInWords(diverged.toSorted((a, b) => a - b)));
  return [`${nodes} received inputs that differ from the recording.`, ...describeUnrecorded(timeline)];
}

/** An edit that does not fit the recording is a mistake in the command line. */
function asUsageError<A>(edit: () => A): A {
  try {
    return edit();
  } catch (error) {
    throw error instanceof EditError ? new BadInput(error.message) : error;
  }
}

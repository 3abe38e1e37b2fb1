// Translates a message log into one recording per node, so that the other replay tools handle a single kind of input.
//
// While the log is checked, `RunParts` collects each node's "parts": a state and the inputs that follow it. A new part begins
// at each restart and at each gap. The parts are then numbered as runs, and written as the records that a recorder would write.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { markShell } from "../../json/shell_marks.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { Version } from "../../wire/version.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { PackedNumbers } from "../../base/collections/packed_numbers.ts";
import {
  type Input,
  type OrderedPlace,
  type PlacedRecord,
  type Records,
  recordsOf,
  type Run,
  runOf,
} from "../../recording/mod.ts";
import type { Node } from "../../recorder/mod.ts";
import {
  type Findings,
  isHostHint,
  kindOfState,
  type LogEvent,
  type LoggedState,
  type LogReport,
  type LogSource,
  type LogStep,
  type LogStory,
  noMessagesError,
  RecentSteps,
  replayLogs,
} from "../../logs/mod.ts";

/** The recording of one node in a log. */
export interface LoggedNode {
  /** The file, followed by the node if there are several. */
  readonly name: string;
  /** Whether line order is the order of events. The times of joined logs come from clocks that must be aligned first. */
  readonly sequenced: boolean;
  /** Whether the log has timestamps. */
  readonly timed: boolean;
  /** The result of checking the whole log. */
  readonly report: LogReport;
  readonly story: LogStory;
  /** The same result as data. */
  readonly findings: Findings;
  records(): Iterable<readonly PlacedRecord[]>;
}

/** What the checks have found in the message logs that `recordings` come from. */
export function findingsBehind(recordings: readonly object[]): readonly Findings[] {
  const isLogged = (recording: object): recording is LoggedNode => "findings" in recording;
  return [...new Set(recordings.filter(isLogged).map(({ findings }) => findings))];
}

/** A state of a node and the inputs that follow it. */
interface RunPart {
  readonly node: Node;
  readonly line: number;
  /** Whether it is the node's first state, or one that `start` may have returned. */
  readonly isStart: boolean;
  /** Whether no step is missing before it: the node has had the state shortly before, or the state is inferred. */
  readonly isKnown: boolean;
  /** Whether the node has taken steps before it that the log lacks. */
  readonly isRepeated?: boolean | undefined;
  /** `ms` holds an index into the log's moments, which gives each event a record of its own. */
  readonly inputs: Input[];
}

/** Collects the parts of each node while a log is checked. */
class RunParts {
  readonly nodes = new Map<NodeId, RunPart[]>();
  readonly moments = new Moments();
  readonly #latest = new Map<NodeId, Node>();
  readonly #recent = new RecentSteps<LogStep>();

  /** Returns the number of earlier events. */
  take({ at, happened, line, node: id }: LogEvent, steps: readonly LogStep[]): number {
    const ms = this.moments.add(line, at);
    const parts = entryOf(this.nodes, id, () => []);
    if (happened.kind === "state") this.#addPart(parts, happened, line);
    for (const step of steps) {
      parts[parts.length - 1].inputs.push({ message: step.message, ms });
      this.#latest.set(id, step.after);
      this.#recent.add(step);
    }
    return ms;
  }

  #addPart(parts: RunPart[], logged: LoggedState, line: number): void {
    const { isInferred, state: node } = logged;
    // A part without inputs is replaced by the next one.
    const unused = parts.at(-1)?.inputs.length === 0 ? parts.pop() : undefined;
    if (isInferred) {
      parts.push({ line, isStart: parts.length === 0, isKnown: true, ...unused, node, inputs: [] });
      return;
    }
    const kind = kindOfState(this.#latest.get(node.id), logged);
    if (kind === "same") return;
    const isKnown = !logged.isRepeated && this.#recent.find(node) !== null;
    parts.push({ node, line, isStart: kind !== "jump", isKnown, isRepeated: logged.isRepeated, inputs: [] });
  }
}

/** The line and the time of each event, outside the heap. An event without a time has that of the previous one. */
class Moments {
  firstTime: number | null = null;
  readonly #lines = new PackedNumbers();
  /** NaN before the first timestamp. */
  readonly #times = new PackedNumbers();
  #latest = NaN;

  /** Returns the index of the event. */
  add(line: number, at: number | null): number {
    this.firstTime ??= at;
    this.#latest = at ?? this.#latest;
    this.#times.push(this.#latest);
    this.#lines.push(line);
    return this.#lines.length - 1;
  }

  lineOf(index: number): number {
    return this.#lines.get(index);
  }

  timeOf(index: number): number {
    const time = this.#times.get(index);
    return Number.isNaN(time) ? this.firstTime ?? 0 : time;
  }
}

interface LogTimes {
  readonly moments: Moments;
  /** Whether the times come from the clocks of several processes. */
  readonly needsAlignment: boolean;
}

/** The first version of recordings in which each step has a time of its own, as each line of a log does. */
export const EXACT_TIMES: Version = { major: 1, minor: 2 };

const BATCH_SIZE = 256;
const EVENTS_PER_CHECK = 4_096;

/**
 * Returns the recordings of the nodes in the logs of one cluster. Throws a `RecordingError`. They keep every step in
 * memory, so `checkMemory` is called regularly, also while they are read.
 */
export async function translateLogs(
  sources: readonly LogSource[],
  test?: string,
  checkMemory: () => void = () => {},
): Promise<readonly LoggedNode[]> {
  const collected: RunParts[] = [];
  const logs = await replayLogs(sources, () => {
    const parts = new RunParts();
    collected.push(parts);
    return {
      test,
      onEvent: (event, steps) => {
        if (parts.take(event, steps) % EVENTS_PER_CHECK === 0) checkMemory();
      },
    };
  }, { onProgress: checkMemory });
  return logs.flatMap((log, i) => recordingsOfLog(log, collected[i], { checkMemory, test }));
}

type CheckedLog = Pick<LoggedNode, "findings" | "report" | "story">;
type NodeParts = readonly [id: NodeId, parts: readonly RunPart[]];

function recordingsOfLog(
  log: CheckedLog,
  { moments, nodes }: RunParts,
  { checkMemory, test }: { readonly checkMemory: () => void; readonly test: string | undefined },
): readonly LoggedNode[] {
  const { findings, report, story } = log;
  const listed = nodesToList(log, [...nodes], test);
  const timed = moments.firstTime !== null;
  const sequenced = !story.isJoined || !timed;
  const times = { moments, needsAlignment: !sequenced };
  const stepsOldStates = findings.hints.some((hint) => isHostHint(hint) && hint.finding.mistake.kind === "old-state");

  const placeOf = (line: number): OrderedPlace => placeInLog(log, line);
  const fileOf = ([first]: readonly RunPart[]): string => placeOf(first?.line ?? 0).file;
  const nameOf = ([id, parts]: NodeParts): string => {
    if (nodes.size === 1) return report.file;
    const file = fileOf(parts);
    const isAloneInFile = story.joining.isJoined && !impliesPeers(parts[0].node) &&
      listed.every(([, other]) => other === parts || fileOf(other) !== file);
    return isAloneInFile ? file : `${file}/node-${id}`;
  };

  // The order of the nodes determines the numbers of concurrent steps, so it follows the order of the given files.
  const fileIndexOf = ([, parts]: NodeParts): number => story.joining.files.indexOf(fileOf(parts));
  return listed.toSorted((a, b) => fileIndexOf(a) - fileIndexOf(b)).map(([id, parts]) => ({
    name: nameOf([id, parts]),
    sequenced,
    timed,
    report,
    story,
    findings,
    records: () => {
      const runs = numbered(withShell(parts, story), { stepsOldStates });
      return batches(recordsWithPositions(placeOf, runs, times), checkMemory);
    },
  }));
}

/** The nodes that get a recording. Throws if there are none. */
function nodesToList({ report, story }: CheckedLog, all: readonly NodeParts[], test?: string): readonly NodeParts[] {
  const active = all.filter(([, parts]) => parts.some(({ inputs }) => inputs.length > 0));
  // The log of a whole run has every node, even one that has taken no step.
  const isWholeRun = story.disruptions !== undefined;
  // A log of role changes gives the reducer nothing to do, but it still has a report and a story.
  const hasOnlyRoles = active.length === 0 && report.isIllustration;
  const listed = isWholeRun || hasOnlyRoles ? all : active;
  if (listed.length > 0) return listed;

  if (!report.isIllustration) throw noMessagesError(report.file);
  const scope = test === undefined ? "" : ` in ${test}`;
  throw new BadInput([`${report.file}: no messages to explain${scope}.`, ...report.notes].join(" "));
}

function placeInLog({ report, story }: CheckedLog, line: number): OrderedPlace {
  const isMoved = story.isJoined || (story.isRenumbered && report.format === "raftfold");
  const place = isMoved ? story.locate(line) : { file: report.file, line };
  return { file: place.file, at: place.line, unit: "line" };
}

/** Marks every state with the log's shell. Only a header names the shell, and a restart may have just a state line. */
function withShell(parts: readonly RunPart[], { groups }: LogStory): readonly RunPart[] {
  const shell = groups.map(({ result }) => result.shell).find((name) => name !== undefined);
  if (shell === undefined) return parts;
  return parts.map((part) => ({
    ...part,
    node: { ...part.node, options: markShell({ ...part.node.options }, shell) },
  }));
}

/** Whether `recordLog` writes this first state as a list of voters, which gives a state to each of them. */
function impliesPeers({ configuration: { voters }, id, log, term }: Node): boolean {
  return term === 0 && log.lastIndex === 0 && voters.length > 1 && voters.includes(id);
}

interface NumberedPart extends RunPart {
  readonly run: number;
  /** The number of earlier steps in the run. */
  readonly before: number;
}

/** If a host steps old states, a state that the node has had before proves no restart. */
function numbered(
  parts: readonly RunPart[],
  { stepsOldStates }: { readonly stepsOldStates: boolean },
): readonly NumberedPart[] {
  let run = 0;
  let steps = 0;
  return parts.map((part) => {
    if (run === 0 || (part.isStart && !(stepsOldStates && part.isKnown))) {
      run++;
      steps = part.isRepeated ? 1 : 0;
    } else if (!part.isKnown) steps++; // at least one step is missing, which makes a gap in the recording
    const before = steps;
    steps += part.inputs.length;
    return { ...part, run, before };
  });
}

function* recordsWithPositions(
  placeOf: (line: number) => OrderedPlace,
  parts: readonly NumberedPart[],
  { moments, needsAlignment }: LogTimes,
): Generator<PlacedRecord> {
  // Clocks are aligned run by run, so each run needs a start time, and steps that are timed from that start.
  const starts = new Map<number, number>();
  if (needsAlignment) {
    for (const { inputs, run } of parts) {
      if (inputs.length > 0 && !starts.has(run)) starts.set(run, Math.floor(moments.timeOf(inputs[0].ms)));
    }
  }
  const dateOf = (run: number) => O.map((ms: number) => new Date(ms).toISOString())(O.fromNullable(starts.get(run)));
  const runs = parts.map(({ before, inputs, node, run }): Run => ({
    ...runOf(node, [], { version: EXACT_TIMES, run, sequence: run, began: dateOf(run) }),
    before,
    inputs,
    ended: false,
  }));
  let part = 0;
  let line = 0;
  for (const record of recordsOf(runs)) {
    if (record.type === "Segment" || record.type === "Gap") line = parts[part++].line;
    if (record.type !== "Steps") yield { record, place: placeOf(line) };
    else {
      line = moments.lineOf(record.ms);
      const { at, file } = placeOf(line);
      const place: OrderedPlace = { file, at, unit: "line", order: record.ms };
      yield {
        record: { ...record, ms: moments.timeOf(record.ms) - (starts.get(parts[part - 1].run) ?? 0) },
        place,
      };
    }
  }
}

/** Gives the steps of a joined log their logged times again, as the steps of any other log have them. */
export async function* withLoggedTimes(records: Records): AsyncGenerator<readonly PlacedRecord[]> {
  let start = 0;
  for await (const batch of records) {
    yield batch.map(({ place, record }): PlacedRecord => {
      if (record.type === "Steps") return { place, record: { ...record, ms: start + record.ms } };
      if (record.type !== "Segment") return { place, record };
      start = O.isSome(record.began) ? Date.parse(record.began.value) : 0;
      return { place, record: { ...record, began: O.none } };
    });
  }
}

/** Batching avoids holding all records in memory. */
function* batches(records: Iterable<PlacedRecord>, checkMemory: () => void): Generator<readonly PlacedRecord[]> {
  let batch: PlacedRecord[] = [];
  for (const record of records) {
    batch.push(record);
    if (batch.length < BATCH_SIZE) continue;
    checkMemory();
    yield batch;
    batch = [];
  }
  yield batch;
}

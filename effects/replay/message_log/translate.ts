// Translates a message log into one recording per node, so that the other replay tools handle a single kind of input.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { PackedNumbers } from "../common/packed_numbers.ts";
import type { OrderedPlace, PlacedRecord, Records } from "../recording/record.ts";
import { type Input, type Run, runOf } from "../recording/run.ts";
import { recordsOf } from "../recording/write_run.ts";
import type { Node } from "./native/node.ts";
import type { LogStory } from "./check_log.ts";
import { noMessagesError } from "./choose_reader.ts";
import { type LogSource, replayLogs } from "./read_log.ts";
import type { LogReport } from "./report.ts";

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
  records(): Iterable<readonly PlacedRecord[]>;
}

/** A state of a node and the inputs that follow it. */
interface RunPart {
  readonly node: Node;
  readonly line: number;
  readonly run: number;
  /** The number of earlier steps in the run. */
  readonly before: number;
  /** `ms` holds an index into the log's moments, which gives each event a record of its own. */
  readonly inputs: Input[];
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
    this.#times.push(this.#latest = at ?? this.#latest);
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
  const collected: { readonly nodes: Map<NodeId, RunPart[]>; readonly moments: Moments }[] = [];
  const logs = await replayLogs(sources, () => {
    const { moments, nodes } = collected[collected.push({ nodes: new Map(), moments: new Moments() }) - 1];
    return {
      test,
      onEvent: ({ at, happened, line, node: id }, steps) => {
        const ms = moments.add(line, at);
        if (ms % EVENTS_PER_CHECK === 0) checkMemory();
        const parts = nodes.get(id) ?? [];
        nodes.set(id, parts);
        if ("state" in happened) parts.push(nextPart(parts, happened.state, line, happened.isInferred ?? false));
        for (const { message } of steps) parts[parts.length - 1].inputs.push({ message, ms });
      },
    };
  }, { onProgress: checkMemory });
  return logs.flatMap(({ report, story }, i) => {
    const [{ moments, nodes }, { file }] = [collected[i], report];
    const { firstTime } = moments;
    const active = [...nodes].filter(([, parts]) => parts.some(({ inputs }) => inputs.length > 0));
    // A log of role changes gives the reducer nothing to do, but it still has a report and a story.
    const listed = active.length === 0 && report.isIllustration ? [...nodes] : active;
    if (listed.length === 0 && report.isIllustration) {
      throw new BadInput(
        [`${file}: no messages to explain${test === undefined ? "" : ` in ${test}`}.`, ...report.notes].join(" "),
      );
    }
    if (listed.length === 0) throw noMessagesError(file);
    const placeOf = (line: number): OrderedPlace => {
      const place = story.isJoined || (story.isRenumbered && report.format === "raftfold")
        ? story.locate(line)
        : { file, line };
      return { file: place.file, at: place.line, unit: "line" };
    };
    const sequenced = !story.isJoined || firstTime === null;
    const times = { moments, needsAlignment: !sequenced };
    const fileOf = ([first]: readonly RunPart[]): string => placeOf(first?.line ?? 0).file;
    const positionOf = (parts: readonly RunPart[]): number => story.joining.files.indexOf(fileOf(parts));
    // The order of the nodes determines the numbers of concurrent steps, so it follows the order of the given files.
    const ordered = listed.toSorted(([, a], [, b]) => positionOf(a) - positionOf(b));
    return ordered.map(([id, parts]): LoggedNode => ({
      name: nodes.size === 1 ? file : `${fileOf(parts)}/node-${id}`,
      sequenced,
      timed: firstTime !== null,
      report,
      story,
      records: () => batches(recordsWithPositions(placeOf, parts, times), checkMemory),
    }));
  });
}

/** Creates the part that starts in `node`. A preceding part without inputs is removed, because this one replaces it. */
function nextPart(parts: RunPart[], node: Node, line: number, continuesRun: boolean): RunPart {
  const unused = parts.at(-1)?.inputs.length === 0 ? parts.pop() : undefined;
  if (unused !== undefined) return { ...unused, node, line: continuesRun ? unused.line : line };
  const { before = 0, inputs = [], run = 0 } = parts.at(-1) ?? {};
  return continuesRun
    ? { node, line, run, before: before + inputs.length, inputs: [] }
    : { node, line, run: run + 1, before: 0, inputs: [] };
}

function* recordsWithPositions(
  placeOf: (line: number) => OrderedPlace,
  parts: readonly RunPart[],
  { moments, needsAlignment }: LogTimes,
): Generator<PlacedRecord> {
  // Clocks are aligned run by run, so each run needs a start time, and steps that are timed from that start.
  const starts = new Map<number, number>();
  for (const { inputs, run } of needsAlignment ? parts : []) {
    if (inputs.length > 0 && !starts.has(run)) starts.set(run, Math.floor(moments.timeOf(inputs[0].ms)));
  }
  const dateOf = (run: number) => O.map((ms: number) => new Date(ms).toISOString())(O.fromNullable(starts.get(run)));
  const runs = parts.map(({ before, inputs, node, run }): Run => ({
    ...runOf(node, [], { run, sequence: run, began: dateOf(run) }),
    before,
    inputs,
    ended: false,
  }));
  let [part, line] = [0, 0];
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
    if (batch.push(record) < BATCH_SIZE) continue;
    checkMemory();
    yield batch;
    batch = [];
  }
  yield batch;
}

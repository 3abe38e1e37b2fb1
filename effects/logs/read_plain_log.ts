// Reads a log as its program or its author has written it, for the entry point `/fold`. A node's state depends only on its
// own inputs, so a fold needs none of the stages that restore, join and check logs.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../core/entry.ts";
import { entryOf } from "../base/collections/entry_of.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { RecordingError } from "../base/input/recording_error.ts";
import { splitLines } from "../base/input/text_lines.ts";
import { attemptNow, type Problem } from "../base/problem.ts";
import { isInstance } from "../base/realm.ts";
import { ANY_MARKER, readExact } from "../recorder/mod.ts";
import type { NativeEvent } from "./events/native_event.ts";
import { LogFold } from "./fold/log_fold.ts";
import { type NodeEvent, NodeEventReporter } from "./fold/node_event.ts";
import { LogReader } from "./native/log_reader.ts";

const FILE = "log";

const USE_FULL_READER = "readLog of /log also reads a log that a logger has changed, or that lacks lines";

/** The lines of one recorder, or all lines without a number. */
interface Source {
  readonly reader: LogReader;
  readonly events: NativeEvent[];
  /** The number of its latest line, or 0. */
  number: number;
}

/**
 * Reads the text of `recordLog`, or a handwritten log, as plain events in the order of its lines. Each node starts before
 * it receives a message. The log may be a string, UTF-8 bytes, or lines. A `Left` names the first line that is invalid,
 * missing or out of order.
 */
export function readLog(log: string | Bytes | Iterable<string>): Either<Problem, readonly NodeEvent[]> {
  return attemptNow(() => {
    const sources = readSources(linesOf(log));
    if (sources.every(({ reader }) => reader.messages === 0 && reader.disruptions === null)) {
      throw new BadInput(`${FILE}: it has no messages.`);
    }
    // The sort is stable, so the events of one line keep their order.
    return sources.flatMap(eventsOf).sort((a, b) => a.position - b.position).map(({ event }) => event);
  });
}

function linesOf(log: string | Bytes | Iterable<string>): readonly string[] {
  if (isInstance(log, Uint8Array)) return splitLines(new TextDecoder().decode(log));
  return typeof log === "string" ? splitLines(log) : [...log];
}

function readSources(lines: readonly string[]): readonly Source[] {
  const sources = new Map<string, Source>();
  for (const [i, text] of lines.entries()) {
    const line = i + 1;
    const failure = (reason: string): RecordingError =>
      new RecordingError({ file: FILE, at: line, unit: "line" }, `${reason}. ${USE_FULL_READER}`);
    const numbered = readExact(text);
    if (numbered === null && ANY_MARKER.test(text)) throw failure("this numbered line is not as it was written");

    const source = entryOf(sources, numbered?.id ?? "", () => ({ reader: new LogReader(FILE), events: [], number: 0 }));
    if (numbered !== null && numbered.number !== ++source.number) {
      throw failure(`expected line ${source.number} of its recorder, got line ${numbered.number}`);
    }
    source.events.push(...source.reader.take(numbered?.text ?? text, { line, prefix: "", source: null, at: null }));
  }
  for (const { reader } of sources.values()) reader.finish();
  return [...sources.values()];
}

/** `position` is the line at which an event takes effect. For an implied start, that is the node's first message. */
function eventsOf({ events, number, reader }: Source): readonly { event: NodeEvent; position: number }[] {
  if (reader.lacksHeader) throw new BadInput(`${FILE}: it must begin with a header, such as {"nodes":[1,2,3]}.`);
  const hasReports = events.some(({ happened }) =>
    happened.kind === "message" && happened.message.type === "Persisted"
  );
  const fold = new LogFold(reader.disk ?? (hasReports ? "logged" : "instant"));
  const found: { event: NodeEvent; position: number }[] = [];
  let position = 0;
  const hasAllNodes = reader.disruptions !== null;
  const reporter = new NodeEventReporter((event) => found.push({ event, position }), { hasAllNodes });
  for (const event of events) {
    const { happened, line, node } = event;
    // No numbered line is missing, so the fold already has the states that a header repeats.
    if (number > 0 && happened.kind === "state" && happened.isRepeated) continue;
    position = line;
    reporter.take(node, happened, { file: FILE, line });
    reporter.takeSteps(node, fold.take(event), line);
  }
  return found;
}

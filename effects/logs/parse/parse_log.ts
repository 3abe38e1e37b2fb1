// Defines the result of parsing one saved log, and parses the log of another Raft implementation: it feeds the lines to
// the reader, and keeps the resulting events in packed form. `parse_native.ts` does the same for raftfold's own format.
//
// A collector such as Docker Compose may have mixed the output of several processes in one log. The prefix that it adds
// to a line is the line's "source".
import type { NodeId } from "../../../core/entry.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { ReaderChoice } from "../classify/choose_reader.ts";
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import {
  type EventReader,
  type Events,
  type Interruption,
  type LogEvent,
  type NodeNames,
  unreadable,
  writerOf,
} from "../events/log_event.ts";
import type { StatedLogs } from "../native/stated_logs.ts";
import { EventPacker } from "../events/packed_events.ts";
import type { SavedLine } from "../lines/saved_line.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { TestReader } from "../foreign/test_output/test_reader.ts";
import type { ProcessLogs } from "./process_log.ts";

/** A log, or the lines of one process in a log that collects those of several. */
export interface ParsedFile {
  readonly log: SavedLog;
  readonly choice: ReaderChoice;
  readonly reader: EventReader;
  readonly output: TestReader;
  /** Emptied once the sections are filled, which frees the RPCs that were replaced by messages. */
  events: Events;
  readonly lines: number;
  /** The places at which lines are certainly missing. */
  readonly losses: readonly Interruption[];
  /** Whether its messages come from several processes, whose lines a collector has mixed. */
  readonly isInterleaved: boolean;
  /** Whether a single program may instead have printed the prefixes that seem to name those processes. */
  readonly mayBeOneProcess?: boolean;
  /** Set if its lines are numbered. */
  readonly numbered?: ProcessLogs & {
    /** The sentences that say what is missing. */
    readonly losses: readonly string[];
    /** The same string for the lines that `raftfold: test NAME` assigns to one test. */
    readonly testAt: (line: number) => string;
  };
}

/** What the readers of several files share. */
export interface ParseContext {
  readonly names: NodeNames;
  readonly statedLogs: StatedLogs;
  readonly maxPayloadBytes: number | undefined;
}

/** `termOffset` is added to the terms of RPCs. */
export function* parseForeign(
  log: SavedLog,
  choice: ReaderChoice,
  names: NodeNames,
  termOffset: number = 0,
): Passes<ParsedFile> {
  const reader = new ForeignReader(names, termOffset);
  const output = new TestReader(reader, names);
  const packer = new EventPacker();
  const losses: Interruption[] = [];
  const sources = new SourceTracker();
  const lines = yield* log.read((saved) => {
    const { interruption, line, text } = saved;
    if (interruption !== undefined) {
      if (interruption.isCertain) losses.push(interruption);
      packer.push(eventOfInterruption(interruption, line));
      return true;
    }
    for (const event of output.take(text, saved)) {
      packer.push(event);
      if (event.node !== 0) sources.add(writerOf(event), saved);
    }
    return true;
  });
  for (const event of reader.finish()) packer.push(event);
  output.finish();
  const { areProcesses: isInterleaved, mayBeOneProcess } = sources;
  return { log, choice, reader, output, events: packer.events, lines, losses, isInterleaved, mayBeOneProcess };
}

/** A certain loss counts as an unreadable line. A possible one, as between two rotated files, is a seam. */
function eventOfInterruption(interruption: Interruption, line: number): LogEvent {
  if (interruption.isCertain) return unreadable(line);
  return { node: 0, at: null, line, happened: { kind: "seam", seam: interruption } };
}

/** Decides whether the prefixes of a log name processes. A logger's level or thread can look like a container's name. */
class SourceTracker {
  /** By node, in the order in which they first wrote its lines. */
  readonly #sources = new Map<NodeId, (string | null)[]>();
  /** The prefixes that only a collector can have added. The empty string stands for lines without one. */
  readonly #certainSources = new Set<string>();
  /** Whether some node has gone back to an earlier source. */
  #hasReturned = false;

  /** A node may restart in another process, but it never returns to an earlier one. */
  get areProcesses(): boolean {
    return !this.#hasReturned && new Set([...this.#sources.values()].flat()).size > 1;
  }

  get mayBeOneProcess(): boolean {
    return this.#certainSources.size < 2 || this.#certainSources.has("");
  }

  add(node: NodeId, { certainSource = "", source }: SavedLine): void {
    const earlier = entryOf(this.#sources, node, () => []);
    if (this.#hasReturned || earlier.at(-1) === source) return;
    this.#hasReturned = earlier.includes(source);
    earlier.push(source);
    this.#certainSources.add(certainSource);
  }
}

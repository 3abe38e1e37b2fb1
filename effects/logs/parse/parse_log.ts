// Gives the lines of one saved log to its reader, and keeps the events in a packed form.
import type { NodeId } from "../../../core/entry.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { ReaderChoice } from "../classify/choose_reader.ts";
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import {
  type EventReader,
  type Events,
  type Interruption,
  type NodeNames,
  unreadable,
  writerOf,
} from "../events/log_event.ts";
import { MessageStore } from "../events/message_store.ts";
import { isRecordedLine } from "../native/log_line.ts";
import { LogReader } from "../native/log_reader.ts";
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

const REPLACEMENT_CHARACTER = "\ufffd";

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
    if (interruption === undefined) {
      const events = output.take(text, saved);
      for (const event of events) packer.push(event);
      for (const event of events) if (event.node !== 0) sources.add(writerOf(event), saved);
    } else if (interruption.isCertain) {
      losses.push(interruption);
      packer.push(unreadable(line));
    } else packer.push({ node: 0, at: null, line, happened: { kind: "seam", seam: interruption } });
    return true;
  });
  for (const event of reader.finish()) packer.push(event);
  output.finish();
  const { areProcesses: isInterleaved, mayBeOneProcess } = sources;
  return { log, choice, reader, output, events: packer.events, lines, losses, isInterleaved, mayBeOneProcess };
}

/** Decides whether the prefixes of a log name processes. A logger's level or thread can look like a container's name. */
class SourceTracker {
  /** By node, in the order in which they first wrote its lines. */
  readonly #sources = new Map<NodeId, (string | null)[]>();
  readonly #certainSources = new Set<string>();
  #hasReturned = false;

  /** A node may restart in another process, but it never returns to an earlier one. */
  get areProcesses(): boolean {
    return !this.#hasReturned && new Set([...this.#sources.values()].flat()).size > 1;
  }

  get mayBeOneProcess(): boolean {
    return this.#certainSources.size < 2 || this.#certainSources.has("");
  }

  add(node: NodeId, { certainSource = "", source }: SavedLine): void {
    const own = entryOf(this.#sources, node, () => []);
    if (this.#hasReturned || own.at(-1) === source) return;
    this.#hasReturned = own.includes(source);
    own.push(source);
    this.#certainSources.add(certainSource);
  }
}

/** The lines of one process, and the positions of their events among those of the log. */
interface Source {
  readonly reader: LogReader;
  /** Null while the log has no other source. */
  positions: number[] | null;
}

export function* parseNative(
  log: SavedLog,
  choice: Extract<ReaderChoice, { readonly kind: "native" }>,
  { maxPayloadBytes, names, statedLogs }: ParseContext,
): Passes<readonly ParsedFile[]> {
  const { isRecorded, skipsText } = choice;
  const newReader = (): LogReader => new LogReader(log.name, { statedLogs, skipsText, locate: log.locate });
  const packer = new EventPacker(maxPayloadBytes === undefined ? null : new MessageStore(maxPayloadBytes));
  const sources = new Map<string, Source>();
  const output = new TestReader(newReader(), names);
  const losses: Interruption[] = [];
  /** Half a line can end within a character, so a recorded log is decoded strictly only if another line may be invalid. */
  const suspects = new Set<number>();
  let count = 0;
  let skippedLines = 0;
  const addSource = (): Source => {
    if (sources.size === 1) {
      for (const one of sources.values()) one.positions = [...Array(count).keys()];
    }
    return { reader: newReader(), positions: sources.size === 0 ? null : [] };
  };
  const lines = yield* log.read((saved) => {
    const { interruption, isTooLong, line, text } = saved;
    const source = skipsText ? saved.source ?? "" : "";
    if (interruption !== undefined) {
      if (isTooLong || (interruption.isCertain && !isRecorded)) throw refusal(log, interruption, isTooLong);
      if (interruption.isCertain) losses.push(interruption);
      const affected = saved.source === null ? sources.values() : [entryOf(sources, source, addSource)];
      if (isRecorded) { for (const { reader } of affected) reader.interrupt(interruption); }
      return true;
    }
    // Most sources in a system's log are other programs.
    if (skipsText && !sources.has(source) && !isRecordedLine(text) && !/^raftfold:/i.test(text)) {
      skippedLines += Number(text.trim() !== "");
      return true;
    }
    if (isRecorded && text.includes(REPLACEMENT_CHARACTER) && (!skipsText || isRecordedLine(text))) suspects.add(line);
    const { positions, reader } = entryOf(sources, source, addSource);
    for (const event of reader.take(text, saved)) {
      packer.push(event);
      positions?.push(count);
      count++;
      if (event.happened.kind === "applied") output.statements.addNativeStatement();
    }
    return true;
  }, !isRecorded);
  const readers = [...sources.values()].map(({ reader }) => reader);
  for (const reader of readers) reader.finish();
  readers[0].skippedLines += skippedLines;
  const cutLines = readers.flatMap(({ halfLines, interruptions }) => [...halfLines, ...interruptions.map(lineOf)]);
  if (suspects.size > 0 && !cutLines.some((line) => suspects.has(line))) yield* log.read(() => true, true);
  const { events } = packer;
  return [...sources.values()].map(({ positions, reader }, i) => ({
    log,
    choice,
    reader,
    lines,
    isInterleaved: false,
    output: i === 0 ? output : new TestReader(reader, names),
    events: positions === null ? events : events.select(positions),
    losses: [...new Set([...i === 0 ? losses : [], ...reader.interruptions.filter(({ isCertain }) => isCertain)])],
  }));
}

function lineOf({ line }: Interruption): number {
  return line;
}

export function refusal(log: SavedLog, { cause, line }: Interruption, isTooLong: boolean = false): BadInput {
  const remedy = isTooLong ? '"Limits" in docs/reference/message-logs.md says how to raise that' : "Save the log again";
  return new BadInput(`${log.describe(line)}: ${cause}. ${remedy}.`);
}

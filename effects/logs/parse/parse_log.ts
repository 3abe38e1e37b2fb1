// Feeds the lines of one saved log to its reader, and keeps the resulting events in packed form.
//
// `parseForeign` reads another Raft's log. `parseNative` reads raftfold's own format without numbers. A collector such
// as Docker Compose may have mixed the output of several processes in one log. Each line then has a "source", and
// `parseNative` returns one `ParsedFile` for each source.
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
    const earlier = entryOf(this.#sources, node, () => []);
    if (this.#hasReturned || earlier.at(-1) === source) return;
    this.#hasReturned = earlier.includes(source);
    earlier.push(source);
    this.#certainSources.add(certainSource);
  }
}

type NativeChoice = Extract<ReaderChoice, { readonly kind: "native" }>;

export function* parseNative(
  log: SavedLog,
  choice: NativeChoice,
  context: ParseContext,
): Passes<readonly ParsedFile[]> {
  const parser = new NativeParser(log, choice, context);
  // A killed process can end its last line within a character, so a recorded log is first decoded leniently.
  const isStrict = !choice.isRecorded;
  const lines = yield* log.read((saved) => {
    parser.take(saved);
    return true;
  }, isStrict);
  const files = parser.finish(lines);
  // A second, strict pass throws the error for the invalid text.
  if (parser.mayHaveInvalidText) yield* log.read(() => true, true);
  return files;
}

/** The lines of one process. */
interface Source {
  readonly reader: LogReader;
  /** The positions of its events among those of the log. Null while the log has no other source. */
  positions: number[] | null;
}

class NativeParser {
  readonly #packer: EventPacker;
  readonly #output: TestReader;
  readonly #sources = new Map<string, Source>();
  readonly #losses: Interruption[] = [];
  /** The lines of a recorded log that have a replacement character. */
  readonly #suspectLines = new Set<number>();
  #eventCount = 0;
  #skippedLines = 0;

  constructor(readonly log: SavedLog, readonly choice: NativeChoice, readonly context: ParseContext) {
    const { maxPayloadBytes, names } = context;
    this.#packer = new EventPacker(maxPayloadBytes === undefined ? null : new MessageStore(maxPayloadBytes));
    this.#output = new TestReader(this.#newReader(), names);
  }

  /** Whether the log has replacement characters that no unfinished or interrupted line explains. */
  get mayHaveInvalidText(): boolean {
    const cutLines = [...this.#sources.values()]
      .flatMap(({ reader }) => [...reader.halfLines, ...reader.interruptions.map(({ line }) => line)]);
    return this.#suspectLines.size > 0 && !cutLines.some((line) => this.#suspectLines.has(line));
  }

  take(saved: SavedLine): void {
    const { isRecorded, skipsText } = this.choice;
    const { interruption, line, text } = saved;
    const name = skipsText ? saved.source ?? "" : "";
    if (interruption !== undefined) return this.#interrupt(saved, interruption, name);

    // Most sources in a system's log are other programs.
    const isOtherProgram = skipsText && !this.#sources.has(name) && !isRecordedLine(text) && !/^raftfold:/i.test(text);
    if (isOtherProgram) {
      if (text.trim() !== "") this.#skippedLines++;
      return;
    }
    const isSuspect = isRecorded && text.includes(REPLACEMENT_CHARACTER) && (!skipsText || isRecordedLine(text));
    if (isSuspect) this.#suspectLines.add(line);

    const { positions, reader } = this.#sources.get(name) ?? this.#addSource(name);
    for (const event of reader.take(text, saved)) {
      this.#packer.push(event);
      positions?.push(this.#eventCount);
      this.#eventCount++;
      if (event.happened.kind === "applied") this.#output.statements.addNativeStatement();
    }
  }

  /** Returns a file for each source. The first one also gets what belongs to the whole log. */
  finish(lines: number): readonly ParsedFile[] {
    const { choice, context: { names }, log } = this;
    const sources = [...this.#sources.values()];
    for (const { reader } of sources) reader.finish();
    sources[0].reader.skippedLines += this.#skippedLines;

    const { events } = this.#packer;
    return sources.map(({ positions, reader }, i) => {
      const ownLosses = reader.interruptions.filter(({ isCertain }) => isCertain);
      return {
        log,
        choice,
        reader,
        lines,
        isInterleaved: false,
        output: i === 0 ? this.#output : new TestReader(reader, names),
        events: positions === null ? events : events.select(positions),
        losses: [...new Set(i === 0 ? [...this.#losses, ...ownLosses] : ownLosses)],
      };
    });
  }

  /** A recorded log can be replayed again from its next header. Any other is refused if it has lost a line. */
  #interrupt({ isTooLong, source }: SavedLine, interruption: Interruption, name: string): void {
    const { isRecorded } = this.choice;
    if (isTooLong) throw lineTooLongError(this.log, interruption);
    if (interruption.isCertain && !isRecorded) throw lostLineError(this.log, interruption);
    if (interruption.isCertain) this.#losses.push(interruption);

    const affected = source === null ? this.#sources.values() : [this.#sources.get(name) ?? this.#addSource(name)];
    if (!isRecorded) return;
    for (const { reader } of affected) reader.interrupt(interruption);
  }

  #addSource(name: string): Source {
    if (this.#sources.size === 1) {
      // All events so far are from the first source.
      const [first] = this.#sources.values();
      first.positions = [...Array(this.#eventCount).keys()];
    }
    const source = { reader: this.#newReader(), positions: this.#sources.size === 0 ? null : [] };
    this.#sources.set(name, source);
    return source;
  }

  #newReader(): LogReader {
    const { choice: { skipsText }, context: { statedLogs }, log } = this;
    return new LogReader(log.name, { statedLogs, skipsText, locate: log.locate });
  }
}

export function lineTooLongError(log: SavedLog, { cause, line }: Interruption): BadInput {
  const remedy = '"Limits" in docs/reference/message-logs.md says how to raise that';
  return new BadInput(`${log.describe(line)}: ${cause}. ${remedy}.`);
}

function lostLineError(log: SavedLog, { cause, line }: Interruption): BadInput {
  return new BadInput(`${log.describe(line)}: ${cause}. Save the log again.`);
}

// Parses a saved log in raftfold's own format whose lines have no numbers, and keeps the events in packed form.
//
// A collector such as Docker Compose may have mixed the output of several processes in one log. Each line then has a
// "source", which gets a reader and a `ParsedFile` of its own. The reading callback returns true to ask for the next
// line.
import { BadInput } from "../../base/input/bad_input.ts";
import type { ReaderChoice } from "../classify/choose_reader.ts";
import { SUPPORTED_FORMATS } from "../events/format_traits.ts";
import type { Interruption } from "../events/log_event.ts";
import { MessageStore } from "../events/message_store.ts";
import { isRecordedLine } from "../native/log_line.ts";
import { LogReader } from "../native/log_reader.ts";
import { EventPacker } from "../events/packed_events.ts";
import type { SavedLine } from "../lines/saved_line.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { TestReader } from "../foreign/test_output/test_reader.ts";
import type { ParseContext, ParsedFile } from "./parse_log.ts";

const REPLACEMENT_CHARACTER = "\ufffd";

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
  if (parser.mayHaveInvalidText) yield* log.read(() => true, /* isStrict */ true);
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
    if (skipsText && !this.#sources.has(name) && !isRaftfoldLine(text)) {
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
    return new LogReader(log.name, { otherFormats: SUPPORTED_FORMATS, statedLogs, skipsText, locate: log.locate });
  }
}

function isRaftfoldLine(text: string): boolean {
  return isRecordedLine(text) || /^raftfold:/i.test(text);
}

export function lineTooLongError(log: SavedLog, { cause, line }: Interruption): BadInput {
  const remedy = '"Limits" in docs/reference/message-logs.md says how to raise that';
  return new BadInput(`${log.describe(line)}: ${cause}. ${remedy}.`);
}

function lostLineError(log: SavedLog, { cause, line }: Interruption): BadInput {
  return new BadInput(`${log.describe(line)}: ${cause}. Save the log again.`);
}

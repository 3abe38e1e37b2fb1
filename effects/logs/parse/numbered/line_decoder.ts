// Decodes one numbered line of `recordLog` by itself. Numbered lines may be saved in any order, so the lines before it
// may be found later or never. `LogReader` normally keeps state from line to line, which this wrapper sidesteps.
import { RecordingError } from "../../../base/input/recording_error.ts";
import type { LogEvent } from "../../events/log_event.ts";
import { LogReader, type LogReaderOptions } from "../../native/log_reader.ts";
import { plainLine } from "../../lines/saved_line.ts";

type DecoderOptions = Required<Pick<LogReaderOptions, "locate" | "statedLogs">>;

export class LineDecoder {
  /** Reads all steps and states. It never gets a header, and so accepts every node. */
  readonly reader: LogReader;
  readonly #options: DecoderOptions;

  constructor(options: DecoderOptions) {
    this.#options = options;
    this.reader = new LogReader("", options);
    this.reader.disk = "logged";
  }

  /** Decodes a header into the states that it gives, with a new reader that no earlier line can affect. */
  header(text: string, line: number): readonly LogEvent[] {
    return new LogReader("", { ...this.#options, skipsText: true }).take(text, plainLine(text, line));
  }

  /** Decodes a step or a state. Throws a `RecordingError` for any other line. */
  event(text: string, line: number): LogEvent {
    // Before a node's first step, the reader emits an assumed state. Only the last event is the line's own.
    const event = this.reader.take(text, plainLine(text, line)).at(-1);
    if (event === undefined) {
      const { file, line: at } = this.#options.locate(line);
      throw new RecordingError({ file, at, unit: "line" }, "a numbered line must be a header, a state or a message");
    }
    if (event.happened.kind !== "state") return event;
    // The flags of a state depend on the lines before it, so they are dropped.
    return { ...event, happened: { kind: "state", state: event.happened.state } };
  }
}

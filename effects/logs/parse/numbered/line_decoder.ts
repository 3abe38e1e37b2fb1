// Decodes a line of `recordLog` without the lines before it, which may be found later or never.
import { RecordingError } from "../../../base/input/recording_error.ts";
import type { LogEvent } from "../../events/log_event.ts";
import { LogReader, type LogReaderOptions } from "../../native/log_reader.ts";
import { plainLine } from "../../lines/saved_line.ts";

type DecoderOptions = Required<Pick<LogReaderOptions, "locate" | "statedLogs">>;

export class LineDecoder {
  /** It gets no header, so it accepts every node. */
  readonly reader: LogReader;
  readonly #options: DecoderOptions;

  constructor(options: DecoderOptions) {
    this.#options = options;
    this.reader = new LogReader("", options);
    this.reader.disk = "logged";
  }

  /** The states that a header gives. */
  header(text: string, line: number): readonly LogEvent[] {
    return new LogReader("", { ...this.#options, skipsText: true }).take(text, plainLine(text, line));
  }

  /** A step or a state. */
  event(text: string, line: number): LogEvent {
    // Before a node's first step, the reader assumes a state.
    const event = this.reader.take(text, plainLine(text, line)).at(-1);
    if (event !== undefined) {
      return event.happened.kind === "state"
        ? { ...event, happened: { kind: "state", state: event.happened.state } }
        : event;
    }
    const { file, line: at } = this.#options.locate(line);
    throw new RecordingError({ file, at, unit: "line" }, "a numbered line must be a header, a state or a message");
  }
}

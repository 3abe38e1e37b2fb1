// Finds the lines that were messages before they were damaged, for example by a truncation or by interleaved output.
//
// A reader skips a line that it does not recognize, which is right for debug output. But a skipped message would make a
// correct node look faulty. So an unknown line is compared with the shapes of the earlier messages (see
// `line_shapes.ts`), and becomes an unreadable event if it resembles one.
import { LineShapes } from "./line_shapes.ts";
import { type EventReader, isUnreadable, type LogEvent, unreadable } from "../../events/log_event.ts";

export class DamageDetector {
  readonly #reader: EventReader;
  readonly #shapes = new LineShapes();

  constructor(reader: EventReader) {
    this.#reader = reader;
  }

  /** Remembers the shape of a line that has given this event. */
  learn(text: string, event: LogEvent): void {
    this.#shapes.learn(text, event, this.#reader.format);
  }

  /**
   * Checks the lines that the reader has just completed, and returns their `events` with the damaged lines marked.
   * `testLine` is a line that the test runner has written, and that therefore is no message.
   */
  withDamageMarked(events: readonly LogEvent[], testLine: number | null): readonly LogEvent[] {
    const lines = this.#reader.latestLines ?? [];
    // Nearly every line holds one whole message.
    const only = lines.length === 1 ? lines[0] : undefined;
    if (only?.isUnknown === false && events.length === 1 && events[0].line === only.line) {
      return this.#withResemblance(events, only.text);
    }
    const marked = lines.flatMap(({ isUnknown, line, text }) => {
      const own = events.filter((event) => event.line === line);
      if (own.length > 0) return isUnknown ? own : this.#withResemblance(own, text);
      return isUnknown && line !== testLine ? this.#asDamaged(text, line) : [];
    });
    return [...marked, ...events.filter((event) => !lines.some(({ line }) => line === event.line))];
  }

  /** An unknown line is a damaged message if it resembles one. */
  #asDamaged(text: string, line: number): readonly LogEvent[] {
    const shapes = this.#shapes.resembled(text);
    if (shapes.length === 0) return [];
    const forms = shapes.flatMap(({ form }) => form ?? []);
    const resemblesOnlyRpcs = forms.length === shapes.length;
    return [resemblesOnlyRpcs ? { ...unreadable(line), resembles: forms } : unreadable(line)];
  }

  /** A line that is not a whole call may be debug output, or the remains of a call. */
  #withResemblance(events: readonly LogEvent[], text: string): readonly LogEvent[] {
    const [first] = events;
    const isDoubtful = first.happened.kind === "rpc"
      ? this.#shapes.hasOtherForm(first.happened.rpc.form)
      : first.resembles !== undefined;
    const forms = isDoubtful ? this.#shapes.resembled(text).flatMap(({ form }) => form ?? []) : [];
    if (!isUnreadable(first)) this.learn(text, first);
    return isDoubtful ? events.with(0, { ...first, resembles: [...first.resembles ?? [], ...forms] }) : events;
  }
}

// Stores the order in which the events of several logs are merged, in about two bytes per event. A merged run can have
// tens of millions of events, so a reference and a position for each would be too large.
//
// The order is divided into blocks of 256 events. Within a block, the events of one log form a "span", which stores
// that log and a first position once. Each event then needs only its span and a small offset, which `PackedNumbers`
// compresses.
import { LazyList } from "../../base/collections/lazy_list.ts";
import { PackedNumbers } from "../../base/collections/packed_numbers.ts";
import type { Events, LogEvent } from "../events/log_event.ts";
import type { ProcessLog } from "../parse/process_log.ts";

type Source = Pick<ProcessLog, "events" | "file">;

/** The number of events in a block. It keeps each offset within a byte. */
const BLOCK_EVENTS = 256;

export class MergedOrder {
  /** By span: its log, and the position of its first event there. */
  readonly #sources: Source[] = [];
  readonly #firsts = new PackedNumbers();
  /** The span of each log in the current block. */
  readonly #open = new Map<Source, number>();
  /** By event: its span, its distance from the span's first event, and 1 if it is unconfirmed. */
  readonly #spans = new PackedNumbers();
  readonly #offsets = new PackedNumbers();
  readonly #unconfirmed = new PackedNumbers();

  get length(): number {
    return this.#spans.length;
  }

  /** Appends the event at `position` of `source`. It is unconfirmed if no log shows that its message was sent. */
  push(source: Source, position: number, isUnconfirmed = false): void {
    if (this.length % BLOCK_EVENTS === 0) this.#open.clear();
    let span = this.#open.get(source);
    if (span === undefined) {
      span = this.#sources.push(source) - 1;
      this.#open.set(source, span);
      this.#firsts.push(position);
    }
    this.#spans.push(span);
    this.#offsets.push(position - this.#firsts.get(span));
    this.#unconfirmed.push(Number(isUnconfirmed));
  }

  /** The events, numbered as if they were the lines after `firstLine` of one file, so that lines show their order. */
  events(firstLine: number): Events {
    return new LazyList(this.length, (i): LogEvent => {
      const { at, happened, node } = this.#eventAt(i);
      return { node, at, line: firstLine + i + 1, happened, isUnconfirmed: this.#unconfirmed.get(i) === 1 };
    });
  }

  /** The file and the line that an event comes from. */
  placeOf(index: number): { readonly file: number; readonly line: number } {
    return { file: this.#sources[this.#spans.get(index)].file, line: this.#eventAt(index).line };
  }

  #eventAt(index: number): LogEvent {
    const span = this.#spans.get(index);
    return this.#sources[span].events.get(this.#firsts.get(span) + this.#offsets.get(index));
  }
}

// The body of one response with server-sent events. It queues the events of a watch until the client reads them.
//
// Two loops meet at the queue. `pump` takes events from the watch, and pauses while the queue is full. The HTTP server
// calls `#pull` whenever it has sent the previous chunk, which waits while the queue is empty. The queued events of all
// streams are counted together in `EventBytes`, so that `event_stream.ts` can limit their memory.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { encodeText, type EventBytes, MAX_SMALL_EVENT_BYTES, type ServerEvent } from "./event_bytes.ts";

/** The bytes that wait for a slow client before the event source is paused. */
const MAX_BUFFERED = 16_384;

/**
 * Some clients ignore an id without data, and would miss the changes during a reconnect before their first event. Its name
 * hides this event from `onmessage`, and the lack of a space hides it from parsers that look for `data: `.
 */
const POSITION_EVENT = 'event: position\ndata:{"type":"position"}\n';

export class WatchStream {
  readonly body: ReadableStream<Uint8Array<ArrayBuffer>>;
  readonly #controller = new AbortController();
  readonly #bytes: EventBytes;
  #output: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>> | undefined;
  #lastId: string;
  /** The events that the HTTP server has not asked for yet, oldest first. */
  #queue: Bytes[] = [];
  /** The events of the chunk that the HTTP server is sending. */
  #sending: readonly Bytes[] = [];
  /** The bytes in `#queue` and `#sending`. */
  #size = 0;
  #hasReadSinceKeepAlive = true;
  /** Resumes `#pull`, which waits for an event. */
  #wakeClient: () => void = () => {};
  /** Resumes `pump`, which waits for room in the queue. */
  #wakeSource: () => void = () => {};

  /** `isAllowed` is asked before each chunk, because the client's token may have been replaced. */
  constructor(startId: string, bytes: EventBytes, readonly isAllowed: () => boolean) {
    this.#lastId = startId;
    this.#bytes = bytes;
    this.#add(encodeText(`${POSITION_EVENT}id: ${startId}\n\n`));
    this.body = new ReadableStream({
      start: (output) => {
        this.#output = output;
      },
      pull: (output) => this.#pull(output),
      cancel: () => this.#discard(),
    }, { highWaterMark: 0 });
  }

  /** Aborts when the stream ends. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether the client has left a large event unread since the last keep-alive. */
  get isStalled(): boolean {
    return !this.#hasReadSinceKeepAlive && this.#size > MAX_BUFFERED;
  }

  /** Ends the stream after its queued events. They stop counting as held now, because the client may never read them. */
  end(): void {
    if (this.signal.aborted) return;
    for (const event of [...this.#sending, ...this.#queue]) this.#bytes.release(event);
    this.#controller.abort();
    this.#wakeClient();
    this.#wakeSource();
  }

  /** Ends the stream and drops its queued events. */
  abort(): void {
    this.#discard();
    this.#output?.error(new Error("Aborted a watch that the client stopped reading."));
  }

  keepAlive(line: string): void {
    this.#hasReadSinceKeepAlive = false;
    if (this.#size <= MAX_BUFFERED) this.#add(encodeText(`${line}\nid: ${this.#lastId}\n\n`));
  }

  /** Queues `events` until they or the stream end, and pauses while the queue is full. */
  async pump(events: AsyncIterable<ServerEvent>): Promise<void> {
    try {
      for await (const { id, data } of events) {
        if (this.signal.aborted) break;
        if (id !== undefined) this.#lastId = id;
        if (data === undefined) continue;
        this.#add(this.#bytes.encode(id, data));
        while (this.#size > MAX_BUFFERED && !this.signal.aborted) {
          await new Promise<void>((resolve) => this.#wakeSource = resolve);
        }
        if (this.signal.aborted) break;
      }
    } catch {
      // The client reconnects and resumes after the last event that it received.
    }
    this.end();
  }

  #add(event: Bytes): void {
    this.#queue.push(event);
    this.#size += event.length;
    this.#bytes.hold(event);
    this.#wakeClient();
  }

  #discard(): void {
    this.end();
    this.#queue = [];
    this.#sending = [];
  }

  /** The server asks for more once it has sent the previous chunk. */
  async #pull(output: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>>): Promise<void> {
    this.#hasReadSinceKeepAlive = true;
    for (const event of this.#sending) {
      this.#size -= event.length;
      if (!this.signal.aborted) this.#bytes.release(event);
    }
    this.#sending = [];
    this.#wakeSource();
    if (this.#queue.length === 0 && !this.signal.aborted) {
      await new Promise<void>((resolve) => this.#wakeClient = resolve);
    }
    if (!this.isAllowed()) this.#discard();
    if (this.#queue.length === 0) return output.close();
    this.#sending = this.#queue.splice(0, eventsInNextChunk(this.#queue));
    const chunk = this.#sending.length === 1 ? this.#sending[0] : concatBytes(this.#sending);
    output.enqueue(chunk as Uint8Array<ArrayBuffer>);
  }
}

/** Small events are joined into one chunk. A large one is sent as it is, so that no stream has its own copy. */
function eventsInNextChunk(queue: readonly Bytes[]): number {
  const firstLarge = queue.findIndex(({ length }) => length > MAX_SMALL_EVENT_BYTES);
  return firstLarge < 0 ? queue.length : Math.max(firstLarge, 1);
}

// The bytes of server-sent events. Streams share them, so that an event costs the same for one watcher as for a thousand.
import type { Bytes } from "../../../core/entry.ts";

/** An event. One without data only advances the position that the next keep-alive reports. */
export interface ServerEvent<Data = string | SharedData> {
  /** The value of `Last-Event-ID` that resumes after this event. */
  readonly id?: string;
  readonly data?: Data;
}

/** Data that many streams send. It is the same whenever `source`, `form` and the event's id are. */
export interface SharedData {
  readonly source: object;
  readonly form: string;
  text(): string;
}

/** Smaller events are not counted. Each stream holds only a few of them. */
export const MAX_SMALL_EVENT_BYTES = 4_096;
/** After encoding this much, the cache starts over. A watcher that is further behind encodes its events again. */
const MAX_CACHED_BYTES = 2 * 2 ** 20;
/** About what the cache needs for an event besides its bytes. */
const BYTES_PER_EVENT = 256;

const ENCODER = new TextEncoder();

export class EventBytes {
  #cache = new WeakMap<object, Map<string, Bytes>>();
  #cachedBytes = 0;
  /** For each large event, the number of streams that have not sent it yet. */
  readonly #holders = new Map<Bytes, number>();
  #held = 0;

  /** The size of the large events that wait for clients. Each counts once. */
  get held(): number {
    return this.#held;
  }

  encode(id: string | undefined, data: string | SharedData): Bytes {
    if (typeof data === "string") return encodeEvent(id, data);
    const key = `${id} ${data.form}`;
    const cached = this.#cache.get(data.source)?.get(key);
    if (cached !== undefined) return cached;
    if (this.#cachedBytes > MAX_CACHED_BYTES) {
      this.#cache = new WeakMap();
      this.#cachedBytes = 0;
    }
    const bytes = encodeEvent(id, data.text());
    this.#cache.set(data.source, (this.#cache.get(data.source) ?? new Map()).set(key, bytes));
    this.#cachedBytes += bytes.length + BYTES_PER_EVENT;
    return bytes;
  }

  hold(bytes: Bytes): void {
    if (bytes.length <= MAX_SMALL_EVENT_BYTES) return;
    const holders = this.#holders.get(bytes) ?? 0;
    if (holders === 0) this.#held += bytes.length;
    this.#holders.set(bytes, holders + 1);
  }

  release(bytes: Bytes): void {
    const holders = this.#holders.get(bytes);
    if (holders === undefined) return;
    if (holders > 1) {
      this.#holders.set(bytes, holders - 1);
      return;
    }
    this.#holders.delete(bytes);
    this.#held -= bytes.length;
  }
}

function encodeEvent(id: string | undefined, data: string): Bytes {
  return encodeText(`${id === undefined ? "" : `id: ${id}\n`}data: ${data.replaceAll(/\r\n|\r|\n/g, "\ndata: ")}\n\n`);
}

export function encodeText(text: string): Bytes {
  return ENCODER.encode(text);
}

// Broadcasts node events. A slow listener never blocks the node: when its buffer is full it loses older events, but
// never the latest of a type, so it still learns the current state.
import type { NodeEvent } from "../contract/raft_node.ts";

const MAX_BUFFERED_EVENTS = 256;

export class Events {
  readonly #listeners = new Set<Listener>();
  #ended = false;

  emit(event: NodeEvent): void {
    for (const listener of this.#listeners) listener.take(event);
  }

  /** Ends every listener's iteration. */
  end(): void {
    this.#ended = true;
    for (const listener of this.#listeners) listener.end();
    this.#listeners.clear();
  }

  /** Yields future events until the listener returns or `end` is called. */
  listen(): AsyncIterable<NodeEvent> {
    const listener = new Listener(() => this.#listeners.delete(listener));
    if (this.#ended) listener.end();
    else this.#listeners.add(listener);
    return { [Symbol.asyncIterator]: () => listener };
  }
}

class Listener implements AsyncIterator<NodeEvent> {
  readonly #leave: () => void;
  readonly #waiting: NodeEvent[] = [];
  #wake: ((result: IteratorResult<NodeEvent>) => void) | null = null;
  #ended = false;

  constructor(leave: () => void) {
    this.#leave = leave;
  }

  take(event: NodeEvent): void {
    const wake = this.#wake;
    if (wake !== null) {
      this.#wake = null;
      wake({ done: false, value: event });
      return;
    }
    this.#waiting.push(event);
    if (this.#waiting.length > MAX_BUFFERED_EVENTS) this.#drop();
  }

  end(): void {
    this.#ended = true;
    this.#wake?.({ done: true, value: undefined });
    this.#wake = null;
  }

  next(): Promise<IteratorResult<NodeEvent>> {
    const event = this.#waiting.shift();
    if (event !== undefined) return Promise.resolve({ done: false, value: event });
    if (this.#ended) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => this.#wake = resolve);
  }

  return(): Promise<IteratorResult<NodeEvent>> {
    this.#leave();
    this.end();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Drops the oldest event that a later one of its type supersedes. A full buffer always contains one. */
  #drop(): void {
    const index = this.#waiting.findIndex((event, i) =>
      this.#waiting.slice(i + 1).some(({ type }) => type === event.type)
    );
    this.#waiting.splice(index, 1);
  }
}

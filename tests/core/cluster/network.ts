// A simulated network that drops, duplicates, delays and reorders messages, but never forges or corrupts them.
import type { NodeId, PeerMessage } from "../../../core/mod.ts";

/** A message in flight. */
export interface Envelope {
  /** A sequence number, starting at 1. */
  readonly number: number;
  readonly message: PeerMessage;
}

/** A message filter. Omitted fields match anything. */
export interface Selection {
  readonly from?: NodeId;
  readonly to?: NodeId;
  readonly type?: string;
}

/** The messages in flight and the blocked links. */
export class Network {
  /** Whether a blocked link loses the messages that are sent on it. Otherwise it delays them. */
  isLossy = true;
  /** Whether the link between two nodes is blocked. */
  isCut: (link: Pick<PeerMessage, "from" | "to">) => boolean = () => false;
  readonly #waiting = new Map<NodeId, Envelope[]>();
  #count = 0;

  /** Keeps up to `capacity` messages per receiver, and drops the oldest first. */
  constructor(readonly capacity = Infinity) {}

  get isEmpty(): boolean {
    return [...this.#waiting.values()].every(({ length }) => length === 0);
  }

  send(message: PeerMessage): void {
    if (this.isLossy && this.isCut(message)) return;
    const waiting = this.#to(message.to);
    waiting.push({ number: ++this.#count, message });
    if (waiting.length > this.capacity) waiting.shift();
  }

  /** The messages to `to` that no partition blocks, oldest first. */
  deliverable(to: NodeId): readonly Envelope[] {
    return this.#to(to).filter(({ message }) => !this.isCut(message));
  }

  /** The selected messages in flight, oldest first, even if their link is blocked by now. */
  select({ from, to, type }: Selection = {}): readonly Envelope[] {
    return [...this.#waiting.values()].flat().sort((a, b) => a.number - b.number).filter(({ message }) =>
      (from ?? message.from) === message.from && (to ?? message.to) === message.to &&
      (type ?? message.type) === message.type
    );
  }

  /** Removes a delivered or dropped message. */
  take(envelope: Envelope): void {
    const waiting = this.#to(envelope.message.to);
    const position = waiting.indexOf(envelope);
    if (position >= 0) waiting.splice(position, 1);
  }

  /** Removes and returns the selected messages. */
  takeAll(selection?: Selection): readonly PeerMessage[] {
    const envelopes = this.select(selection);
    for (const envelope of envelopes) this.take(envelope);
    return envelopes.map(({ message }) => message);
  }

  /** Reverses the order of the selected messages, and returns them in their new order. */
  reverse(selection: Selection): readonly PeerMessage[] {
    const numbers = this.select(selection).map(({ number }) => number);
    const messages = this.takeAll(selection).toReversed();
    messages.forEach((message, i) => this.#to(message.to).push({ number: numbers[i], message }));
    for (const waiting of this.#waiting.values()) waiting.sort((a, b) => a.number - b.number);
    return messages;
  }

  #to(id: NodeId): Envelope[] {
    let waiting = this.#waiting.get(id);
    if (waiting === undefined) this.#waiting.set(id, waiting = []);
    return waiting;
  }
}

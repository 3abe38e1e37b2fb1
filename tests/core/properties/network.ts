// A simulated network that drops, duplicates, delays and reorders messages, but never forges or corrupts them.
import type { NodeId, PeerMessage } from "../../../core/mod.ts";

/** The maximum number of queued messages per receiver. The oldest are dropped first. */
const CAPACITY = 64;

/** A message in flight. */
export interface Envelope {
  /** A sequence number, starting at 1. */
  readonly number: number;
  readonly message: PeerMessage;
}

/** The messages in flight. */
export class Network {
  readonly #waiting = new Map<NodeId, Envelope[]>();
  #mask = 0;
  #lossy = false;
  #count = 0;

  send(message: PeerMessage): void {
    if (this.#lossy && this.#isCut(message)) return;
    const waiting = this.#to(message.to);
    waiting.push({ number: ++this.#count, message });
    if (waiting.length > CAPACITY) waiting.shift();
  }

  /** The messages to `to` that no partition blocks, oldest first. */
  deliverable(to: NodeId): readonly Envelope[] {
    return this.#to(to).filter(({ message }) => !this.#isCut(message));
  }

  /** Removes a delivered or dropped message. */
  take(envelope: Envelope): void {
    const waiting = this.#to(envelope.message.to);
    const position = waiting.indexOf(envelope);
    if (position >= 0) waiting.splice(position, 1);
  }

  /**
   * Partitions the nodes in `mask` from the rest; 0 heals. Messages across it are lost if `lossy`, and otherwise
   * delayed.
   */
  partition(mask: number, lossy: boolean): void {
    this.#mask = mask;
    this.#lossy = lossy;
  }

  #isCut({ from, to }: PeerMessage): boolean {
    return isIn(this.#mask, from) !== isIn(this.#mask, to);
  }

  #to(id: NodeId): Envelope[] {
    let waiting = this.#waiting.get(id);
    if (waiting === undefined) this.#waiting.set(id, waiting = []);
    return waiting;
  }
}

/** Whether the bit of node `id` is set. */
export function isIn(mask: number, id: NodeId): boolean {
  return ((mask >> (id - 1)) & 1) === 1;
}

/** Shuffles deterministically by the seed `number`, and omits about a quarter of the messages to delay them. */
export function shuffled(envelopes: readonly Envelope[], number: number): readonly Envelope[] {
  const keyed = envelopes.map((envelope) => ({
    envelope,
    key: Math.imul(envelope.number, 0x9e3779b1 * number) >>> 16,
  }));
  return keyed.filter(({ key }) => key % 4 > 0).sort((a, b) => a.key - b.key).map(({ envelope }) => envelope);
}

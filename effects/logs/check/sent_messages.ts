// A set of all messages that the reducers have sent, in about five bytes each. The check uses it to verify that each
// delivered message was really sent.
//
// The network may deliver a message at any later time, so none is forgotten. Only a 32-bit fingerprint of its 52-bit
// hash is stored. A collision can hide that a message was never sent, but cannot blame one that was.
import type { PeerMessage } from "../../../core/message.ts";
import { MessageKeys } from "../../wire/message_keys.ts";

const MIN_SLOTS = 1 << 10;

/**
 * The other 20 bits of a hash choose its slot. They are not stored, so a table cannot be rehashed. When it is full, a
 * larger one is added in front of it.
 */
const MAX_SLOTS = 1 << 20;

const MAX_LOAD = 0.75;

export class SentMessages {
  readonly #keys = new MessageKeys();
  /** Open-addressing tables, the latest first. A free slot has 0. */
  readonly #tables: Int32Array[] = [new Int32Array(MIN_SLOTS)];
  /** The number of used slots in the latest table. */
  #used = 0;

  add(message: PeerMessage): void {
    const hash = this.#keys.hashOf(message, message.to);
    const table = this.#tables[0];
    const slot = slotOf(table, hash);
    if (table[slot] !== 0) return;
    table[slot] = fingerprintOf(hash);
    if (++this.#used < MAX_LOAD * table.length) return;
    this.#tables.unshift(new Int32Array(Math.min(4 * table.length, MAX_SLOTS)));
    this.#used = 0;
  }

  has(message: PeerMessage): boolean {
    const hash = this.#keys.hashOf(message, message.to);
    for (const table of this.#tables) if (table[slotOf(table, hash)] !== 0) return true;
    return false;
  }
}

/** The low 32 bits of the hash, but never 0, which marks a free slot. */
function fingerprintOf(hash: number): number {
  return (hash | 0) || 1;
}

/** The slot that holds the hash, or else the free one for it. */
function slotOf(table: Int32Array, hash: number): number {
  const mask = table.length - 1;
  const fingerprint = fingerprintOf(hash);
  let slot = (hash / 2 ** 32) & mask;
  while (table[slot] !== 0 && table[slot] !== fingerprint) slot = (slot + 1) & mask;
  return slot;
}

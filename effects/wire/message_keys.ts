// Identifies messages by content, so that receipts can be matched to sends.
//
// Entries are hashed without their data, because index and term determine it. Snapshot data is excluded, because the
// host replaces it in transit.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, NodeId } from "../../core/entry.ts";
import type { PeerMessage, Persisted } from "../../core/message.ts";
import { Hasher, hashHeader, hashPosition, type UnhashedFlag } from "../wire/hash.ts";
import { PayloadStripper } from "./payload.ts";
import { typeCode } from "../wire/entry.ts";
import { writeMessage } from "../wire/message.ts";
import { type HasOnly, type HeaderName, MESSAGE_TYPES } from "../wire/message_table.ts";
import { Writer } from "../wire/writer.ts";

/** The tag for messages that are hashed through their wire encoding. */
const ENCODED = 0;
const APPEND = MESSAGE_TYPES.code("Append");
const APPEND_RESPONSE = MESSAGE_TYPES.code("AppendResponse");
const HEARTBEAT = MESSAGE_TYPES.code("Heartbeat");
const HEARTBEAT_RESPONSE = MESSAGE_TYPES.code("HeartbeatResponse");
const INSTALL_SNAPSHOT = MESSAGE_TYPES.code("InstallSnapshot");
const PERSISTED = MESSAGE_TYPES.code("Persisted");

const INITIAL_SLOTS = 1 << 14;

/** The words of a slot: both halves of a message's hash, and its key plus 1, so that 0 marks a free slot. */
const HIGH = 0;
const LOW = 1;
const KEY = 2;
const SLOT_WORDS = 3;

/** Assigns consecutive keys from 0. Equal messages get the same key. */
export class MessageKeys {
  /** The number of distinct messages. */
  size = 0;
  /** Messages of different epochs are never equal. */
  epoch = 0;
  /**
   * The keys of heartbeat responses without a read round. A host removes the round until its promise is stored
   * (`promise_record.ts`), so such a receipt may belong to a send with another key.
   */
  readonly ambiguous = new Set<number>();
  readonly #hasher = new Hasher();
  readonly #stripper = new PayloadStripper("hash");
  readonly #writer = new Writer(64);
  /** An open-addressing table with linear probing, which is at most half full. */
  #table = new Int32Array(SLOT_WORDS * INITIAL_SLOTS);
  #mask = INITIAL_SLOTS - 1;

  /** Returns the key of `message`. `self` identifies the node for `Persisted`, which has no sender. */
  of(message: PeerMessage | Persisted, self: NodeId): number {
    const hasher = this.#hasher;
    hasher.reset();
    hasher.word(this.epoch);
    this.#hash(hasher, message, self);
    const key = this.#findOrAssignKey(hasher.high(), hasher.low());
    if (message.type === "HeartbeatResponse" && O.isNone(message.read)) this.ambiguous.add(key);
    return key;
  }

  /** A 52-bit hash of `message`, for callers that keep a table of their own. It assigns no key. */
  hashOf(message: PeerMessage | Persisted, self: NodeId): number {
    const hasher = this.#hasher;
    hasher.reset();
    this.#hash(hasher, message, self);
    return (hasher.high() >>> 12) * 2 ** 32 + (hasher.low() >>> 0);
  }

  #hash(hasher: Hasher, message: PeerMessage | Persisted, self: NodeId): void {
    switch (message.type) {
      case "Append":
        message satisfies HasOnly<HeaderName | "prev" | "entries" | "commit">;
        hashHeader(hasher, APPEND, message);
        hashPosition(hasher, message.prev);
        hasher.number(message.commit);
        return hashEntryPositions(hasher, message.entries);
      case "AppendResponse":
        message satisfies HasOnly<HeaderName | "index" | "hint">;
        hashHeader(hasher, APPEND_RESPONSE, message);
        hasher.number(message.index);
        return O.isSome(message.hint) ? hashPosition(hasher, message.hint.value) : hasher.boolean(false);
      case "Heartbeat":
        message satisfies HasOnly<HeaderName | "commit" | "read" | UnhashedFlag>;
        hashHeader(hasher, HEARTBEAT, message);
        hasher.number(message.commit);
        return hasher.optional(message.read);
      case "HeartbeatResponse":
        message satisfies HasOnly<HeaderName | "read">;
        hashHeader(hasher, HEARTBEAT_RESPONSE, message);
        return hasher.optional(message.read);
      case "InstallSnapshot":
        message satisfies HasOnly<HeaderName | "snapshot">;
        hashHeader(hasher, INSTALL_SNAPSHOT, message);
        return hashPosition(hasher, message.snapshot);
      case "Persisted":
        message satisfies HasOnly<"term" | "last" | "snapshot">;
        hasher.word(PERSISTED);
        hasher.number(self);
        hasher.number(message.term);
        hashPosition(hasher, message.last);
        return hasher.optional(message.snapshot);
    }
    hasher.word(ENCODED); // the remaining types are rare, so speed does not matter
    this.#writer.reset();
    writeMessage(this.#writer, this.#stripper.message(message));
    hasher.bytes(this.#writer.view());
  }

  #findOrAssignKey(high: number, low: number): number {
    const table = this.#table;
    let slot = low & this.#mask;
    while (table[SLOT_WORDS * slot + KEY] !== 0) {
      const at = SLOT_WORDS * slot;
      if (table[at + HIGH] === high && table[at + LOW] === low) return table[at + KEY] - 1;
      slot = (slot + 1) & this.#mask;
    }
    const key = this.size++;
    writeSlot(table, slot, high, low, key + 1);
    if (2 * this.size > this.#mask) this.#grow();
    return key;
  }

  #grow(): void {
    const old = this.#table;
    this.#mask = 2 * this.#mask + 1;
    const table = new Int32Array(SLOT_WORDS * (this.#mask + 1));
    for (let at = 0; at < old.length; at += SLOT_WORDS) {
      if (old[at + KEY] === 0) continue;
      let slot = old[at + LOW] & this.#mask;
      while (table[SLOT_WORDS * slot + KEY] !== 0) slot = (slot + 1) & this.#mask;
      writeSlot(table, slot, old[at + HIGH], old[at + LOW], old[at + KEY]);
    }
    this.#table = table;
  }
}

function writeSlot(table: Int32Array, slot: number, high: number, low: number, storedKey: number): void {
  const at = SLOT_WORDS * slot;
  table[at + HIGH] = high;
  table[at + LOW] = low;
  table[at + KEY] = storedKey;
}

function hashEntryPositions(hasher: Hasher, entries: readonly Entry[]): void {
  hasher.word(entries.length);
  for (let i = 0; i < entries.length; i++) {
    const { index, term, type, size } = entries[i];
    hasher.number(index);
    hasher.number(term);
    hasher.word(typeCode(type));
    hasher.number(size);
  }
}

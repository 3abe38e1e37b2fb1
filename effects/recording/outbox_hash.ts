// Hashes the effects of each step, so that a replay can verify that it produces the same ones as the recorded run.
//
// This runs for every step of a live node. Frequent effects are therefore hashed field by field, and only rare ones
// through their wire encoding. The hashes are stored in recordings, so the tags and the order of the fields must not
// change.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, Proposal } from "../../core/entry.ts";
import type { PeerMessage, Persisted } from "../../core/message.ts";
import type { Effect, Outbox, Persist } from "../../core/outbox.ts";
import { writeMessage } from "../wire/message.ts";
import type { HasOnly, HeaderName } from "../wire/message_table.ts";
import { writeEffect } from "../wire/outbox.ts";
import { writeSnapshot } from "../wire/snapshot.ts";
import { Writer } from "../wire/writer.ts";
import { EntryHasher } from "./entry_hash.ts";
import { Hasher, hashHeader, hashPosition, type UnhashedFlag } from "../wire/hash.ts";
import type { LogHash } from "./log_hash.ts";
import { type Payloads, PayloadStripper } from "../wire/payload.ts";

/** Tags for hashed effects and messages. `ENCODED` precedes the wire encoding of any other type. */
const ENCODED = 0;
const SEND = 11;
const PERSIST = 1;
const APPLY = 2;
const APPENDED = 3;
const READ_READY = 4;
const APPEND = 5;
const APPEND_RESPONSE = 6;
const HEARTBEAT = 7;
const HEARTBEAT_RESPONSE = 8;
const PERSISTED = 9;
const FORWARDED_PROPOSE = 10;

/** Feeds outboxes to a hasher. */
export class OutboxHash {
  readonly #log: LogHash;
  readonly #writer = new Writer(256);
  readonly #proposals: EntryHasher;
  readonly #stripper: PayloadStripper;
  /** Caches the hash of the last entry array, because the same array is persisted and sent to every peer. */
  #cachedEntries: readonly Entry[] | null = null;
  readonly #entriesHash = new Hasher();

  /** `log` provides cached entry hashes. */
  constructor(log: LogHash, payloads: Payloads) {
    this.#log = log;
    this.#proposals = new EntryHasher(payloads);
    this.#stripper = new PayloadStripper(payloads);
  }

  outbox(hasher: Hasher, outbox: Outbox): void {
    hasher.word(outbox.length);
    for (let i = 0; i < outbox.length; i++) this.#addEffect(hasher, outbox[i]);
    this.#cachedEntries = null; // do not retain entries that the node has compacted
  }

  #addEffect(hasher: Hasher, effect: Effect): void {
    switch (effect.type) {
      case "Persist":
        hasher.word(PERSIST);
        this.#addPersist(hasher, effect);
        return;
      case "Send":
        hasher.word(SEND);
        this.#addMessage(hasher, effect.message);
        return;
      case "Apply":
        hasher.word(APPLY);
        this.#addEntries(hasher, effect.entries);
        return;
      case "Appended":
        hasher.word(APPENDED);
        hasher.number(effect.ticket);
        hasher.number(effect.first);
        hasher.number(effect.count);
        return;
      case "ReadReady":
        hasher.word(READ_READY);
        hasher.number(effect.ticket);
        hasher.number(effect.index);
        return;
    }
    this.#addEncoded(hasher, effect, writeEffect);
  }

  #addPersist(hasher: Hasher, { hardState, entries, snapshot, sync, then }: Persist): void {
    if (O.isNone(hardState)) {
      hasher.word(0);
    } else {
      hasher.word(1);
      hasher.number(hardState.value.term);
      hasher.optional(hardState.value.vote);
      hasher.number(hardState.value.commit);
    }
    this.#addEntries(hasher, entries);
    if (O.isNone(snapshot)) {
      hasher.word(0);
    } else {
      this.#writer.reset();
      writeSnapshot(this.#writer, snapshot.value);
      hasher.bytes(this.#writer.view());
    }
    hasher.boolean(sync);
    hasher.word(then.length);
    for (let i = 0; i < then.length; i++) this.#addMessage(hasher, then[i]);
  }

  #addMessage(hasher: Hasher, message: PeerMessage | Persisted): void {
    switch (message.type) {
      case "Append":
        message satisfies HasOnly<HeaderName | "prev" | "entries" | "commit">;
        hashHeader(hasher, APPEND, message);
        hashPosition(hasher, message.prev);
        hasher.number(message.commit);
        this.#addEntries(hasher, message.entries);
        return;
      case "AppendResponse":
        message satisfies HasOnly<HeaderName | "index" | "hint">;
        hashHeader(hasher, APPEND_RESPONSE, message);
        hasher.number(message.index);
        if (O.isNone(message.hint)) {
          hasher.word(0);
        } else {
          hasher.word(1);
          hashPosition(hasher, message.hint.value);
        }
        return;
      case "Heartbeat":
        message satisfies HasOnly<HeaderName | "commit" | "read" | UnhashedFlag>;
        hashHeader(hasher, HEARTBEAT, message);
        hasher.number(message.commit);
        hasher.optional(message.read);
        return;
      case "HeartbeatResponse":
        message satisfies HasOnly<HeaderName | "read">;
        hashHeader(hasher, HEARTBEAT_RESPONSE, message);
        hasher.optional(message.read);
        return;
      case "Persisted":
        message satisfies HasOnly<"term" | "last" | "snapshot">;
        hasher.word(PERSISTED);
        hasher.number(message.term);
        hashPosition(hasher, message.last);
        hasher.optional(message.snapshot);
        return;
      case "ForwardedPropose":
        message satisfies HasOnly<HeaderName | "entries">;
        hashHeader(hasher, FORWARDED_PROPOSE, message);
        this.#addProposals(hasher, message.entries);
        return;
    }
    this.#addEncoded(hasher, this.#stripper.message(message), writeMessage);
  }

  #addEncoded<A>(hasher: Hasher, value: A, write: (writer: Writer, value: A) => void): void {
    hasher.word(ENCODED);
    this.#writer.reset();
    write(this.#writer, value);
    hasher.bytes(this.#writer.view());
  }

  #addEntries(hasher: Hasher, entries: readonly Entry[]): void {
    hasher.word(entries.length);
    if (entries.length === 0) return;
    const entriesHash = this.#entriesHash;
    if (entries !== this.#cachedEntries) {
      this.#cachedEntries = entries;
      entriesHash.reset();
      for (let i = 0; i < entries.length; i++) this.#log.entry(entriesHash, entries[i]);
    }
    hasher.word(entriesHash.high());
    hasher.word(entriesHash.low());
  }

  #addProposals(hasher: Hasher, proposals: readonly Proposal[]): void {
    hasher.word(proposals.length);
    for (let i = 0; i < proposals.length; i++) {
      this.#proposals.proposal(proposals[i]);
      hasher.word(this.#proposals.high);
      hasher.word(this.#proposals.low);
    }
  }
}

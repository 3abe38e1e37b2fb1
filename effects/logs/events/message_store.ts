// Stores the fields of messages as packed bytes, so that a log with millions of messages fits into memory.
// `PackedEvents` keeps the address that `add` returns, and rebuilds a message on demand.
//
// The wire format is not used, because it refuses or normalizes values that a log may hold, such as entries with a gap.
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type Bytes, type EntryId, type EntryType, NO_BYTES, type Proposal } from "../../../core/entry.ts";
import type { Message, MessageType } from "../../../core/message.ts";
import { buildMessage, forEachField } from "../../wire/message_fields.ts";
import { fieldsOf, type Kind, mayHaveReason, MESSAGE_TYPES, type Values } from "../../wire/message_table.ts";
import { Reader } from "../../wire/reader.ts";
import { WireError } from "../../wire/wire_error.ts";
import { Writer } from "../../wire/writer.ts";
import { LeftOut, payloadHash } from "../../wire/left_out.ts";

/** An address is the number of a chunk times this, plus an offset. A chunk ends with the message that passes it. */
const CHUNK_BYTES = 1 << 18;

/** Shorter payloads take less room than their hashes would. */
const MIN_OMITTED_BYTES = 12;

const ENTRY_TYPES: readonly EntryType[] = ["normal", "confChange", "confChangeV2", "empty"];

/** How a payload is stored. It begins with the varint `length * FORM_COUNT + form`. */
const FORM_COUNT = 4;
const WHOLE = 0;
const HASH = 1;
const LENGTH = 2;

interface Codec<A> {
  write(writer: PayloadWriter, value: A): void;
  read(reader: Reader): A;
}

/** Writes payloads whole until they exceed a budget, and from then on only their length and hash. */
class PayloadWriter extends Writer {
  constructor(public budgetBytes: number) {
    super();
  }

  /** Takes the bytes from the budget, and returns whether it covered them. */
  #spend(bytes: number): boolean {
    this.budgetBytes -= bytes;
    return this.budgetBytes >= 0;
  }

  #chooseForm(data: Bytes, isNeeded: boolean): number {
    if (data instanceof LeftOut) return O.isNone(data.of) ? LENGTH : HASH;
    return isNeeded || data.length < MIN_OMITTED_BYTES || this.#spend(data.length) ? WHOLE : HASH;
  }

  /** A payload that the reducer reads, such as a membership change, must always be kept whole. */
  payload(data: Bytes, retention: "always" | "withinBudget"): void {
    const form = this.#chooseForm(data, retention === "always");
    this.varint(data.length * FORM_COUNT + form);
    if (form === WHOLE) this.raw(data);
    if (form !== HASH) return;
    const { high, low } = payloadHash(data);
    this.u32(high);
    this.u32(low);
  }
}

function readPayload(reader: Reader): Bytes {
  const head = reader.varint();
  const length = Math.floor(head / FORM_COUNT);
  const form = head % FORM_COUNT;
  if (form === WHOLE) return reader.raw(length);
  return new LeftOut(length, form === HASH ? O.some({ high: reader.u32(), low: reader.u32() }) : O.none);
}

function listOf<A>({ read, write }: Codec<A>): Codec<readonly A[]> {
  return {
    write(writer, values) {
      writer.varint(values.length);
      for (const value of values) write(writer, value);
    },
    read(reader) {
      const values: A[] = [];
      for (let count = reader.varint(); count > 0; count--) values.push(read(reader));
      return values;
    },
  };
}

function optionOf<A>({ read, write }: Codec<A>): Codec<O.Option<A>> {
  return {
    write(writer, option) {
      writer.boolean(O.isSome(option));
      if (O.isSome(option)) write(writer, option.value);
    },
    read: (reader) => reader.boolean() ? O.some(read(reader)) : O.none,
  };
}

const whole: Codec<number> = { write: (writer, value) => writer.varint(value), read: (reader) => reader.varint() };
const ids = listOf(whole);

const position: Codec<EntryId> = {
  write(writer, { index, term }) {
    writer.varint(index);
    writer.varint(term);
  },
  read: (reader) => ({ index: reader.varint(), term: reader.varint() }),
};

const proposal: Codec<Proposal> = {
  write(writer, { data, size, type }) {
    writer.u8(ENTRY_TYPES.indexOf(type));
    writer.payload(data, type === "normal" ? "withinBudget" : "always");
    writer.varint(size);
  },
  read: (reader) => ({ type: ENTRY_TYPES[reader.u8()], data: readPayload(reader), size: reader.varint() }),
};

const configuration: Codec<ConfigurationIds> = {
  write(writer, { autoLeave, learners, learnersNext, voters, votersOutgoing }) {
    for (const list of [voters, votersOutgoing, learners, learnersNext]) ids.write(writer, list);
    writer.boolean(autoLeave);
  },
  read: (reader) => ({
    voters: ids.read(reader),
    votersOutgoing: ids.read(reader),
    learners: ids.read(reader),
    learnersNext: ids.read(reader),
    autoLeave: reader.boolean(),
  }),
};

/** Messages with a field of another kind are rare, and are not stored. */
const CODECS: { readonly [K in Kind]?: Codec<Values[K]> } = {
  whole,
  node: whole,
  real: { write: (writer, value) => writer.f64(value), read: (reader) => reader.f64() },
  boolean: { write: (writer, value) => writer.boolean(value), read: (reader) => reader.boolean() },
  bytes: { write: (writer, value) => writer.payload(value, "always"), read: readPayload },
  position,
  entries: listOf({
    write(writer, entry) {
      position.write(writer, entry);
      proposal.write(writer, entry);
    },
    read: (reader) => ({
      index: reader.varint(),
      term: reader.varint(),
      type: ENTRY_TYPES[reader.u8()],
      data: readPayload(reader),
      size: reader.varint(),
    }),
  }),
  proposals: listOf(proposal),
  snapshot: {
    write(writer, snapshot) {
      position.write(writer, snapshot);
      configuration.write(writer, snapshot.configuration);
      writer.payload(snapshot.data, "withinBudget");
    },
    read: (reader) => ({
      ...position.read(reader),
      configuration: configuration.read(reader),
      data: readPayload(reader),
    }),
  },
  configuration,
  "whole?": optionOf(whole),
  "position?": optionOf(position),
};

const STORED_TYPES: ReadonlySet<MessageType> = new Set(
  MESSAGE_TYPES.names.filter((type) =>
    type !== "Resign" && !mayHaveReason(type) && Object.values(fieldsOf(type)).every((kind) => kind in CODECS)
  ),
);

/** Stores the fields that the message table lists. The header and the flags of a message are left to the caller. */
export class MessageStore {
  readonly #chunks: Bytes[] = [];
  readonly #views: DataView[] = [];
  readonly #writer: PayloadWriter;

  /** Once the commands and snapshots exceed `maxPayloadBytes`, each further one is read as a {@linkcode LeftOut}. */
  constructor(maxPayloadBytes: number) {
    this.#writer = new PayloadWriter(maxPayloadBytes);
  }

  /** Returns the address of the fields, or null if the message is not stored. */
  add(message: Message): number | null {
    if (!STORED_TYPES.has(message.type)) return null;
    const writer = this.#writer;
    const address = this.#chunks.length * CHUNK_BYTES + writer.length;
    try {
      forEachField(message, (kind, value) => {
        const isSnapshotData = message.type === "SnapshotAvailable" && kind === "bytes";
        if (isSnapshotData) writer.payload(message.data, "withinBudget");
        else CODECS[kind]?.write(writer, value);
      });
    } catch (error) {
      // A handwritten entry may have an index or a size that is not a safe integer.
      if (!(error instanceof WireError)) throw error;
      writer.reset(address % CHUNK_BYTES);
      return null;
    }
    if (writer.length >= CHUNK_BYTES) this.flush();
    return address;
  }

  /** Makes the messages that were added so far readable. */
  flush(): void {
    if (this.#writer.length === 0) return;
    const chunk = this.#writer.copy();
    this.#chunks.push(chunk);
    this.#views.push(new DataView(chunk.buffer));
    this.#writer.reset();
  }

  /** Returns a copy of `template` with the fields at `address`. */
  read(template: Message, address: number): Message {
    const chunk = Math.floor(address / CHUNK_BYTES);
    const offset = address % CHUNK_BYTES;
    // Ticks are the most frequent, and every pass reads them.
    if (template.type === "Tick") return { type: "Tick", random: this.#views[chunk].getFloat64(offset, true) };
    // A message without fields, such as `Campaign`, may lie past the last chunk.
    const reader = new Reader(this.#chunks[chunk] ?? NO_BYTES, offset);
    return buildMessage(template, (kind, _, before) => CODECS[kind]?.read(reader) ?? before);
  }
}

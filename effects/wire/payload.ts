// A recording keeps payloads in full, as length and hash, or as length only.
//
// Only commands count as payloads; configuration changes are always kept, because the reducer reads them. An omitted
// payload is written as a short note and read as a {@linkcode LeftOut} of the same length, so size limits behave the
// same in a replay.
//
// ```text
// note   length · hash (8), or nothing
// ```
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, Entry, Proposal } from "../../core/entry.ts";
import type { Message, MessageType } from "../../core/message.ts";
import { buildMessage } from "../wire/message_fields.ts";
import { fieldsOf, type Kind, MESSAGE_TYPES, type Values } from "../wire/message_table.ts";
import { decode, type Reader } from "../wire/reader.ts";
import { WireError } from "../wire/wire_error.ts";
import { Writer } from "../wire/writer.ts";
import * as E from "fp-ts/lib/Either.js";
import { Hasher } from "../wire/hash.ts";
import { LeftOut, MAX_PAYLOAD_BYTES, payloadHash } from "../wire/left_out.ts";

/** How much of each command is recorded: all of it, its length and hash, or only its length. */
export type Payloads = "full" | "hash" | "none";

/** Whether an entry holds a command, which a recording may omit. */
export function hasPayload({ type, data }: Proposal): boolean {
  return type === "normal" && data.length > 0;
}

/** The kinds of fields that are lists of entries or proposals. */
type EntryKind = { readonly [K in Kind]: Values[K] extends readonly Proposal[] ? K : never }[Kind];

const ENTRY_KINDS: Readonly<Record<EntryKind, true>> = { entries: true, proposals: true };

/** The types of messages that hold entries or proposals. */
const TYPES_WITH_ENTRIES: ReadonlySet<MessageType> = new Set(
  MESSAGE_TYPES.names.filter((type) => Object.values(fieldsOf(type)).some((kind) => kind in ENTRY_KINDS)),
);

/** Applies `change` to a message's entries or proposals. */
function mapEntries(message: Message, change: <A extends Proposal>(entries: readonly A[]) => readonly A[]): Message {
  if (!TYPES_WITH_ENTRIES.has(message.type)) return message;
  const changes: { readonly [K in Kind]?: (value: Values[K]) => Values[K] } = {
    entries: change,
    proposals: change,
  } satisfies Record<EntryKind, unknown>;
  return buildMessage(message, (kind, _, value) => changes[kind]?.(value) ?? value);
}

/** Replaces a message's payloads with placeholders that keep their hashes. */
export function withHashes(message: Message): Message {
  return mapEntries(message, entriesWithHashes);
}

/** Like {@linkcode withHashes}, for entries or proposals. */
export function entriesWithHashes<A extends Proposal>(entries: readonly A[]): readonly A[] {
  return entries.map((entry) => {
    return hasPayload(entry) && !(entry.data instanceof LeftOut)
      ? { ...entry, data: new LeftOut(entry.data.length, O.some(payloadHash(entry.data, hasher))) }
      : entry;
  });
}

const hasher = new Hasher();

/** Replaces payloads with their length and hash, as the payload mode requires. */
export class PayloadStripper {
  readonly #payloads: Payloads;
  readonly #writer = new Writer(1 << 12);
  readonly #hasher = new Hasher();

  constructor(payloads: Payloads) {
    this.#payloads = payloads;
  }

  /** The message as it is recorded; valid until the next call. */
  message(message: Message): Message {
    return this.#payloads === "full" ? message : mapEntries(message, (entries) => this.#replacePayloads(entries));
  }

  /** The entries as they are recorded; valid until the next call. */
  entries(entries: readonly Entry[]): readonly Entry[] {
    return this.#payloads === "full" ? entries : this.#replacePayloads(entries);
  }

  #replacePayloads<A extends Proposal>(entries: readonly A[]): readonly A[] {
    this.#writer.reset();
    return entries.map((entry) => hasPayload(entry) ? { ...entry, data: this.#writeNote(entry.data) } : entry);
  }

  #writeNote(data: Bytes): Bytes {
    const writer = this.#writer;
    const at = writer.length;
    writer.varint(data.length);
    if (this.#payloads === "hash") {
      const { high, low } = payloadHash(data, this.#hasher);
      writer.u32(high);
      writer.u32(low);
    }
    return writer.view(at);
  }
}

/** Expands the payload notes of a recorded message to placeholders. `reader` provides the position for errors. */
export function withPlaceholders(message: Message, payloads: Payloads, reader: Reader): Message {
  if (payloads === "full") return message;
  return mapEntries(message, (entries) => entries.map((entry) => entryWithPlaceholder(entry, payloads, reader)));
}

/** Like {@linkcode withPlaceholders}, for entries. */
export function entriesWithPlaceholders(
  entries: readonly Entry[],
  payloads: Payloads,
  reader: Reader,
): readonly Entry[] {
  return payloads === "full" ? entries : entries.map((entry) => entryWithPlaceholder(entry, payloads, reader));
}

function entryWithPlaceholder<A extends Proposal>(entry: A, payloads: Payloads, reader: Reader): A {
  if (!hasPayload(entry)) return entry;
  const data = decode(entry.data, (note) => readNote(note, payloads));
  if (E.isLeft(data)) throw reader.failure(`invalid placeholder for an omitted payload (${data.left.message})`);
  return { ...entry, data: data.right };
}

function readNote(reader: Reader, payloads: Payloads): LeftOut {
  const length = reader.varint();
  if (length === 0 || length > MAX_PAYLOAD_BYTES) throw new WireError(`invalid payload length ${length}`);
  return new LeftOut(length, payloads === "hash" ? O.some({ high: reader.u32(), low: reader.u32() }) : O.none);
}

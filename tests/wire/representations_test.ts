// Varies each field of the message table through every representation of a message. Each test names the fields that its
// representation does not keep, and also fails if such an exemption is no longer needed.
import { assertEquals, assertGreater } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Message, PeerMessage, Persisted } from "../../core/message.ts";
import { type MessageCodecs, messageCodecs } from "../../effects/json/message.ts";
import { type Sendable, sendableCodecs } from "../../effects/json/sendable.ts";
import { TEXT_DIALECT } from "../../effects/json/text_dialect.ts";
import { MessageStore } from "../../effects/logs/events/message_store.ts";
import { EventPacker } from "../../effects/logs/events/packed_events.ts";
import { LOG_CODECS } from "../../effects/recorder/dialect.ts";
import { plainMessage } from "../../effects/logs/native/plain_message.ts";
import { Hasher } from "../../effects/wire/hash.ts";
import { RECORDING_CODECS } from "../../effects/recording/json_dialect.ts";
import { LogHash } from "../../effects/recording/log_hash.ts";
import { MessageKeys } from "../../effects/wire/message_keys.ts";
import { OutboxHash } from "../../effects/recording/outbox_hash.ts";
import { PayloadStripper, withHashes, withPlaceholders } from "../../effects/wire/payload.ts";
import { isPeerType } from "../../effects/wire/message_table.ts";
import { decode, encode, readMessage, writeMessage } from "../../effects/wire/mod.ts";
import { canonical } from "../core/properties/canonical.ts";
import { COMMAND, type Variation, VARIATIONS } from "./field_variations.ts";
import { EFFECTS } from "./samples.ts";

type Messages = readonly Message[];

/** Asserts that exactly the `exempt` variations lack the property `holds`. */
function assertForEachField(
  holds: (messages: Messages) => boolean,
  exempt: readonly string[] = [],
  variations: readonly Variation[] = VARIATIONS,
): void {
  assertGreater(variations.length, exempt.length);
  const failing = variations.filter(({ messages }) => !holds(messages)).map(({ name }) => name);
  assertEquals(failing.toSorted(), exempt.toSorted());
}

/** Whether the messages come back unchanged. */
function survives(roundTrip: (messages: Messages) => readonly unknown[]): (messages: Messages) => boolean {
  return (messages) => canonical(roundTrip(messages)) === canonical(messages);
}

/** Whether the messages all get different results. */
function distinguishes<M extends Message>(hash: (message: M) => unknown): (messages: Messages) => boolean {
  return (messages) => new Set(messages.map((message) => canonical(hash(message as M)))).size === messages.length;
}

/** Reads back the wire encoding. Returns the error if the writer or the reader refuses the message. */
function throughWire(message: Message, read: typeof readMessage = readMessage): unknown {
  return E.toUnion(E.flatMap(E.tryCatch(() => encode(message, writeMessage), String), (bytes) => decode(bytes, read)));
}

function jsonOf(codecs: MessageCodecs, message: Message): unknown {
  return JSON.parse(JSON.stringify(codecs.message.encode(message)));
}

/** Released recordings have these flags and hashes without them. */
const UNHASHED_FLAGS = ["Heartbeat.waivesLease", "Heartbeat.leaseEndsOnDisconnect"];

/** Only the messages that an outbox can hold are hashed. */
const OUTGOING = VARIATIONS.filter(({ type }) => isPeerType(type) || type === "Persisted");

Deno.test("the wire format keeps every field", () => {
  assertForEachField(survives((messages) => messages.map((message) => throughWire(message))));
});

Deno.test("the JSON of hosts, message logs and recordings keeps every field", () => {
  for (const codecs of [messageCodecs(TEXT_DIALECT), LOG_CODECS, RECORDING_CODECS]) {
    const roundTrip = (message: Message): unknown => E.toUnion(codecs.message.decode(jsonOf(codecs, message)));
    assertForEachField(survives((messages) => messages.map(roundTrip)));
  }
});

Deno.test("a host's own codec keeps every field of the messages that an outbox can hold", () => {
  const { decode, encode } = sendableCodecs(TEXT_DIALECT).message;
  const roundTrip = (message: Message): unknown =>
    E.toUnion(decode(JSON.parse(JSON.stringify(encode(message as Sendable)))));
  assertForEachField(survives((messages) => messages.map(roundTrip)), [], OUTGOING);
});

Deno.test("the shortcut past the JSON codec keeps every field of the messages that it accepts", () => {
  const roundTrip = (message: Message): Message => plainMessage(jsonOf(LOG_CODECS, message)) ?? message;
  assertForEachField(survives((messages) => messages.map(roundTrip)));
});

Deno.test("packed events keep every field, with and without a store", () => {
  for (const hasStore of [false, true]) {
    assertForEachField(survives((messages) => {
      const packer = new EventPacker(hasStore ? new MessageStore(Infinity) : null);
      for (const message of messages) {
        packer.push({ node: 1, at: null, line: 1, happened: { kind: "message", message } });
      }
      return [...packer.events].map(({ happened }) => Reflect.get(happened, "message"));
    }));
  }
});

Deno.test("the hash of an outbox depends on every field of its messages", () => {
  const hashOf = (message: PeerMessage | Persisted): unknown => {
    const hasher = new Hasher();
    new OutboxHash(new LogHash("full"), "full").outbox(hasher, [{ ...EFFECTS.Persist, then: [message] }]);
    return hasher.hash();
  };
  assertForEachField(distinguishes(hashOf), UNHASHED_FLAGS, OUTGOING);
});

Deno.test("the key that matches a receipt to its send depends on every field", () => {
  const keys = new MessageKeys();
  const exempt = [
    ...UNHASHED_FLAGS,
    // Index and term determine an entry's data and a snapshot's configuration.
    "Append.entries.data",
    "InstallSnapshot.snapshot.configuration",
    // The host replaces it in transit.
    "InstallSnapshot.snapshot.data",
  ];
  assertForEachField(distinguishes((message: PeerMessage | Persisted) => keys.of(message, 1)), exempt, OUTGOING);
});

Deno.test("replacing commands with their hashes keeps every other field, and no command", () => {
  const stripper = new PayloadStripper("hash");
  const recorded = (message: Message): unknown =>
    throughWire(stripper.message(message), (reader) => withPlaceholders(readMessage(reader), "hash", reader));
  // A placeholder's hash is visible only in the JSON of recordings.
  const visible = (message: Message): string => JSON.stringify(jsonOf(RECORDING_CODECS, message));
  assertForEachField(distinguishes((message) => visible(withHashes(message))));
  assertForEachField(
    (messages) => messages.every((message) => canonical(recorded(message)) === canonical(withHashes(message))),
  );
  // The reducer reads membership changes, so they are kept whole.
  const changes = ["Append", "ForwardedPropose", "Propose", "EntriesRecovered"].map((type) => `${type}.entries.type`);
  for (const redact of [withHashes, (message: Message) => stripper.message(message)]) {
    const isHidden = (message: Message): boolean => !visible(redact(message)).includes(COMMAND.toBase64());
    assertForEachField((messages) => messages.every(isHidden), changes);
  }
});

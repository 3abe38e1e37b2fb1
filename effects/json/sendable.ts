// The JSON codecs of the messages that an outbox can hold, and of their parts, derived from the message table. Hosts,
// recordings and message logs share this one definition and differ only in their {@linkcode JsonDialect}.
//
// A host reads no other messages. `message.ts` adds those that only recordings and message logs contain.
import * as t from "io-ts";
import { type ConfigurationIds, NO_MEMBERS } from "../../core/configuration.ts";
import {
  type Bytes,
  type Entry,
  type EntryId,
  type EntryType,
  NO_BYTES,
  ORIGIN,
  type Proposal,
} from "../../core/entry.ts";
import { O } from "../../core/fp_ts.ts";
import type { Header, Message, MessageType, PeerMessage, Persisted } from "../../core/message.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import {
  fieldsOf,
  flagsOf,
  isPeerType,
  type Kind,
  type SendableKind,
  TYPE_NAMES,
  type Values,
} from "../wire/message_table.ts";
import { type Field, type FieldsOf, omissible, optional, required, type struct } from "./struct.ts";
import { arrayOf, type JsonCodec, nonNegativeInteger, type option, taggedUnion } from "./values.ts";

/** The choices that distinguish one JSON format from another. */
export interface JsonDialect {
  /** Decides whether defaults apply and whether unknown fields are errors. */
  readonly struct: typeof struct;
  readonly option: typeof option;
  readonly bytes: JsonCodec<Bytes>;
  readonly payload: JsonCodec<Bytes>;
  /** Adds short forms to the codec of an entry. */
  readonly entry: (full: JsonCodec<Entry>) => JsonCodec<Entry>;
  /** Adds short forms to the codec of a proposal. */
  readonly proposal: (full: JsonCodec<Proposal>) => JsonCodec<Proposal>;
}

/** A message that a node sends to a peer, or to itself after a write. */
export type Sendable = PeerMessage | Persisted;

export interface CodecsOf<M extends Message> {
  readonly message: JsonCodec<M>;
  readonly entries: JsonCodec<readonly Entry[]>;
  readonly snapshot: JsonCodec<Snapshot>;
}

export type FieldsByKind<K extends Kind> = { readonly [One in K]: Field<Values[One]> };

/** The default size of an entry, which the dialect replaces by the computed one. */
export const UNKNOWN_SIZE: number = -1;

export const ids: JsonCodec<readonly number[]> = arrayOf(nonNegativeInteger);
const entryType: JsonCodec<EntryType> = t.keyof({ normal: null, confChange: null, confChangeV2: null, empty: null });
export const HEADER: FieldsOf<Header> = {
  from: required(nonNegativeInteger),
  to: required(nonNegativeInteger),
  term: required(nonNegativeInteger),
};

export function isSendableType(type: MessageType): type is Sendable["type"] {
  return isPeerType(type) || type === "Persisted";
}

export function sendableCodecs(dialect: JsonDialect): CodecsOf<Sendable> {
  const kinds = sendableKinds(dialect);
  const variant = (type: MessageType): JsonCodec<Sendable> => {
    if (!isSendableType(type)) return refused(type);
    return variantCodec(dialect, type, (_name, kind) => kinds[kind as SendableKind]);
  };
  return {
    message: taggedUnion("message", Object.fromEntries(TYPE_NAMES.map((type) => [type, variant(type)]))),
    entries: kinds.entries.codec,
    snapshot: kinds.snapshot.codec,
  };
}

/** Why a host message must not come from the network. */
export function describeHostMessage(type: MessageType): string {
  return `${type} is a host message, which no peer may send`;
}

function refused(type: MessageType): JsonCodec<Sendable> {
  return new t.Type<Sendable, unknown>(
    type,
    (_value): _value is Sendable => false,
    (value, context) => t.failure(value, context, describeHostMessage(type)),
    t.identity,
  );
}

/** The codec of one type of message. `fieldFor` chooses each field that the table lists, and `more` are added last. */
export function variantCodec<M extends Message>(
  { struct }: JsonDialect,
  type: MessageType,
  fieldFor: (name: string, kind: Kind) => unknown,
  more: object = {},
): JsonCodec<M> {
  const fields: Record<string, unknown> = { type: required(t.literal(type)), ...isPeerType(type) && HEADER };
  for (const [name, kind] of Object.entries(fieldsOf(type))) fields[name] = fieldFor(name, kind);
  for (const name of flagsOf(type).flat()) fields[name] = omissible(t.boolean);
  // The compiler checks that the table lists exactly each type's fields.
  return struct(`${/^[AEIOU]/.test(type) ? "an" : "a"} ${type}`, { ...fields, ...more } as FieldsOf<M>);
}

const POSITION: FieldsOf<EntryId> = { index: required(nonNegativeInteger), term: required(nonNegativeInteger) };

export function positionCodec(struct: JsonDialect["struct"]): JsonCodec<EntryId> {
  return struct<EntryId>("a position", POSITION);
}

export function configurationCodec(struct: JsonDialect["struct"]): JsonCodec<ConfigurationIds> {
  return struct<ConfigurationIds>("a configuration", {
    voters: required(ids),
    votersOutgoing: optional(ids, NO_MEMBERS.votersOutgoing),
    learners: optional(ids, NO_MEMBERS.learners),
    learnersNext: optional(ids, NO_MEMBERS.learnersNext),
    autoLeave: optional(t.boolean, false),
  });
}

export function sendableKinds(
  { bytes, entry, option, payload, proposal, struct }: JsonDialect,
): FieldsByKind<SendableKind> {
  const position = positionCodec(struct);
  const content = {
    type: optional<EntryType>(entryType, "normal"),
    data: optional(payload, NO_BYTES),
    size: { ...optional(nonNegativeInteger, UNKNOWN_SIZE), isDerived: true },
  };
  const configuration = required(configurationCodec(struct));
  const fullEntry = struct<Entry>("an entry", {
    index: optional(nonNegativeInteger, 0),
    term: optional(nonNegativeInteger, 0),
    ...content,
  });
  return {
    whole: required(nonNegativeInteger),
    node: required(nonNegativeInteger),
    boolean: required(t.boolean),
    bytes: optional(bytes, NO_BYTES),
    position: optional(position, ORIGIN),
    entries: optional(arrayOf(entry(fullEntry)), []),
    proposals: required(arrayOf(proposal(struct<Proposal>("a proposal", content)))),
    snapshot: required(struct<Snapshot>("a snapshot", { ...POSITION, configuration, data: optional(bytes, NO_BYTES) })),
    configuration,
    "whole?": optional(option(nonNegativeInteger), O.none),
    "position?": optional(option(position), O.none),
  };
}

// The JSON codecs of messages and their parts, derived from the message table. Hosts, recordings and message logs
// share this one definition and differ only in their {@linkcode JsonDialect}.
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { type ConfChange, NO_CHANGE } from "../../core/conf_change.ts";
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
import type { Header, Message, MessageType, PeerMessage } from "../../core/message.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import {
  type Extra,
  extraOf,
  type FieldName,
  fieldsOf,
  flagsOf,
  isPeerType,
  type Kind,
  TYPE_NAMES,
  type Values,
} from "../runtime/wire/message_table.ts";
import { type Field, type FieldsOf, omissible, optional, required, type struct } from "./struct.ts";
import { anyNumber, arrayOf, type JsonCodec, nonNegativeInteger, type option, taggedUnion } from "./values.ts";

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
  readonly proposal: (full: JsonCodec<Proposal>, confChange: JsonCodec<ConfChange>) => JsonCodec<Proposal>;
}

export interface MessageCodecs {
  readonly message: JsonCodec<Message>;
  readonly position: JsonCodec<EntryId>;
  readonly entries: JsonCodec<readonly Entry[]>;
  readonly configuration: JsonCodec<ConfigurationIds>;
  readonly snapshot: JsonCodec<Snapshot>;
}

/** The default size of an entry, which the dialect replaces by the computed one. */
export const UNKNOWN_SIZE: number = -1;

const ids: JsonCodec<readonly number[]> = arrayOf(nonNegativeInteger);
const entryType: JsonCodec<EntryType> = t.keyof({ normal: null, confChange: null, confChangeV2: null, empty: null });
export const HEADER: FieldsOf<Header> = {
  from: required(nonNegativeInteger),
  to: required(nonNegativeInteger),
  term: required(nonNegativeInteger),
};

const EXTRA_CODECS: Readonly<Record<Extra, t.Mixed>> = { moveReason: t.string, among: ids };

/** The types that the messages in the union `M` give to the field `Name`. */
type ValueOf<M, Name> = M extends unknown ? M[Name & keyof M] : never;

/** Fields that have a default although their kind has none. Each name must have the same type in all messages. */
const DEFAULTS_BY_NAME: Readonly<Record<string, Field<number> | Field<boolean>>> = {
  commit: optional(nonNegativeInteger, 0),
  ticket: optional(nonNegativeInteger, 0),
  transfer: optional(t.boolean, false),
  corrupt: optional(t.boolean, false),
  stalled: optional(t.boolean, false),
  needsLease: optional(t.boolean, false),
  priority: optional(nonNegativeInteger, 0),
} satisfies { readonly [Name in FieldName]?: Field<ValueOf<Message, Name>> };

export function messageCodecs(dialect: JsonDialect): MessageCodecs {
  const peerMessage = t.recursion<PeerMessage, unknown>(
    "peer message",
    () => unionOf<PeerMessage>(TYPE_NAMES.filter(isPeerType)),
  );
  const kinds = fieldsByKind(dialect, peerMessage);
  const unionOf = <M extends Message>(types: readonly M["type"][]): JsonCodec<M> =>
    taggedUnion("message", Object.fromEntries(types.map((type) => [type, variant<M>(type)])));
  const variant = <M extends Message>(type: MessageType): JsonCodec<M> => {
    const fields: Record<string, unknown> = { type: required(t.literal(type)), ...isPeerType(type) && HEADER };
    for (const [name, kind] of Object.entries(fieldsOf(type))) fields[name] = DEFAULTS_BY_NAME[name] ?? kinds[kind];
    for (const name of flagsOf(type).flat()) fields[name] = omissible(t.boolean);
    const extra = extraOf(type);
    if (extra) fields[extra] = omissible(EXTRA_CODECS[extra]);
    // The compiler checks that the table lists exactly each type's fields.
    return dialect.struct(`${/^[AEIOU]/.test(type) ? "an" : "a"} ${type}`, fields as FieldsOf<M>);
  };
  return {
    message: unionOf(TYPE_NAMES),
    position: kinds.position.codec,
    entries: kinds.entries.codec,
    configuration: kinds.configuration.codec,
    snapshot: kinds.snapshot.codec,
  };
}

function fieldsByKind(
  { bytes, entry, option, payload, proposal, struct }: JsonDialect,
  peerMessage: JsonCodec<PeerMessage>,
): { readonly [K in Kind]: Field<Values[K]> } {
  const id = { index: required(nonNegativeInteger), term: required(nonNegativeInteger) };
  const position = struct<EntryId>("a position", id);
  const content = {
    type: optional<EntryType>(entryType, "normal"),
    data: optional(payload, NO_BYTES),
    size: { ...optional(nonNegativeInteger, UNKNOWN_SIZE), isDerived: true },
  };
  const configuration = required(struct<ConfigurationIds>("a configuration", {
    voters: required(ids),
    votersOutgoing: optional(ids, NO_MEMBERS.votersOutgoing),
    learners: optional(ids, NO_MEMBERS.learners),
    learnersNext: optional(ids, NO_MEMBERS.learnersNext),
    autoLeave: optional(t.boolean, false),
  }));
  const confChange = struct<ConfChange>("a change", {
    transition: optional(t.keyof({ auto: null, jointImplicit: null, jointExplicit: null }), NO_CHANGE.transition),
    changes: required(arrayOf(struct<ConfChange["changes"][number]>("a membership change", {
      type: required(t.keyof({ addNode: null, removeNode: null, updateNode: null, addLearnerNode: null })),
      id: required(nonNegativeInteger),
    }))),
    context: optional(bytes, NO_BYTES),
  });
  const fullEntry = struct<Entry>("an entry", {
    index: optional(nonNegativeInteger, 0),
    term: optional(nonNegativeInteger, 0),
    ...content,
  });
  return {
    whole: required(nonNegativeInteger),
    real: optional(anyNumber, 0),
    node: required(nonNegativeInteger),
    boolean: required(t.boolean),
    bytes: optional(bytes, NO_BYTES),
    position: optional(position, ORIGIN),
    entries: optional(arrayOf(entry(fullEntry)), []),
    proposals: required(arrayOf(proposal(struct<Proposal>("a proposal", content), confChange))),
    snapshot: required(struct<Snapshot>("a snapshot", { ...id, configuration, data: optional(bytes, NO_BYTES) })),
    configuration,
    confChange: required(confChange),
    peerMessage: required(peerMessage),
    whyIgnored: required(
      t.keyof({ PeerRefused: null, PeerUnconfirmed: null, Backlog: null, DiskFull: null, Unexpected: null }),
    ),
    "whole?": optional(option(nonNegativeInteger), O.none),
    "position?": optional(option(position), O.none),
  };
}

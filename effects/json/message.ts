// The JSON codecs of all messages, for recordings and message logs. They extend those of `sendable.ts` by the messages
// that a host gives its own node, and by the defaults of handwritten messages.
import * as t from "io-ts";
import { type ConfChange, NO_CHANGE } from "../../core/conf_change.ts";
import type { ConfigurationIds } from "../../core/configuration.ts";
import { type EntryId, NO_BYTES } from "../../core/entry.ts";
import type { Message, MessageType, PeerMessage } from "../../core/message.ts";
import { type Extra, extraOf, type FieldName, isPeerType, type Kind, TYPE_NAMES } from "../wire/message_table.ts";
import { type CodecsOf, type FieldsByKind, ids, type JsonDialect, sendableKinds, variantCodec } from "./sendable.ts";
import { type Field, omissible, optional, required } from "./struct.ts";
import { anyNumber, arrayOf, type JsonCodec, nonNegativeInteger, taggedUnion } from "./values.ts";

export interface MessageCodecs extends CodecsOf<Message> {
  readonly position: JsonCodec<EntryId>;
  readonly configuration: JsonCodec<ConfigurationIds>;
}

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
  const kinds: FieldsByKind<Kind> = {
    ...sendableKinds(dialect),
    real: optional(anyNumber, 0),
    confChange: required(confChangeCodec(dialect)),
    peerMessage: required(peerMessage),
    whyIgnored: required(
      t.keyof({ PeerRefused: null, PeerUnconfirmed: null, Backlog: null, DiskFull: null, Unexpected: null }),
    ),
  };
  const unionOf = <M extends Message>(types: readonly M["type"][]): JsonCodec<M> =>
    taggedUnion("message", Object.fromEntries(types.map((type) => [type, variant<M>(type)])));
  const variant = <M extends Message>(type: MessageType): JsonCodec<M> => {
    const extra = extraOf(type);
    const more = extra && { [extra]: omissible(EXTRA_CODECS[extra]) };
    return variantCodec(dialect, type, (name, kind) => DEFAULTS_BY_NAME[name] ?? kinds[kind], more);
  };
  return {
    message: unionOf(TYPE_NAMES),
    position: kinds.position.codec,
    entries: kinds.entries.codec,
    configuration: kinds.configuration.codec,
    snapshot: kinds.snapshot.codec,
  };
}

export function confChangeCodec({ bytes, struct }: Pick<JsonDialect, "bytes" | "struct">): JsonCodec<ConfChange> {
  return struct<ConfChange>("a change", {
    transition: optional(t.keyof({ auto: null, jointImplicit: null, jointExplicit: null }), NO_CHANGE.transition),
    changes: required(arrayOf(struct<ConfChange["changes"][number]>("a membership change", {
      type: required(t.keyof({ addNode: null, removeNode: null, updateNode: null, addLearnerNode: null })),
      id: required(nonNegativeInteger),
    }))),
    context: optional(bytes, NO_BYTES),
  });
}

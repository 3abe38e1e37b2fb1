// The public JSON codec of the reducer's effects, in the dialect of message logs. Tests and tools use it to print an
// outbox or to compare it with stored JSON. The codecs of reasons are derived from their wire codecs, so that the two
// formats cannot drift apart.
import * as t from "io-ts";
import type { Tagged } from "../../../core/message.ts";
import type * as core from "../../../core/outbox.ts";
import { type Codec, FLOAT64, type UnionCodec, VARINT } from "../../wire/codec.ts";
import { Enumeration } from "../../wire/enumeration.ts";
import { REJECT_REASONS, ROLE_NAMES } from "../../wire/names.ts";
import { FAULT_REASON, REFUSED_REASON, ROLE_CHANGE_REASON } from "../../wire/reasons.ts";
import { withFieldPaths } from "../../json/errors.ts";
import { anyNumber, type JsonCodec, nonNegativeInteger, option, taggedUnion } from "../../json/values.ts";
import { LOG_CODECS, Message } from "../../recorder/mod.ts";
import { type FieldsOf, required, struct } from "../../json/struct.ts";
import { persistFields } from "../../json/persist.ts";
import { isSendableType, type Sendable } from "../../json/sendable.ts";
import { bytes } from "../../json/text_bytes.ts";

/** An action that the reducer asks its host to perform. */
export type Effect = core.Effect;

/** The fields of each variant of `A`. */
type Variants<A extends Tagged<string>> = {
  readonly [T in A["type"]]: FieldsOf<Omit<Extract<A, Tagged<T>>, "type">>;
};

const { entries, snapshot } = LOG_CODECS;

/** The codec of an effect: `outbox.map(Effect.encode)` is JSON. */
export const Effect: t.Type<Effect, unknown> = withFieldPaths(unionCodec("effect", {
  Persist: persistFields(struct, { entries, snapshot, message: restrictedMessageCodec<Sendable>(isSendable) }),
  Send: { message: required(restrictedMessageCodec<core.Send["message"]>((message) => "from" in message)) },
  Apply: { entries: required(entries) },
  RestoreSnapshot: { snapshot: required(snapshot) },
  SnapshotWanted: { to: required(nonNegativeInteger) },
  ReadReady: { ticket: required(nonNegativeInteger), index: required(nonNegativeInteger) },
  ForwardedReadReady: { context: required(bytes), index: required(nonNegativeInteger) },
  Appended: {
    ticket: required(nonNegativeInteger),
    first: required(nonNegativeInteger),
    count: required(nonNegativeInteger),
  },
  Rejected: { ticket: required(option(nonNegativeInteger)), reason: required(enumCodec(REJECT_REASONS)) },
  RoleChanged: {
    from: required(enumCodec(ROLE_NAMES)),
    to: required(enumCodec(ROLE_NAMES)),
    term: required(nonNegativeInteger),
    lead: required(option(nonNegativeInteger)),
    reason: required(reasonCodec(ROLE_CHANGE_REASON)),
  },
  Refused: { reason: required(reasonCodec(REFUSED_REASON)) },
  Fault: { reason: required(reasonCodec(FAULT_REASON)) },
}));

function enumCodec<A extends string>({ names }: Enumeration<A>): JsonCodec<A> {
  const is = (value: unknown): value is A => names.some((name) => name === value);
  return new t.Type<A, unknown>(
    "name",
    is,
    (value, context) => is(value) ? t.success(value) : t.failure(value, context, `expected one of ${names.join(", ")}`),
    (value) => value,
  );
}

/** Derives the JSON codec of a reason from its binary codec. */
function reasonCodec<A extends Tagged<string>>({ variants }: UnionCodec<A>): JsonCodec<A> {
  const fieldsByType = Object.entries(variants).map(([type, codecs]) => [type, jsonFieldsOf(codecs)]);
  return unionCodec("reason", Object.fromEntries(fieldsByType) as Variants<A>);
}

function jsonFieldsOf(wireCodecs: object): object {
  const fields = Object.entries(wireCodecs).map(([name, codec]) => [name, required(numberOrEnumCodec(codec))]);
  return Object.fromEntries(fields);
}

function numberOrEnumCodec(codec: Codec<unknown>): t.Mixed {
  if (codec instanceof Enumeration) return enumCodec(codec);
  if (codec === VARINT) return nonNegativeInteger;
  if (codec === FLOAT64) return anyNumber;
  throw new Error("Cannot write a reason as JSON: its fields must be numbers or enumerations.");
}

/** The codec of a union whose variants have the given fields, and their name in the field `type`. */
function unionCodec<A extends Tagged<string>>(name: string, variants: Variants<A>): JsonCodec<A> {
  const codecs = Object.entries<object>(variants).map(([type, fields]) => {
    const codec = struct<A>(type, { type: required(t.literal(type)), ...fields } as FieldsOf<A>);
    return [type, codec] as const;
  });
  return taggedUnion(name, Object.fromEntries(codecs));
}

function isSendable(message: Message): boolean {
  return isSendableType(message.type);
}

/** The codec of the messages that satisfy `is`. */
function restrictedMessageCodec<A extends Message>(
  is: (message: Message) => boolean,
): JsonCodec<A> {
  return Message.pipe(
    new t.Type<A, Message, Message>(
      "message",
      (value): value is A => Message.is(value) && is(value),
      (message, context) =>
        is(message)
          ? t.success(message as A)
          : t.failure(message, context, `${message.type} is a host message and cannot be sent`),
      (message) => message,
    ),
  );
}

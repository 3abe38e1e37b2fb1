/**
 * The JSON codec of effects.
 *
 * @module
 */
import * as t from "io-ts";
import type { Tagged } from "../../../core/message.ts";
import type * as core from "../../../core/outbox.ts";
import { type Codec, REAL, type UnionCodec, WHOLE } from "../../runtime/wire/codec.ts";
import { Enumeration } from "../../runtime/wire/enumeration.ts";
import { REJECT_REASONS, ROLE_NAMES } from "../../runtime/wire/names.ts";
import { FAULT_REASON, REFUSED_REASON, ROLE_CHANGE_REASON } from "../../runtime/wire/reasons.ts";
import { type JsonCodec, option, real, tagged, whole } from "../recording/json_values.ts";
import { LOGGED } from "./dialect.ts";
import { Message } from "./message.ts";
import { type FieldsOf, required, struct } from "../recording/json_struct.ts";
import { bytes } from "./text_bytes.ts";

/** An action that the reducer asks its host to perform. */
export type Effect = core.Effect;

/** The fields of each variant of `A`. */
type Variants<A extends Tagged<string>> = {
  readonly [T in A["type"]]: FieldsOf<Omit<Extract<A, Tagged<T>>, "type">>;
};

const { entries, snapshot } = LOGGED;

const hardState: JsonCodec<core.HardState> = struct("a hard state", {
  term: required(whole),
  vote: required(option(whole)),
  commit: required(whole),
});

/** The codec of an effect: `outbox.map(Effect.encode)` is JSON. */
export const Effect: t.Type<Effect, unknown> = union("an effect", {
  Persist: {
    hardState: required(option(hardState)),
    entries: required(entries),
    snapshot: required(option(snapshot)),
    sync: required(t.boolean),
    then: required(t.readonlyArray(only<core.Persist["then"][number]>(isSent))),
  },
  Send: { message: required(only<core.Send["message"]>((message) => "from" in message)) },
  Apply: { entries: required(entries) },
  RestoreSnapshot: { snapshot: required(snapshot) },
  SnapshotWanted: { to: required(whole) },
  ReadReady: { ticket: required(whole), index: required(whole) },
  ForwardedReadReady: { context: required(bytes), index: required(whole) },
  Appended: { ticket: required(whole), first: required(whole), count: required(whole) },
  Rejected: { ticket: required(option(whole)), reason: required(named(REJECT_REASONS)) },
  RoleChanged: {
    from: required(named(ROLE_NAMES)),
    to: required(named(ROLE_NAMES)),
    term: required(whole),
    lead: required(option(whole)),
    reason: required(reason(ROLE_CHANGE_REASON)),
  },
  Refused: { reason: required(reason(REFUSED_REASON)) },
  Fault: { reason: required(reason(FAULT_REASON)) },
});

function isSent(message: Message): boolean {
  return "from" in message || message.type === "Persisted";
}

/** The message codec, restricted to messages that satisfy `is`. */
function only<A extends Message>(is: (message: Message) => boolean): JsonCodec<A> {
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

function named<A extends string>({ names }: Enumeration<A>): JsonCodec<A> {
  const is = (value: unknown): value is A => names.some((name) => name === value);
  return new t.Type<A, unknown>(
    "name",
    is,
    (value, context) => is(value) ? t.success(value) : t.failure(value, context, `expected one of ${names.join(", ")}`),
    (value) => value,
  );
}

/** Derives the JSON codec of a reason from its binary codec. */
function reason<A extends Tagged<string>>({ variants }: UnionCodec<A>): JsonCodec<A> {
  const members = (codecs: object) =>
    Object.fromEntries(Object.entries(codecs).map(([name, codec]) => [name, required(numberOrName(codec))]));
  return union(
    "a reason",
    Object.fromEntries(Object.entries(variants).map(([type, codecs]) => [type, members(codecs)])) as Variants<A>,
  );
}

function numberOrName(codec: Codec<unknown>): t.Mixed {
  if (codec instanceof Enumeration) return named(codec);
  if (codec === WHOLE) return whole;
  if (codec === REAL) return real;
  throw new Error("Cannot write a reason as JSON: its fields must be numbers or enumerations.");
}

function union<A extends Tagged<string>>(name: string, variants: Variants<A>): JsonCodec<A> {
  return tagged(
    name.replace(/^an? /, ""),
    Object.fromEntries(
      Object.entries<object>(variants).map(([type, members]) => [
        type,
        struct<A>(type, { type: required(t.literal(type)), ...members } as FieldsOf<A>),
      ]),
    ),
  );
}

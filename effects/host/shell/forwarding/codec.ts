// The JSON of the messages in core/host/forwarding/protocol.ts. Hosts of different releases exchange them, so they are a format.
import * as t from "io-ts";
import type { Bytes } from "../../../../core/entry.ts";
import type { BatchMessage } from "../../../../core/host/forwarding/protocol.ts";
import { HEADER } from "../../../json/message.ts";
import { completeStruct, type Field, required } from "../../../json/struct.ts";
import { bytes } from "../../../json/text_bytes.ts";
import { arrayOf, type JsonCodec, nonNegativeInteger, taggedUnion } from "../../../json/values.ts";

const MAX_SENDER_LENGTH = 64;

const integer: Field<number> = required(nonNegativeInteger);
const sender = required(t.refinement(t.string, ({ length }) => length <= MAX_SENDER_LENGTH, "a short string"));
// An entry without data is not a command, and the reducer refuses a proposal without entries.
const commands: JsonCodec<readonly Bytes[]> = t.refinement(
  arrayOf(bytes),
  (all) => all.length > 0 && all.every(({ length }) => length > 0),
  "one or more commands",
);

const FIELDS: Readonly<Record<BatchMessage["type"], object>> = {
  ProposeBatch: { commands: required(commands) },
  ProposeBatchResponse: { answer: required(t.union([nonNegativeInteger, t.keyof({ NotLeader: 0, Overloaded: 0 })])) },
  ReadBatch: {},
  ReadBatchResponse: { index: integer },
};

export const BATCH_MESSAGE: JsonCodec<BatchMessage> = taggedUnion(
  "message",
  Object.fromEntries(
    Object.entries(FIELDS).map(([type, fields]) => {
      const header = { type: required(t.literal(type)), ...HEADER, sender, number: integer };
      return [type, completeStruct(`a ${type}`, { ...header, ...fields }) as JsonCodec<BatchMessage>];
    }),
  ),
);

/** The field with which a leader offers forwarding. Hosts that do not know it drop it. */
export const OFFER: t.Type<{ readonly forward: true }> = t.type({ forward: t.literal(true) });

export function isBatch<A extends { readonly type?: unknown }>(message: A): message is A & Pick<BatchMessage, "type"> {
  return typeof message.type === "string" && Object.hasOwn(FIELDS, message.type);
}

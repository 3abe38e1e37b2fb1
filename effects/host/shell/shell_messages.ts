// The JSON of the messages that shells exchange without Raft: those of core/host/forwarding, core/host/parts and
// guard/state_copy.ts. Hosts of different releases exchange them, so they are a format.
import type { PeerMessage } from "../../../core/message.ts";
import * as t from "io-ts";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { BatchMessage } from "../../../core/host/forwarding/protocol.ts";
import type { PartMessage } from "../../../core/host/parts/protocol.ts";
import { HEADER } from "../../json/sendable.ts";
import { completeStruct, type Field, required } from "../../json/struct.ts";
import { bytes } from "../../json/text_bytes.ts";
import { arrayOf, type JsonCodec, nonNegativeInteger, taggedUnion } from "../../json/values.ts";

const MAX_SENDER_LENGTH = 64;

const integer: Field<number> = required(nonNegativeInteger);
const sender = required(t.refinement(t.string, ({ length }) => length <= MAX_SENDER_LENGTH, "a short string"));
// An entry without data is not a command, and the reducer refuses a proposal without entries.
const commands: JsonCodec<readonly Bytes[]> = t.refinement(
  arrayOf(bytes),
  (all) => all.length > 0 && all.every(({ length }) => length > 0),
  "one or more commands",
);

export interface StateRequest {
  readonly type: "StateRequest";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: number;
}

/** The sender's state after the entry `index`, as a snapshot holds it. */
export interface StateResponse extends Omit<StateRequest, "type"> {
  readonly type: "StateResponse";
  readonly index: number;
  readonly data: Bytes;
}

export type StateMessage = StateRequest | StateResponse;

export type ShellMessage = BatchMessage | PartMessage | StateMessage;

const BATCH = { ...HEADER, sender, number: integer };
const TRANSFER = { from: integer, to: integer, sender, number: integer };

const FIELDS: Readonly<Record<ShellMessage["type"], object>> = {
  ProposeBatch: { ...BATCH, commands: required(commands) },
  ProposeBatchResponse: {
    ...BATCH,
    answer: required(t.union([nonNegativeInteger, t.keyof({ NotLeader: 0, Overloaded: 0 })])),
  },
  ReadBatch: BATCH,
  ReadBatchResponse: { ...BATCH, index: integer },
  Part: { ...TRANSFER, length: integer, acknowledged: integer, offset: integer, text: required(t.string) },
  PartResponse: { ...TRANSFER, start: integer, end: integer },
  StateRequest: HEADER,
  StateResponse: { ...HEADER, index: integer, data: required(bytes) },
};

const TYPES: ReadonlySet<unknown> = new Set(Object.keys(FIELDS));

export const SHELL_MESSAGE: JsonCodec<ShellMessage> = taggedUnion(
  "message",
  Object.fromEntries(
    Object.entries(FIELDS).map(([type, fields]) => {
      const codec = completeStruct<object>(`a ${type}`, { type: required(t.literal(type)), ...fields });
      return [type, codec as JsonCodec<ShellMessage>];
    }),
  ),
);

/** The field with which a leader offers forwarding. Hosts that do not know it drop it. */
export const OFFER: t.Type<{ readonly forward: true }> = t.type({ forward: t.literal(true) });

export function isShellMessage<A extends { readonly type?: unknown }>(
  message: A,
): message is A & Pick<ShellMessage, "type"> {
  return TYPES.has(message.type);
}

export type WholeMessage = PeerMessage | BatchMessage | StateMessage;

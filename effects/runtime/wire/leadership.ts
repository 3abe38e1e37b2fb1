/**
 * Encodes leader-only state (Figure 2: volatile state on leaders).
 *
 * @module
 */
import type { Leadership, PendingRead, ReadAck, ReadRequest, Reads, Transfer } from "../../../core/node.ts";
import { type Codec, list, option, OPTIONAL_VARINT, struct, VARINT } from "./codec.ts";
import { readMessage, writeMessage } from "./message.ts";
import { readProgress, writeProgress } from "./progress.ts";
import type { Reader } from "./reader.ts";

/** A pending read request. Its context is a view of the input. */
export const READ_REQUEST: Codec<ReadRequest> = { write: writeMessage, read: readRequest };

/** The fields that `election.ts` does not encode. */
type BasicLeadership = Omit<Leadership, "lease" | "succession">;

export const LEADERSHIP: Codec<BasicLeadership> = struct<BasicLeadership>({
  heartbeatElapsed: VARINT,
  transfer: option(struct<Transfer>({ transferee: VARINT, ticket: OPTIONAL_VARINT })),
  pendingConfIndex: VARINT,
  uncommittedSize: VARINT,
  reads: struct<Reads>({
    confirmed: VARINT,
    pending: list(struct<PendingRead>({ index: VARINT, request: READ_REQUEST })),
    acks: list(struct<ReadAck>({ from: VARINT, position: VARINT })),
  }),
  progress: list({ write: writeProgress, read: readProgress }),
});

function readRequest(reader: Reader): ReadRequest {
  const message = readMessage(reader);
  if (message.type === "ReadIndex" || message.type === "ForwardedReadIndex") return message;
  throw reader.failure(`expected a read request, got ${message.type}`);
}

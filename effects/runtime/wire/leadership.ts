/**
 * Encodes leader-only state (Figure 2: volatile state on leaders).
 *
 * @module
 */
import type { Leadership, PendingRead, ReadAck, ReadRequest, Reads, Transfer } from "../../../core/node.ts";
import { type Codec, list, option, OPTIONAL_WHOLE, struct, WHOLE } from "./codec.ts";
import { readMessage, writeMessage } from "./message.ts";
import { readProgress, writeProgress } from "./progress.ts";
import type { Reader } from "./reader.ts";

/** A pending read request. Its context is a view of the input. */
export const READ_REQUEST: Codec<ReadRequest> = { write: writeMessage, read: readRequest };

export const LEADERSHIP: Codec<Leadership> = struct<Leadership>({
  heartbeatElapsed: WHOLE,
  transfer: option(struct<Transfer>({ transferee: WHOLE, ticket: OPTIONAL_WHOLE })),
  pendingConfIndex: WHOLE,
  uncommittedSize: WHOLE,
  reads: struct<Reads>({
    confirmed: WHOLE,
    pending: list(struct<PendingRead>({ index: WHOLE, request: READ_REQUEST })),
    acks: list(struct<ReadAck>({ from: WHOLE, position: WHOLE })),
  }),
  progress: list({ write: writeProgress, read: readProgress }),
});

function readRequest(reader: Reader): ReadRequest {
  const message = readMessage(reader);
  if (message.type === "ReadIndex" || message.type === "ForwardedReadIndex") return message;
  throw reader.failure(`expected a read request, got ${message.type}`);
}

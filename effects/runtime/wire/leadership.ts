// Encodes leader-only state (Figure 2: volatile state on leaders).
import { addInflight, type Inflights, listInflights, NO_INFLIGHTS } from "../../../core/inflights.ts";
import type { Leadership, PendingRead, ReadAck, ReadRequest, Reads, Transfer } from "../../../core/node.ts";
import type { Progress } from "../../../core/progress.ts";
import { type Codec, list, option, OPTIONAL_VARINT, struct, VARINT } from "./codec.ts";
import { Enumeration } from "./enumeration.ts";
import { readMessage, writeMessage } from "./message.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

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

// ---- Progress ----
// Encodes a leader's replication progress for one peer (§5.3).

const STATES = new Enumeration<Progress["state"]>("progress state", { probe: 0, replicate: 1, snapshot: 2 });

/** The minimum size of an encoded in-flight append: one byte each for its index and size. */
const MIN_INFLIGHT_BYTES = 2;

function writeProgress(writer: Writer, progress: Progress): void {
  STATES.write(writer, progress.state);
  writer.varint(progress.match);
  writer.varint(progress.next);
  writer.varint(progress.sentCommit);
  writer.boolean(progress.recentActive);
  switch (progress.state) {
    case "probe":
      writer.boolean(progress.paused);
      return;
    case "replicate":
      writer.boolean(progress.paused);
      writeInflights(writer, progress.inflights);
      return;
    case "snapshot":
      writer.varint(progress.pendingSnapshot);
      return;
  }
}

function readProgress(reader: Reader): Progress {
  const state = STATES.read(reader);
  const match = reader.varint();
  const next = reader.varint();
  const sentCommit = reader.varint();
  const recentActive = reader.boolean();
  switch (state) {
    case "probe":
      return { state, match, next, sentCommit, recentActive, paused: reader.boolean() };
    case "replicate": {
      const paused = reader.boolean();
      return { state, match, next, sentCommit, recentActive, paused, inflights: readInflights(reader) };
    }
    case "snapshot":
      return { state, match, next, sentCommit, recentActive, pendingSnapshot: reader.varint() };
  }
}

function writeInflights(writer: Writer, inflights: Inflights): void {
  writer.varint(inflights.count);
  for (const [index, bytes] of listInflights(inflights)) {
    writer.varint(index);
    writer.varint(bytes);
  }
}

function readInflights(reader: Reader): Inflights {
  const count = reader.count(MIN_INFLIGHT_BYTES);
  let inflights = NO_INFLIGHTS;
  for (let i = 0; i < count; i++) inflights = addInflight(inflights, reader.varint(), reader.varint());
  return inflights;
}

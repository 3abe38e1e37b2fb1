// The format of a normal log entry's data: a command, with or without deduplication, or a session operation.
//
// ```text
// 0 command                                          applied as often as it is in the log
// 1 nonce                                            opens a session, whose number is the index of this entry
// 2 session, sequence, acknowledged, command         applied once for each session and sequence
// 3 session                                          closes a session
// 4 key, command                                     applied once for each key, as long as it is remembered
// 8 time, index, key, command                        the same, with its arrival (since cluster version 5)
// 9                                                  asks for an erasure (since cluster version 11)
// ```
//
// An entry of kind 8 is rejected if an earlier attempt could have expired since its arrival. If the proposing node has in
// fact evicted no key that recent, it proposes the command again with a new arrival.
//
// A follower prefixes the first entry of a forwarded batch with a tag, of kind 7, to find the batch in the log. The
// leader may then prefix a timestamp, of kind 5 or 6 (`stamp.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Bytes, NO_BYTES, type NodeId } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import { decode, type Reader } from "../../wire/reader.ts";
import { Slab } from "../../wire/slab.ts";
import { Writer } from "../../wire/writer.ts";

/** A command without a session. */
export interface Plain extends Tagged<"Plain"> {
  readonly command: Bytes;
}

export interface Open extends Tagged<"Open"> {
  /** Random bytes that make each client's entry distinct. */
  readonly nonce: Bytes;
}

export interface InSession extends Tagged<"InSession"> {
  readonly session: number;
  /** The command's sequence number in its session, starting at 1. */
  readonly sequence: number;
  /** The client has received all replies up to this sequence number, so they can be discarded. */
  readonly acknowledged: number;
  readonly command: Bytes;
}

export interface Close extends Tagged<"Close"> {
  readonly session: number;
}

/** A command with an idempotency key. */
export interface Keyed extends Tagged<"Keyed"> {
  readonly key: string;
  readonly command: Bytes;
  readonly arrival?: Arrival;
}

/** The earliest moment at which a command may have reached its node: the cluster's time and the node's applied index. */
export interface Arrival {
  readonly time: number;
  readonly index: number;
}

/** The decoded data of an entry. */
export type Envelope = Plain | Open | InSession | Close | Keyed | Tagged<"Erase">;

export function encodeEnvelope(envelope: Envelope): Bytes {
  if (envelope.type === "Plain") return plain(envelope.command);
  const writer = HEADER;
  writer.reset();
  switch (envelope.type) {
    case "Open":
      writer.u8(1);
      writer.raw(envelope.nonce);
      break;
    case "InSession":
      writer.u8(2);
      writer.varint(envelope.session);
      writer.varint(envelope.sequence);
      writer.varint(envelope.acknowledged);
      break;
    case "Close":
      writer.u8(3);
      writer.varint(envelope.session);
      break;
    case "Keyed":
      writer.u8(envelope.arrival === undefined ? 4 : KEYED_WITH_ARRIVAL);
      if (envelope.arrival !== undefined) {
        writer.varint(envelope.arrival.time);
        writer.varint(envelope.arrival.index);
      }
      writer.string(envelope.key);
      break;
    case "Erase":
      writer.u8(ERASE);
      break;
  }
  const command = "command" in envelope ? envelope.command : NO_BYTES;
  const data = SLAB.allocate(writer.length + command.length);
  data.set(writer.view());
  data.set(command, writer.length);
  return data;
}

/** Shared by all envelopes, because allocating a buffer costs more than encoding one. */
const HEADER = new Writer();

const TAG = 7;
const KEYED_WITH_ARRIVAL = 8;
const ERASE = 9;

/** The highest first byte of an entry that a node writes. */
export const MAX_ENTRY_KIND = ERASE;

/** The sender's node id, the name of its process and a counter: four bytes each. */
const TAG_BYTES = 12;

/**
 * Returns a function that prefixes an encoded envelope with a unique tag. `run` is the random hexadecimal name of this
 * process. Tags need cluster version 3.
 */
export function entryTagger(id: NodeId, run: string): (envelope: Bytes) => Bytes {
  const prefix = new Uint8Array(1 + TAG_BYTES);
  const view = new DataView(prefix.buffer);
  prefix[0] = TAG;
  view.setUint32(1, id, true);
  view.setUint32(5, parseInt(run.slice(0, 8), 16), true);
  let count = 0;
  return (envelope) => {
    view.setUint32(9, ++count, true);
    const data = SLAB.allocate(prefix.length + envelope.length);
    data.set(prefix);
    data.set(envelope, prefix.length);
    return data;
  };
}

/** Decodes an entry's data and ignores its tag. Byte fields of the result are views into `entry`. */
export function decodeEnvelope(entry: Bytes): Either<string, Envelope> {
  const data = entry.length > 0 && entry[0] === TAG ? entry.subarray(1 + TAG_BYTES) : entry;
  if (data.length > 0 && data[0] === 0) return E.right({ type: "Plain", command: data.subarray(1) });
  return pipe(decode(data, readOther), E.mapLeft(({ message }) => message));
}

function readOther(reader: Reader): Envelope {
  const kind = reader.u8();
  switch (kind) {
    case 1:
      return { type: "Open", nonce: reader.remaining() };
    case 2: {
      const session = reader.varint();
      const sequence = reader.varint();
      const acknowledged = reader.varint();
      return { type: "InSession", session, sequence, acknowledged, command: reader.remaining() };
    }
    case 3:
      return { type: "Close", session: reader.varint() };
    case 4: {
      const key = reader.string();
      return { type: "Keyed", key, command: reader.remaining() };
    }
    case KEYED_WITH_ARRIVAL: {
      const arrival = { time: reader.varint(), index: reader.varint() };
      const key = reader.string();
      return { type: "Keyed", key, command: reader.remaining(), arrival };
    }
    case ERASE:
      return { type: "Erase" };
    default:
      throw reader.failure(`unknown entry kind ${kind}, possibly written by a newer release`);
  }
}

/** Entries are freed in allocation order, so they can share buffers. */
const SLAB = new Slab();

function plain(command: Bytes): Bytes {
  const data = SLAB.allocate(command.length + 1);
  data.set(command, 1);
  return data;
}

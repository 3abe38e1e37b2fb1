// A session or an idempotency key in the session table, and its form in a snapshot.
//
// ```text
// usedIndex · acknowledged · number of replies · (sequence · reply)… · usedAge? · digest? · erasedThrough?
// ```
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { ErasureSchedule } from "../../../core/erasure/schedule.ts";
import { Reader } from "../../wire/reader.ts";
import { Slab } from "../../wire/slab.ts";
import { Writer } from "../../wire/writer.ts";

/** The reply to the command with the number `sequence`, in the session with this `name`. */
export interface CachedReply {
  readonly name: string;
  readonly sequence: number;
  /** The encoded reply, once there is one. */
  reply: Bytes;
}

export interface StoredSession {
  /** The index of the last entry that used the session. */
  usedIndex: number;
  /** `LogTime.age` at that entry. */
  usedAge: number;
  /** A hash of a key's command. It is `NO_DIGEST` for sessions, and for keys stored by older releases. */
  readonly digest: number;
  /** The client has the replies up to this sequence number, so they are no longer cached. */
  acknowledged: number;
  readonly replies: Map<number, CachedReply>;
  /** If the session was used while an erasure waits: the last sequence number from before that erasure. Otherwise 0. */
  erasedThrough: number;
}

export const NO_DIGEST = 0;

/** Shared, to avoid an allocation per session. */
const WRITER = new Writer();
const SLAB = new Slab();

/** The last three fields are optional, and older releases ignore them. */
export function encodeSession(
  { usedIndex, usedAge, digest, acknowledged, replies, erasedThrough }: StoredSession,
): Bytes {
  const writer = WRITER;
  writer.reset();
  writer.varint(usedIndex);
  writer.varint(acknowledged);
  writer.varint(replies.size);
  for (const { sequence, reply } of replies.values()) {
    writer.varint(sequence);
    writer.bytes(reply);
  }
  if (usedAge > 0 || digest !== NO_DIGEST || erasedThrough > 0) writer.varint(usedAge);
  if (digest !== NO_DIGEST || erasedThrough > 0) writer.varint(digest);
  if (erasedThrough > 0) writer.varint(erasedThrough);
  return SLAB.copy(writer.view());
}

export function decodeSession(name: string, value: Bytes): StoredSession {
  const reader = new Reader(value);
  const usedIndex = reader.varint();
  const acknowledged = reader.varint();
  const count = reader.varint();
  const replies = new Map<number, CachedReply>();
  for (let i = 0; i < count; i++) {
    const sequence = reader.varint();
    replies.set(sequence, { name, sequence, reply: reader.bytes().slice() });
  }
  const usedAge = reader.rest > 0 ? reader.varint() : 0;
  const digest = reader.rest > 0 ? reader.varint() : NO_DIGEST;
  const erasedThrough = reader.rest > 0 ? reader.varint() : 0;
  return { usedIndex, usedAge, digest, acknowledged, replies, erasedThrough };
}

/** A copy of `stored` that lacks the replies up to the sequence number `through`. Their commands stay deduplicated. */
export function withoutReplies(stored: StoredSession, through: number): StoredSession {
  const session = { ...stored, replies: new Map(stored.replies) };
  // A command that fills a gap must still be applied, so the replies after a gap only become empty.
  while (session.acknowledged < through && session.replies.delete(session.acknowledged + 1)) session.acknowledged++;
  for (const kept of session.replies.values()) {
    if (kept.sequence <= through) session.replies.set(kept.sequence, { ...kept, reply: NO_BYTES });
  }
  return session;
}

/** The form of an erasure's schedule in a snapshot: its four numbers. */
export function encodeSchedule({ cleared, requested, waiting, waitingAge }: ErasureSchedule): Bytes {
  const writer = new Writer();
  for (const field of [requested, waiting, waitingAge, cleared]) writer.varint(field);
  return writer.copy();
}

export function decodeSchedule(value: Bytes): ErasureSchedule {
  const reader = new Reader(value);
  return {
    requested: reader.varint(),
    waiting: reader.varint(),
    waitingAge: reader.varint(),
    cleared: reader.varint(),
  };
}

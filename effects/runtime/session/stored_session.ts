// A session or an idempotency key in the session table, and its form in a snapshot.
//
// ```text
// usedIndex · acknowledged · number of replies · (sequence · reply)… · usedAge? · digest?
// ```
import type { Bytes } from "../../../core/entry.ts";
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
}

export const NO_DIGEST = 0;

/** Shared, to avoid an allocation per session. */
const WRITER = new Writer();
const SLAB = new Slab();

/** `usedAge` and `digest` are optional trailing fields, which older releases ignore. */
export function encodeSession({ usedIndex, usedAge, digest, acknowledged, replies }: StoredSession): Bytes {
  const writer = WRITER;
  writer.reset();
  writer.varint(usedIndex);
  writer.varint(acknowledged);
  writer.varint(replies.size);
  for (const { sequence, reply } of replies.values()) {
    writer.varint(sequence);
    writer.bytes(reply);
  }
  if (usedAge > 0 || digest !== NO_DIGEST) writer.varint(usedAge);
  if (digest !== NO_DIGEST) writer.varint(digest);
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
  return { usedIndex, usedAge, digest, acknowledged, replies };
}

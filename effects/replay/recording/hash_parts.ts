// Hashing of message fields, shared by outbox hashes and message keys.
import type { EntryId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Hasher } from "./hash.ts";

/** Feeds the tag and the header of a message to `hasher`. */
export function hashHeader(hasher: Hasher, kind: number, { from, to, term }: PeerMessage): void {
  hasher.word(kind);
  hasher.number(from);
  hasher.number(to);
  hasher.number(term);
}

/** Feeds a position to `hasher`. */
export function hashPosition(hasher: Hasher, { index, term }: EntryId): void {
  hasher.number(index);
  hasher.number(term);
}

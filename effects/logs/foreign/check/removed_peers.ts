// Finds the peers that TinyKV's membership changes remove, by decoding the start of each change. TinyKV destroys such a
// peer and may create it again, empty, under the same id, so `foreign_check.ts` no longer expects it to keep its state.
import type { NodeId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";

/** How eraftpb's `ConfChange` begins if it removes a peer: field 1 with the value 1, and the tag of field 2. */
const REMOVAL_PREFIX = [0x08, 0x01, 0x10];

const MAX_PEER_ID_BYTES = 4;

/** Each byte of a varint holds seven bits, lowest first. The eighth bit says that another byte follows. */
const VARINT_BASE = 128;

/** The peers that the membership changes in a message remove. */
export function removedPeers(message: Message): readonly NodeId[] {
  if (message.type !== "Append") return [];
  return message.entries
    .filter(({ data, type }) => type !== "normal" && REMOVAL_PREFIX.every((byte, i) => data[i] === byte))
    .map(({ data }) => readVarint(data.subarray(REMOVAL_PREFIX.length, REMOVAL_PREFIX.length + MAX_PEER_ID_BYTES)));
}

/** Decodes the protobuf varint at the start of `bytes`. Returns 0 if it does not end within them. */
function readVarint(bytes: Uint8Array): number {
  const last = bytes.findIndex((byte) => byte < VARINT_BASE);
  if (last < 0) return 0;
  return bytes.subarray(0, last + 1).reduceRight((value, byte) => value * VARINT_BASE + byte % VARINT_BASE, 0);
}

/**
 * Peer requests for integrity checks and repairs. They start with a zero byte, which no leader request does.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import { decode } from "../../wire/reader.ts";
import { encode } from "../../wire/writer.ts";
import type { Digests } from "./policy.ts";

export type IntegrityRequest =
  | { readonly type: "Digests" }
  /** Asks for a snapshot that includes `index`. The response is one `DONOR` byte, and the file is sent separately. */
  | { readonly type: "Snapshot"; readonly index: number };

/** The responses to a snapshot request. */
export const DONOR = { refused: 0, started: 1, sending: 2 } as const;

/** Marks a repair snapshot. No leader has this term, so the sender can never be mistaken for one. */
export const REPAIR_TERM = 0;

export function isRepairSnapshot({ term }: InstallSnapshot): boolean {
  return term === REPAIR_TERM;
}

export function encodeRequest(request: IntegrityRequest): Bytes {
  return encode(request, (writer) => {
    writer.u8(0);
    writer.u8(request.type === "Digests" ? 0 : 1);
    if (request.type === "Snapshot") writer.varint(request.index);
  });
}

/** Returns null if `payload` is not a well-formed integrity request. */
export function decodeRequest(payload: Bytes): IntegrityRequest | null {
  if (payload[0] !== 0 || payload[1] > 1) return null;
  return O.toNullable(
    O.fromEither(
      decode(
        payload.subarray(1),
        (reader): IntegrityRequest =>
          reader.u8() === 0 ? { type: "Digests" } : { type: "Snapshot", index: reader.varint() },
      ),
    ),
  );
}

/** `scheme` identifies how the digests were computed. Digests of different schemes are not comparable. */
export function encodeDigests(scheme: string, digests: Digests): Bytes {
  return encode(digests, (writer) => {
    writer.string(scheme);
    writer.varint(digests.size);
    for (const [index, digest] of digests) {
      writer.varint(index);
      writer.string(digest);
    }
  });
}

/** Returns no digests if the response is malformed or has another scheme. */
export function decodeDigests(scheme: string, payload: Bytes): Digests {
  const decoded = decode(
    payload,
    (reader) =>
      reader.string() === scheme
        ? Array.from({ length: reader.count() }, () => [reader.varint(), reader.string()] as const)
        : [],
  );
  return new Map(O.toNullable(O.fromEither(decoded)));
}

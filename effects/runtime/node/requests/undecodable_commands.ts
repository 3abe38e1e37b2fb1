// Keeps undecodable commands out of the log. Such an entry would stop every node, again after each restart, so commands
// are decoded once before they are proposed.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Bytes, EMPTY_PROPOSAL, type Proposal } from "../../../../core/entry.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { decodeEnvelope } from "../../session/envelope.ts";
import { forCommands } from "../../../machine/codec.ts";
import type { Codec } from "../../../machine/state_machine.ts";

/** Encodes `command` and checks that it decodes. Returns the codec's error otherwise. */
export function encodeAndVerify<Command>(codec: Codec<Command>, command: Command): Either<string, Bytes> {
  try {
    const bytes = forCommands(codec).encode(command);
    if (!isInstance(bytes, Uint8Array)) return E.left("The codec's `encode` must return a Uint8Array.");
    if (codec.readsWhatItWrites) return E.right(bytes);
    const readBack = codec.decode(bytes);
    return E.isLeft(readBack) ? readBack : E.right(bytes);
  } catch (error) {
    return E.left(reasonOf(error));
  }
}

/**
 * Replaces an undecodable forwarded command with an empty entry, so that the rest of its batch keeps the positions that
 * the follower expects.
 */
export function emptyIfUndecodable<Command>(codec: Codec<Command>, forwarded: Proposal): Proposal {
  if (codec.readsWhatItWrites) return forwarded;
  const envelope = decodeEnvelope(forwarded.data);
  if (E.isLeft(envelope) || !("command" in envelope.right)) return forwarded;
  return isDecodable(codec, envelope.right.command) ? forwarded : EMPTY_PROPOSAL;
}

function isDecodable<Command>(codec: Codec<Command>, command: Bytes): boolean {
  try {
    return E.isRight(codec.decode(command));
  } catch {
    return false;
  }
}
